import { execFileSync } from 'node:child_process';
import { matchesGlob } from 'node:path';
import { expect, test } from 'vitest';
import { repositoryFiles } from '../repository-files.ts';
import { codeAreas, pageAreas } from './areas.ts';
import { gates, selectableStages } from './gates.ts';
import { mustRepeat } from './late-repair.ts';
import { planOf } from './plan.ts';
import { root } from './programs.ts';
import { isPage, stagesFor } from './selection.ts';

const files = repositoryFiles(root);
const leaderState = 'services/broker/src/replication/core/leader-state.ts';
const commandsFor = (...changed: string[]) =>
  Object.fromEntries(stagesFor(changed, files).map(({ name, command }) => [name, command]));

test('every glob and stage of an area exists, so that a renamed file is not left out unnoticed', () => {
  const areas = [...pageAreas, ...codeAreas];
  const globs = areas.flatMap(({ paths, tests = [] }) => [...paths, ...tests.map((glob) => `tests/${glob}.test.ts`)]);
  const exists = (glob: string) => {
    const [prefix = ''] = glob.split(/[*{!]/);
    return files.some((file) => file.startsWith(prefix) && matchesGlob(file, glob));
  };
  expect(globs.filter((glob) => !exists(glob))).toEqual([]);
  const known = selectableStages.map(({ name }) => name);
  expect(known).toEqual(expect.arrayContaining(areas.flatMap(({ stages = [] }) => stages)));
});

test('a change of replication runs its strongest checks, and none of the console or Connect', () => {
  const commands = commandsFor(leaderState);
  expect(Object.keys(commands)).toEqual(['static', 'selected-tests', 'seeds', 'exhaustive', 'mutants']);
  expect(commands['selected-tests']).toMatch(/partition-state-machine\.test.*rolling-upgrade.*replication-sweep/);
  expect(commands['selected-tests']).not.toMatch(/tests\/(console|connect)/);
  expect(commands.mutants).toContain('high-watermark-over-the-isr-alone');
  expect(commands.mutants).not.toContain('forget-the-vote');
});

test('pages run the tests that read them, and no simulation', () => {
  const commands = Object.values(commandsFor(...files.filter(isPage))).join('\n');
  expect(commands).toMatch(/scripts\/tidy\.test.*tests\/console\/nginx/);
  expect(commands).not.toMatch(/simulation|\.faults\.|npm (test|run sim)/);
});

test.each(['new-folder/a.ts', 'package-lock.json', 'packages/runtime/src/index.ts'])(
  '%s selects everything, including the slow checks of other changes',
  (path) => {
    const commands = commandsFor(path, leaderState);
    const all = selectableStages.map(({ name }) => name);
    expect(Object.keys(commands)).toEqual(expect.arrayContaining([...all, 'mutants']));
    expect(commands['selected-tests']).toContain('rolling-upgrade');
    expect(commands['selected-tests']).not.toContain('partition-state-machine');
  },
);

test('a changed test runs itself, a deleted test does not, and a decoder runs its fuzz target', () => {
  const commands = commandsFor('tests/processes/moves.test.ts', 'tests/processes/deleted.test.ts');
  expect(commands['selected-tests']?.match(/processes\/\w+/g)).toEqual(['processes/moves']);
  expect(commandsFor('services/broker/src/log/journal/journal-format.ts').fuzz).toContain('journal-frames');
});

test('the fuzzer accepts the command that a change selects', () => {
  const { fuzz } = commandsFor('tests/fuzz/targets/varints.ts');
  expect(
    execFileSync('sh', ['-c', `NARU_TEST_REPORT= NARU_TEST_JUNIT= ${fuzz}`], { cwd: root, encoding: 'utf8' }),
  ).toMatch(/^varints +5000 inputs/m);
});

test.each([
  ['--since no-such-commit', "--since needs a commit of this clone, not 'no-such-commit'"],
  ['--since', 'argument missing'],
  ['explore --since HEAD', 'not both'],
  ['release --minutes 5', 'a gate always runs whole'],
  ['explore --minutes 0', 'a number above 0'],
  ['explore oracles', "there is no stage 'oracles'"],
])('%s is rejected', (line, message) => {
  expect(() => planOf(line.split(' '))).toThrow(message);
});

test('a late repair of one test repeats its stage and those of a pull request', () => {
  const selected = stagesFor(['tests/streams/takeover.test.ts']);
  const names = gates.release.filter((stage) => mustRepeat(stage, selected)).map(({ name }) => name);
  expect(names.sort()).toEqual([...gates['pull-request'].map(({ name }) => name), 'slow-streams'].sort());
});

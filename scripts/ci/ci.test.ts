import { execSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { testFiles } from '../test-tiers.ts';
import { unexpectedSkips } from './expected-skips.ts';
import { gates } from './gates.ts';
import { root } from './programs.ts';
import { runStage } from './run-stage.ts';

test('the release gate has every test file once', () => {
  expect(gates.release.flatMap(({ files = [] }) => files).sort()).toEqual(testFiles);
});

test.each(['connect', 'slow-connect'])('vitest selects the files that the stage %s lists', (name) => {
  const { command, files } = gates.release.find((stage) => stage.name === name) ?? expect.unreachable();
  const listed = execSync(`${command.replace(' run ', ' list ')} --filesOnly`, { cwd: root, encoding: 'utf8' });
  expect(listed.match(/\S+\.test\.ts/g)?.sort()).toEqual(files);
});

test('no gate takes its inputs from the clock or from the code', () => {
  const stages = Object.values(gates).flat();
  expect(stages.filter(({ command }) => /--minutes| code\b/.test(command))).toEqual([]);
});

test('the workflow of a pull request has a job for every stage of its gate', () => {
  const workflow = readFileSync(join(root, '.github/workflows/pull-request.yml'), 'utf8');
  const jobs = Array.from(workflow.matchAll(/^ +- ([\w-]+)$/gm), ([, name]) => name);
  expect(jobs.sort()).toEqual(gates['pull-request'].map(({ name }) => name).sort());
});

test('each stage of the release gate is killed before its job in the workflow ends', () => {
  const workflow = readFileSync(join(root, '.github/workflows/stage.yml'), 'utf8');
  const jobMinutes = Number(/timeout-minutes: (\d+)/.exec(workflow)?.[1]);
  expect(gates.release.filter(({ minutesMax }) => !(minutesMax < jobMinutes))).toEqual([]);
});

const strict = { isStrict: true, isPrepared: true };
/** A passed and a skipped test, as vitest reports them. */
const junitOf = (file: string, name: string): string =>
  `<testcase classname="a" name="b" time="1">\n</testcase>
  <testcase classname="${file}" name="${name}" time="0">\n<skipped/>\n</testcase>`;

test.each([
  ['connect', 'tests/connect/oracle/values.test.ts', 'other databases &gt; &apos;MySQL&apos;', [1, 0]],
  ['conformance', 'conformance', 'kafka-python', [1, 0]],
  ['kubernetes', 'kubernetes-install', 'the scenario', [1, 0]],
  ['kubernetes', 'kubernetes-install', 'without cgroup v1', [0, 0]],
  ['deploy-1234', 'aws-hosts', 'Grafana', [0, 0]],
  ['deploy', 'checks', 'shellcheck', [1, 1]],
  ['end-to-end', 'tests/console/page.test.ts', 'the views in Chromium', [1, 1]],
  ['tests', 'services/client/src/producer/producer.test.ts', 'any test', [1, 1]],
])('a skip of %s > %s > %s counts as %j failures in a workflow and elsewhere', (stage, file, name, expected) => {
  const failures = (isStrict: boolean, isPrepared: boolean): number =>
    unexpectedSkips(stage, junitOf(file, name), { isStrict, isPrepared }).length;
  expect([failures(true, true), failures(false, true)]).toEqual(expected);
  expect([failures(true, false), failures(false, false)]).toEqual([expected[0], 0]);
});

describe('a stage', () => {
  async function run(command: string, minutesMax = 1, machine = strict) {
    const folder = mkdtempSync(join(tmpdir(), 'naru-ci-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const stage = { name: 'a', description: '', command, minutesMax };
    const outcome = await runStage(stage, folder, new AbortController().signal, machine);
    const files = readdirSync(folder).map((file) => [file, readFileSync(join(folder, file), 'utf8')]);
    return { ...outcome, files: Object.fromEntries(files) };
  }
  const counts = (passed: number, skipped = 0): string =>
    `echo '{"numPassedTests":${passed},"numFailedTests":0,"numPendingTests":${skipped}}' > "$NARU_TEST_REPORT"`;

  test('that succeeds leaves only a JUnit report', async () => {
    const files = { 'a.xml': expect.stringContaining('failures="0"') };
    expect(await run('echo')).toEqual({ passed: 1, failed: 0, skipped: 0, remarks: [], files });
  });

  test('that fails after its tests have passed is a failure, and leaves its log', async () => {
    const files = { 'a.log': '\n', 'a.xml': expect.stringContaining('failures="1"') };
    const outcome = await run(`${counts(5)}; echo >&2; exit 3`);
    expect(outcome).toEqual({ passed: 5, failed: 1, skipped: 0, remarks: ['exit status 3'], files });
  });

  test('that skips a test unexpectedly is a failure', async () => {
    const outcome = await run(`${counts(1, 1)}; echo '${junitOf('c', 'd')}' > "$NARU_TEST_JUNIT"`);
    expect(outcome).toMatchObject({ passed: 1, failed: 1, skipped: 0, remarks: [expect.stringMatching(/: c > d$/)] });
  });

  test('that skips a test for lack of a program passes outside the workflows', async () => {
    const command = `${counts(1, 1)}; echo '${junitOf('c', 'd')}' > "$NARU_TEST_JUNIT"`;
    const outcome = await run(command, 1, { isStrict: false, isPrepared: false });
    expect(outcome).toMatchObject({ failed: 0, skipped: 1 });
  });

  test('that finds no tests is a failure', async () => {
    expect(await run(counts(0))).toMatchObject({ failed: 1, remarks: ['no test ran'] });
  });

  test('that exceeds its time limit is stopped, and is a failure', async () => {
    const remarks = [expect.stringContaining('not finished after')];
    expect(await run('sleep 600', 0.005)).toMatchObject({ passed: 0, failed: 1, remarks });
  });
});

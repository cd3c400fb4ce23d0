import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { changedSince, commitsFrom } from './git.ts';
import { Results } from './results.ts';

let cwd = '';
const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'].flatMap((s) => ['-c', s]);
const git = (line: string) => execFileSync('git', [...settings, ...line.split(' ')], { cwd, stdio: 'ignore' });
const edit = (file: string, text = '.ci\n') => appendFileSync(join(cwd, file), text);
const stage = (name: string) => ({ name, description: '', command: name, minutesMax: 1 });
const outcome = (failed: number) => ({ passed: 1, failed, skipped: 0, remarks: [] });
const missing = (...names: string[]) => new Results(cwd).missing(names.map(stage)).join();

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'naru-results-'));
  mkdirSync(join(cwd, '.ci/reports'), { recursive: true });
  for (const file of ['.gitignore', 'edited', 'old']) edit(file);
  for (const line of ['init', 'add .', 'commit -m 1']) git(line);
  return () => rmSync(cwd, { recursive: true });
});

test('committed, moved, edited and untracked files count as changed', () => {
  for (const line of ['mv old moved', 'commit -m 2']) git(line);
  for (const file of ['edited', 'new 파일']) edit(file);
  expect(changedSince('HEAD~', cwd).sort()).toEqual(['edited', 'moved', 'new 파일', 'old']);
});

test('a stage counts only for the files on which it has passed, also after a damaged line', () => {
  const results = new Results(cwd);
  edit('.ci/reports/results.jsonl', '{"stage":');
  edit('nohup.out');
  results.add(stage('a'), outcome(0), 1);
  for (const failed of [0, 1]) results.add(stage('b'), outcome(failed), 1);
  edit('edited');
  results.add(stage('c'), outcome(0), 1);
  expect(missing('a')).toMatch(/^a \(passed on/);
  git('checkout .');
  expect(missing('a', 'b', 'c')).toMatch(/^b \(failed on \w+\),c,/);
});

test('after a late repair, only a result from the named commit on counts', () => {
  for (const name of ['before', 'named', 'after']) {
    git(`commit --allow-empty -m ${name}`);
    new Results(cwd).add(stage(name), outcome(0), 1);
  }
  git('commit --allow-empty -m repair');
  const counts = (name: string) => new Results(cwd).passed(stage(name), commitsFrom('HEAD~2', cwd)) !== undefined;
  expect(['before', 'named', 'after'].filter(counts)).toEqual(['named', 'after']);
});

test('a search survives its repair for a week, but its failed turn must pass', () => {
  const turn = (name: string) => ({ ...stage(name), search: 'seeds' });
  new Results(cwd).add(turn('first'), outcome(0), 100);
  new Results(cwd).add(turn('second'), outcome(1), 5);
  git('commit --allow-empty -m repair');
  expect(missing()).toMatch(/^second \(failed .* --minutes 15$/);
  new Results(cwd).add(turn('second'), outcome(0), 20);
  expect(missing()).toBe('');
  expect(new Results(cwd).missing([], Date.now() + 8 * 86_400_000)).toEqual(['.ci/run explore --minutes 120']);
});

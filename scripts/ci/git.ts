import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../tests/harness/command-line.ts';

function git(cwd: string, ...argv: string[]): string[] | Error {
  const { status, stdout, stderr, error } = spawnSync('git', argv, { cwd, encoding: 'utf8', maxBuffer: Infinity });
  return status === 0 ? stdout.split(/[\0\n]/).filter(Boolean) : (error ?? new Error(stderr.trim()));
}

/** The files that differ from a commit, including uncommitted and untracked files, and both names of a moved file. */
export function changedSince(commit: string, cwd: string, untracked = '*'): string[] {
  return [
    git(cwd, 'diff', '-z', '--name-only', '--no-renames', '--end-of-options', commit, '--'),
    git(cwd, 'ls-files', '-z', '--others', '--exclude-standard', untracked),
  ].flatMap((files) => {
    if (!(files instanceof Error)) return files;
    throw new UsageError(`--since needs a commit of this clone, not '${commit}': ${files.message}`);
  });
}

/** A commit and those that have followed it. */
export function commitsFrom(commit: string, cwd: string): string[] {
  const commits = git(cwd, 'rev-list', 'HEAD', '--not', '--end-of-options', `${commit}^@`, '--');
  return commits instanceof Error ? [] : commits;
}

/** The latest commits, newest first. Uncommitted changes count as a further commit. Empty outside a clone. */
export function historyOf(cwd: string): string[] {
  const commits = git(cwd, 'log', '--format=%H', '--max-count=1000');
  if (commits instanceof Error) return [];
  // An untracked file at the top level is usually the output of this run.
  const files = changedSince('HEAD', cwd, '*/*');
  const changes = files.map((file) => [file, lstatSync(join(cwd, file), { throwIfNoEntry: false })?.mtimeMs]);
  return changes.length === 0 ? commits : [`${commits[0]}+${hash('sha1', changes.join())}`, ...commits];
}

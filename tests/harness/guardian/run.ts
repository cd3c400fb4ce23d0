/** Ties processes and files to the life of this process. The README of the harness describes the guardian. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, lstatSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { statusOf } from './process-table.ts';

/** The variables of a process that no guardian may kill, because it has its own cleanup to do. */
export const outsideRun: Readonly<Record<string, string>> = { NARU_TEST_RUN: '' };

let isGuarded = false;

/**
 * Begins a run, which lasts until this process ends in any way. The processes that it has started from now on are then
 * killed, and what they have put into `tmpdir()` is removed. Further calls have no effect.
 */
export function guardRun(): void {
  if (isGuarded || process.platform === 'win32') return;
  isGuarded = true;
  // The name is short, and runs are not nested in each other's folders, because the path of a socket is limited.
  const folder = mkdtempSync(resolve(systemTmpdir(), 'naru.'));
  mkdirSync(join(folder, '.owned'), 0o700);
  // Servers that run as another user also need temporary files.
  if (process.getuid?.() === 0) chmodSync(folder, 0o1777);
  const sweep = [process.execPath, join(import.meta.dirname, 'sweep.ts'), folder, statusOf(process.pid)?.startTicks];
  // Only this process holds the pipe, so `read` returns when it ends. A waiting shell needs almost no memory.
  // Without `cat`, Node would reset the mode of the terminal, which the user's shell has taken over by then.
  spawn('/bin/sh', ['-c', 'read -r _; "$@" 2>&1 | cat >&2', 'guardian', ...sweep.map(String)], {
    cwd: '/',
    env: { ...outsideRun, PATH: `${process.env.PATH}:/usr/bin:/bin` },
    stdio: ['pipe', 'ignore', 'inherit'],
    detached: true,
  }).unref();
  Object.assign(process.env, { NARU_TEST_RUN: folder, TMPDIR: folder, XDG_STATE_HOME: join(folder, '.state') });
  endWithNpm();
}

/**
 * Has a path outside `tmpdir()` removed at the end of the run: a folder, a control group or a name in `/run/netns`. No
 * other run may use the same path. Returns a function that keeps it after all.
 */
export function removeWithRun(path: string): () => void {
  const folder = process.env.NARU_TEST_RUN;
  if (!folder) return () => {};
  const link = join(folder, '.owned', randomUUID());
  symlinkSync(resolve(path), link);
  return () => rmSync(link, { force: true });
}

/** A temporary path that outlives the run, for a cache or for the logs of a failure. Users do not share it. */
export function lastingPath(name: string): string {
  const [path, user] = [join(systemTmpdir(), name), process.getuid?.() ?? 0];
  const owner = lstatSync(path, { throwIfNoEntry: false })?.uid ?? user;
  return owner === user ? path : `${path}-user-${user}`;
}

function systemTmpdir(): string {
  return tmpdir() === process.env.NARU_TEST_RUN ? dirname(tmpdir()) : tmpdir();
}

/** A signal to npm reaches at most the shell of its script. Other parents may exit first, as they do with `nohup`. */
function endWithNpm(): void {
  const parent = statusOf(process.ppid);
  const npm = parent?.name === 'sh' ? statusOf(parent.parent) : parent;
  if (parent === undefined || !npm?.name.startsWith('npm ')) return;
  const timer = setInterval(() => {
    if (process.ppid === parent.pid && (parent === npm || statusOf(parent.pid)?.parent === npm.pid)) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, 500).unref();
}

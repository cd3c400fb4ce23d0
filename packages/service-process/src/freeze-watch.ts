import { readlinkSync } from 'node:fs';
import process from 'node:process';
import { Worker } from 'node:worker_threads';
import type { Timer, Timers } from '@naru/runtime';

/** An interruption of a chain of microtasks usually finds only Node's own frames, so it is repeated. */
const interruptionsMax = 500;

/**
 * The watching thread. It is text, so that it needs no file in a bundle and loads no TypeScript compiler. It sums the
 * CPU time of the main thread while `turns` does not change. A session of the inspector, which needs no port, can then
 * call a function on top of the frozen stack.
 */
const program = `
const { openSync, readSync, write } = require('node:fs');
const { turns, statPath, intervalMs, limitMs, nativeLine } = require('node:worker_threads').workerData;
const [stat, bytes] = [openSync(statPath), Buffer.alloc(1024)];
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function readCpuMs() {
  const fields = bytes.toString('latin1', 0, readSync(stat, bytes, { position: 0 })).split(') ').at(-1).split(' ');
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

async function watchTurn(turn) {
  const hasTurned = () => Atomics.load(turns, 0) !== turn;
  for (let computedMs = 0, cpuMs = readCpuMs(); computedMs < limitMs; ) {
    await sleep(intervalMs);
    if (hasTurned()) return;
    const beforeMs = cpuMs;
    cpuMs = readCpuMs();
    // The kernel may charge the pause of a virtual machine to the thread that was running.
    computedMs += Math.min(cpuMs - beforeMs, 2 * intervalMs);
  }
  if (turn < 0) return;
  const session = new (require('node:inspector').Session)();
  session.connectToMainThread();
  for (let count = 1; count <= 5 * ${interruptionsMax}; count++) {
    session.post('Runtime.evaluate', { expression: 'naruFrozen(' + turn + ', ' + count + ')' });
    await sleep(2);
    if (hasTurned()) return session.disconnect();
  }
  write(2, nativeLine, () => {});
  await sleep(200);
  process.kill(process.pid, 'SIGKILL');
}

(async () => {
  for (;;) await watchTurn(Atomics.load(turns, 0));
})();
`;

export interface FreezeReports {
  /** Runs in the middle of the frozen code, and must be synchronous. The process ends when it returns. */
  onFreeze(error: Error): void;
  /** The process continues without being watched. */
  onFailure(error: unknown): void;
}

/**
 * Ends the process when its main thread has computed for `limitMs` without a turn of the event loop. Only Linux reports
 * the CPU time of another thread, without which a slow disk would look the same.
 */
export async function watchForFreeze(timers: Timers, limitMs: number, reports: FreezeReports): Promise<Timer> {
  let timer: Timer | undefined;
  let worker: Worker | undefined;
  const cancel = (): void => {
    timer?.cancel();
    void worker?.terminate();
  };
  if (limitMs === 0 || process.platform !== 'linux') return { cancel };
  try {
    // Node can be built without this module.
    const { url: debuggerUrl } = await import('node:inspector');
    const intervalMs = Math.max(10, Math.min(1_000, limitMs / 10));
    const message = `frozen: the main thread has computed for ${limitMs} ms without a pause (process.freeze.timeout.ms)`;
    // The count is negative while a debugger may be at work.
    const turns = new Int32Array(new SharedArrayBuffer(4));
    const turn = (): void => {
      Atomics.store(turns, 0, (Math.abs(Atomics.load(turns, 0)) + 1) * (debuggerUrl() === undefined ? 1 : -1));
      timer?.cancel();
      timer = timers.after(intervalMs, turn);
    };
    const naruFrozen = (frozenTurn: number, count: number): void => {
      if (debuggerUrl() !== undefined) turn();
      if (Atomics.load(turns, 0) !== frozenTurn) return;
      Error.stackTraceLimit = 50;
      const error = new Error(message);
      Error.captureStackTrace(error, naruFrozen);
      if (count >= interruptionsMax || /[( ](file:)?\//.test(error.stack ?? '')) endProcess(error, reports);
    };
    Object.assign(globalThis, { naruFrozen });
    turn();
    const statPath = `/proc/${readlinkSync('/proc/thread-self')}/stat`;
    const workerData = { turns, statPath, intervalMs, limitMs, nativeLine: `${message}, and cannot be interrupted\n` };
    const resourceLimits = { maxYoungGenerationSizeMb: 1 };
    worker = new Worker(program, { eval: true, workerData, resourceLimits, execArgv: [], env: {} });
    worker.on('error', reports.onFailure).unref();
  } catch (error) {
    reports.onFailure(error);
  }
  return { cancel };
}

function endProcess(error: Error, { onFreeze }: FreezeReports): void {
  onFreeze(error);
  // An exit waits for all other threads. It serves only the first process of a container, which cannot kill itself.
  process.kill(process.pid, 'SIGKILL');
  process.exit(1);
}

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { Timer, Timers } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runService, type Service } from './run-service.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'naru-service-'));
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  // The process also runs other test files, so it must not get the handlers of a node.
  vi.spyOn(process, 'once').mockReturnThis();
  vi.spyOn(process, 'on').mockReturnThis();
  vi.spyOn(process, 'umask').mockReturnValue(0);
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true, force: true });
});

/** Timers that never fire. Replacing the global `setTimeout` would also catch timers of earlier test files. */
function countedTimers(pending: Set<Timer>): Timers {
  const add = (): Timer => {
    const timer: Timer = { cancel: () => pending.delete(timer) };
    pending.add(timer);
    return timer;
  };
  return { after: add, nextTurn: add };
}

test('a node that shuts down cleanly leaves no timer behind, which would keep the process running', async () => {
  const close = vi.fn(async () => {});
  const service: Service<object> = {
    name: 'node',
    settings: {},
    parse: () => ({}),
    nodeOf: () => ({ id: 1, directory, logLevel: 'silent' }),
    start: async () => {
      const [, onSignal] = vi.mocked(process.on).mock.calls.find(([event]) => event === 'SIGTERM') ?? [];
      // The signal arrives when the node has started, which is when it is asked for its failures.
      return { clientAddress: { host: 'localhost', port: 1 }, onFailure: () => onSignal?.(), close };
    },
    closeTimeoutMs: 25_000,
  };
  const pending = new Set<Timer>();
  expect(await runService(service, [], { ...createNodeRuntime(), timers: countedTimers(pending) })).toBe(0);
  expect(close).toHaveBeenCalledOnce();
  expect(pending.size).toBe(0);
});

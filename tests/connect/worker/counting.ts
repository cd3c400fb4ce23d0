import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@naru/client';
import { expect } from 'vitest';
import type { Settings, WorkerOptions, WorkerProcess } from '../harness/worker-process.ts';
import { readTopic } from '../read-topic.ts';

export interface JournalEntry {
  readonly event: 'start' | 'stop';
  readonly task: number;
  readonly label: string;
  readonly pid: number;
}

export const patiently = { timeout: 120_000, interval: 100 };
export const slow = { timeout: 400_000 };

/** Returns the options of a distributed worker that can load `counter.mjs`. */
export function distributed(settings: Settings = {}): WorkerOptions {
  const own = { 'plugin.path': import.meta.dirname, isolation: 'none', 'heartbeat.interval.ms': 500 };
  return { mode: 'distributed', settings: { ...own, ...settings } };
}

/** Observes the connector of `counter.mjs`, which is named `counter`. */
export class Counter implements Disposable {
  readonly journal = join(mkdtempSync(join(tmpdir(), 'naru-counter-')), 'journal');

  constructor() {
    writeFileSync(this.journal, '');
  }

  put(worker: WorkerProcess, tasks: number, settings: Settings = {}): Promise<void> {
    const config = { 'connector.class': 'counter.mjs', journal: this.journal, 'tasks.max': tasks };
    return worker.putConnector('counter', { ...config, ...settings });
  }

  entries(event?: JournalEntry['event']): JournalEntry[] {
    const lines = readFileSync(this.journal, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line)).filter((entry) => event === undefined || entry.event === event);
  }

  /** Waits until each worker runs this many tasks, according to both the REST API and the journal. */
  async untilShared(workers: readonly WorkerProcess[], each: number): Promise<void> {
    const [first] = workers as [WorkerProcess];
    await first.until(`${workers.length} workers run ${each} tasks each`, async () => {
      const running = (await first.status('counter'))?.tasks.filter(({ state }) => state === 'RUNNING') ?? [];
      return workers.every(({ url, pid }) => {
        const count = (event: 'start' | 'stop'): number => this.entries(event).filter((one) => one.pid === pid).length;
        const reported = running.filter(({ worker_id }) => url.endsWith(worker_id)).length;
        return reported === each && count('start') - count('stop') === each;
      });
    });
  }

  /** Fails if a task has started before its previous run has stopped. */
  expectNoOverlap(): void {
    for (const entries of Map.groupBy(this.entries(), ({ task }) => task).values()) {
      expect(entries.map(({ event }) => event).join(' ')).toMatch(/^start( stop start)*( stop)?$/);
    }
  }

  [Symbol.dispose](): void {
    rmSync(join(this.journal, '..'), { recursive: true });
  }
}

/** Waits until every task has written further numbers. Returns all committed numbers of each task. */
export async function growingCounts(client: Client, tasks: number): Promise<number[][]> {
  const read = async (): Promise<number[][]> => {
    const byTask = Map.groupBy(await readTopic(client, 'counts'), ({ key }) => Number(String(key)));
    return Array.from({ length: tasks }, (_, task) =>
      (byTask.get(task) ?? []).map(({ value }) => Number(String(value))),
    );
  };
  const before = await read();
  const hasGrown = (counts: number[], task: number): boolean => counts.length > (before[task]?.length ?? 0) + 2;
  await expect.poll(async () => (await read()).every(hasGrown), patiently).toBe(true);
  return read();
}

export function expectConsecutive(counts: readonly number[]): void {
  expect(counts).toEqual(counts.map((_, i) => i));
}

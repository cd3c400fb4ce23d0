import type { ConsumerRecord } from '@naru/client';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { parseJson } from '../../../services/connect/src/data/json.ts';
import {
  type ObservedTask,
  startTestWorker,
  type TestWorker,
} from '../../../services/connect/src/testing/test-worker.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { waitUntil } from '../../harness/wait.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { ConnectCluster } from '../harness/worker-process.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests compare parsed JSON of many shapes.
export type Json = any;

export const json = (bytes: unknown): Json => parseJson(String(bytes));

/** A database, a cluster and a worker for the tests of a suite, which are skipped without the database. */
export class Stage<Database extends AsyncDisposable> {
  database!: Database;
  cluster!: ConnectCluster;
  worker!: TestWorker;
  readonly #tasks: ObservedTask[] = [];

  constructor(startDatabase: () => Promise<Database>, brokers = 1) {
    const resources = new AsyncDisposableStack();
    let database: Database | Unavailable;
    beforeAll(async () => {
      database = await ifAvailable(startDatabase);
      if (database instanceof Unavailable) return;
      this.database = resources.use(database);
      this.cluster = resources.use(await ConnectCluster.start({ brokers }));
      const properties = {
        'bootstrap.servers': this.cluster.brokers.bootstrapServers,
        'key.converter': 'JsonConverter',
        'key.converter.schemas.enable': 'false',
        'value.converter': 'JsonConverter',
        'value.converter.schemas.enable': 'false',
        'offset.flush.interval.ms': '100',
      };
      this.worker = resources.use(await startTestWorker({ properties }));
    }, installTimeoutMs);
    beforeEach(({ skip }) => {
      if (database instanceof Unavailable) skip(database.message);
    });
    afterEach(() => this.stopTasks());
    afterAll(() => resources.disposeAsync());
  }

  /** Starts a task, which stops with the test and is not restarted after a failure. */
  async start(config: Readonly<Record<string, string>>): Promise<ObservedTask> {
    const task = await this.worker.start({ 'errors.restart.max': '0', ...config });
    this.#tasks.push(task);
    return task;
  }

  async stopTasks(): Promise<void> {
    await Promise.all(this.#tasks.splice(0).map((task) => task.stop()));
  }

  /** Waits for a condition. It ends early with the error of a task that has failed. */
  async until(condition: () => boolean | Promise<boolean>): Promise<void> {
    const failure = () => this.#tasks.map((task) => task.status()).find((status) => status?.state === 'FAILED');
    const holds = await waitUntil(async () => failure() !== undefined || condition(), 50_000, 50);
    expect(failure()?.trace).toBeUndefined();
    expect(holds, this.worker.logs().slice(-2_000)).toBe(true);
  }

  /** Waits until the task has failed, and returns the error. */
  async failureOf(task: ObservedTask): Promise<string | undefined> {
    await waitUntil(() => task.status()?.state === 'FAILED', 50_000);
    expect(task.status()).toMatchObject({ state: 'FAILED' });
    const trace = task.status()?.trace;
    await this.stopTasks();
    return trace;
  }

  /** Reads topics with one partition from their start until they have yielded at least `count` records. */
  async read(topics: string | readonly string[], count: number): Promise<ConsumerRecord[]> {
    await using consumer = this.cluster.client.consumer({ autoOffsetReset: 'earliest', maxPollRecords: 100_000 });
    consumer.assign([topics].flat().map((topic) => ({ topic, partition: 0 })));
    const records: ConsumerRecord[] = [];
    await this.until(async () => records.push(...(await consumer.poll(100))) >= count);
    return records;
  }
}

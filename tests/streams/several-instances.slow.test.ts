// Processes with default settings count in windows after a repartition. The cases mostly wait for session timeouts, so
// they run concurrently. `NARU_TEST_SERVERS=host:port` runs them on another cluster, such as Apache Kafka.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import type { StreamsOptions } from '@naru/streams';
import { afterAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { createTopic } from '../harness/topics.ts';
import { waitUntil } from '../harness/wait.ts';
import type { InstanceSetup } from './window-count-instance.ts';

const text = { key: serdes.string(), value: serdes.string() };
const [partitions, values, waitMs] = [4, 8, 240_000];
const cluster = process.env.NARU_TEST_SERVERS ? undefined : await startLocalCluster({ brokers: 1, coordinators: 1 });
const bootstrapServers = cluster?.bootstrapServers ?? (process.env.NARU_TEST_SERVERS as string);
const client = new Client({ bootstrapServers, logger: false });
let applications = 0;
afterAll(async () => {
  await client.close();
  await cluster?.[Symbol.asyncDispose]();
});

interface Instance {
  readonly process: ChildProcess;
  readonly lines: string[];
}

const tasksOf = ({ lines }: Instance): string => lines.findLast((line) => line.startsWith('tasks')) ?? '';
const hasTasks = (instance: Instance): boolean => /: [1-9]/.test(tasksOf(instance));

async function end({ process }: Instance, signal: NodeJS.Signals): Promise<void> {
  if (process.kill(signal)) await once(process, 'exit');
}

class Application {
  readonly #id = `app${process.pid}.${applications++}`;
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-instances-'));
  readonly #producer = client.producer(text);
  readonly #instances: Instance[] = [];
  /** The plain count of each value and window. */
  readonly #counts = new Map<string, number>();
  readonly #windows: Pick<InstanceSetup, 'size' | 'grace'>;
  readonly #options: Partial<StreamsOptions>;
  #written = 0;
  #traffic: NodeJS.Timeout | undefined;

  static async create(size: number, grace: number, options: Partial<StreamsOptions> = {}): Promise<Application> {
    const app = new Application({ size, grace }, options);
    for (const name of ['in', 'out']) await createTopic(client, { name: `${app.#id}.${name}`, partitions });
    return app;
  }

  constructor(windows: Pick<InstanceSetup, 'size' | 'grace'>, options: Partial<StreamsOptions>) {
    this.#windows = windows;
    this.#options = { processingGuarantee: 'exactly_once_v2', ...options };
  }

  get log(): string {
    return this.#instances.flatMap(({ lines }) => lines.filter((line) => line !== 'processing')).join('\n');
  }

  start(name: string): Instance {
    const options = {
      ...this.#options,
      applicationId: this.#id,
      bootstrapServers,
      stateDir: join(this.#directory, name),
    };
    const argv = [join(import.meta.dirname, 'window-count-instance.ts'), JSON.stringify({ ...this.#windows, options })];
    const child = spawn(process.execPath, argv, { stdio: ['ignore', 'pipe', 'inherit'] });
    const instance: Instance = { process: child, lines: [] };
    createInterface(child.stdout).on('line', (line) => instance.lines.push(line));
    this.#instances.push(instance);
    return instance;
  }

  async until(condition: () => boolean | Promise<boolean>): Promise<void> {
    expect(await waitUntil(condition, waitMs, 5), this.log).toBe(true);
  }

  /** The backlog and the traffic both have 20 records per second. */
  async writeBacklog(minutes: number): Promise<void> {
    for (let now = Date.now(), age = minutes * 60_000; age > 0; age -= 50) this.#write(now - age);
    await this.#producer.flush();
  }

  startTraffic(): void {
    this.#traffic = setInterval(() => this.#write(Date.now()), 50);
  }

  /** Closes all windows, and returns their results beside the plain counts. */
  async finish(): Promise<Record<'found' | 'expected', [string, number][]>> {
    clearInterval(this.#traffic);
    await this.#producer.flush();
    const expected = [...this.#counts].sort();
    const timestamp = Date.now() + this.#windows.size + this.#windows.grace;
    for (let i = 0; i < values; i++) this.#write(timestamp);
    await using consumer = client.consumer({ ...text, autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic: `${this.#id}.out`, partition })));
    const found: [string, number][] = [];
    await waitUntil(async () => {
      for (const { key, value } of await consumer.poll(500)) found.push([key as string, Number(value)]);
      return new Map(found).size >= expected.length;
    }, waitMs);
    return { found: found.sort(), expected };
  }

  async expectExactCounts(): Promise<void> {
    const { found, expected } = await this.finish();
    expect(found, this.log).toEqual(expected);
    expect(this.log).not.toContain('dropped');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#traffic);
    await Promise.all(this.#instances.map((instance) => end(instance, 'SIGKILL')));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #write(timestamp: number): void {
    const value = `v${this.#written % values}`;
    const window = `${value}@${timestamp - (timestamp % this.#windows.size)}`;
    this.#counts.set(window, (this.#counts.get(window) ?? 0) + 1);
    void this.#producer.send({ topic: `${this.#id}.in`, key: `${this.#written++}`, value, timestamp });
  }
}

/** Returns one of two instances that are processing current records. */
async function underTraffic(app: Application): Promise<Instance> {
  const instances = [app.start('a'), app.start('b')];
  await app.until(() => instances.every(hasTasks));
  app.startTraffic();
  await delay(5_000);
  return instances[0]!;
}

describe('every window equals the plain count', { concurrent: true, timeout: 600_000 }, () => {
  test('three instances count the backlog of an hour while one is killed twice', async () => {
    await using app = await Application.create(60_000, 0);
    await app.writeBacklog(60);
    const instances = ['0', '1', '2'].map((name) => app.start(name));
    const isProcessing = ({ lines }: Instance): boolean => lines.includes('processing');
    await app.until(() => instances.some(isProcessing));
    const victim = instances.findIndex(isProcessing);
    await end(instances[victim]!, 'SIGKILL');
    const restarted = app.start(`${victim}`);
    await app.until(() => isProcessing(restarted) || hasTasks(restarted));
    await end(restarted, 'SIGKILL');
    app.start(`${victim}`);
    await app.expectExactCounts();
  });

  test.each(['exactly_once_v2', 'at_least_once'] as const)(
    'an instance is killed and restarted, with %s',
    async (processingGuarantee) => {
      await using app = await Application.create(10_000, 10_000, { processingGuarantee });
      await end(await underTraffic(app), 'SIGKILL');
      const restarted = app.start('a');
      await app.until(() => hasTasks(restarted));
      if (processingGuarantee === 'exactly_once_v2') return await app.expectExactCounts();
      const { found, expected } = await app.finish();
      const counts = new Map(found);
      expect(expected.filter(([window, count]) => (counts.get(window) ?? 0) < count)).toEqual([]);
    },
  );

  test('an instance is stopped for longer than its session', async () => {
    await using app = await Application.create(10_000, 10_000);
    const { process } = await underTraffic(app);
    process.kill('SIGSTOP');
    await delay(55_000);
    process.kill('SIGCONT');
    await delay(5_000);
    await app.expectExactCounts();
    expect(app.log).toMatch(/records are waiting for task 0_\d/);
  });

  test.each(['exactly_once_v2', 'at_least_once'] as const)(
    'two instances count the backlog of ten minutes, with %s',
    async (processingGuarantee) => {
      await using app = await Application.create(60_000, 10_000, { processingGuarantee });
      await app.writeBacklog(10);
      for (const name of ['a', 'b']) app.start(name);
      await app.expectExactCounts();
    },
  );

  test('the backlog is many times larger than the memory for it', async () => {
    await using app = await Application.create(60_000, 0, { bufferedRecordsPerPartition: 20 });
    await app.writeBacklog(30);
    app.start('a');
    await app.expectExactCounts();
  });
});

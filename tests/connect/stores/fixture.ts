import { afterAll, beforeAll, beforeEach, expect } from 'vitest';
import {
  type ObservedTask,
  startTestWorker,
  type TestWorker,
} from '../../../services/connect/src/testing/test-worker.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { createTopic } from '../../harness/topics.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { ConnectCluster, type Settings } from '../harness/worker-process.ts';

/** A key, and a value that is written as JSON. */
export type Pair = readonly [key: string | null, value: unknown];

export const patiently = { timeout: 55_000, interval: 50 };

/** Gives the tests of a file a server, a cluster and a worker. They are skipped if the server is unavailable. */
export class Fixture<Server extends AsyncDisposable & { readonly settings: Settings }> {
  server!: Server;
  cluster!: ConnectCluster;
  worker!: TestWorker;

  constructor(start: () => Promise<Server>) {
    const resources = new AsyncDisposableStack();
    let server: Server | Unavailable;
    beforeAll(async () => {
      server = await ifAvailable(start);
      if (server instanceof Unavailable) return;
      this.server = resources.use(server);
      this.cluster = resources.use(await ConnectCluster.start());
      const properties = {
        'bootstrap.servers': this.cluster.brokers.bootstrapServers,
        'value.converter': 'JsonConverter',
        'value.converter.schemas.enable': 'false',
        'offset.flush.interval.ms': '100',
        isolation: 'none',
      };
      this.worker = resources.use(await startTestWorker({ properties }));
    }, installTimeoutMs);
    beforeEach(({ skip }) => skip(server instanceof Unavailable, String(server)));
    afterAll(() => resources.disposeAsync());
  }

  async start(name: string, settings: Settings): Promise<ObservedTask & AsyncDisposable> {
    const task = await this.worker.start(this.configOf(name, settings));
    return { ...task, [Symbol.asyncDispose]: () => task.stop() };
  }

  configOf(name: string, settings: Settings): Record<string, string> {
    const entries = Object.entries({ name, ...this.server.settings, ...settings });
    return Object.fromEntries(entries.map(([key, value]) => [key, String(value)]));
  }

  /** Writes the records to a new topic, and starts a sink of the same name that has a dead letter queue. */
  async startSink(
    topic: string,
    settings: Settings,
    records: readonly Pair[],
  ): Promise<ObservedTask & AsyncDisposable> {
    const dead = `${topic}-dead`;
    for (const name of [topic, dead]) await createTopic(this.cluster.client, { name, partitions: 1 });
    await using producer = this.cluster.client.producer();
    await producer.sendMany(
      records.map(([key, value]) => ({ topic, key, value: value === null ? null : JSON.stringify(value) })),
    );
    const errors = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': dead };
    return await this.start(topic, { topics: topic, ...errors, ...settings });
  }

  /** Lets `startSink` create the topic again. */
  async deleteTopic(topic: string): Promise<void> {
    await this.cluster.client
      .admin()
      .deleteTopics([topic, `${topic}-dead`])
      .orThrow();
  }

  /** Runs a sink until it has committed all records. Returns the keys of its dead letters. */
  async deliver(topic: string, settings: Settings, records: readonly Pair[]): Promise<(string | null)[]> {
    await using task = await this.startSink(topic, settings, records);
    return await this.untilCommitted(task, topic, records.length);
  }

  /** Returns the keys of the dead letters. */
  async untilCommitted(task: ObservedTask, topic: string, count: number): Promise<(string | null)[]> {
    const progress = async (): Promise<unknown> => {
      const [committed] = await this.cluster.client.admin().listGroupOffsets(`connect-${topic}`);
      return task.status()?.trace ?? Number(committed?.offset);
    };
    await expect.poll(progress, patiently).toBe(count);
    return (await this.read(`${topic}-dead`)).map(([key]) => key).sort();
  }

  /** Returns the records of a topic that has one partition. */
  async read(topic: string): Promise<Pair[]> {
    await using consumer = this.cluster.client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    const [end] = await consumer.endOffsets(consumer.assignment());
    const pairs: Pair[] = [];
    while (pairs.length < Number(end?.offset)) {
      for (const { key, value } of await consumer.poll(100))
        pairs.push([key && String(key), JSON.parse(String(value))]);
    }
    return pairs;
  }
}

export async function untilError(task: ObservedTask, pattern: RegExp): Promise<void> {
  await expect.poll(() => task.statuses.map(({ trace }) => trace).join(), patiently).toMatch(pattern);
}

/** Returns the settings that give each record a header. */
export function withHeader(header: string, value: string): Settings {
  const own = { 'transforms.h.type': 'InsertHeader', 'transforms.h.header': header };
  return { transforms: 'h', ...own, 'transforms.h.value.literal': value };
}

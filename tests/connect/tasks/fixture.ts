import type { ConsumerRecord } from '@naru/client';
import { afterAll, beforeAll, onTestFinished, vi } from 'vitest';
import type { Connector, Properties } from '../../../services/connect/src/index.ts';
import { startTestWorker, type TestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { createTopic } from '../../harness/topics.ts';
import { ConnectCluster } from '../harness/worker-process.ts';

/** Repeats the assertions until they hold. */
export function eventually(assertions: () => unknown): Promise<unknown> {
  return vi.waitFor(assertions, { timeout: 50_000, interval: 20 });
}

/** One cluster for a test file, and workers in the test's process. */
export class Fixture {
  cluster!: ConnectCluster;

  constructor() {
    beforeAll(async () => {
      this.cluster = await ConnectCluster.start();
    });
    afterAll(() => this.cluster[Symbol.asyncDispose]());
  }

  /** Starts a worker that knows the connector as `Test`. It stops with the test. */
  async worker(Test?: Connector, settings: Properties = {}): Promise<TestWorker> {
    const properties = {
      'bootstrap.servers': this.cluster.brokers.bootstrapServers,
      'offset.flush.interval.ms': '20',
      'offset.storage.topic': 'offsets',
      'offset.storage.partitions': '1',
      ...(settings['consumer.group.protocol'] !== 'consumer' && { 'consumer.heartbeat.interval.ms': '100' }),
      ...settings,
    };
    const worker = await startTestWorker({ properties, groupId: settings['group.id'], connectors: Test && { Test } });
    onTestFinished(async () => worker[Symbol.asyncDispose]());
    return worker;
  }

  /** Creates a topic with the values, and returns the configuration of a sink that reads it. */
  async sinkOf(name: string, values: readonly string[], partitions = 1): Promise<Properties> {
    await createTopic(this.cluster.client, { name, partitions });
    await this.write(name, values, partitions);
    return { name, 'connector.class': 'Test', topics: name };
  }

  async write(topic: string, values: readonly string[], partitions = 1): Promise<void> {
    await using producer = this.cluster.client.producer();
    await producer.sendMany(values.map((value, index) => ({ topic, partition: index % partitions, value })));
  }

  /** Returns the committed records of the first partition. */
  async records(topic: string): Promise<ConsumerRecord[]> {
    await using consumer = this.cluster.client.consumer({ autoOffsetReset: 'earliest', fetchMaxWaitMs: 10 });
    consumer.assign([{ topic, partition: 0 }]);
    const records: ConsumerRecord[] = [];
    for (const end of await consumer.endOffsets(consumer.assignment())) {
      while ((await consumer.position(end)) < end.offset) records.push(...(await consumer.poll(10)));
    }
    return records;
  }

  async values(topic: string): Promise<string[]> {
    return (await this.records(topic)).map(({ value }) => String(value));
  }
}

export async function offsetsOf({ worker }: TestWorker, config: Properties): Promise<unknown[]> {
  return (await worker.offsets(config)).flatMap(({ offset }) => Object.values(offset ?? {}));
}

export function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, index) => String(index));
}

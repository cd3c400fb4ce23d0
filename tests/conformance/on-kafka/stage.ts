import assert from 'node:assert/strict';
import { type Client, type ConsumerOptions, serdes, type TopicPartition } from '@naru/client';

/** A cluster that the SDK connects to with Kafka's protocol. It is either Apache Kafka or a simulated Naru cluster. */
export interface Stage {
  readonly client: Client;
  pause(ms: number): Promise<void>;
}

/** Throws if the scenario fails. The scenario may use `name` for its topics, groups and transactional ids. */
export type Scenario = (stage: Stage, name: string) => Promise<void>;

export const text = { key: serdes.string(), value: serdes.string() };

export function numbers(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, i) => String(from + i));
}

export async function createTopic({ client }: Stage, topic: string, count: number): Promise<TopicPartition[]> {
  await using admin = client.admin();
  // Older brokers have no default.
  const replicationFactor = (await admin.describeCluster()).brokers.length;
  assert.ifError(
    (await admin.createTopics([{ name: topic, partitions: count, replicationFactor }]).settled())[0]?.error,
  );
  return Array.from({ length: count }, (_, partition) => ({ topic, partition }));
}

/** Repeats the assertions until they hold, for about two minutes. */
export async function eventually(stage: Stage, check: () => unknown): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await check();
      return;
    } catch (error) {
      if (!(error instanceof assert.AssertionError) || attempt === 400) throw error;
    }
    await stage.pause(300);
  }
}

/** Reads the partitions one after the other, up to their current end offsets, and returns the values. */
export async function valuesOf(
  { client }: Stage,
  partitions: readonly TopicPartition[],
  options: ConsumerOptions<string, string> = {},
): Promise<string[]> {
  await using consumer = client.consumer({ ...text, autoOffsetReset: 'earliest', ...options });
  consumer.assign(partitions);
  const values: string[][] = partitions.map(() => []);
  for (const end of await consumer.endOffsets(partitions)) {
    for (let polls = 0; (await consumer.position(end)) < end.offset; polls++) {
      if (polls === 1_000) throw new Error(`offset ${end.offset} of ${end.topic} was not reached`);
      for (const { partition, value } of await consumer.poll(100)) values[partition]?.push(String(value));
    }
  }
  return values.flat();
}

// Inputs for commands and connectors.
import type { Client } from '@naru/client';

const recordsPerWrite = 10_000;
const callsPerWave = 50;

export function listOf<Item>(count: number, item: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => item(index));
}

/** Hundreds of simultaneous calls could exceed their timeout on a busy machine. */
export async function inWaves<Item>(items: readonly Item[], call: (item: Item) => Promise<unknown>): Promise<void> {
  for (const left = [...items]; left.length > 0; ) await Promise.all(left.splice(0, callsPerWave).map(call));
}

export function drawnName(random: () => number): string {
  return `n${Math.floor(random() * 36 ** 6).toString(36)}`;
}

/** JSON texts of about 100 bytes. */
export function drawnOrders(count: number, random: () => number): string[] {
  return listOf(count, (id) => {
    const note = drawnName(random).padEnd(30 + 40 * random(), ' some text');
    return JSON.stringify({ id, customer: Math.floor(random() * 1e6), paid: random() < 0.5, note });
  });
}

/** Creates a topic, and writes the values to its partitions in turn. Their keys are their indexes. */
export async function fillTopic(
  client: Client,
  topic: string,
  values: readonly string[],
  partitions = 1,
  timestamp = Date.now(),
): Promise<void> {
  await using admin = client.admin();
  await admin.createTopics([{ name: topic, partitions }]).orThrow();
  await using producer = client.producer();
  for (let first = 0; first < values.length; first += recordsPerWrite) {
    const part = values.slice(first, first + recordsPerWrite);
    await producer.sendMany(
      part.map((value, i) => ({ topic, partition: (first + i) % partitions, key: `${first + i}`, value, timestamp })),
    );
  }
}

/** Creates consumer groups whose offset is 1 in each partition of the topic. */
export async function commitGroups(
  client: Client,
  groupIds: readonly string[],
  topic: string,
  partitions: number,
): Promise<void> {
  await using admin = client.admin();
  const offsets = listOf(partitions, (partition) => ({ topic, partition, offset: 1n }));
  await inWaves(groupIds, (groupId) => admin.alterGroupOffsets(groupId, offsets).orThrow());
}

// Commits when partitions are revoked. Start two or three instances, stop some with Ctrl-C and start others. The group
// reassigns the partitions each time, and no record is processed twice although commits are rare. After a kill -9
// nothing is committed, so the other members reprocess the records since the last commit.
import { appendFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type OffsetToCommit, serdes, type TopicPartition, WakeupError } from '@naru/client';
import { settings } from './settings.ts';

const commitEvery = 1_000;

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using consumer = client.consumer({
  groupId: settings.group ?? 'rebalance-listener',
  enableAutoCommit: false,
  maxPollRecords: 50,
  value: serdes.string(),
});

/** Next offsets of processed but uncommitted records, by partition. */
const open = new Map<string, OffsetToCommit>();
let sinceCommit = 0;
const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

async function commit(partitions: readonly TopicPartition[]): Promise<void> {
  const offsets = partitions.map((one) => open.get(keyOf(one))).filter((one) => one !== undefined);
  if (offsets.length > 0) await consumer.commitSync(offsets);
  for (const one of offsets) open.delete(keyOf(one));
}

const log = (event: string, partitions: readonly TopicPartition[]): void =>
  console.log(`${event}: ${partitions.map(keyOf).join(', ') || 'nothing'}`);

consumer.subscribe([settings.topic], {
  onPartitionsAssigned: (partitions) => log('assigned', partitions),
  // Called before the partitions are reassigned: their next owner continues from the offsets committed here.
  onPartitionsRevoked: async (partitions) => {
    await commit(partitions);
    log('revoked and committed', partitions);
  },
  // The partitions already belong to other members, so a commit would be rejected.
  onPartitionsLost: (partitions) => {
    for (const one of partitions) open.delete(keyOf(one));
    log('lost', partitions);
  },
});
console.log(`pid ${process.pid}`);

let isStopping = false;
const stop = (): void => {
  isStopping = true;
  consumer.wakeup();
};
process.once('SIGINT', stop).once('SIGTERM', stop);

while (!isStopping) {
  const records = await consumer.poll(1_000).catch((error) => {
    if (error instanceof WakeupError) return [];
    throw error;
  });
  for (const { topic, partition, offset, leaderEpoch, value } of records) {
    await appendFile(settings.out, `${value}\n`);
    await delay(1);
    open.set(`${topic}-${partition}`, { topic, partition, offset: offset + 1n, leaderEpoch });
    sinceCommit++;
  }
  if (sinceCommit < commitEvery) continue;
  await commit(consumer.assignment());
  sinceCommit = 0;
}
// Closing the consumer revokes its partitions, which commits the offsets.

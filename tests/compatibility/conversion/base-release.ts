/** Runs the log manager of the base release on a simulated disk. Its classes are called by today's types. */
import { join } from 'node:path';
import type { PartitionLog } from '../../../services/broker/src/log/partition-log.ts';
import { compactConfig, keyedBatch } from '../../../services/broker/src/log/testing/compacted-log.ts';
import { append, commit } from '../../../services/broker/src/log/testing/journal-world.ts';
import { batch, type LogWorld, smallConfig } from '../../../services/broker/src/log/testing/log-world.ts';
import { permit } from '../../../services/broker/src/log/testing/permit.ts';
import { marker, transactionalBatch } from '../../../services/broker/src/log/testing/transactional-log.ts';
import { checkOutRelease } from '../release-code.ts';
import { base } from '../releases.ts';

export async function baseWorld(): Promise<typeof LogWorld> {
  return (await import(join(checkOutRelease(base), 'services/broker/src/log/testing/log-world.ts'))).LogWorld;
}

/** Makes every kind of change to the files of a log. `onStage` is called between them. */
export async function live({ manager }: LogWorld, onStage: (name: string) => void = () => {}): Promise<void> {
  const create = async (topic: string, config = smallConfig): Promise<PartitionLog> => {
    const topicId = topic.padEnd(22, topic);
    const log = await manager.getOrCreate({
      topic,
      topicId,
      partition: 0,
      config: { ...config, 'segment.bytes': 600 },
    });
    if (topic !== 'copy') await log.assignEpoch(0, 0);
    return log;
  };
  const [orders, table, copy] = [await create('orders'), await create('table', compactConfig), await create('copy')];
  let producerId = 0;
  const write = async (epoch: number): Promise<void> => {
    for (const log of [orders, table]) await log.assignEpoch(epoch, log.logEndOffset);
    for (const outcome of ['commit', 'abort', 'commit'] as const) {
      for (const records of [transactionalBatch({ producerId: ++producerId }), batch(2), marker(producerId, outcome)])
        append(orders, records);
      for (const key of [`once-${producerId}`, 'a', 'b']) append(table, keyedBatch([{ key, value: key.repeat(20) }]));
      await Promise.all([commit(orders), commit(table)]);
    }
  };
  await write(1);
  await write(2);
  await manager.checkpoint();
  onStage('written');
  await orders.lifecycle.truncateTo(permit, 14);
  await write(4);
  await manager.compact();
  while (copy.logEndOffset < table.logEndOffset) {
    const read = await table.read(copy.logEndOffset, 400, table.logEndOffset);
    if (read.kind !== 'batches') throw new Error(read.kind);
    copy.followerAppender.append(Buffer.concat(read.records), { fetchOffset: copy.logEndOffset });
    await commit(copy);
  }
  await orders.lifecycle.deleteRecordsBefore(permit, 9);
  const other = await create('other');
  for (const offset of [50, 20]) {
    append(other, batch(3));
    await other.flush();
    await manager.checkpoint();
    await other.lifecycle.truncateFullyAndStartAt(permit, offset);
    await other.assignEpoch(100 - offset, offset);
  }
  await manager.checkpoint();
  await manager.delete(permit, other.topicId, 0);
  await write(5);
  await orders.assignEpoch(6, orders.logEndOffset);
  append(orders);
  await commit(orders);
  await table.assignEpoch(7, table.logEndOffset);
  onStage('running');
  await manager.close(1);
  onStage('stopped');
}

import { expect, test } from 'vitest';
import { range } from '../backup-rounds/backup-world.ts';
import { tieredWorld, topic } from './tiered-world.ts';

test.each([1, 2, 3])(
  'a generated log gives the same results from the store as from the disk, seed %i',
  async (seed) => {
    const world = await tieredWorld({ 'local.retention.ms': '-2', 'retention.ms': '-1' }, { seed, brokers: 1 });
    const { cluster, client, run, round, wire } = world;
    const { random } = cluster.client.runtime;
    const writers = ['a', 'b', 'c'].map((id) => client.producer({ 'transactional.id': id }));
    for (const writer of writers) await run(writer.initTransactions());
    const open = new Set<(typeof writers)[number]>();
    for (const step of range(0, 80)) {
      const writer = writers[random.nextInt(writers.length)] ?? expect.unreachable();
      if (!open.has(writer)) writer.beginTransaction();
      open.add(writer);
      const records = range(0, 1 + random.nextInt(4)).map(() => ({
        topic,
        value: `${step}`,
        timestamp: step + random.nextInt(30),
      }));
      await run(writer.sendMany(records));
      if (step > 20 && random.nextInt(3) === 0 && open.delete(writer))
        await run(random.nextInt(2) === 0 ? writer.commitTransaction() : writer.abortTransaction());
      if (random.nextInt(15) === 0) await round();
      if (step % 30 !== 29) continue;
      cluster.crashBroker(1);
      await cluster.restartBroker(1);
    }
    for (const writer of open) await run(writer.abortTransaction());
    await run(wire().deleteBefore(random.nextInt(20)));

    const found = cluster.broker(1).replicas.find(topic, '', 0);
    const partition = found.kind === 'partition' ? found.partition : expect.unreachable();
    const observe = async (): Promise<unknown[]> => {
      const { retained } = partition;
      const results: unknown[] = [await retained.maxTimestampOffset()];
      for (const epoch of range(0, partition.leaderEpoch + 2)) results.push(await retained.endOfEpoch(epoch));
      for (const timestampMs of range(0, 60)) results.push(await retained.offsetForTimestamp(timestampMs));
      for (const offset of range(partition.logStartOffset, partition.highWatermark)) {
        const read = await partition.read(offset, 1, 'read_committed');
        const { records, aborted = [] } = read.kind === 'batches' ? read : expect.unreachable();
        const aborts = aborted.map(({ producerId, markerOffset }) => `${producerId}@${markerOffset}`).sort();
        results.push([offset, Buffer.concat(records).toString('base64'), aborts, await retained.epochOf(offset)]);
      }
      return results;
    };
    const local = await run(observe());
    await run(wire().alter({ 'local.retention.ms': 0 }));
    await world.offload();
    expect(partition.log.sizeBytes).toBe(0);
    expect(await run(observe())).toEqual(local);
  },
);

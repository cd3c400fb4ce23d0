import { expect, test } from 'vitest';
import { type Shard, Shards, type ShardsOptions } from './shards.ts';

/** This broker has become the leader of a partition, and the first read of its log has failed. */
async function afterFailedLoad() {
  const partition = { topic: 'state', index: 0, leaderEpoch: 2, isLeader: true, log: { sizeBytes: 0 } };
  const due = new Set<() => void>();
  let loads = 0;
  const open = () => ({
    partition,
    leaderEpoch: partition.leaderEpoch,
    isActive: false,
    isClosed: false,
    async load() {
      if (++loads === 1) throw new Error('could not read the index');
      this.isActive = true;
    },
    close() {
      this.isClosed = true;
    },
  });
  const after = (_: number, call: () => void) => {
    due.add(call);
    return { cancel: () => due.delete(call) };
  };
  const replicas = { onLed: (led: (one: typeof partition) => void) => led(partition) };
  const options = { topic: 'state', open, replicas, timers: { after }, logger: { error: () => {} } };
  const shards = new Shards(options as unknown as ShardsOptions<Shard>);
  await new Promise(setImmediate);
  return { shards, partition, due };
}

test.each([
  ['still leads', true, 1],
  ['no longer leads', false, 0],
])('a failed load is repeated only by the leader: the broker %s', async (_, isLeader, active) => {
  const { shards, partition, due } = await afterFailedLoad();
  partition.isLeader = isLeader;
  for (const call of due) call();
  expect(shards.active).toHaveLength(active);
});

test('a small log is loaded while large ones wait for each other', async () => {
  const sizes = [1e8, 1e8, 1e8, 1e8, 1e6];
  const begun: number[] = [];
  const open = (partition: { index: number }) => ({
    partition,
    load: () => new Promise(() => begun.push(partition.index)),
  });
  const onLed = (led: (one: object) => void): void => {
    for (const [index, sizeBytes] of sizes.entries()) led({ topic: 'state', index, log: { sizeBytes } });
  };
  new Shards({ topic: 'state', open, replicas: { onLed } } as unknown as ShardsOptions<Shard>);
  await new Promise(setImmediate);
  expect(begun).toEqual([0, 1, 2, 4]);
});

test('closing leaves no timer behind', async () => {
  const { shards, due } = await afterFailedLoad();
  expect(due.size).toBe(1);
  shards.close();
  expect(due.size).toBe(0);
});

// Rows 69, 82: the repair of a compacted log costs one segment, unless a tombstone or a marker may be missing.

import { silentLogger } from '@naru/observability';
import { expect, test, vi } from 'vitest';
import { LogCleaner } from '../../../services/broker/src/log/compaction/cleaner.ts';
import { permit } from '../../../services/broker/src/log/testing/permit.ts';
import { Operator } from '../coordinators/operator.ts';

vi.setConfig({ testTimeout: 120_000 });
const valueBytes = 300_000;
const neverMs = 3_600_000;

/** Broker 1 leads, and broker 2 takes over. A segment has three values. No cleaner runs until `clean` is called. */
async function start() {
  const operator = await Operator.start(
    1,
    {
      'min.insync.replicas': 2,
      'log.memory.bytes': 0,
      'log.scrub.interval.ms': neverMs,
      'log.cleaner.backoff.ms': neverMs,
      'transaction.state.log.num.partitions': 1,
    },
    1,
  );
  const { cluster, client } = operator;
  const { sim } = cluster;
  await operator.create('t', [[1, 2, 3]], {
    'segment.bytes': '1048576',
    'cleanup.policy': 'compact',
    'min.cleanable.dirty.ratio': '0',
    'delete.retention.ms': '5000',
  });
  const logOf = (id: number) => cluster.logOf(id, 't') ?? expect.unreachable();
  const producer = client.producer({ 'compression.type': 'none' });
  /** Each letter is a key. A capital is the tombstone of that key. */
  const write = async (keys: string) => {
    for (const letter of keys.replaceAll(' ', '')) {
      const key = letter.toLowerCase();
      await sim.complete(producer.send({ topic: 't', key, value: key === letter ? ''.padEnd(valueBytes, key) : null }));
    }
  };
  const clean = async (id: number) => {
    await sim.runFor(1_000);
    await sim.complete(logOf(id).flush());
    const { runtime } = cluster.node(`b${id}`);
    const cleaner = new LogCleaner({
      runtime,
      logger: silentLogger,
      settings: {
        backoffMs: neverMs,
        dedupeBufferBytes: 100_000,
        stateBytesMin: 1,
        ioBytesPerSecondMax: Number.MAX_SAFE_INTEGER,
      },
      logs: () => [logOf(id)],
      highWatermarkOf: (log) => log.logEndOffset,
      permitOf: () => ({ ...permit, nowMs: runtime.clock.wallMs(), isFullyReplicated: true }),
    });
    await sim.complete(cleaner.clean());
  };
  /** Returns the number of values that were transferred. Broker 1 leads again afterwards. */
  const repair = async (offset: number) => {
    const segment = logOf(1).segments.findLast(({ baseOffset }) => baseOffset <= offset) ?? expect.unreachable();
    cluster.node('b1').disk.flipBit(segment.path('.log'), 8 * 30);
    await sim.complete(Promise.allSettled([logOf(1).read(segment.baseOffset, 1, logOf(1).logEndOffset)]));
    await sim.runUntil(() => cluster.leaderOf('t', 0) === 2 && cluster.isrOf('t', 0).length === 3, 30_000);
    const sentBytes = cluster.broker(2).replicas.traffic.replicationBytesOut.value;
    await sim.complete(cluster.closeBroker(1));
    cluster.crashBroker(1);
    await cluster.restartBroker(1);
    await sim.runUntil(() => cluster.isrOf('t', 0).length === 3, 30_000);
    await operator.admin((admin) => admin.electLeaders('preferred').orThrow());
    await sim.runFor(500);
    expect([cluster.leaderOf('t', 0), cluster.failures]).toEqual([1, []]);
    expect(cluster.broker(2).replicas.traffic.replicationBytesOut.value).toBe(sentBytes);
    return Math.round(sentBytes / valueBytes);
  };
  /** The keys that have a value for a `read_committed` consumer. */
  const table = async () => {
    await write('$');
    const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    consumer.assign([{ topic: 't', partition: 0 }]);
    const keys = new Set<string>();
    for (let poll = 0; poll < 50 && !keys.has('$'); poll++) {
      for (const { key, value } of await sim.complete(consumer.poll(200))) {
        if (value === null) keys.delete(`${Buffer.from(key ?? [])}`);
        else keys.add(`${Buffer.from(key ?? [])}`);
      }
    }
    return [...keys].sort().join('');
  };
  return { operator, cluster, logOf, write, clean, repair, table };
}

test.each([
  { offset: 0, sentCount: 2 },
  { offset: 6, sentCount: 2 },
  { offset: 12, sentCount: 3 },
])('the segment at $offset of logs that were all cleaned costs its own size', async ({ offset, sentCount }) => {
  const { logOf, write, clean, repair, table } = await start();
  await write('xab cde fxg hix jkl');
  for (const id of [1, 2, 3]) await clean(id);
  expect(logOf(1).wasCompacted).toBe(true);
  expect(await repair(offset)).toBe(sentCount);
  expect(await table()).toBe('$abcdefghijklx');
});

test("the leader's batches may leave gaps at both ends of the segment", async () => {
  const { logOf, write, clean, repair, table } = await start();
  await write('abc xdy zez xyz f');
  await clean(2);
  await write('gh i');
  await clean(2);
  expect(logOf(2).segments.map(({ baseOffset }) => baseOffset)).toEqual([0, 3, 9, 12, 15]);
  expect(await repair(3)).toBe(1);
  expect(await table()).toBe('$abcdefghixyz');
});

test('a fetched record is removed before the tombstone that this replica had already applied', async () => {
  const { cluster, logOf, write, clean, repair, table } = await start();
  await write('abc dxe fgh Xijk l');
  await clean(1);
  expect(await repair(3)).toBe(3);
  await cluster.sim.runFor(5_000);
  await write('mn o');
  await clean(1);
  expect(logOf(1).removedBelow).toBeGreaterThan(0);
  expect(await table()).toBe('$abcdefghijklmno');
});

test('fetched records stay hidden if this replica has no trace of their aborted transaction', async () => {
  const { operator, cluster, logOf, write, clean, repair, table } = await start();
  const { sim } = cluster;
  await write('abc d');
  const transaction = await sim.complete(operator.client.producer({ transactionalId: 'shop' }).transaction());
  await sim.complete(transaction.send({ topic: 't', key: 'x', value: 'aborted' }));
  await write('ef ghi');
  await sim.complete(transaction.abort());
  // The cleaner would keep the last batch of the producer.
  const next = await sim.complete(operator.client.producer({ transactionalId: 'shop' }).transaction());
  await sim.complete(next.send({ topic: 't', key: 'y', value: 'committed' }).then(() => next.commit()));
  await write('jkl m');
  await clean(1);
  expect(logOf(1).wasCompacted).toBe(true);
  // The indexes are rebuilt from the cleaned batches.
  const { disk } = cluster.node('b1');
  await sim.complete(cluster.closeBroker(1));
  cluster.crashBroker(1);
  for (const path of disk.files().keys()) if (/t-0.*\.(txnindex|snapshot)$/.test(path)) disk.loseFile(path);
  await cluster.restartBroker(1);
  await sim.runUntil(() => cluster.isrOf('t', 0).length === 3, 30_000);
  await operator.admin((admin) => admin.electLeaders('preferred').orThrow());
  await sim.complete(logOf(1).committed.abortedBetween(0, logOf(1).logEndOffset));
  await write('nop');
  expect(await repair(3)).toBe(3);
  expect(await table()).toBe('$abcdefghijklmnopy');
});

test.each([1, 2])('the whole log is copied if broker %i has removed a tombstone', async (id) => {
  const { cluster, logOf, write, clean, repair, table } = await start();
  await write(id === 1 ? 'abc dxe Xfgh i' : 'axb Xcde fgh i');
  await clean(id);
  await cluster.sim.runFor(5_000);
  await write('jk l');
  await clean(id);
  expect(logOf(id).removedBelow).toBeGreaterThan(7);
  expect(await repair(3)).toBe(id === 1 ? 13 : 12);
  expect(await table()).toBe('$abcdefghijkl');
});

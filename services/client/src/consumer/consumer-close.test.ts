import { encodeBatch } from '@naru/record';
import { sleep } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { IllegalStateError } from '../errors.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedGroups } from '../testing/scripted-groups.ts';
import type { ScriptedLog } from '../testing/scripted-log.ts';
import type { Consumer } from './consumer.ts';

const partition = { topic: 't', partition: 0 };

async function setUp(enableAutoCommit = false) {
  const groups = new ScriptedGroups();
  const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
  groups.attach(cluster.simulation);
  const [log] = cluster.addTopic('t', 1) as [ScriptedLog];
  const records = Array.from({ length: 10 }, (_, i) => ({ key: null, value: Buffer.from(`${i}`), timestampMs: 1 }));
  log.append(encodeBatch({ compression: 'none', records }));
  const consumer = cluster.client().consumer({ groupId: 'g', autoOffsetReset: 'earliest', enableAutoCommit });
  const committed = (): number | undefined => groups.offsets.get('t/0')?.offset;
  return { cluster, consumer, committed };
}

test('a rebalance listener can commit while the consumer closes', async () => {
  const { cluster, consumer, committed } = await setUp();
  const told: string[] = [];
  consumer.subscribe(['t'], {
    onPartitionsRevoked: async () => {
      told.push(`position ${await consumer.position(partition)}`);
      await consumer.commitSync([{ ...partition, offset: 7n }]);
      const [offset] = await consumer.committed([partition]);
      told.push(`committed ${offset?.offset}`);
    },
  });
  await cluster.run(consumer.poll(5_000));
  expect(consumer.subscription()).toEqual(['t']);
  await cluster.run(consumer.close());
  expect(told).toEqual(['position 10', 'committed 7']);
  expect(committed()).toBe(7);
});

test.each([
  ['poll', (c) => c.poll(0)],
  ['commitSync', (c) => c.commitSync()],
  ['commitAsync', async (c) => c.commitAsync()],
  ['committed', (c) => c.committed([partition])],
  ['position', (c) => c.position(partition)],
  ['seek', async (c) => c.seek(partition, 0n)],
  ['subscribe', async (c) => c.subscribe(['t'])],
  ['endOffsets', (c) => c.endOffsets([partition])],
  ['for await', (c) => c[Symbol.asyncIterator]().next()],
  ['batches', (c) => c.batches().next()],
] as [string, (consumer: Awaited<ReturnType<typeof setUp>>['consumer']) => Promise<unknown>][])(
  'use after close: %s is rejected',
  async (_, call) => {
    const { cluster, consumer, committed } = await setUp(true);
    consumer.subscribe(['t']);
    await cluster.run(consumer.poll(5_000));
    await cluster.run(consumer.close());
    const error: Error = await cluster.run(Promise.resolve().then(() => call(consumer))).then(
      () => expect.unreachable(),
      (reason) => reason,
    );
    expect(error).toBeInstanceOf(IllegalStateError);
    expect(error.message).toBe('the consumer is closed');
    expect(committed(), 'the records of the last poll do not count as processed').toBe(0);
  },
);

test('a loop is left: its last record is committed by close only if commitSync was called before', async () => {
  const committedAfter = async (finish: (consumer: Consumer) => Promise<void>): Promise<number | undefined> => {
    const { cluster, consumer, committed } = await setUp(true);
    consumer.subscribe(['t']);
    const loop = async (): Promise<void> => {
      for await (const record of consumer) if (record.offset === 4n) break;
      await finish(consumer);
      await consumer.close();
    };
    await cluster.run(loop());
    return committed();
  };
  expect(await committedAfter(async () => {})).toBe(4);
  expect(await committedAfter((consumer) => consumer.commitSync())).toBe(5);
});

describe('every loop ends when the consumer is closed', () => {
  const loops: Record<string, (consumer: Consumer, seen: (count: number) => Promise<void>) => Promise<void>> = {
    'for await': async (consumer, seen) => {
      for await (const record of consumer) if (record.offset === 9n) await seen(10);
    },
    batches: async (consumer, seen) => {
      for await (const batch of consumer.batches()) await seen(batch.records.length);
    },
    run: (consumer, seen) => consumer.run({}, (record) => (record.offset === 9n ? seen(10) : undefined)),
  };

  test.each(Object.entries(loops))('%s', async (_, loop) => {
    const { cluster, consumer } = await setUp(true);
    consumer.subscribe(['t']);
    let count = 0;
    const looped = loop(consumer, async (read) => {
      count += read;
      cluster.clientNode.runtime.timers.after(1_000, () => void consumer.close());
    });
    await cluster.run(looped, 20_000);
    expect(count).toBe(10);
  });

  test('without automatic commits, a loop first commits its current records', async () => {
    const { cluster, consumer, committed } = await setUp();
    const { timers } = cluster.clientNode.runtime;
    consumer.subscribe(['t']);
    const loop = async (): Promise<void> => {
      for await (const batch of consumer.batches()) {
        void consumer.close();
        await sleep(timers, 2_000);
        await batch.commit();
      }
    };
    await cluster.run(loop());
    expect(committed()).toBe(10);
  });

  test('closing from within a loop does not wait for committed records, and waits only a limited time for others', async () => {
    const { cluster, consumer } = await setUp();
    consumer.subscribe(['t']);
    const beganMs = cluster.simulation.nowMs;
    const loop = async (): Promise<void> => {
      for await (const batch of consumer.batches()) {
        await batch.commit();
        await consumer.close();
      }
    };
    await cluster.run(loop());
    expect(cluster.simulation.nowMs - beganMs).toBeLessThan(1_000);
    const other = await setUp();
    other.consumer.subscribe(['t']);
    const stubborn = async (): Promise<void> => {
      for await (const _ of other.consumer.batches()) await other.consumer.close();
    };
    await other.cluster.run(stubborn(), 10_000);
    expect(other.committed()).toBeUndefined();
  });
});

// What a sink commits where no record of its own moves the offset.
import { expect, it } from 'vitest';
import { type Claim, type KeyedTask, keyed } from '../../../services/connect/src/api/keyed-sink.ts';
import { type Properties, type SinkTask, sink } from '../../../services/connect/src/index.ts';
import { numbers, offsetsOf } from './fixture.ts';
import { simulate } from './simulated-worker.ts';

const latest = { 'consumer.override.auto.offset.reset': 'latest' };
/** More than `offset.flush.interval.ms`. */
const commitMs = 70_000;

async function simulateSink(task: SinkTask, settings: Properties = {}, count = 0) {
  const run = await simulate(sink({ config: {}, start: () => task }), settings, numbers(count));
  const { sim, worker, client } = run;
  const config = { name: 'c', 'connector.class': 'Test', topics: 't', ...settings };
  const transact = async (isCommitted: boolean): Promise<void> => {
    await using producer = client.producer({ transactionalId: 'writer' });
    await producer.initTransactions();
    await producer.beginTransaction();
    await producer.send({ topic: 't', value: isCommitted ? 'committed' : 'aborted' });
    await (isCommitted ? producer.commitTransaction() : producer.abortTransaction());
  };
  return {
    ...run,
    restart: () => sim.complete(worker.start(config)),
    offsets: () => sim.complete(offsetsOf(worker, config)),
    transact: (isCommitted: boolean) => sim.complete(transact(isCommitted)),
  };
}

it('commits a start at the end at once, and later the markers, without calling flush', async () => {
  const calls: string[] = [];
  const task = { put: () => void calls.push('put'), flush: () => void calls.push('flush') };
  const { sim, offsets, transact } = await simulateSink(task, latest, 3);
  await sim.runFor(5_000);
  expect(await offsets()).toEqual([3]);
  await transact(false);
  await sim.runFor(commitMs);
  expect([await offsets(), calls]).toEqual([[5], []]);
});

it('passes a marker only when flush has returned the record before it', async () => {
  let offset = 0n;
  const { sim, offsets, transact } = await simulateSink({
    put() {},
    flush: () => [{ topic: 't', partition: 0, offset }],
  });
  await transact(true);
  await sim.runFor(commitMs);
  expect(await offsets()).toEqual([0]);
  offset = 1n;
  await sim.runFor(commitMs);
  expect(await offsets()).toEqual([2]);
});

it('reports deleted records that no record follows, although the sink had never received one', async () => {
  const { sim, task, client, worker, restart, offsets } = await simulateSink({ put() {} });
  await sim.runFor(5_000);
  await sim.complete(task.stop());
  await sim.complete(client.producer().sendMany(numbers(4).map((value) => ({ topic: 't', value }))));
  await sim.complete(client.admin().deleteRecords([{ topic: 't', partition: 0, beforeOffset: 4n }]));
  await restart();
  await sim.runFor(commitMs);
  expect(await offsets()).toEqual([4]);
  expect(JSON.stringify(await sim.complete(worker.worker.notes('c').read()))).toContain('offsets 0 to 3 of t-0');
});

it.each([undefined, () => 'the table'])(
  'keeps the lineage of a keyed sink at markers, with copyOf %o',
  async (copyOf) => {
    const claims: Claim[] = [];
    const target: KeyedTask = {
      [keyed]: true,
      copyOf,
      put() {},
      claim: async (asked) => {
        claims.push(...asked);
        return asked.map(({ offset }) => ({ offset }));
      },
    };
    const { sim, task, restart, offsets, transact } = await simulateSink(target, {}, 3);
    await sim.runFor(commitMs);
    await transact(false);
    await sim.runFor(commitMs);
    expect(await offsets()).toEqual([5]);
    await sim.complete(task.stop());
    await transact(false);
    await restart();
    await sim.runFor(commitMs);
    expect(await offsets()).toEqual([7]);
    expect(claims).toMatchObject([{ isNew: true }, { isNew: false, lineage: claims[0]?.lineage }]);
  },
);

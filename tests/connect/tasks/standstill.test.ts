import { expect, it } from 'vitest';
import { RetriableError, type SinkTask, sink, source } from '../../../services/connect/src/index.ts';
import type { ObservedTask } from '../../../services/connect/src/testing/test-worker.ts';
import { numbers } from './fixture.ts';
import { simulate } from './simulated-worker.ts';

const minuteMs = 60_000;
const sinkOf = (task: Partial<SinkTask>) => sink({ config: {}, start: () => ({ put() {}, ...task }) });
const alarmsOf = ({ statuses }: ObservedTask) => statuses.filter(({ standstill }) => standstill);

it.for(['put', 'flush', 'open', 'idle'])('notices a sink whose %s hangs, until the call ends', async (method) => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { sim, task, worker } = await simulate(sinkOf({ [method]: () => promise }), {}, numbers(10));
  await sim.runFor(4 * minuteMs);
  expect(alarmsOf(task)).toEqual([]);
  await sim.runFor(4 * minuteMs);
  expect(task.status()?.standstill?.problem).toContain('hangs');
  expect(worker.metrics.reader('naru_connect_task_standstill')()).toBe(1);
  resolve();
  await sim.runFor(2 * minuteMs);
  expect(task.status()).toEqual({ state: 'RUNNING' });
});

it.for([RetriableError, Error])('notices a sink that keeps failing with %o, unless it is paused', async (Failure) => {
  const put = () => Promise.reject(new Failure('the target is down'));
  const { sim, task } = await simulate(sinkOf({ put }), {}, numbers(10));
  await sim.runFor(8 * minuteMs);
  expect(task.status()?.standstill).toBeDefined();
  task.setPaused(true);
  await sim.runFor(10 * minuteMs);
  expect(task.status()).toEqual({ state: 'PAUSED' });
});

it('lets a sink hold its records up to standstill.hold.timeout.ms', async () => {
  const settings = { 'standstill.hold.timeout.ms': String(20 * minuteMs) };
  const { sim, task } = await simulate(sinkOf({ flush: () => [] }), settings, numbers(10));
  await sim.runFor(19 * minuteMs);
  expect(alarmsOf(task)).toEqual([]);
  await sim.runFor(4 * minuteMs);
  expect(task.status()?.standstill?.problem).toContain('has held its records');
});

it.for([
  ['held', 'has held its records of t-1 at offset 0 for more than'],
  ['behind an open transaction', 'has not advanced in t-1 at offset 0 for more than'],
])('notices a partition that is %s while another one advances', async ([cause, problem]) => {
  let isStuck = true;
  const flush = () => (isStuck ? [{ topic: 't', partition: 0, offset: 1_000n }] : undefined);
  const { sim, client, task } = await simulate(sinkOf({ flush }), {
    'standstill.hold.timeout.ms': String(5 * minuteMs),
    'consumer.override.isolation.level': 'read_committed',
    'consumer.override.metadata.max.age.ms': '5000',
  });
  await sim.complete(client.admin().createPartitions([{ topic: 't', count: 2 }]));
  await sim.runFor(10_000);
  const producer = client.producer();
  const transaction = await sim.complete(
    client.producer({ transactionalId: 'a', transactionTimeoutMs: 15 * minuteMs }).transaction(),
  );
  const record = { topic: 't', partition: 1, value: 'a' };
  await sim.complete(cause === 'held' ? producer.send(record) : transaction.send(record));
  for (let minute = 1; minute <= 9; minute++) {
    await sim.complete(producer.send({ topic: 't', partition: 0, value: 'a' }));
    await sim.runFor(minuteMs);
    if (minute === 4) expect(alarmsOf(task)).toEqual([]);
  }
  expect(task.status()?.standstill?.problem).toContain(problem);
  isStuck = false;
  await sim.complete(transaction.commit());
  await sim.runFor(2 * minuteMs);
  expect(task.status()).toEqual({ state: 'RUNNING' });
});

it('leaves a slow sink alone, and an idle one', async () => {
  let written = 0;
  const slow = sink({
    config: {},
    start: ({ clock }) => ({
      async put({ length }) {
        await clock.sleep(length * 10_000);
        written += length;
      },
    }),
  });
  const { sim, task } = await simulate(slow, {}, numbers(60));
  await sim.runFor(20 * minuteMs);
  expect([written, alarmsOf(task)]).toEqual([60, []]);
});

it('notices a source whose records are not stored, but not while it has none', async () => {
  const connector = source({
    config: {},
    async *read({ clock }) {
      for (let next = 1; ; await clock.sleep(10 * minuteMs))
        yield { value: 'a', partition: {}, offset: { next: next++ } };
    },
  });
  const { cluster, sim, task } = await simulate(connector);
  await sim.runFor(9 * minuteMs);
  expect(alarmsOf(task)).toEqual([]);
  cluster.crashBroker(1);
  await sim.runFor(9 * minuteMs);
  expect(task.status()?.standstill).toBeDefined();
  await cluster.restartBroker(1);
  await sim.runFor(3 * minuteMs);
  expect(task.status()).toEqual({ state: 'RUNNING' });
});

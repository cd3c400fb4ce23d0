import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RetriableError, sink, source } from '../../../services/connect/src/index.ts';
import { numbers } from './fixture.ts';
import { simulate } from './simulated-worker.ts';

const minuteMs = 60_000;
const outageMs = Number(process.env.NARU_OUTAGE_HOURS ?? 2) * 60 * minuteMs;

it.each([RetriableError, Error])('skips nothing while a target fails with %o for hours', async (Failure) => {
  const written: unknown[] = [];
  let isDown = true;
  const connector = sink({
    config: {},
    start: () => ({
      put(records) {
        if (isDown) throw new Failure('the target is down');
        written.push(...records.map(({ value }) => value));
      },
    }),
  });
  const { sim, task, worker } = await simulate(connector, { 'errors.tolerance': 'all' }, numbers(1_200));
  await sim.runFor(outageMs);
  expect(task.status()?.trace).toContain('the target is down');
  if (Failure === RetriableError) expect(worker.logs().split('\n').length).toBeLessThan(40);
  isDown = false;
  await sim.runFor(minuteMs);
  // The standstill lasts until the next commit.
  expect([{ ...task.status(), standstill: undefined }, written]).toEqual([{ state: 'RUNNING' }, numbers(1_200)]);
  await sim.runFor(minuteMs);
  expect(task.status()).toEqual({ state: 'RUNNING' });
});

it('writes each record of a source once although the brokers are down for hours', async () => {
  const partition = { counter: 1 };
  const connector = source({
    config: {},
    async *read({ clock, offsets }) {
      for (let next = Number(offsets.get(partition)?.next ?? 0); next < 100; await clock.sleep(outageMs / 100)) {
        yield { partition, value: String(next++), offset: { next } };
      }
    },
  });
  const { cluster, sim, read } = await simulate(connector);
  await sim.runFor(5.5 * minuteMs);
  cluster.crashBroker(1);
  await sim.runFor(outageMs);
  await cluster.restartBroker(1);
  await sim.runFor(2 * minuteMs);
  expect(await read()).toEqual(numbers(100));
});

it.each([
  ['a large row', 2, 'the record with the key { id: 500 } for t'],
  ['a constant error', 2, 'broken'],
  ['a changing error', 5, 'broken'],
])('gives up a snapshot that ends with %s after %i runs', async (cause, runs, message) => {
  const connector = source({
    config: {},
    async *read({ clock }) {
      yield numbers(499).map((value) => ({ value }));
      if (cause === 'a large row') yield { key: { id: 500 }, value: 'x'.repeat(1_100_000) };
      throw new Error(cause === 'a changing error' ? `broken at ${clock.wallMs()}` : 'broken');
    },
  });
  const { sim, task, read } = await simulate(connector);
  await sim.runFor(3 * minuteMs);
  expect(task.status()).toMatchObject({ state: 'FAILED', trace: expect.stringContaining(message) });
  expect(await read()).toHaveLength(runs * 499);
});

it.each(['put', 'flush'])('does not repeat the records before one that fails in %s, and heals', async (method) => {
  const written: unknown[] = [];
  let poison = '7';
  const connector = sink({
    config: {},
    start() {
      const buffer: unknown[] = [];
      const flush = (): void => {
        for (const value of buffer.splice(0)) {
          if (value === poison) throw new Error('refused');
          written.push(value);
        }
      };
      return {
        put(records) {
          buffer.push(...records.map(({ value }) => value));
          if (method === 'put') flush();
        },
        ...(method === 'flush' && { flush }),
      };
    },
  });
  const { sim } = await simulate(connector, {}, numbers(10));
  await sim.runFor(10 * minuteMs);
  poison = '';
  await sim.runFor(minuteMs);
  expect(written).toEqual([...numbers(7), ...numbers(10)]);
});

it('does not repeat a dead letter without end', async () => {
  const connector = sink({
    config: {},
    start: ({ errors }) => ({
      isRepeatable: true,
      put(records) {
        for (const record of records.slice(0, 1)) errors.report(record, new Error('invalid'));
        throw new Error('denied');
      },
    }),
  });
  const settings = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };
  const { sim, task, read } = await simulate(connector, settings, numbers(2));
  await sim.runFor(3 * minuteMs);
  expect([task.status()?.state, await read('dead')]).toEqual(['FAILED', ['0', '0']]);
});

it.each(['source', 'sink'])('four %s tasks share the event loop with a transform of 2 ms', async (type) => {
  const connector =
    type === 'sink'
      ? sink({ config: {}, start: () => ({ put() {} }) })
      : source({
          config: {},
          async *read() {
            yield numbers(200).map((value) => ({ value }));
          },
        });
  const { sim, worker, slow, calls } = await simulate(connector, {}, numbers(200));
  vi.stubGlobal('slowTransform', slow);
  onTestFinished(() => void vi.unstubAllGlobals());
  writeFileSync(join(worker.directory, 'slow.mjs'), 'export default (record) => slowTransform(record);');
  const config = { 'connector.class': 'Test', isolation: 'none', transforms: 'a', 'transforms.a.type': './slow.mjs' };
  for (const name of numbers(4)) await worker.start({ name, [type === 'sink' ? 'topics' : 'topic']: 't', ...config });
  await expect.poll(() => sim.runFor(5_000).then(() => calls.count), { timeout: 30_000 }).toBe(800);
  expect(calls.blockedMsMax).toBeLessThanOrEqual(20);
});

import { sleep } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

type Load = (tools: {
  random(): number;
  sleep(ms: number): Promise<void>;
  isRunning(): boolean;
  send(count?: number): Promise<void>;
}) => Promise<unknown>;

/** Returns the requests of a load and the mean latency of its calls, from `settleMs` on. */
async function measure(
  load: Load,
  { options = {}, partitions = 6, replicationMs = 1, settleMs = 150, durationMs = 300 } = {},
) {
  const cluster = await ScriptedCluster.start(3);
  cluster.addTopic('t', partitions);
  const { clock, timers, random } = cluster.clientNode.runtime;
  cluster.onProduce = () => ({ kind: 'append', delayMs: replicationMs * (0.7 + 0.6 * random.nextFloat()) });
  const producer = cluster.client().producer(options);
  let next = 0;
  const record = () => ({ topic: 't', key: `k${next++}`, value: 'v' });
  await cluster.run(producer.sendMany(Array.from({ length: 30 }, record)));
  const fromMs = clock.monotonicMs() + settleMs;
  const latencies: number[] = [];
  const startMs = cluster.simulation.nowMs + settleMs;
  await cluster.run(
    load({
      random: () => random.nextFloat(),
      sleep: (ms) => sleep(timers, ms),
      isRunning: () => clock.monotonicMs() < fromMs + durationMs,
      async send(count = 1) {
        const sentMs = clock.monotonicMs();
        await (count === 1 ? producer.send(record()) : producer.sendMany(Array.from({ length: count }, record)));
        if (sentMs >= fromMs) latencies.push(clock.monotonicMs() - sentMs);
      },
    }),
  );
  await cluster.run(producer.close());
  const requests = cluster.produced.filter(({ atMs }) => atMs >= startMs);
  const batches = requests.flatMap(({ request }) => request.partitions).length;
  const meanMs = latencies.reduce((sum, ms) => sum + ms) / latencies.length;
  return { requests: requests.length, batches, meanMs };
}

const callers =
  (count: number, { pauseMs = 0, recordsMax = 1 } = {}): Load =>
  ({ send, sleep, random, isRunning }) =>
    Promise.all(
      Array.from({ length: count }, async () => {
        while (isRunning()) {
          await send(1 + Math.floor(recordsMax * random()));
          if (pauseMs > 0) await sleep(2 * pauseMs * random());
        }
      }),
    );

const flow =
  (perSecond: number, { burst = 1, isRandom = false } = {}): Load =>
  async ({ send, sleep, isRunning }) => {
    // Its own generator gives both producers the same arrivals.
    for (let seed = 1; isRunning(); seed = (seed * 48_271) % 2_147_483_647) {
      for (let i = 0; i < burst; i++) void send();
      await sleep(((1_000 * burst) / perSecond) * (isRandom ? -Math.log(seed / 2_147_483_647) : 1));
    }
    await sleep(100);
  };

describe.each([1, 6])('with %i partitions', (partitions) => {
  test.each([
    ['one caller', callers(1)],
    ['eight callers', callers(8)],
    ['one caller with pauses', callers(1, { pauseMs: 3 })],
    ['eight callers that answer requests', callers(8, { pauseMs: 0.2 })],
    ['one caller with lists of differing sizes', callers(1, { recordsMax: 20 })],
    ['a sparse flow', flow(50)],
    ['bursts', flow(1_000, { burst: 20 })],
  ])('%s: a send takes no longer than with linger.ms=0', async (_, load) => {
    const adaptive = await measure(load, { partitions });
    const never = await measure(load, { options: { lingerMs: 0 }, partitions });
    expect(adaptive.meanMs).toBeLessThan(never.meanMs + 0.6);
  });

  // With regular arrivals and slow replication, the first records alone would decide which batches share requests.
  const flows = [500, 1_000, 5_000].flatMap((perSecond) =>
    [
      { kind: {}, replicationMs: 0.3 },
      { kind: { burst: perSecond / 250 }, replicationMs: 0.3 },
      { kind: { isRandom: true }, replicationMs: 2 },
      { kind: { isRandom: true }, replicationMs: 20 },
    ].map((each) => ({ perSecond, ...each })),
  );
  test.each(flows)(
    '$perSecond records/s ($kind) are batched as with linger.ms=5, at $replicationMs ms',
    async (each) => {
      const load = flow(each.perSecond, each.kind);
      const adaptive = await measure(load, { ...each, partitions });
      const fixed = await measure(load, { ...each, options: { lingerMs: 5 }, partitions });
      expect(adaptive.requests).toBeLessThanOrEqual(Math.ceil(1.05 * fixed.requests));
      expect(adaptive.batches).toBeLessThanOrEqual(Math.ceil(1.05 * fixed.batches));
    },
  );
});

test('an explicit linger.ms delays every awaited send', async () => {
  expect((await measure(callers(1), { options: { lingerMs: 5 } })).meanMs).toBeGreaterThan(5);
});

test('awaited sends with acks=0 do not wait', async () => {
  expect((await measure(callers(1, { pauseMs: 0.2 }), { options: { acks: '0' } })).meanMs).toBeLessThan(0.5);
});

const after =
  (first: Load, forMs: number, second: Load): Load =>
  async (tools) => {
    let isOver = false;
    void tools.sleep(forMs).then(() => (isOver = true));
    await first({ ...tools, isRunning: () => !isOver });
    await second(tools);
  };

test.each([
  ['eight callers', callers(8)],
  ['a steady flow', flow(2_000)],
])('one caller stops waiting soon after %s', async (_, before) => {
  expect((await measure(after(before, 200, callers(1)), { settleMs: 400 })).meanMs).toBeLessThan(2.2);
});

test('a flow that is acknowledged between its records is batched again after a long time of one caller', async () => {
  const load = after(callers(1), 1_000, flow(1_000));
  const { requests } = await measure(load, { partitions: 1, replicationMs: 0.1, settleMs: 1_300 });
  expect(requests).toBeLessThan(300 / 4);
});

// A backlog in timestamp order must lose no record on its way through repartition topics.

import { silentLogger } from '@naru/client';
import { type KStream, StreamsBuilder, type StreamsOptions, type Topology, windows } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { settingsOf } from '../../services/streams/src/application/settings.ts';
import { prepareTopics } from '../../services/streams/src/assignment/topics.ts';
import { orderPlan } from '../../services/streams/src/order/order-plan.ts';
import { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';
import { Supervisor } from '../../services/streams/src/threads/supervisor.ts';
import { Worker } from '../../services/streams/src/worker/worker.ts';
import { text, World } from './simulated-world.ts';

type Text = KStream<string, string>;
type Shape = (stream: Text, builder: StreamsBuilder, pause: () => Promise<void>) => Text;

const total = 300;
/** Small buffers make the tasks wait for many fetches. */
const small = {
  bufferedRecordsPerPartition: 50,
  consumer: { maxPollRecords: 40, sessionTimeoutMs: 2_000, heartbeatIntervalMs: 500 },
};
const byValue = (stream: Text): Text => stream.selectKey(({ value }) => value);

/** Each record that is counted in its window yields one result. */
function counted(stream: Text): Text {
  return stream
    .groupByKey(text)
    .windowedBy(windows.tumbling({ size: '10s', grace: 0 }))
    .count({ caching: false })
    .toStream()
    .map(({ key, value }) => ({ key: key.key, value: String(value) }));
}

const shapes = {
  'one repartition': (stream) => counted(byValue(stream)),
  'two repartitions': (stream) =>
    counted(byValue(stream.selectKey(({ timestamp }) => `k${timestamp % 7}`).repartition({ ...text, partitions: 5 }))),
  'a slow asynchronous function': (stream, _, pause) =>
    counted(byValue(stream.peek(({ timestamp }) => (timestamp % 7 === 0 ? pause() : undefined), { concurrency: 4 }))),
  'asynchronous serdes': (stream, _, pause) => {
    const value = {
      serialize: (given: string) => pause().then(() => Buffer.from(given)),
      deserialize: (bytes: Buffer) => pause().then(() => bytes.toString()),
    };
    return counted(byValue(stream).repartition({ key: text.key, value }));
  },
  'a join with a topic that is not repartitioned': (stream, builder) =>
    stream
      .selectKey(({ timestamp }) => `t${timestamp}`)
      .join(builder.stream('other', text), (left) => left, {
        ...text,
        windows: windows.join({ difference: 0, grace: '2s' }),
      }),
} satisfies Record<string, Shape>;

function topologyOf(shape: Shape, pause = async (): Promise<void> => {}): Topology {
  const builder = new StreamsBuilder();
  shape(builder.stream('in', text), builder, pause).to('out', text);
  return builder.build();
}

/** The input has a dense partition, a sparse one, one that ends early, and an empty one. */
async function withBacklog(): Promise<World> {
  const world = await World.start(['out']);
  for (const topic of ['in', 'other']) await world.cluster.createTopic(topic, 4, 1);
  const times = Array.from({ length: total }, (_, i) => ({ i, timestamp: i * 1_000 }));
  const partitionOf = (i: number): number => (i % 9 === 0 ? 1 : i < 100 && i % 2 === 0 ? 2 : 0);
  await world.write(
    'in',
    ...times.map(({ i, timestamp }) => ({ key: 'k', value: `p${i % 5}`, timestamp, partition: partitionOf(i) })),
  );
  await world.write('other', ...times.map(({ timestamp }) => ({ key: `t${timestamp}`, value: 'x', timestamp })));
  return world;
}

function launch(world: World, shape: Shape, options: Partial<StreamsOptions>) {
  return world.launch(
    ({ runtime }) => topologyOf(shape, () => new Promise((resolve) => runtime.timers.after(3, resolve))),
    { ...small, ...options },
  );
}

/** The time is too short for a lane that gives up waiting. */
async function resultsOf(world: World): Promise<number> {
  let count = 0;
  for (let second = 0; second < 24 && count < total; second += 2) {
    await world.sim.runFor(2_000);
    count = (await world.read('out')).length;
  }
  return count;
}

describe.each(['at_least_once', 'exactly_once_v2'] as const)('%s', (processingGuarantee) => {
  test.each(Object.entries(shapes))('%s', async (_, shape) => {
    const world = await withBacklog();
    const { warnings } = launch(world, shape, { processingGuarantee });
    expect({ results: await resultsOf(world), warnings }).toEqual({ results: total, warnings: [] });
  });
});

test.each(['two repartitions', 'a join with a topic that is not repartitioned'] as const)(
  'three threads: %s',
  async (name) => {
    const world = await withBacklog();
    const { runtime } = world.sim.addNode('instance');
    const warnings: string[] = [];
    const options = { applicationId: 'app', bootstrapServers: 'b1:9092', runtime, threads: 3, ...small };
    const topology = topologyOf(shapes[name]);
    await world.sim.complete(prepareTopics(world.client.admin(), topology, 'app'));
    const supervisor = new Supervisor({
      topology,
      settings: settingsOf(options),
      directory: new StateDirectory({ path: undefined, processId: '0f8fad5b-d9cb-469f-a165-70867728950e' }),
      runtime,
      logger: { ...silentLogger, warn: (_, message) => message.includes('is rebalancing') || warnings.push(message) },
      createThread: (context) => new Worker(context),
      onRestore: () => {},
      onChange: () => {},
    });
    void supervisor.run();
    expect({ results: await resultsOf(world), warnings }).toEqual({ results: total, warnings: [] });
    expect([...supervisor.live].every(({ status }) => status.active.length > 0)).toBe(true);
  },
);

test('a crash in the middle of the backlog loses nothing', async () => {
  const world = await withBacklog();
  let seen = 0;
  const shape: Shape = (stream, _, pause) =>
    shapes['two repartitions'](stream.peek(() => (++seen % 2 === 0 ? pause() : undefined)));
  const first = launch(world, shape, {});
  await world.sim.runUntil(() => seen >= total / 2);
  first.node.crash();
  await world.sim.runFor(12_000);
  const { warnings } = launch(world, shape, {});
  expect({ results: await resultsOf(world), warnings }).toEqual({ results: total, warnings: [] });
});

test('without the order, the dropped records are logged with their operator, place and lateness', async () => {
  const world = await withBacklog();
  const { warnings } = launch(world, shapes['one repartition'], { maxTaskIdle: -1 });
  await world.sim.runFor(5_000);
  expect((await world.read('out')).length).toBeLessThan(total);
  expect(warnings[0]).toMatch(
    /^dropped a record: it is late, .*: KSTREAM-AGGREGATE-\d+ .* 1_\d app-\S+-repartition \d( \d+){3} 1$/,
  );
  expect(warnings.length).toBeLessThan(40);
});

test('a promise that never settles holds up the other tasks only for a while', async () => {
  const world = await withBacklog();
  const hangs: Shape = (stream) =>
    counted(byValue(stream.peek(({ timestamp }) => (timestamp === 9_000 ? new Promise(() => {}) : undefined))));
  const { warnings } = launch(world, hangs, { processingGuarantee: 'at_least_once' });
  await world.sim.runFor(35_000);
  expect(warnings[0]).toContain('continuing without timestamp order');
  expect((await world.read('out')).length).toBeGreaterThan(total / 2);
});

test('only the tasks before a time-sensitive operator are ordered', () => {
  const plans = (shape: Shape) =>
    orderPlan(topologyOf(shape), 'app').map(({ writes, epochMs }) => [writes.size, epochMs]);
  expect(plans((stream) => byValue(stream).groupByKey(text).count().toStream().mapValues(String))).toEqual([]);
  expect(plans(counted)).toEqual([]);
  expect(plans(shapes['two repartitions'])).toEqual([
    [1, 10_000],
    [1, 10_000],
    [0, Number.POSITIVE_INFINITY],
  ]);
});

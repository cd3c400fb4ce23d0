// A backlog in timestamp order must lose no record on its way through repartition topics.

import { Lifetime } from '@naru/client/internal';
import { type KStream, StreamsBuilder, type StreamsOptions, type Topology, windows } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../services/client/src/logger.ts';
import { settingsOf } from '../../services/streams/src/application/settings.ts';
import { prepareTopics } from '../../services/streams/src/assignment/topics.ts';
import { orderPlan } from '../../services/streams/src/order/order-plan.ts';
import { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';
import { Supervisor } from '../../services/streams/src/threads/supervisor.ts';
import { Worker } from '../../services/streams/src/worker/worker.ts';
import { type Instance, text, World } from './simulated-world.ts';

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
  'a lookup in a table that is repartitioned twice': (stream, builder) =>
    builder
      .stream('other', { ...text, timestamp: ({ timestamp }) => timestamp + 1 })
      .join(
        byValue(stream)
          .repartition(text)
          .flatMap(({ timestamp }) => [
            { key: `t${timestamp}`, value: 'current' },
            { key: `t${timestamp - 1_000}`, value: 'outdated' },
          ])
          .toTable(text),
        (_, row) => row,
      )
      .filter(({ value }) => value === 'current'),
  'a topic of the user instead of a repartition topic': (stream, builder) => {
    byValue(stream).to('through', text);
    return counted(builder.stream('through', text));
  },
} satisfies Record<string, Shape>;

function topologyOf(shape: Shape, pause = async (): Promise<void> => {}): Topology {
  const builder = new StreamsBuilder();
  shape(builder.stream('in', text), builder, pause).to('out', text);
  return builder.build();
}

/** The input has a dense partition, a sparse one, one that ends early, and an empty one. */
async function withBacklog(): Promise<World> {
  const world = await World.start(['out', 'through']);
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

function warningsOf(instances: readonly Instance[]): string[] {
  return instances.flatMap(({ warnings }) => warnings).filter((warning) => !warning.includes('is rebalancing'));
}

async function resultsOf(world: World): Promise<number> {
  let count = 0;
  for (let second = 0; second < 24 && count < total; second++) {
    await world.sim.runFor(1_000);
    count = (await world.read('out')).length;
  }
  return count;
}

describe.each(['at_least_once', 'exactly_once_v2'] as const)('two instances with %s', (processingGuarantee) => {
  test.each(Object.entries(shapes))('%s', async (_, shape) => {
    const world = await withBacklog();
    const instances = [1, 2].map(() => launch(world, shape, { processingGuarantee }));
    expect({ results: await resultsOf(world), warnings: warningsOf(instances) }).toEqual({
      results: total,
      warnings: [],
    });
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
      lifetime: new Lifetime(runtime.timers),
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

test('a stuck task is named until it continues, and the records that wait for it may exceed the memory', async () => {
  const world = await withBacklog();
  const { promise, resolve } = Promise.withResolvers<void>();
  const hangs: Shape = (stream) =>
    shapes['two repartitions'](stream.peek(({ timestamp }) => (timestamp === 9_000 ? promise : undefined)));
  const { app, warnings } = launch(world, hangs, {
    processingGuarantee: 'at_least_once',
    bufferedRecordsPerPartition: 1,
  });
  await world.sim.runFor(16_000);
  expect(app.health()).toMatchObject({ status: 'degraded', stuckTasks: ['0_1'] });
  resolve();
  expect(await resultsOf(world)).toBe(total);
  expect(app.health()).toEqual({ status: 'running', stuckTasks: [], reasons: [] });
  expect(warnings).toEqual([expect.stringContaining('records are waiting for task 0_1')]);
});

test('an offline input partition is reported, and awaited until it returns', async () => {
  const world = await World.start(['out'], 1, 3);
  await world.cluster.createTopic('in', 3, 1);
  const { app } = await world.run(() => topologyOf(shapes['one repartition']), {
    processingGuarantee: 'at_least_once',
  });
  const partitions = await world.sim.complete(world.client.producer().partitionsFor('in'));
  world.cluster.crashBroker(partitions[0]!.leaderId);
  await world.write('in', { key: 'k', value: 'v', partition: 1 });
  await world.sim.runUntil(() => app.health().status === 'degraded');
  expect(app.health().reasons).toEqual([expect.stringMatching(/the progress of upstream tasks is unknown.*in-0/)]);
  await world.cluster.restartBroker(partitions[0]!.leaderId);
  await world.sim.runUntil(() => app.health().status === 'running');
  await world.sim.runFor(2_000);
  expect(await world.read('out')).toContain('v=1');
});

test.each(['at_least_once', 'exactly_once_v2'] as const)(
  'with %s, partitions that are idle, filtered or on a slow clock delay no record by a second',
  async (processingGuarantee) => {
    const world = await World.start(['out']);
    await world.cluster.createTopic('in', 4, 1);
    const { clock } = world.cluster.client.runtime;
    const delays: number[] = [];
    const shape: Shape = (stream) =>
      counted(
        byValue(stream.filter(({ key }) => key !== '1').repartition(text))
          .repartition(text)
          .peek(({ value }) => void delays.push(clock.wallMs() - Number(value))),
      );
    await world.run(() => topologyOf(shape), { processingGuarantee });
    const producer = world.client.producer(text);
    for (let i = 0; i < 60; i++) {
      const [now, partition] = [Math.floor(clock.wallMs()), i % 3];
      void producer.send({
        topic: 'in',
        partition,
        key: `${partition}`,
        value: `${now}`,
        timestamp: now - partition * 60_000,
      });
      await world.sim.runFor(30);
    }
    await world.sim.runUntil(() => delays.length === 40);
    expect(Math.max(...delays)).toBeLessThan(1_000);
  },
);

test('the records of a partition keep their order and their headers if their timestamps decrease', async () => {
  const world = await World.start(['in', 'out']);
  const seen: string[] = [];
  const shape: Shape = (stream) =>
    counted(
      stream
        .repartition(text)
        .repartition(text)
        .peek(({ timestamp, headers }) => void seen.push(`${timestamp} ${headers}`)),
    );
  const records = [
    [5, 3, 9, 1],
    [4, 7, 2],
  ].flatMap((times, partition) =>
    times.map((timestamp) => ({ key: 'k', value: 'v', timestamp, partition, headers: { h: 'x' } })),
  );
  await world.write('in', ...records);
  launch(world, shape, {});
  await world.sim.runUntil(() => seen.length === records.length);
  expect(seen).toEqual([4, 5, 3, 7, 2, 9, 1].map((timestamp) => `${timestamp} h,x`));
});

test('a second window receives the suppressed results of all tasks', async () => {
  const world = await withBacklog();
  const shape: Shape = (stream) =>
    counted(
      byValue(stream)
        .groupByKey(text)
        .windowedBy(windows.tumbling({ size: '10s', grace: '7s' }))
        .count()
        .suppress({ until: 'window-closes' })
        .toStream()
        .map(() => ({ key: 'all', value: 'v' })),
    );
  const instances = [1, 2].map(() => launch(world, shape, {}));
  await world.sim.runFor(7_000);
  expect(warningsOf(instances)).toEqual([]);
  expect((await world.read('out')).filter((result) => result === 'all=5').length).toBeGreaterThanOrEqual(28);
});

test("'maxTaskIdle' waits for an empty partition, and the records of another producer need no progress", async () => {
  const world = await World.start(['in', 'out', 'through']);
  await world.run(() => topologyOf(shapes['a topic of the user instead of a repartition topic']), {
    maxTaskIdle: '2s',
  });
  await world.write('through', { key: 'v', value: 'v', timestamp: 90_000 });
  await world.write('in', { key: 'k', value: 'v', timestamp: 0 });
  await world.sim.runFor(2_000);
  expect(await world.read('out')).toEqual(['v=1', 'v=1']);
});

test("'maxTaskIdle' does not wait for a partition whose later records a filter has dropped", async () => {
  const world = await World.start(['in', 'out']);
  const shape: Shape = (stream) => counted(byValue(stream.filter(({ value }) => value === 'v')));
  await world.run(() => topologyOf(shape), { maxTaskIdle: '1h' });
  await world.write('in', { key: 'k', value: 'v', timestamp: 5, partition: 0 });
  await world.write('in', { key: 'k', value: 'dropped', timestamp: 4, partition: 1 });
  expect(await world.read('out')).toEqual([]);
  await world.write('in', { key: 'k', value: 'dropped', timestamp: 6, partition: 1 });
  expect(await world.read('out')).toEqual(['v=1']);
});

test('a task that is behind only in a looked-up table delays no record of another task', async () => {
  const world = await World.start(['in', 'rows', 'out']);
  const shape: Shape = (stream, builder) => {
    const table = builder.table('rows', { ...text, caching: false });
    table.toStream().peek(() => new Promise(() => {}));
    return counted(byValue(stream.leftJoin(table, (value) => value)));
  };
  await world.run(() => topologyOf(shape));
  await world.write('rows', { key: 'k', value: 'row', timestamp: 0, partition: 1 });
  await world.write('in', { key: 'k', value: 'v', timestamp: 5, partition: 0 });
  expect(await world.read('out')).toEqual(['v=1']);
});

test('a newer table does not advance the records that a scheduled function forwards', async () => {
  const world = await World.start(['in', 'rows', 'through', 'out']);
  const shape: Shape = (stream, builder) => {
    const joined = stream.join(builder.table('rows', text), (value) => value);
    const delayed = joined.process<string, string>(({ schedule, forward }) => ({
      process: (record) => void schedule(600, 'wall-clock', () => forward({ ...record, timestamp: 3 })),
    }));
    return shapes['a topic of the user instead of a repartition topic'](delayed, builder);
  };
  await world.run(() => topologyOf(shape));
  await world.write('rows', { key: 'k', value: 'row', timestamp: 90_000 });
  await world.write('in', { key: 'k', value: 'v', timestamp: 5 });
  expect(String((await world.records('through'))[0]?.headers)).toBe('naru.progress,05');
});

test('only the topics before a time-sensitive operator are merged', () => {
  const writers = (shape: Shape) => [...orderPlan(topologyOf(shape), 'app').values()].map((topic) => topic.writers);
  expect(writers((stream) => byValue(stream).groupByKey(text).count().toStream().mapValues(String))).toEqual([]);
  expect(writers(counted)).toEqual([]);
  expect(writers(shapes['two repartitions'])).toEqual([[0], [1]]);
});

import { type KStream, type StreamsOptions, TopologyError } from '@naru/streams';
import { expect, test } from 'vitest';
import { defaults, text, topologyOf, World } from './simulated-world.ts';

type Stream = KStream<string, string>;
type Declare = (stream: Stream) => unknown;

const count = (stream: Stream, store?: string, topic = 'out') =>
  stream.groupByKey().count({ store }).toStream().mapValues(String).to(topic, text);
const other = (stream: Stream, store?: string) => count(stream, store, 'other');
const filtered = (stream: Stream) => stream.filter(() => true);
const oldName = 'KSTREAM-AGGREGATE-STATE-STORE-0000000001';
const topicsOf = async ({ sim, client }: World) =>
  (await sim.complete(client.admin().listTopics())).map(({ name }) => name).sort();

/** Runs one version of an application, which receives this many records. */
async function run(world: World, declare: Declare, length = 1, options: Partial<StreamsOptions> = {}): Promise<void> {
  const build = () => topologyOf((builder) => declare(builder.stream('in', text)));
  const { app } = await world.run(build, { ...defaults, ...options });
  await world.sim.runUntil(() => app.tasks.active.length > 0);
  await world.write('in', ...Array.from({ length }, () => ({ key: 'k', value: 'v' })));
  await world.sim.complete(app.close());
}

test.each(['classic', 'streams'] as const)(
  'a new operator cannot empty a store in a %s group',
  async (groupProtocol) => {
    const world = await World.start(['in', 'out']);
    await run(world, count, 100, { groupProtocol });
    const before = await topicsOf(world);
    const error = await run(world, (stream) => count(filtered(stream)), 5, { groupProtocol }).catch((thrown) => thrown);
    expect(error).toBeInstanceOf(TopologyError);
    expect(error.message).toMatch(new RegExp(`'store' to the old name: '${oldName}'.*delete the unused topic.*reset`));
    expect(await topicsOf(world)).toEqual(before);
    await run(world, (stream) => count(filtered(stream), oldName), 5, { groupProtocol });
    expect((await world.read('out')).at(-1)).toBe('k=105');
  },
);

const both = (stream: Stream) => [count(stream), other(stream)];
const swapped = (stream: Stream) => [other(stream), count(stream)];
const extended = (stream: Stream) => {
  const counts = stream.groupByKey().count().toStream().mapValues(String);
  counts.to('out', text);
  other(counts.selectKey(() => 'all').repartition(text));
};
const changes = {
  'a store is added before another': [count, swapped],
  'a store is added to one with the same output': [count, (stream) => [count(stream), count(stream)]],
  'the first store is removed': [both, other],
  'two stores change places': [both, swapped],
} satisfies Record<string, [Declare, Declare]>;

/** Commits the same offsets without their metadata, as if a release before 0.10.0 or Java had run the application. */
async function forgetSignatures({ sim, client }: World): Promise<void> {
  const offsets = await sim.complete(client.admin().listGroupOffsets('app'));
  const plain = offsets.map(({ topic, partition, offset = 0n }) => ({ topic, partition, offset }));
  await sim.runFor(3_000);
  await sim.complete(client.admin().alterGroupOffsets('app', plain));
}

test.each(Object.entries(changes))('no store receives the state of another if %s', async (title, [before, after]) => {
  const world = await World.start(['in', 'out', 'other']);
  await run(world, before, 100);
  const topics = await topicsOf(world);
  const refusal = `-changelog may hold the records of another operator`;
  await expect(run(world, after)).rejects.toThrow(refusal);
  if (!title.includes('places')) {
    await forgetSignatures(world);
    await expect(run(world, after)).rejects.toThrow(refusal);
  }
  expect(await topicsOf(world)).toEqual(topics);
  await run(world, before === count ? (stream) => [other(stream, 'new'), count(stream, oldName)] : before, 5);
  expect((await world.read('out')).at(-1)).toBe('k=105');
});

test.each([
  ['a store is added after it', count, both],
  ['a store is added behind it', count, extended],
  ['a later store is removed', both, count],
  ['its output changes', other, count],
])('a store keeps its generated name and its state if %s', async (_, before, after) => {
  const world = await World.start(['in', 'out', 'other']);
  await run(world, before, 100);
  await run(world, after, 3);
  await run(world, after, 2);
  expect((await world.read('out')).at(-1)).toBe('k=105');
});

test('without signatures, an unused store of the same kind is in the way only until its topic is deleted', async () => {
  const world = await World.start(['in', 'out', 'other']);
  await run(world, both, 100);
  await forgetSignatures(world);
  const error = await run(world, count).catch((thrown) => thrown);
  await world.sim.complete(world.client.admin().deleteTopics([/(\S+) is unused/.exec(error.message)?.[1] ?? '']));
  await run(world, count, 5);
  expect((await world.read('out')).at(-1)).toBe('k=105');
});

test('a new repartition topic cannot take the unprocessed records of another', async () => {
  const world = await World.start(['in', 'out', 'other']);
  const through = (stream: Stream, topic: string, isStuck = false) =>
    stream
      .repartition(text)
      .peek(() => (isStuck ? new Promise(() => {}) : undefined))
      .to(topic, text);
  const added = (stream: Stream) => [through(stream, 'other'), through(stream, 'out')];
  await run(world, (stream) => through(stream, 'out', true), 3);
  await expect(run(world, added)).rejects.toThrow(/-repartition may hold the records of another operator/);
  await run(world, (stream) => through(stream, 'out'));
  await run(world, added);
  expect([(await world.read('out')).length, (await world.read('other')).length]).toEqual([5, 1]);
});

test('a store may be replaced after its changelog was deleted', async () => {
  const world = await World.start(['in', 'out']);
  await run(world, (stream) => count(stream, 'old'));
  await expect(run(world, (stream) => count(stream, 'new'))).rejects.toThrow('app-old-changelog');
  await world.sim.complete(world.client.admin().deleteTopics(['app-old-changelog']));
  await run(world, (stream) => count(stream, 'new'));
});

test('a store may be added or removed, and renamed while it has no rows', async () => {
  const world = await World.start(['in', 'out']);
  const nothing = (stream: Stream) => stream.filter(() => false);
  await run(world, (stream) => count(nothing(stream), 'empty'));
  await run(world, (stream) => count(stream, 'one'));
  await run(world, (stream) => [count(stream, 'one'), count(stream, 'two')]);
  await run(world, (stream) => count(stream, 'two'));
});

test.each([undefined, 'named'])(
  'the topics of an application with a longer id do not count, with the store %s',
  async (store) => {
    const world = await World.start(['in', 'out']);
    const both = ['app', 'app-v2'].map((applicationId) => ({ applicationId }));
    for (const id of both) await run(world, (stream) => count(stream, store), 1, id);
    for (const id of both) await run(world, (stream) => [count(stream, store), count(stream, 'added')], 1, id);
    for (const id of both)
      await expect(run(world, (stream) => count(stream, 'x'), 1, id)).rejects.toThrow(TopologyError);
  },
);

test('a repartition topic may be renamed only when its records have been processed', async () => {
  const world = await World.start(['in', 'out']);
  const through = (stream: Stream, isStuck = false) =>
    stream
      .repartition(text)
      .peek(() => (isStuck ? new Promise(() => {}) : undefined))
      .to('out', text);
  await run(world, (stream) => through(stream, true), 3);
  await expect(run(world, (stream) => through(filtered(stream)))).rejects.toThrow(
    /no operator reads app-.*-repartition/,
  );
  await run(world, through);
  await run(world, (stream) => through(filtered(stream)));
  expect(await world.read('out')).toHaveLength(5);
});

test('the markers of transactions in a repartition topic are not unread records', async () => {
  const world = await World.start(['in', 'out']);
  const through = (stream: Stream) => count(stream.repartition(text), 'counts');
  await run(world, through, 3);
  await run(world, (stream) => through(filtered(stream)), 2);
  expect((await world.read('out')).at(-1)).toBe('k=5');
});

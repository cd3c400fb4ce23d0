import { type KStream, type StreamsOptions, TopologyError } from '@naru/streams';
import { expect, test } from 'vitest';
import { defaults, text, topologyOf, World } from './simulated-world.ts';

type Stream = KStream<string, string>;
type Declare = (stream: Stream) => unknown;

const count = (stream: Stream, store?: string) =>
  stream.groupByKey().count({ store }).toStream().mapValues(String).to('out', text);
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
  'applications whose ids are prefixes of each other are told apart: %s',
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

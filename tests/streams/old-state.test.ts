// A store that has not followed its changelog for longer than `delete.retention.ms` cannot learn of all deletions.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type RestoreProgress, type StreamsBuilder, stores } from '@naru/streams';
import { expect, test } from 'vitest';
import { defaults, type Instance, text, topologyOf, World } from './simulated-world.ts';

const logging = { 'delete.retention.ms': '5000', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0.01' };
const table = (builder: StreamsBuilder) => builder.table('in', { ...text, store: 'rows', logging });
const global = (builder: StreamsBuilder) => {
  builder.globalTable('in', { ...text, store: 'rows' });
  builder.stream('other', text).to('out', text);
};
const row = (key: string, value: string | null = 'v') => ({ key, value, partition: 0 });
const directory = () => mkdtempDisposableSync(join(tmpdir(), 'naru-state-'));
const deleted = ({ app }: Instance) => app.store('rows', { partition: 0, stale: true }).get('deleted');

async function start(): Promise<World> {
  const world = await World.start(['other', 'out'], 1, 1, { 'log.cleaner.backoff.ms': 500 });
  await world.cluster.createTopic('in', 2, 1, { ...logging, 'cleanup.policy': 'compact' });
  await world.write('in', row('deleted'), row('kept'));
  return world;
}

/** Deletes a row, and waits until compaction has removed its tombstone from the topic. */
async function deleteAndCompact(world: World, topic: string, seconds = 20): Promise<void> {
  await world.write('in', row('deleted', null));
  for (let second = 0; second < seconds; second++) await world.write('in', row('busy'));
  expect((await world.records(topic)).map(({ key }) => key)).not.toContain('deleted');
}

test.each([
  ['a table', table, 'app-rows-changelog'],
  ['a global table', global, 'in'],
])('an old state directory does not revive a deleted row of %s', async (_, declare, topic) => {
  using old = directory();
  const world = await start();
  const run = (stateDir: string | false) => world.run(() => topologyOf(declare), { ...defaults, stateDir });
  const first = await run(old.path);
  await world.sim.runFor(2_000);
  expect(await deleted(first)).toBe('v');
  await world.sim.complete(first.app.close());
  const other = await run(false);
  await deleteAndCompact(world, topic);
  await world.sim.complete(other.app.close());
  const again = await run(old.path);
  expect(await deleted(again)).toBeUndefined();
  expect(await again.app.store('rows', { partition: 0 }).get('kept')).toBe('v');
});

test.each([
  ['a standby', table, 'app-rows-changelog'],
  ['a global table', global, 'in'],
])('%s that was cut off from the cluster does not keep a deleted row', async (_, declare, topic) => {
  const world = await start();
  const run = () => world.run(() => topologyOf(declare), { ...defaults, numStandbyReplicas: 1 });
  const instances = [await run(), await run()];
  await world.sim.runFor(5_000);
  const cut = instances.find(({ app }) => !app.tasks.active.some((id) => id.endsWith('_0'))) as Instance;
  expect(await deleted(cut)).toBe('v');
  world.sim.network.isolate(cut.node.name);
  await deleteAndCompact(world, topic, 70);
  world.sim.network.healAll();
  await world.sim.runFor(40_000);
  expect([cut.app.state, await deleted(cut)]).toEqual(['running', undefined]);
});

test('an old directory is kept if its changelog has not changed, and so is a store without a changelog', async () => {
  using old = directory();
  const world = await start();
  const unlogged = { ...stores.keyValue('unlogged', text), isLogged: false };
  const declare = (builder: StreamsBuilder) =>
    table(builder)
      .toStream()
      .process((context) => ({ process: ({ key }) => context.store(unlogged).put(key, 'seen') }), {
        stores: [unlogged],
      });
  const run = async (stateDir: string | false, work?: () => Promise<void>) => {
    const restored: RestoreProgress[] = [];
    const { app } = world.launch(() => topologyOf(declare), { ...defaults, stateDir });
    app.on('restore', (progress) => restored.push(progress));
    await world.sim.runFor(10_000);
    await work?.();
    const seen = await app.store('unlogged', { partition: 0 }).get('kept');
    await world.sim.complete(app.close());
    return { start: restored.find(({ partition }) => partition === 0)?.start, seen };
  };
  await run(old.path);
  await world.sim.runFor(20_000);
  expect(await run(old.path)).toEqual({ start: 2, seen: 'seen' });
  await run(false, () => deleteAndCompact(world, 'app-rows-changelog'));
  expect(await run(old.path)).toEqual({ start: 0, seen: 'seen' });
});

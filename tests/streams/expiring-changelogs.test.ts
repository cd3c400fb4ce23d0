// The changelogs of windows expire by stream time, because the windows do.
import { type StreamsBuilder, windows } from '@naru/streams';
import { expect, test } from 'vitest';
import { Acls, everythingBut } from '../simulation/access/acls.ts';
import { defaults, text, topologyOf, World } from './simulated-world.ts';

const dayMs = 86_400_000;
const count = (builder: StreamsBuilder, shape: 'tumbling' | 'session', logging = {}) => {
  const grouped = builder.stream('in', text).groupByKey();
  const table =
    shape === 'tumbling'
      ? grouped.windowedBy(windows.tumbling({ size: '1h', grace: '1m' })).count({ store: 'rows', logging })
      : grouped.windowedBy(windows.session({ gap: '1h', grace: '1m' })).count({ store: 'rows', logging });
  table
    .toStream()
    .filter((value) => value !== null)
    .mapValues(String)
    .selectKey(() => 'count')
    .to('out', text);
};
const join = (builder: StreamsBuilder) =>
  builder
    .stream('in', text)
    .join(builder.stream('other', text), (left, right) => `${left}+${right}`, {
      windows: windows.join({ difference: '1h', grace: '1m' }),
    })
    .to('out', text);

async function start(...denied: readonly ('delete' | 'alter-configs' | 'describe-configs')[]): Promise<{
  world: World;
  write: (topic: string, value: string, atMs: number) => Promise<void>;
}> {
  const settings =
    denied.length > 0 ? { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' } : {};
  const world = await World.start([], 1, 1, { 'log.retention.check.interval.ms': 1_000, ...settings });
  if (denied.length > 0)
    await (await Acls.create(world.cluster)).set(
      everythingBut(denied.map((operation) => ({ operation, type: 'topic' }))),
    );
  await world.cluster.createTopic('out', 2, 1);
  for (const topic of ['in', 'other']) await world.cluster.createTopic(topic, 2, 1, { 'retention.ms': '-1' });
  const beganMs = world.cluster.client.runtime.clock.wallMs();
  const write = (topic: string, value: string, atMs: number) =>
    world.write(topic, { key: 'a', value, partition: 0, timestamp: beganMs + atMs });
  return { world, write };
}

async function passDays(world: World, days: number): Promise<void> {
  for (const node of world.sim.nodes) node.setWallOffset(days * dayMs);
  await world.sim.runFor(20_000);
}

async function startOfChangelog({ sim, client }: World): Promise<bigint | undefined> {
  const query = { topic: 'app-rows-changelog', partition: 0, spec: 'earliest' } as const;
  return (await sim.complete(client.admin().listOffsets([query])))[0]?.offset;
}

test.each([
  ['an open window', (builder: StreamsBuilder) => count(builder, 'tumbling'), 'in', 'count=2'],
  ['an open session', (builder: StreamsBuilder) => count(builder, 'session'), 'in', 'count=2'],
  ['a record that waits for a join', join, 'other', 'a=first+second'],
])('%s survives a stop of three days without local state', async (_, declare, topic, result) => {
  const { world, write } = await start();
  const run = () => world.run(() => topologyOf(declare), defaults);
  const first = await run();
  await write('in', 'first', 0);
  await world.settle();
  await world.sim.complete(first.app.close());
  await write(topic, 'second', 1_000);
  await passDays(world, 3);
  await run();
  await world.settle();
  expect((await world.read('out')).at(-1)).toBe(result);
});

const createLimitedChangelog = ({ cluster }: World) =>
  cluster.createTopic('app-rows-changelog', 2, 1, { 'cleanup.policy': 'compact,delete', 'retention.ms': '90060000' });

test('an open window also survives in a changelog that Java or 0.9.1 has created', async () => {
  const { world, write } = await start();
  const run = () => world.run(() => topologyOf((builder) => count(builder, 'tumbling')), defaults);
  await createLimitedChangelog(world);
  const first = await run();
  await write('in', 'first', 0);
  await world.sim.complete(first.app.close());
  await write('in', 'second', 1_000);
  await passDays(world, 3);
  await run();
  await world.settle();
  expect((await world.read('out')).at(-1)).toBe('count=2');
});

test.each(['alter-configs', 'describe-configs'] as const)(
  'without %s, an instance does not start with such a changelog, and names the permission',
  async (operation) => {
    const { world } = await start(operation);
    const run = (logging = {}) => world.run(() => topologyOf((builder) => count(builder, 'tumbling', logging)));
    await createLimitedChangelog(world);
    await expect(run()).rejects.toThrow(/app-rows-changelog have retention.ms=-1. Grant AlterConfigs/);
    await run({ 'retention.ms': 90_060_000 });
  },
);

test.each([
  ['closed windows are deleted a day after their retention', {}, 1n],
  ['retention.ms in `logging` leaves the deletion to the brokers', { 'retention.ms': -1 }, 0n],
])('%s', async (_, logging, deleted) => {
  const { world, write } = await start();
  const options = { processingGuarantee: 'at_least_once', commitInterval: 500 } as const;
  await world.run(() => topologyOf((builder) => count(builder, 'tumbling', logging)), options);
  for (const days of [-9, -2.5]) await write('in', 'v', days * dayMs);
  await world.sim.runFor(30_000);
  await write('in', 'v', -2 * dayMs);
  await world.sim.runFor(35_000);
  expect(await startOfChangelog(world)).toBe(deleted);
});

test('the default guarantee also deletes closed windows', async () => {
  const { world, write } = await start();
  const run = () => world.run(() => topologyOf((builder) => count(builder, 'tumbling')), defaults);
  await run();
  await write('in', 'v', 0);
  await passDays(world, 3);
  await write('in', 'v', 3 * dayMs);
  await world.sim.runFor(35_000);
  // The first change and the marker of its transaction.
  expect(await startOfChangelog(world)).toBe(2n);
});

test('an instance that may not delete them continues, and names the permission', async () => {
  const { world, write } = await start('delete', 'alter-configs');
  const instance = await world.run(() => topologyOf((builder) => count(builder, 'tumbling')), defaults);
  await world.sim.runFor(30_000);
  await write('in', 'v', 0);
  expect([instance.app.state, instance.warnings]).toEqual([
    'running',
    [expect.stringMatching(/grant Delete.*app-rows-changelog/)],
  ]);
});

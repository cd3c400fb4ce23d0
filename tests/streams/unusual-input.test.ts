import { StreamsBuilder, serdes, TopologyTestDriver, windows } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { text, World } from './simulated-world.ts';

const minute = 60_000;

/** The value of a record is its time. */
function timed(kind: 'windows' | 'count' | 'stateless') {
  return () => {
    const builder = new StreamsBuilder();
    const stream = builder.stream('in', { ...text, timestamp: ({ value }) => Number(value) });
    const grouped = stream.groupBy(() => 'all', text);
    if (kind === 'stateless') stream.to('out');
    else {
      const group = kind === 'count' ? grouped : grouped.windowedBy(windows.tumbling({ size: '1m', grace: 0 }));
      (group as typeof grouped)
        .count({ caching: false })
        .toStream()
        .map(() => ({ key: 'n', value: '' }))
        .to('out', text);
    }
    return builder.build();
  };
}

async function writeAhead(world: World, ...minutes: readonly number[]): Promise<void> {
  const now = world.cluster.client.runtime.clock.wallMs();
  await world.write('in', ...minutes.map((ahead) => ({ key: 'a', value: `${Math.floor(now) + ahead * minute}` })));
}

describe('a timestamp in the future', () => {
  test.each(['at_least_once', 'exactly_once_v2'] as const)(
    'goes to the dead letter topic: %s',
    async (processingGuarantee) => {
      const world = await World.start(['in', 'out', 'dead']);
      const instance = await world.run(timed('windows'), { deadLetter: 'dead', processingGuarantee });
      await writeAhead(world, 0, 50, 0, 525_600, 0, 10);
      expect([(await world.read('out')).length, (await world.read('dead')).length, instance.failure]).toEqual([
        4,
        2,
        undefined,
      ]);
    },
  );

  test('stops the application by default, with the offset and the setting in the error', async () => {
    const world = await World.start(['in', 'out']);
    const instance = await world.run(timed('windows'));
    await writeAhead(world, 0, 50);
    await world.sim.runUntil(() => instance.failure !== undefined);
    expect(String(instance.failure)).toMatch(
      /cannot read in-\d@1: its timestamp \d+ is \d+ ms in the future.*maxTimestampAhead/,
    );
  });

  test.each([
    ['count', {}],
    ['stateless', {}],
    ['windows', { maxTimestampAhead: '55m' }],
    ['windows', { maxTimestampAhead: -1 }],
  ] as const)('of 50 minutes is accepted by %s with %j', async (kind, options) => {
    const world = await World.start(['in', 'out']);
    await world.run(timed(kind), options);
    await writeAhead(world, 50);
    expect(await world.read('out')).toHaveLength(1);
  });

  test.each([
    { logging: false, counted: 2 },
    { logging: { 'message.timestamp.after.max.ms': 1_000 * minute }, counted: 2 },
    { logging: true, counted: 1 },
  ])('is skipped without windows only if the changelog would reject it: %j', async ({ logging, counted }) => {
    const world = await World.start(['in']);
    const counts: unknown[] = [];
    const topology = () => {
      const builder = new StreamsBuilder();
      const stream = builder.stream('in', { ...text, timestamp: ({ value }) => Number(value) });
      stream
        .groupByKey()
        .count({ caching: false, logging })
        .toStream()
        .forEach(({ value }) => void counts.push(value));
      return builder.build();
    };
    const instance = await world.run(topology, { onDeserializationError: 'skip' });
    await writeAhead(world, 600, 0);
    await world.sim.runFor(2_000);
    expect([counts.length, instance.failure]).toEqual([counted, undefined]);
  });

  test('is accepted by the test driver, unless the test sets a limit', () => {
    const pipe = (options: object) => () =>
      new TopologyTestDriver(timed('windows')(), options)
        .createInputTopic('in')
        .pipeInput({ key: 'a', value: '9000000000000' });
    expect(pipe({})).not.toThrow();
    expect(pipe({ maxTimestampAhead: '1h' })).toThrow('in the future');
  });
});

test('a record that the broker rejects is skipped without the other records of its batch', async () => {
  const world = await World.start(['in']);
  const latest = { name: 'latest', partitions: 2, configs: { 'cleanup.policy': 'compact' } };
  await world.sim.complete(world.client.admin().createTopics([latest]).orThrow());
  await world.write('in', ...Array.from({ length: 100 }, (_, i) => ({ key: i === 50 ? null : `k${i}`, value: 'x' })));
  const build = () => {
    const builder = new StreamsBuilder();
    builder.stream('in', { key: serdes.nullable(text.key), value: text.value }).to('latest');
    return builder.build();
  };
  await world.run(build, { processingGuarantee: 'at_least_once', onProductionError: 'skip' });
  await world.sim.runFor(3_000);
  expect(await world.read('latest')).toHaveLength(99);
});

test('after partitions were added to the input, the error recommends the reset tool', async () => {
  const world = await World.start(['in']);
  await world.cluster.createTopic('app-rows-changelog', 1, 1);
  const build = () => {
    const builder = new StreamsBuilder();
    builder.table('in', { store: 'rows' });
    return builder.build();
  };
  await expect(world.run(build)).rejects.toThrow('kafka-streams-application-reset --application-id app --input-topics');
});

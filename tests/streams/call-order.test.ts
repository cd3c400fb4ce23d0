import * as current from '@naru/streams';
import { expect, test } from 'vitest';
import { testSeeds } from '../harness/test-seeds.ts';
import { expectedOf, orderCases, outcomeOf } from './call-order.ts';
import { countedIn, keptCount, runCases } from './outlier-runs.ts';
import { text, World } from './simulated-world.ts';

const cases = testSeeds([0], 'NARU_ROUNDS').flatMap(orderCases);

test.each(cases)('functions are called in time order: $input, $clock, $source, $sequel, seed $seed', async (given) => {
  expect(await outcomeOf(given)).toEqual(expectedOf(given));
});

const runs = testSeeds([0], 'NARU_ROUNDS').flatMap(runCases);

test.each(runs)('$length outliers make nothing late: $shape, $clock, seed $seed', async (given) => {
  expect(await countedIn(given)).toBe(keptCount);
});

type Text = current.KStream<string, string>;

const at = (minute: number, value = `${minute}`) => ({ key: 'key', value, timestamp: 60_000 * minute });
const withoutOutliers = (stream: Text): Text => stream.filter(({ value }) => value !== 'outlier');

/** Lists the values of two topics by minute, without a grace period. */
function listing(prepare: (stream: Text) => Text, timestamp?: current.TimestampExtractor<string, string>) {
  const builder = new current.StreamsBuilder();
  prepare(builder.stream(['a', 'b'], { ...text, ...(timestamp && { timestamp }) }))
    .groupByKey(text)
    .windowedBy(current.windows.tumbling({ size: '1m', grace: 0 }))
    .reduce((list, value) => `${list},${value}`)
    .toStream()
    .map(({ key, value }) => ({ key: `${key.window.start / 60_000}`, value: String(value) }))
    .to('out', text);
  return () => builder.build();
}

async function minutesIn(world: World): Promise<object> {
  await world.settle();
  return Object.fromEntries((await world.records('out')).map(({ key, value }) => [key, value]));
}

test.each([100, 12_000])(
  'a filter sees each of %i events before its repetition, also ahead of a late record',
  async (length) => {
    const [world, seen] = [await World.start(['a', 'b', 'out']), new Set<string>()];
    const minutes = Array.from({ length }, (_, i) => i);
    await world.write('a', ...minutes.map((i) => at(i)), at(0, 'late'));
    await world.write('b', ...minutes.filter((i) => i % 10 === 0).map((i) => at(i + 3, `${i}`)));
    await world.run(listing((stream) => stream.filter(({ value }) => seen.size < seen.add(value).size)));
    expect(await minutesIn(world)).toEqual({ ...minutes.map(String) });
  },
);

test.each(['commitTransaction', 'abortTransaction'] as const)('records behind an outlier await %s', async (end) => {
  const world = await World.start(['a', 'b', 'out']);
  const producer = world.client.producer({ ...text, transactionalId: 'other' });
  await world.write('a', at(50, 'outlier'));
  await world.sim.complete(producer.initTransactions());
  producer.beginTransaction();
  await world.sim.complete(producer.send({ topic: 'a', ...at(1) }));
  await world.write('b', at(5));
  await world.run(listing(withoutOutliers));
  await world.sim.runFor(2_000);
  await world.sim.complete(producer[end]());
  expect(await minutesIn(world)).toEqual({ ...(end === 'commitTransaction' && { 1: '1' }), 5: '5' });
});

test.each(['in a backlog', 'as the last record'])('an outlier does not advance the partition time %s', async (when) => {
  const world = await World.start(['a', 'b', 'out']);
  const build = listing(withoutOutliers, ({ value, timestamp }, previous) => (value === 'x' ? previous : timestamp));
  await world.write('a', at(1), at(50, 'outlier'));
  if (when === 'as the last record') await world.run(build).then(() => world.settle());
  await world.write('a', at(0, 'x'), at(2));
  await world.write('b', at(5));
  if (when === 'in a backlog') await world.run(build);
  expect(await minutesIn(world)).toEqual({ 1: '1,x', 2: '2', 5: '5' });
});

test.each([
  [0, 'burst'],
  [1, '1'],
])(
  'a long backlog after a pause may be a run of outliers, and with maxTaskIdle %i, %s is filtered first',
  async (maxTaskIdle, first) => {
    const [world, seen] = [await World.start(['a', 'b', 'out']), [] as string[]];
    await world.write('a', ...Array.from({ length: 6_000 }, () => at(50, 'burst')));
    await world.write('b', at(1));
    await world.run(
      // Each record rewrites the list of its window, so the values are left out.
      listing((stream) => stream.filter(({ value }) => seen.push(value) > 0).mapValues(() => '')),
      { maxTaskIdle },
    );
    await world.settle();
    expect([seen[0], seen.length]).toEqual([first, 6_001]);
  },
);

// Cases that Java's test driver cannot cover, because it has one partition and delivers each record immediately.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { StreamsBuilder, windows } from '../../services/streams/src/index.ts';
import { PartitionedTasks } from './partitioned-tasks.ts';
import { topologyNamed } from './topologies.ts';
import { both, table, texts } from './topologies-common.ts';

function resultOf(tasks: PartitionedTasks): Record<string, string> {
  const rows = new Map(tasks.drain().map(({ key, value }) => [String(key), value]));
  return Object.fromEntries([...rows].flatMap(([key, value]) => (value === null ? [] : [[key, String(value)]])));
}

describe('a foreign-key join', () => {
  const partitions = { left: 2, right: 3 };
  const left = fc.tuple(
    fc.constant('left' as const),
    fc.constantFrom('p', 'q'),
    fc.constantFrom('f1', 'f2', 'g1', 'g2', '9', null),
  );
  const right = fc.tuple(fc.constant('right' as const), fc.constantFrom('f', 'g'), fc.constantFrom('A', 'B', null));
  const action = fc.oneof(
    { arbitrary: left, weight: 6 },
    { arbitrary: right, weight: 3 },
    { arbitrary: fc.nat(59), weight: 20 },
    { arbitrary: fc.constantFrom('flush', 'flush', 'flush', 'restart'), weight: 3 },
  );

  type Action = typeof action extends fc.Arbitrary<infer T> ? T : never;
  const put: Action = ['left', 'p', 'f1'];
  const remove: Action = ['left', 'p', null];
  /** The join meets a left or right row that is only in the cache, and is then deleted there. */
  const examples: [Action[]][] = [
    [[put, put, put, 0, 'flush', remove, 0, put, 0, 0, 'flush', remove, 0, 9, 1, 7, 3, 7, 0]],
    [[put, 0, ['right', 'f', 'A'], 'flush', 0, ['right', 'f', null], 7, 0, 0]],
  ];

  test.each([
    ['foreign-key-join', false],
    ['foreign-key-join', true],
    ['foreign-key-left-join', false],
    ['foreign-key-left-join', true],
  ])('ends with the join of both tables in any order of delivery: %s, cache %s', (name, isCaching) => {
    const topology = topologyNamed(name);
    const property = fc.property(fc.array(action, { maxLength: 120, size: 'max' }), (actions) => {
      const tasks = new PartitionedTasks(topology, partitions, isCaching);
      const rows = { left: new Map<string, string | null>(), right: new Map<string, string | null>() };
      for (const next of actions) {
        if (typeof next === 'number') tasks.step(next);
        else if (typeof next === 'string') tasks[next]();
        else {
          const [topic, key, value] = next;
          tasks.pipe(topic, key, value);
          rows[topic].set(key, value);
        }
      }
      const expected = [...rows.left].flatMap(([key, value]) => {
        const partner = rows.right.get(value?.[0] ?? '') ?? null;
        return value === null || (partner === null && name === 'foreign-key-join') ? [] : [[key, both(value, partner)]];
      });
      expect(resultOf(tasks)).toEqual(Object.fromEntries(expected));
    });
    fc.assert(property, { seed: 15, numRuns: 150, examples });
  });

  test.each([
    ['g1', 'g2'],
    [null, 'g1'],
    [null, '9'],
  ])('deletes a result when its row becomes %s and, before the response, %s', (first, second) => {
    const tasks = new PartitionedTasks(topologyNamed('foreign-key-join'), partitions);
    tasks.pipe('right', 'f', 'F');
    tasks.pipe('left', 'p', 'f1');
    expect(resultOf(tasks)).toEqual({ p: 'f1+F' });
    tasks.pipe('left', 'p', first);
    tasks.pipe('left', 'p', second);
    expect(resultOf(tasks)).toEqual({});
  });

  test('finds rows in topics with partitioners of their own', () => {
    const builder = new StreamsBuilder();
    table(builder, 'left')
      .join(table(builder, 'right'), both, { foreignKey: ({ value }) => value, otherPartitioner: () => 2 })
      .toStream()
      .to('out', texts);
    const tasks = new PartitionedTasks(builder.build(), partitions);
    for (const key of 'fg') tasks.pipe('right', key, key.toUpperCase(), { partition: 2 });
    tasks.pipe('left', 'p', 'f', { partition: 1 });
    tasks.pipe('left', 'q', 'g', { partition: 1 });
    expect(resultOf(tasks)).toEqual({ p: 'f+F', q: 'g+G' });
  });
});

test('records that wait for their grace survive a restart, in their order and with the stream time', () => {
  const tasks = new PartitionedTasks(topologyNamed('versioned-join-grace'), { left: 1, right: 1 });
  const valuesAfter = (topic: string, value: string, timestamp: number): string[] => {
    tasks.restart();
    tasks.pipe(topic, 'a', value, { timestamp });
    return tasks.drain().map((record) => String(record.value));
  };
  valuesAfter('right', '1', 0);
  valuesAfter('left', 'x', 20);
  expect(valuesAfter('left', 'y', 20)).toEqual([]);
  expect(valuesAfter('left', 'late', 5)).toEqual(['late+1']);
  expect(valuesAfter('left', 'z', 30)).toEqual(['late+1', 'x+1', 'y+1']);
});

test('partitioners choose the partitions of repartition and output topics', () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', texts)
    .repartition({ partitions: 5, partitioner: (_, { partitions }) => partitions - 1 })
    .processValues(({ forward, taskId }) => ({ process: (record) => forward({ ...record, value: taskId }) }))
    .to('out', { ...texts, partitioner: ({ key }) => key.length });
  const tasks = new PartitionedTasks(builder.build(), { in: 1, out: 7 });
  tasks.pipe('in', 'aaa', 'x');
  expect(tasks.drain()).toMatchObject([{ value: Buffer.from('1_4'), partition: 3 }]);
});

test('all windows and sessions of a key are written to one partition', () => {
  const builder = new StreamsBuilder();
  const grouped = builder.stream('in', texts).groupByKey();
  grouped
    .windowedBy(windows.tumbling({ size: 10, grace: 0 }))
    .count()
    .toStream()
    .to('out');
  grouped
    .windowedBy(windows.session({ gap: 1, grace: 0 }))
    .count()
    .toStream()
    .to('out');
  const tasks = new PartitionedTasks(builder.build(), { in: 1, out: 97 });
  for (const timestamp of [0, 10, 20]) tasks.pipe('in', 'a', 'x', { timestamp });
  const written = tasks.drain().map(({ partition }) => partition);
  expect(written).toEqual(Array(6).fill(written[0]));
});

describe('a join of tables, and a count of its rows, end the same whenever caches are flushed', () => {
  const change = fc.tuple(fc.constantFrom('left', 'right'), fc.constantFrom('p', 'q'), fc.constantFrom('A', 'B', null));
  const rounds = fc.array(fc.array(change, { maxLength: 6 }), { maxLength: 4 });

  test.each(['join', 'leftJoin', 'outerJoin'] as const)('%s', (kind) => {
    const property = fc.property(rounds, fc.boolean(), (changes, caching) => {
      const builder = new StreamsBuilder();
      const right = builder.table('right', { ...texts, caching }).filter(() => true);
      const joined = table(builder, 'left')[kind as 'outerJoin'](right, both);
      joined.toStream().to('out', texts);
      const counts = joined.groupBy(({ value }) => ({ key: value, value }), texts).count();
      counts
        .mapValues((count) => (count === 0n ? null : `${count}`))
        .toStream()
        .to('out', texts);
      const [plain, cached] = [false, true].map((isCaching) => {
        const tasks = new PartitionedTasks(builder.build(), { left: 1, right: 1 }, isCaching);
        for (const round of changes) {
          for (const [topic, key, value] of round) tasks.pipe(topic, key, value);
          for (const _ of round) tasks.step(0);
          tasks.flush();
        }
        return resultOf(tasks);
      });
      expect(cached).toEqual(plain);
    });
    fc.assert(property, { numRuns: 60 });
  });
});

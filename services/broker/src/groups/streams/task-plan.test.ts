import { expect, test } from 'vitest';
import { planTasks } from './task-plan.ts';
import { counting, internal, topologyOf } from './testing/topologies.ts';
import { isSameTopology, type Topology } from './topology.ts';
import { topologyProblem } from './topology-problem.ts';

const plan = (topology: Topology, topics: Record<string, number>) => planTasks(topology, (name) => topics[name]);
const toCreate = (topology: Topology, topics: Record<string, number>) =>
  plan(topology, topics).missing.map(({ name, partitions }) => `${name} ${partitions}`);
const joined = (sourceTopics: number[], repartitionSourceTopics: number[] = []) => ({
  sourceTopics,
  sourceTopicRegex: [],
  repartitionSourceTopics,
});

test('a repartition topic receives the largest number upstream unless it has its own, a changelog that of the tasks', () => {
  const topology = topologyOf(
    { repartitionSourceTopics: [internal('last')], stateChangelogTopics: [internal('log')] },
    { repartitionSourceTopics: [internal('fixed', { partitions: 2 })], repartitionSinkTopics: ['last'] },
    { repartitionSourceTopics: [internal('first')], repartitionSinkTopics: ['fixed'] },
    { sourceTopics: ['a', 'b'], repartitionSinkTopics: ['first'] },
  );
  expect(toCreate(topology, { a: 3, b: 5 })).toEqual(['last 2', 'log 2', 'fixed 2', 'first 5']);
  expect(toCreate(topology, { a: 3, b: 5, last: 4, fixed: 2, first: 3 })).toEqual(['log 4']);
});

test('in the cycle of a join on a foreign key, each repartition topic follows the table that it meets', () => {
  const side = (table: string, reads: string, writes: string) => ({
    sourceTopics: [table],
    repartitionSourceTopics: [internal(reads)],
    repartitionSinkTopics: [writes],
    copartitionGroups: [joined([0], [0])],
  });
  const topology = topologyOf(side('left', 'responses', 'requests'), side('right', 'requests', 'responses'));
  expect(topologyProblem(topology)).toBeUndefined();
  expect(toCreate(topology, { left: 2, right: 6 })).toEqual(['responses 2', 'requests 6']);
});

test.each([
  [
    topologyOf({ sourceTopics: ['a', 'b', 'c'], copartitionGroups: [joined([0, 1]), joined([1, 2])] }),
    'a has 2, b has 2, c has 3',
  ],
  [counting('a'), 'app-changelog has 1 partitions and needs 2'],
  [topologyOf({ repartitionSourceTopics: [internal('r', { partitions: 2 ** 31 - 1 })] }), 'The limit is 50000'],
])('wrong numbers of partitions: no tasks and no topics (%#)', (topology, detail) => {
  expect(plan(topology, { a: 2, b: 2, c: 3, 'app-changelog': 1 })).toMatchObject({
    obstacle: { name: 'INCORRECTLY_PARTITIONED_TOPICS', detail: expect.stringContaining(detail) },
    taskGroups: [],
    missing: [],
  });
});

const source = { sourceTopics: ['a'] };

test.each([
  ['reads a pattern', topologyOf({ sourceTopicRegex: ['a.*'] })],
  ['more than once', topologyOf(source, source)],
  ['have the id 0', topologyOf(source, { subtopologyId: '0', sourceTopics: ['b'] })],
  ['names no topic', topologyOf({ ...source, copartitionGroups: [joined([0, -1])] })],
  ['sets the partitions', topologyOf({ ...source, stateChangelogTopics: [internal('log', { partitions: 1 })] })],
  ['40000 replicas', topologyOf({ ...source, stateChangelogTopics: [internal('log', { replicationFactor: 40_000 })] })],
  ['No source topic leads', topologyOf({ repartitionSourceTopics: [internal('r')], repartitionSinkTopics: ['r'] })],
  ['at most 1000', topologyOf(...Array.from({ length: 1_001 }, () => source))],
  ['at most 30000', topologyOf({ sourceTopics: Array.from({ length: 30_000 }, () => 'a') })],
])('invalid: %s', (problem, topology) => {
  expect(topologyProblem(topology)).toContain(problem);
});

test('the order of lists does not make another topology', () => {
  const reading = (sourceTopics: string[], indexes: number[]) =>
    topologyOf({ sourceTopics, copartitionGroups: [joined(indexes)] });
  expect(isSameTopology(reading(['a', 'b', 'c'], [0, 1]), reading(['c', 'b', 'a'], [1, 2]))).toBe(true);
  expect(isSameTopology(reading(['a', 'b', 'c'], [0, 1]), reading(['c', 'b', 'a'], [0, 1]))).toBe(false);
});

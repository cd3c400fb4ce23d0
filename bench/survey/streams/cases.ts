// The operations of Streams that the survey times.

export interface StreamsCase {
  readonly operation: string;
  /** The words of topologies.ts, which StreamsSurvey.java also knows. */
  readonly topology: string;
  /** The least and the most output records for each input record. Caches merge a varying number of updates. */
  readonly output: readonly [number, number];
  /** The usual number of input records. Default: 5,000. */
  readonly records?: number;
  /** Default: 10. */
  readonly recordsPerKey?: number;
  /** The stream time between two records. By default, an input of any size covers two tumbling windows. */
  readonly stepMs?: number;
  /** A topic that gets one row for each key before the application starts, and no further input. */
  readonly lookedUp?: 'right';
  /** Java does not run a case with several partitions, because it would drop records as late. */
  readonly partitions?: number;
  /** Times this method of the store's view after the input is processed. */
  readonly query?: Query;
  /** Times the restore of the store from a changelog, instead of any processing. */
  readonly restores?: 'keys' | 'windows';
}

export type Query = 'get' | 'row' | 'range' | 'all' | 'page' | 'fetch' | 'fetchSessions';

type Details = Omit<StreamsCase, 'operation' | 'topology' | 'output'>;
type Output = StreamsCase['output'];

const all: Output = [1, 1];
const half: Output = [0.4, 0.6];
const none: Output = [0, 0];
/** At least the last update of most keys. */
const updates: Output = [0.04, 1];
const twoUpdates: Output = [0.04, 2];
const lookup: Details = { lookedUp: 'right' };
const hotKey: Details = { records: 500, recordsPerKey: Number.POSITIVE_INFINITY };

function one(operation: string, topology: string, output: Output, details: Details = {}): StreamsCase {
  return { operation, topology, output, ...details };
}

/** A case whose table is written to the output topic. */
function table(operation: string, topology: string, output: Output = updates, details?: Details): StreamsCase {
  return one(operation, `${topology} writeRows`, output, details);
}

function counts(operation: string, topology: string, output: Output = updates, details?: Details): StreamsCase {
  return one(operation, `${topology} writeCounts`, output, details);
}

function query(operation: string, topology: string, method: Query): StreamsCase {
  return one(`query, ${operation}`, topology, none, { query: method, records: 2_000, recordsPerKey: 2 });
}

export const streamsCases: readonly StreamsCase[] = [
  one('KStream.to', 'left to', all),
  one('KStream.filter', 'left filter to', half),
  one('KStream.filterNot', 'left filterNot to', half),
  one('KStream.map', 'left map to', all),
  one('KStream.mapValues', 'left mapValues to', all),
  one('KStream.flatMap', 'left flatMap to', [10, 10], { records: 1_000 }),
  one('KStream.flatMapValues', 'left flatMapValues to', [10, 10], { records: 1_000 }),
  one('KStream.selectKey', 'left selectKey to', all),
  one('KStream.peek', 'left peek to', all),
  one('KStream.forEach', 'left forEach', none),
  one('KStream.print', 'left print', none, { records: 1_000 }),
  one('KStream.branch', 'left branch to to', all),
  one('KStream.merge', 'left right merge to', all),
  one('KStream.repartition', 'left selectKey repartition to', all),
  one('KStream.through', 'left through to', all),
  one('KStream.process', 'left process to', all),
  one('KStream.processValues, with a store', 'left processValues to', all),
  table('KStream.toTable', 'left toTable'),
  one('KStream.join, stream', 'left right joinStream to', [0.15, 0.35]),
  one('KStream.join, stream, one key', 'left right joinNearest to', [0.9, 1], {
    ...hotKey,
    records: 2_000,
    stepMs: 200,
    // Java writes only about half of the results here, so its time is no reference.
    partitions: 1,
  }),
  one('KStream.leftJoin, stream', 'left right leftJoinStream to', [0.2, 0.7]),
  one('KStream.outerJoin', 'left right outerJoinStream to', [0.2, 1]),
  one('KStream.join, table', 'left rightTable joinTable to', all, lookup),
  one('KStream.leftJoin, table', 'left rightTable leftJoinTable to', all, lookup),
  one('KStream.join, versioned table', 'left rightVersioned joinTable to', [0.3, 0.55]),
  one('KStream.join, global table', 'left rightGlobal joinGlobal to', all, lookup),
  one('KStream.leftJoin, global table', 'left rightGlobal leftJoinGlobal to', all, lookup),
  one('addGlobalStore', 'left readGlobalStore to', all, lookup),

  counts('count', 'left groupByKey count'),
  counts('count, without a cache', 'left groupByKey countUncached', all, { recordsPerKey: 1 }),
  table('reduce', 'left groupByKey reduce'),
  table('aggregate', 'left groupByKey aggregate'),
  counts('word count', 'left flatMapValues groupBy count', [0.5, 10], { records: 1_000 }),
  table('cogroup', 'left groupByKey right groupByKey cogroup aggregateAll'),
  table('cogroup, tumbling windows', 'left groupByKey right groupByKey cogroup aggregateAllTumbling'),

  counts('tumbling windows, count', 'left groupByKey tumbling count'),
  table('tumbling windows, reduce', 'left groupByKey tumbling reduce'),
  table('tumbling windows, aggregate', 'left groupByKey tumbling aggregate'),
  counts('tumbling windows, final counts', 'left groupByKey tumblingFinal count', [0.01, 0.21]),
  counts('tumbling windows, count and suppress', 'left groupByKey tumbling count suppress', [0.05, 0.21]),
  counts(
    'tumbling windows, repartition, count and suppress, 4 partitions',
    'left groupBy tumbling count suppress',
    [0.05, 0.21],
    {
      partitions: 4,
    },
  ),
  table('tumbling windows, join of counts', 'left groupByKey tumbling count right groupByKey tumbling count join'),
  counts('hopping windows, count', 'left groupByKey hopping count', [0.2, 5], { records: 2_000 }),
  counts('sliding windows, count', 'left groupByKey sliding count', [0.9, 4], { records: 2_000 }),
  counts('sessions, count', 'left groupByKey sessions count', twoUpdates, { records: 2_000 }),
  counts('sessions, count, one key', 'left groupByKey sessions count', [0, 2], hotKey),
  table('sessions, reduce', 'left groupByKey sessions reduce', twoUpdates, { records: 2_000 }),
  table('sessions, aggregate', 'left groupByKey sessions aggregate', twoUpdates, { records: 2_000 }),

  table('KTable.toStream', 'leftStored'),
  table('KTable.filter', 'leftStored filterRows'),
  table('KTable.filterNot', 'leftStored filterNotRows'),
  table('KTable.mapValues', 'leftStored mapRows'),
  table('KTable.suppress, for a time', 'leftTable suppressFor'),
  table('KTable.join', 'leftTable rightTable join'),
  table('KTable.leftJoin', 'leftTable rightTable leftJoin'),
  table('KTable.outerJoin', 'leftTable rightTable outerJoin'),
  table('KTable.join, foreign key', 'leftTable rightTable joinForeign', [0.04, 2], { records: 2_000 }),
  table('KTable.leftJoin, foreign key', 'leftTable rightTable leftJoinForeign', [0.04, 2], { records: 2_000 }),
  counts('KGroupedTable.count', 'leftTable groupRows countRows', twoUpdates),
  table('KGroupedTable.reduce', 'leftTable groupRows reduceRows', twoUpdates),
  table('KGroupedTable.aggregate', 'leftTable groupRows aggregateRows', twoUpdates),

  query('get', 'leftStored', 'get'),
  query('row', 'leftStored', 'row'),
  query('range', 'leftStored', 'range'),
  query('all', 'leftStored', 'all'),
  query('page', 'leftStored', 'page'),
  query('fetch of windows', 'left groupByKey tumbling countStored', 'fetch'),
  query('fetch of sessions', 'left groupByKey sessions countStored', 'fetchSessions'),

  one('restore of a key-value store', 'leftStored', none, { restores: 'keys', records: 30_000, recordsPerKey: 1 }),
  one('restore of a window store', 'left groupByKey tumbling countStored', none, {
    restores: 'windows',
    records: 30_000,
    recordsPerKey: 1,
  }),
];

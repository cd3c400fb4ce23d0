/**
 * Measures the CPU time of stateful operators in one task on SQLite, without a cluster.
 * `node bench/limits/stores-in-task.ts [RECORDS] [WORKLOAD ...]`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StreamsBuilder, serdes, windows } from '../../services/streams/src/index.ts';
import { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';
import { stateOf } from '../../services/streams/src/tasks/state-of.ts';
import { StreamTask } from '../../services/streams/src/tasks/stream-task.ts';

const text = { key: serdes.string(), value: serdes.string() };
const counts = { key: serdes.string(), value: serdes.long() };

interface Workload {
  readonly keys: number;
  readonly isCaching?: boolean;
  /** The default is `a`. If this returns undefined, the record is restored into the store `table`. */
  topicOf?(i: number): string | undefined;
  declare(builder: StreamsBuilder): void;
}

const count = (builder: StreamsBuilder) => builder.stream('a', text).groupByKey().count().toStream().to('out', counts);
const windowed = (builder: StreamsBuilder, emit: 'changes' | 'window-closes') =>
  builder
    .stream('a', text)
    .groupByKey()
    .windowedBy(windows.tumbling({ size: '10s', grace: 0 }), { emit })
    .count();
const joined = (kind: 'join' | 'outerJoin'): Workload => ({
  keys: 100_000,
  topicOf: (i) => (i % 2 === 0 ? 'a' : 'b'),
  declare: (builder) => {
    const options = { windows: windows.join({ difference: '10s', grace: 0 }) };
    builder
      .stream('a', text)
      [kind as 'join'](builder.stream('b', text), (a, b) => a ?? b, options)
      .to('out', text);
  },
});

const workloads: Record<string, Workload> = {
  stateless: { keys: 100_000, declare: (builder) => builder.stream('a', text).to('out', text) },
  'count-cached': { keys: 100_000, isCaching: true, declare: count },
  'count-uncached': { keys: 10_000_000, declare: count },
  'final-windows': { keys: 10_000, isCaching: true, declare: (builder) => windowed(builder, 'window-closes') },
  suppress: { keys: 10_000, declare: (builder) => windowed(builder, 'changes').suppress({ until: 'window-closes' }) },
  'stream-join': joined('join'),
  'outer-join': joined('outerJoin'),
  'table-join': {
    keys: 100_000,
    topicOf: (i) => (i < 100_000 ? 'b' : 'a'),
    declare: (builder) =>
      builder
        .stream('a', text)
        .join(builder.table('b', text), (_, b) => b)
        .to('out', text),
  },
  restore: {
    keys: 2 ** 31,
    topicOf: () => undefined,
    declare: (builder) => builder.table('a', { ...text, store: 'table' }),
  },
};

/** Returns the number of records that the task wrote. Stream time advances by one millisecond per ten input records. */
function run(
  { keys, isCaching = false, topicOf = () => 'a', declare }: Workload,
  records: number,
  path: string,
): number {
  const builder = new StreamsBuilder();
  declare(builder);
  const topology = builder.build();
  const { nodes } = topology;
  const names = { applicationId: 'bench', taskId: '0_0' };
  const storage = new StateDirectory({ path, processId: '' }).openTask(names.taskId);
  const state = stateOf(topology, nodes, { ...names, storage, isCaching });
  let written = 0;
  const host = { ...names, handlers: {}, send: () => written++, now: () => 0, globalStore() {}, wake() {}, warn() {} };
  const task = new StreamTask({ topology, nodes, state, host });
  const value = Buffer.alloc(100, 'v');
  for (let i = 0, random = 1; i < records; i++) {
    random = (random * 48_271) % 0x7fff_ffff;
    const [topic, key, timestamp] = [topicOf(i), Buffer.from(`key-${random % keys}`), 1.7e12 + Math.floor(i / 10)];
    if (topic === undefined) state.restore('table', { key, value, timestamp });
    else task.add({ topic, partition: 0, offset: BigInt(i), key, value, timestamp, headers: [] });
    task.processNext();
    const commits = state.uncommittedBytes > 32 * 2 ** 20 || (i + 1) % 500_000 === 0 || i === records - 1;
    if (commits || state.cacheBytes > 10 * 2 ** 20) task.flush();
    if (commits) state.commit([]);
  }
  state.close();
  return written;
}

const [size = '1000000', ...chosen] = process.argv.slice(2);
for (const name of chosen.length > 0 ? chosen : Object.keys(workloads)) {
  const workload = workloads[name];
  if (workload === undefined || !/^[1-9]\d*$/.test(size))
    throw new RangeError(`usage: stores-in-task.ts [RECORDS] [${Object.keys(workloads).join(' ')}]`);
  const path = mkdtempSync(join(tmpdir(), 'naru-stores-'));
  try {
    const before = process.cpuUsage();
    const written = run(workload, Number(size), path);
    const { user, system } = process.cpuUsage(before);
    console.log(
      `${name.padEnd(16)} ${((user + system) / Number(size)).toFixed(1)} µs for each record, ${written} written`,
    );
  } finally {
    rmSync(path, { recursive: true });
  }
}

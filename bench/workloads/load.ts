// Every comparison under load is a table of systems and workloads.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Floor } from '../limits/floor.ts';
import { floorWriters, startSingleFloor } from '../limits/single-floor.ts';
import { AwaitedLoad, type Connect, preparedWriters, sdkWriters } from '../load/awaited-load.ts';
import { countCalls } from '../load/call-count.ts';
import { JavaLoad } from '../load/java-load.ts';
import { LightLoad } from '../load/light-load.ts';
import { Driver, type Loads, type Metric, metrics, observe, type Result, warmUpNote } from '../load/measurements.ts';
import { natsVersion, natsWriters, startNats } from '../load/nats.ts';
import { SdkLoad } from '../load/sdk-load.ts';
import { modelGp3, type Variant, variantOf } from '../load/variants.ts';
import { needsJavaClient, type Workload, workloadOf } from '../load/workloads.ts';
import { type Figure, formatValue, median } from '../report.ts';
import { ifKafkaIsAvailable, type Settings, startKafka, startNaru } from '../systems.ts';
import { costOf } from '../usage.ts';

/** Both lists are separated by commas. The first system is compared with the others. */
interface Table {
  readonly systems: string;
  readonly workloads: string;
}

const on = (systems: string, workloads: string): Table => ({ systems, workloads });

export const comparisons = {
  load: on('naru,kafka', 'json-24,fan-out-24,transactions-24,replay-24,paced-100,write-100,many-full-100'),
  light: on('naru,kafka,kafka-synced,floor', 'light-small-100,light-medium-400,light-100,light-24'),
  awaited: on(
    'naru,kafka,nats,nats-synced,floor',
    'awaited-96-24,awaited-30-24,awaited-12-24,awaited-1-24,sdk-awaited-12-24',
  ),
  secured: on('naru+tls,kafka+tls', 'full-24,light-24,replay-24'),
  commits: on('naru,kafka', 'commits-3'),
  sustained: on('naru+tls,kafka+tls,naru+tls+backup', 'sustained-24'),
  gp3: on('naru+gp3,kafka+gp3,kafka-synced+gp3', 'json-24,paced-100'),
  floor: on('naru,floor', 'sdk-single-3,sdk-batched-3'),
  checkpoint: on('naru', 'checkpoint-100'),
  crash: on('naru', 'crash-1000'),
} satisfies Record<string, Table>;

const commonSettings: Settings = {
  // By default, the files of a deleted topic would be removed during a later run.
  'log.segment.delete.delay.ms': '100',
  // Every run has new groups of one member, which have no other members to wait for.
  'group.initial.rebalance.delay.ms': '0',
};

export const kafkaSettings: Settings = {
  'log.initial.task.delay.ms': '100',
  // The default buffers hold only one or two packets of the loopback interface, and dropped packets stall replication.
  'socket.send.buffer.bytes': '-1',
  'socket.receive.buffer.bytes': '-1',
  'replica.socket.receive.buffer.bytes': '-1',
};

/** The flags that bench/README.md describes. */
export interface LoadOptions {
  readonly scale: number;
  readonly runs: number;
  readonly withKafka: boolean;
  readonly withConsumers: boolean;
  readonly overrides: Settings;
  readonly systems?: string | undefined;
  readonly workloads?: string | undefined;
  readonly acks?: string | undefined;
  readonly baseline?: string | undefined;
  readonly warmUpSeconds: number | undefined;
}

interface Column {
  readonly variant: Variant;
  readonly workloads: readonly Workload[];
  readonly results: Map<string, Partial<Result>[]>;
  syncMs?: number;
  warmUpSeconds?: number;
  isWarm?: boolean;
  /** The share of a core that the system uses between its runs, and thus during the runs of the others. */
  idlePercent?: number;
}

type Runner = (workload: Workload) => Promise<Result>;

export async function benchLoad(table: Table, options: LoadOptions): Promise<Figure[]> {
  let columns = columnsOf(table, options);
  const isKafka = ({ variant }: Column): boolean => variant.product === 'kafka';
  const needsJava = columns.some((each) => isKafka(each) || each.workloads.some(({ client }) => client === 'java'));
  await using java = needsJava ? await ifKafkaIsAvailable('Kafka and its client', JavaLoad.launch) : undefined;
  if (java === undefined) {
    const withSdk = (workload: Workload): Workload[] => {
      if (workload.client !== 'java') return [workload];
      if (!needsJavaClient(workload)) return [workloadOf(workload.name.replace(/^(sdk-)?/, 'sdk-'))];
      console.error(`Skipped ${workload.name}, which needs the Java client`);
      return [];
    };
    columns = columns.flatMap((each) => (isKafka(each) ? [] : { ...each, workloads: each.workloads.flatMap(withSdk) }));
  }
  const nats = columns.some(isNats) ? await natsVersion() : undefined;
  columns = columns.flatMap((each) => (isNats(each) ? natsColumn(each, nats) : each));
  for (const column of columns) await addCallCounts(column, options).catch(reportFailure);
  await using running = new AsyncDisposableStack();
  const runners = new Map<Column, Runner>();
  // Kafka starts first, because its long warm-up also warms the client.
  for (const column of columns.toSorted((a, b) => Number(isKafka(b)) - Number(isKafka(a)))) {
    console.error(column.variant.title);
    const runner = await start(column, loadsWith(java), running, options).catch(reportFailure);
    if (runner !== undefined) runners.set(column, runner);
  }
  for (const workload of columns[0]?.workloads ?? []) {
    const withoutConsumers = options.withConsumers ? {} : { consumers: 0, groups: 0, lagMs: 0 };
    await alternate(
      [...runners].filter(([{ workloads }]) => workloads.some(({ name }) => name === workload.name)),
      { ...workload, ...withoutConsumers, settings: { ...workload.settings, acks: options.acks ?? 'all' } },
      workload.kind === 'sustained' ? 1 : options.runs,
    );
  }
  return figuresOf(columns);
}

function loadsWith(java: JavaLoad | undefined): Loads {
  const writers = { 'prepared-writers': new AwaitedLoad(preparedWriters), 'sdk-writers': new AwaitedLoad(sdkWriters) };
  return { java, sdk: new SdkLoad(), light: new LightLoad(), ...writers };
}

/** Counting slows a broker down, so it needs a cluster of its own. */
async function addCallCounts({ variant, workloads, results }: Column, options: LoadOptions): Promise<void> {
  const counted = workloads.filter(({ client }) => client === 'prepared-writers');
  if (counted.length === 0 || !['naru', 'baseline'].includes(variant.name)) return;
  const counts = await countCalls(counted, options.scale, variant.name === 'baseline' ? options.baseline : undefined);
  for (const [name, calls] of counts) results.set(name, [{ calls }]);
}

const isNats = ({ variant }: Column): boolean => variant.product === 'nats';

/** No client of Kafka can load NATS. */
function natsColumn({ variant, workloads, results }: Column, version: string | undefined): Column[] {
  if (version === undefined) return [];
  const title = variant.title.replace('NATS', `NATS ${version}`);
  const prepared = workloads.filter(({ client }) => client === 'prepared-writers');
  return [{ variant: { ...variant, title }, workloads: prepared, results }];
}

function columnsOf(table: Table, { systems, workloads, baseline, withKafka }: LoadOptions): Column[] {
  const names = (systems ?? table.systems).split(',');
  const hasBaseline = names.some((name) => name.startsWith('baseline'));
  if (hasBaseline && baseline === undefined) throw new Error("the system 'baseline' needs --baseline DIRECTORY");
  if (!hasBaseline && baseline !== undefined) names.push((names[0] as string).replace(/^[^+]+/, 'baseline'));
  return names
    .map(variantOf)
    .filter(({ product }) => withKafka || product !== 'kafka')
    .map((variant) => ({
      variant,
      workloads: (workloads ?? table.workloads)
        .split(',')
        .map(workloadOf)
        .filter(({ client }) => variant.product !== 'floor' || client !== 'sdk-writers'),
      results: new Map(),
    }));
}

/** A failure leaves its cells empty, and keeps the other figures of a long run. */
function reportFailure(error: unknown): undefined {
  console.error(error);
  process.exitCode = 1;
}

/** Starts a system and warms it up. It stays idle between its runs, until `running` is disposed of. */
async function start(
  column: Column,
  loads: Loads,
  running: AsyncDisposableStack,
  options: LoadOptions,
): Promise<Runner> {
  const { variant, workloads } = column;
  const { product, isSecure } = variant;
  using _disk = variant.isOnGp3 ? modelGp3() : undefined;
  column.syncMs = Number(execFileSync(process.execPath, [join(import.meta.dirname, '../limits/sync.ts')]));
  if (product === 'floor') return (workload) => measureFloor(workload, options);
  if (product === 'nats') return (workload) => measureNats(variant, workload, options);
  const settings = {
    ...commonSettings,
    ...(product === 'kafka' && kafkaSettings),
    ...(product === 'naru' && options.overrides),
    ...variant.settings,
  };
  const checkout = product === 'baseline' ? options.baseline : undefined;
  const store = variant.hasBackup && running.use(mkdtempDisposableSync(join(tmpdir(), 'naru-store-')));
  const system = running.use(await (product === 'kafka' ? startKafka : startNaru)({ settings, isSecure, checkout }));
  const driver = running.use(new Driver(system, loads, options.scale));
  const startMs = performance.now();
  const secondsMax = options.warmUpSeconds ?? 900 * options.scale;
  column.isWarm = await driver.warmUp(workloads, secondsMax);
  column.warmUpSeconds = Math.round((performance.now() - startMs) / 1_000);
  const idle = await costOf(system.pids, () => delay(5_000 * options.scale));
  column.idlePercent = (100 * idle.cpuSeconds) / idle.seconds;
  if (store) await driver.enableBackup(store.path);
  return (workload) => driver.measure(workload);
}

/** The systems take turns, and every other round reverses their order, so a drift of the machine affects them all. */
async function alternate(runners: readonly [Column, Runner][], workload: Workload, runs: number): Promise<void> {
  for (let round = 0; round < runs; round++) {
    for (const [{ variant, results }, run] of round % 2 === 0 ? runners : runners.toReversed()) {
      // A run may start servers, too.
      using _disk = variant.isOnGp3 ? modelGp3() : undefined;
      const result = await run(workload).catch(reportFailure);
      if (result === undefined) continue;
      results.set(workload.name, [...(results.get(workload.name) ?? []), result]);
      const values = metricsOf(workload)
        .filter((metric) => Number.isFinite(result[metric]))
        .map((metric) => `${metric} ${formatValue(result[metric], metrics[metric][1])}`);
      console.error(`  ${workload.name} on ${variant.name}: ${values.join(', ')}`);
    }
  }
}

async function measureFloor(workload: Workload, { scale }: LoadOptions): Promise<Result> {
  if (workload.writers > 0) {
    await using nodes = await startSingleFloor();
    return await measureWriters(nodes, floorWriters, workload, scale);
  }
  await using floor = await Floor.start(workload);
  return await observe({ pids: floor.pids, brokerPids: floor.pids }, floor, 3 * scale, workload.seconds * scale);
}

/** NATS has no compiler to warm up, so each run has new servers. */
async function measureNats({ settings }: Variant, workload: Workload, { scale }: LoadOptions): Promise<Result> {
  await using nats = await startNats(settings);
  return { ...(await measureWriters(nats, natsWriters, workload, scale)), mainThread: Number.NaN };
}

async function measureWriters<Target extends { readonly pids: readonly number[] }>(
  target: Target,
  connect: Connect<Target>,
  workload: Workload,
  scale: number,
): Promise<Result> {
  const load = new AwaitedLoad(connect);
  await load.start(target, 'load', workload);
  const { pids } = target;
  return observe({ pids, brokerPids: pids }, load, 3 * scale, workload.seconds * scale).finally(() => load.stop());
}

function metricsOf({ kind, rate, consumers, groups, writers }: Workload): Metric[] {
  if (kind === 'crash') return ['rate', 'memory', 'restart'];
  if (kind === 'checkpoint') return ['p50', 'p99', 'usualP99', 'worstP99', 'writes', 'memory'];
  if (kind === 'backlog') return ['consumed', 'cpuConsumed', 'compiler', 'p50', 'p99'];
  if (kind === 'replay') return ['consumed', 'cpuConsumed', 'mainThreadConsumed', 'compiler'];
  const common: Metric[] = [
    'rate',
    ...(consumers + groups > 0 ? ['consumed' as const] : []),
    'cpu',
    'mainThread',
    'compiler',
  ];
  if (writers > 0) return [...common, 'calls', 'systemCalls', 'p50', 'p99', 'writes'];
  if (kind === 'sustained') return [...common, 'p50', 'p99', 'worstWindowP99', 'memory', 'memoryGrowth'];
  return rate === 0 ? [...common, 'writes', 'memory'] : [...common, 'p50', 'p99'];
}

function figuresOf(columns: readonly Column[]): Figure[] {
  const figure = (name: string, unit: string, pick: (column: Column) => (number | undefined)[]): Figure => {
    const valuesOf = (column?: Column): number[] => (column ? pick(column).filter(Number.isFinite) : []) as number[];
    const [value, kafka] = ['naru', 'kafka'].map((system) =>
      median(valuesOf(columns.find(({ variant }) => variant.name === system))),
    );
    const runs = Object.fromEntries(columns.map((column) => [column.variant.title, valuesOf(column)]));
    return { name, unit, value: value as number, kafka, runs };
  };
  const measured = (columns[0]?.workloads ?? []).flatMap((workload) =>
    metricsOf(workload).map((metric) => {
      const [label, unit] = metrics[metric];
      const name = `${workload.title}: ${label}`;
      return figure(name, unit, ({ results }) => results.get(workload.name)?.map((run) => run[metric]) ?? []);
    }),
  );
  const cut = columns.filter(({ isWarm }) => isWarm === false).map(({ variant }) => variant.title);
  return [
    figure('Before the load: one sync', 'ms', ({ syncMs }) => [syncMs]),
    { ...figure('Before the load: warm-up', 's', ({ warmUpSeconds }) => [warmUpSeconds]), note: warmUpNote(cut) },
    figure('Before the load: idle', '% of a core', ({ idlePercent }) => [idlePercent]),
    ...measured.filter(({ runs = {} }) => Object.values(runs).flat().length > 0),
  ];
}

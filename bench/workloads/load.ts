// Every comparison under load is a table of systems and workloads.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Floor } from '../limits/floor.ts';
import { JavaLoad } from '../load/java-load.ts';
import { Driver, type Loads, type Metric, metrics, observe, type Result, warmUpNote } from '../load/measurements.ts';
import { SdkLoad } from '../load/sdk-load.ts';
import { modelGp3, type Variant, variantOf } from '../load/variants.ts';
import { type Workload, workloadOf } from '../load/workloads.ts';
import { type Figure, formatValue, median } from '../report.ts';
import { ifKafkaIsAvailable, type Settings, startKafka, startNaru } from '../systems.ts';

/** The workloads of each system, separated by commas. The first system is compared with the others. */
type Table = Readonly<Record<string, string>>;

const on = (systems: string, workloads: string): Table =>
  Object.fromEntries(systems.split(',').map((system) => [system, workloads]));
const standard = 'paced-3,full-3,paced-24,full-24,paced-100,many-100,full-100,paced-1000,full-1000';
const short = 'full-3,full-24,paced-100,full-100';

export const comparisons = {
  load: { ...on('naru,kafka', standard), 'naru-unsynced': 'full-24,full-100,full-1000' },
  'more-load': on('naru,kafka', 'single-3,backlog-3,batched-3,batched-24,batched-100,many-full-100,batched-1000'),
  'sdk-load': on('naru,kafka', standard.replaceAll(/[^,]+/g, 'sdk-$&')),
  secured: on('naru+tls,kafka+tls', short),
  synced: on('naru,kafka-synced', short),
  gp3: on('naru+gp3,kafka-synced+gp3', short),
  floor: on('naru,floor', 'sdk-single-3,sdk-batched-3'),
  checkpoint: on('naru', 'checkpoint-100'),
  crash: on('naru', 'crash-1000'),
  'without-queues': on('naru', 'full-24'),
} satisfies Record<string, Table>;

const headlines: Readonly<Record<string, readonly Metric[]>> = {
  'full-3': ['rate'],
  'paced-100': ['p50', 'p99'],
  'full-100': ['rate', 'cpu', 'memory'],
  'full-1000': ['rate'],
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
  readonly baseline?: string | undefined;
  readonly warmUpSeconds: number | undefined;
}

interface Column {
  readonly variant: Variant;
  readonly workloads: readonly Workload[];
  readonly results: Map<string, Result[]>;
  syncMs?: number;
  warmUpSeconds?: number;
  isWarm?: boolean;
}

export async function benchLoad(table: Table, options: LoadOptions): Promise<Figure[]> {
  let columns = columnsOf(table, options);
  const isKafka = ({ variant }: Column): boolean => variant.product === 'kafka';
  const needsJava = columns.some((each) => isKafka(each) || each.workloads.some(({ client }) => client === 'java'));
  await using java = needsJava ? await ifKafkaIsAvailable('Kafka and its client', JavaLoad.launch) : undefined;
  if (java === undefined) {
    const withSdk = ({ name }: Workload): Workload => workloadOf(name.replace(/^(sdk-)?/, 'sdk-'));
    columns = columns.flatMap((each) => (isKafka(each) ? [] : { ...each, workloads: each.workloads.map(withSdk) }));
  }
  // Kafka runs first, because its long warm-up also warms the client.
  for (const column of columns.toSorted((a, b) => Number(isKafka(b)) - Number(isKafka(a)))) {
    console.error(column.variant.title);
    await measure(column, { java, sdk: new SdkLoad() }, options).catch(reportFailure);
  }
  return figuresOf(columns);
}

function columnsOf(table: Table, { systems, workloads, baseline, withKafka }: LoadOptions): Column[] {
  const names = systems?.split(',') ?? Object.keys(table);
  const hasBaseline = names.some((name) => name.startsWith('baseline'));
  if (hasBaseline && baseline === undefined) throw new Error("the system 'baseline' needs --baseline DIRECTORY");
  if (!hasBaseline && baseline !== undefined) names.push((names[0] as string).replace(/^[^+]+/, 'baseline'));
  return names
    .map(variantOf)
    .filter(({ product }) => withKafka || product !== 'kafka')
    .map((variant) => {
      const list = workloads ?? table[variant.name] ?? Object.values(table)[0] ?? '';
      return { variant, workloads: list.split(',').map(workloadOf), results: new Map() };
    });
}

/** A failure leaves its cells empty, and keeps the other figures of a long run. */
function reportFailure(error: unknown): Result[] {
  console.error(error);
  process.exitCode = 1;
  return [];
}

async function measure(column: Column, loads: Loads, options: LoadOptions): Promise<void> {
  const { variant, workloads, results } = column;
  const { product, isSecure } = variant;
  using _disk = variant.isOnGp3 ? modelGp3() : undefined;
  column.syncMs = Number(execFileSync(process.execPath, [join(import.meta.dirname, '../limits/sync.ts')]));
  if (product === 'floor') return measureFloor(column, options);
  // By default, the files of a deleted topic would be removed during a later workload.
  const settings = {
    'log.segment.delete.delay.ms': '100',
    ...(product === 'kafka' && kafkaSettings),
    ...(product === 'naru' && options.overrides),
    ...variant.settings,
  };
  const checkout = product === 'baseline' ? options.baseline : undefined;
  await using system = await (product === 'kafka' ? startKafka : startNaru)({ settings, isSecure, checkout });
  await using driver = new Driver(system, loads, options.scale);
  const startMs = performance.now();
  const elapsed = (): number => Math.round((performance.now() - startMs) / 1_000);
  const secondsMax = options.warmUpSeconds ?? (product === 'kafka' ? 480 : 120) * options.scale;
  column.isWarm = await driver.warmUp([...new Set(workloads.map(({ client }) => client))], secondsMax);
  column.warmUpSeconds = elapsed();
  for (const workload of workloads) {
    const consumers = options.withConsumers ? workload.consumers : 0;
    const runs = await driver.measure({ ...workload, consumers }, options.runs).catch(reportFailure);
    results.set(workload.name, runs);
    const medians = metricsOf(workload).flatMap((metric) => {
      const value = median(runs.map((run) => run[metric]));
      return Number.isNaN(value) ? [] : `${metric} ${formatValue(value, metrics[metric][1])}`;
    });
    console.error(`  ${workload.name} (at ${elapsed()} s): ${medians.join(', ')}`);
  }
}

async function measureFloor({ workloads, results }: Column, { runs, scale }: LoadOptions): Promise<void> {
  for (const workload of workloads) {
    await using floor = await Floor.start(workload);
    const [nodes, measured] = [{ pids: floor.pids, brokerPids: floor.pids }, [] as Result[]];
    while (measured.length < runs) measured.push(await observe(nodes, floor, 2 * scale, workload.seconds * scale));
    results.set(workload.name, measured);
  }
}

function metricsOf({ kind, rate }: Workload): Metric[] {
  if (kind === 'crash') return ['rate', 'memory', 'restart'];
  if (kind === 'checkpoint') return ['p50', 'p99', 'usualP99', 'worstP99', 'writes', 'memory'];
  if (kind === 'backlog') return ['consumed', 'cpuConsumed', 'compiler', 'p50', 'p99'];
  if (rate === 0) return ['rate', 'consumed', 'cpu', 'compiler', 'writes', 'memory'];
  return ['rate', 'p50', 'p99', 'cpu', 'compiler', 'writes'];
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
  const workloads = new Map(columns.flatMap((column) => column.workloads).map((each) => [each.name, each]));
  const measured = [...workloads.values()].flatMap((workload) =>
    metricsOf(workload).map((metric): Figure => {
      const [label, unit] = metrics[metric];
      const name = `${workload.title}: ${label}`;
      const row = figure(name, unit, ({ results }) => results.get(workload.name)?.map((run) => run[metric]) ?? []);
      return headlines[workload.name]?.includes(metric) ? { ...row, headline: name } : row;
    }),
  );
  const cut = columns.filter(({ isWarm }) => isWarm === false).map(({ variant }) => variant.title);
  return [
    figure('Before the load: one sync', 'ms', ({ syncMs }) => [syncMs]),
    { ...figure('Before the load: warm-up', 's', ({ warmUpSeconds }) => [warmUpSeconds]), note: warmUpNote(cut) },
    ...measured.filter(({ runs = {} }) => Object.values(runs).flat().length > 0),
  ];
}

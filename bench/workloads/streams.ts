import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Client } from '@naru/client';
import { Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { run } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { release } from '../kafka/apache-cluster.ts';
import { atLeast, type Figure, median } from '../report.ts';
import type { Load, Measured } from '../streams/load.ts';
import { type InputRecord, restoredTopic, type StreamsWorkload, streamsWorkloads } from '../streams/workloads.ts';

export interface StreamsBenchOptions {
  readonly workloads?: readonly StreamsWorkload[];
  /** Multiplies the number of records. A value below 1 also shortens the warm-up. */
  readonly scale?: number;
  readonly withJava?: boolean;
  /** Another checkout, whose Streams runs the same workloads on the same broker. */
  readonly baseline?: string | undefined;
  /** How often Naru and the baseline run, in alternating order. */
  readonly runs?: number;
  /** Node.js options for the process of Naru's application. */
  readonly nodeOptions?: readonly string[];
}

interface Side {
  readonly name: 'naru' | 'baseline' | 'java';
  readonly program: string;
  readonly argv: readonly string[];
}

const sources = join(import.meta.dirname, '..', 'streams');
const warmUpMs = 6_000;
const timeoutMs = 1_800_000;
/** This benchmark measures the applications, so the broker does not wait for its disk. */
const brokerSettings = { 'flush.before.ack': 'false', 'group.initial.rebalance.delay.ms': '0' };

/**
 * Runs Naru's Streams and then Kafka Streams with the same broker, input and topology, each with one thread and on-disk
 * state.
 */
export async function benchStreams(options: StreamsBenchOptions = {}): Promise<Figure[]> {
  const { workloads = Object.values(streamsWorkloads), scale = 1, withJava = true, nodeOptions = [] } = options;
  const program = join(sources, 'load.ts');
  const pair: Side[] = [{ name: 'naru', program: process.execPath, argv: [...nodeOptions, program] }];
  if (options.baseline !== undefined) {
    const hook = new URL('../streams/use-baseline.ts', import.meta.url);
    hook.searchParams.set('checkout', resolve(options.baseline));
    pair.push({ name: 'baseline', program: process.execPath, argv: ['--import', hook.href, program] });
  }
  const sides = Array.from({ length: options.runs ?? 1 }, (_, i) => (i % 2 === 0 ? pair : pair.toReversed())).flat();
  const classes = withJava ? await compileJava() : undefined;
  if (classes !== undefined) {
    const argv = ['-Xms1g', '-Xmx1g', '-XX:+UseParallelGC', '-cp', `${classes}:${await release.classPath()}`];
    sides.push({ name: 'java', program: 'java', argv: [...argv, 'StreamsLoad'] });
  }
  try {
    const figures: Figure[] = [];
    for (const workload of workloads) {
      const results = await measure(
        workload,
        sides.filter(({ name }) => name !== 'java' || workload.partitions === undefined),
        scale,
      );
      const of = (name: Side['name']): Measured | undefined =>
        medianOf(results.filter((_, i) => sides[i]?.name === name));
      figures.push(...figuresOf(workload, of('naru') as Measured, of('baseline'), of('java')));
      if (workload.topology === 'regrouped-counts') figures.push(...(await delayFigures(workload, pair)));
    }
    return figures;
  } finally {
    if (classes !== undefined) rmSync(classes, { recursive: true, force: true });
  }
}

function medianOf(runs: readonly Measured[]): Measured | undefined {
  const of = (field: keyof Measured): number => median(runs.map((one) => one[field]));
  return runs.length === 0 ? undefined : { count: of('count'), wallMs: of('wallMs'), cpuMs: of('cpuMs') };
}

async function compileJava(): Promise<string | undefined> {
  try {
    return await release.compile(join(sources, 'StreamsLoad.java'));
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`streams are measured without Java: ${error.message}`);
    return undefined;
  }
}

async function measure(workload: StreamsWorkload, sides: readonly Side[], scale: number): Promise<Measured[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  for (const name of ['left', 'right', 'warm-up'])
    await createTopic(client, { name, partitions: workload.partitions ?? 1 });
  await createTopic(client, { name: restoredTopic, partitions: 1, configs: { 'cleanup.policy': 'compact' } });
  const count = 10 * Math.ceil((workload.count * scale) / 10);
  await write(client, workload.input(count));
  const load: Omit<Load, 'name'> = {
    servers: cluster.bootstrapServers,
    directory: join(cluster.dataDirectory, 'state'),
    topology: workload.topology,
    cacheMaxBytes: workload.cacheMaxBytes,
    processingGuarantee: workload.processingGuarantee,
    count,
    warmUpMs: warmUpMs * Math.min(1, scale),
  };
  const results: Measured[] = [];
  for (const [i, { name: side, program, argv }] of sides.entries()) {
    const name = side === 'java' ? side : `${side}-${i}`;
    await createTopic(client, { name, partitions: 1 });
    const { status, stdout, stderr } = await run(program, [...argv, JSON.stringify({ ...load, name })], { timeoutMs });
    if (status !== 0) throw new Error(`${workload.title}: ${name} failed: ${stderr}`);
    const measured: Measured = JSON.parse(stdout);
    const written = await recordsIn(client, name);
    const [least, most] = workload.output(count);
    if (measured.count !== count || written < least || written > most) {
      const did = `processed ${measured.count} of ${count} and wrote ${written} records`;
      throw new Error(`${workload.title}: ${name} ${did}; expected ${least} to ${most}`);
    }
    results.push(measured);
  }
  return results;
}

/** The end offset would also count the markers of transactions. */
async function recordsIn(client: Client, topic: string): Promise<number> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', maxPollRecords: 10_000 });
  consumer.assign([{ topic, partition: 0 }]);
  let count = 0;
  while (consumer.lag().some(({ lag }) => lag !== 0n)) count += (await consumer.poll(100)).length;
  return count;
}

/** Each side gets an empty cluster, and receives current traffic. */
async function delayFigures(
  { topology, partitions = 1, processingGuarantee }: StreamsWorkload,
  sides: readonly Side[],
): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const { name, program, argv } of sides) {
    await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
    await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
    await createTopic(client, { name: 'left', partitions });
    await createTopic(client, { name, partitions: 1 });
    const load = {
      name,
      servers: cluster.bootstrapServers,
      directory: join(cluster.dataDirectory, 'state'),
      topology,
      processingGuarantee,
    };
    const { status, stdout, stderr } = await run(
      program,
      [...argv.with(-1, join(sources, 'result-delay.ts')), JSON.stringify(load)],
      { timeoutMs },
    );
    if (status !== 0) throw new Error(`the delay of a final result: ${name} failed: ${stderr}`);
    const delays: number[] = JSON.parse(stdout);
    figures.push({
      name: `  delay of a final result, ${name}`,
      value: median(delays),
      unit: 'ms',
      note: `median; at most ${Math.round(Math.max(...delays))} ms`,
    });
  }
  const [naru, baseline] = figures;
  if (naru === undefined || baseline === undefined) return figures;
  return [
    ...figures,
    { name: '  added delay', value: naru.value - baseline.value, unit: 'ms', aim: { value: 1_000, bound: 'at most' } },
  ];
}

async function write(client: Client, records: Iterable<InputRecord>): Promise<void> {
  await using producer = client.producer({ batchSize: 262_144, lingerMs: 100 });
  const startMs = Date.now() - 12 * 3_600_000;
  let failure: Error | null = null;
  const onSent = (error: Error | null): void => {
    failure ??= error;
  };
  for (const { topic, key, value, time } of records)
    if (!producer.send({ topic, key, value, timestamp: startMs + time }, onSent)) await producer.ready(topic);
  await producer.flush();
  if (failure !== null) throw failure;
}

function figuresOf(
  { title, unit, aim, partitions }: StreamsWorkload,
  naru: Measured,
  baseline?: Measured,
  java?: Measured,
): Figure[] {
  const rateOf = ({ count, wallMs }: Measured): number => (1_000 * count) / wallMs;
  const own = { name: title, value: rateOf(naru), unit: `${unit}s/s` };
  const beside = (other: Measured | undefined, name: string, least: number): Figure | [] =>
    other === undefined
      ? []
      : {
          ...own,
          limit: { name, value: rateOf(other) },
          aim: atLeast(least, 'limit'),
          note: `${(other.cpuMs / naru.cpuMs).toFixed(2)} by CPU time`,
        };
  const figures = [
    beside(baseline, 'baseline', partitions === undefined ? 0.95 : 0.9),
    beside(java, 'Java', aim),
  ].flat();
  return figures.length > 0 ? figures : [own];
}

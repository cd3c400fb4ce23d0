import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../tests/harness/processes.ts';
import type { Figure } from '../report.ts';

/** Runs a third-party client. Returns records per second, or undefined if the client is not installed. */
type ThirdPartyClient = (run: Run) => Promise<number | undefined>;

const recordBytes = 1_024;
const timeoutMs = 180_000;
/** Apache Kafka's jars: the cache of `npm run test:conformance`, or `libs` of a Kafka distribution. */
const cache = process.env.NARU_CONFORMANCE_CACHE ?? join(tmpdir(), 'naru-conformance');
const jars = process.env.KAFKA_JARS ?? join(cache, 'java', '4.1.0');

export interface Run {
  readonly servers: string;
  readonly topic: string;
  readonly acks: string;
  readonly records: number;
  /** Describes the run in the name of the figure. */
  readonly name: string;
}

const producers: Readonly<Record<string, ThirdPartyClient>> = {
  Java: javaProducer,
  rdkafka_performance: rdkafka,
  kcat,
};
const consumers: Readonly<Record<string, ThirdPartyClient>> = { Java: javaConsumer, kcat: kcatConsumer };

/** Measures the throughput of every third-party producer that is installed. */
export async function thirdPartyProducers(run: Run): Promise<Figure[]> {
  return figuresOf('producer', producers, run);
}

/** Measures the third-party consumers. The topic must contain at least `records` records. */
export async function thirdPartyConsumers(run: Run): Promise<Figure[]> {
  return figuresOf('consumer', consumers, run);
}

async function figuresOf(
  kind: string,
  clients: Readonly<Record<string, ThirdPartyClient>>,
  run: Run,
): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [name, client] of Object.entries(clients)) {
    const perSecond = await client(run);
    if (perSecond === undefined) continue;
    figures.push({ name: `${name} ${kind}: ${run.name}`, value: (perSecond * recordBytes) / 1e6, unit: 'MB/s' });
  }
  return figures;
}

async function javaProducer({ servers, topic, acks, records }: Run): Promise<number | undefined> {
  const settings = [`bootstrap.servers=${servers}`, `acks=${acks}`, 'batch.size=131072', 'linger.ms=5'];
  const argv = ['--topic', topic, '--num-records', String(records), '--record-size', String(recordBytes)];
  const stdout = await java('ProducerPerformance', [...argv, '--throughput', '-1', '--producer-props', ...settings]);
  return lastNumber(stdout, /([\d.]+) records\/sec/g);
}

/** The result excludes the time to join the group. */
async function javaConsumer({ servers, topic, records }: Run): Promise<number | undefined> {
  const argv = ['--bootstrap-server', servers, '--topic', topic, '--messages', String(records), '--timeout', '60000'];
  return lastNumber(await java('ConsumerPerformance', argv), /, ([\d.]+)$/gm);
}

/** Returns the output, which is empty if Java or the jars are missing. */
async function java(className: string, argv: readonly string[]): Promise<string> {
  if (!existsSync(jars)) return '';
  const classPath = ['-cp', join(jars, '*')];
  return (await run('java', [...classPath, `org.apache.kafka.tools.${className}`, ...argv], { timeoutMs })).stdout;
}

async function rdkafka({ servers, topic, acks, records }: Run): Promise<number | undefined> {
  const settings = ['-X', `acks=${acks}`, '-X', 'linger.ms=5'];
  const argv = ['-P', '-b', servers, '-t', topic, '-s', String(recordBytes), '-c', String(records), ...settings];
  const { stdout, stderr } = await run('rdkafka_performance', argv, { timeoutMs });
  return lastNumber(stdout + stderr, /([\d.]+) msgs\/s/g);
}

async function kcat({ servers, topic, acks, records }: Run): Promise<number | undefined> {
  if ((await run('kcat', ['-V'])).status !== 0) return undefined;
  const input = `${'x'.repeat(recordBytes - 1)}\n`.repeat(records);
  const startedAtMs = performance.now();
  const argv = ['-P', '-b', servers, '-t', topic, '-X', `acks=${acks}`, '-X', 'linger.ms=5'];
  const { status } = await run('kcat', argv, { input, timeoutMs });
  return status === 0 ? (records * 1_000) / (performance.now() - startedAtMs) : undefined;
}

async function kcatConsumer({ servers, topic, records }: Run): Promise<number | undefined> {
  const argv = ['-C', '-b', servers, '-t', topic, '-o', 'beginning', '-c', String(records), '-q', '-f', ''];
  const startedAtMs = performance.now();
  const { status } = await run('kcat', argv, { timeoutMs });
  return status === 0 ? (records * 1_000) / (performance.now() - startedAtMs) : undefined;
}

function lastNumber(text: string, pattern: RegExp): number | undefined {
  const found = [...text.matchAll(pattern)].at(-1)?.[1];
  return found === undefined ? undefined : Number(found);
}

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { release } from '../kafka/apache-cluster.ts';
import { Floor } from '../limits/floor.ts';
import { JavaLoad } from '../load/java-load.ts';
import {
  type Bulk,
  type BulkTopics,
  type Latency,
  largeRecordBytes,
  latencyOf,
  measureBulk,
  measurePaced,
  partitions,
  type Rate,
  rateOf,
  smallRecordBytes,
} from '../load/measurements.ts';
import { SdkLoad } from '../load/sdk-load.ts';
import { atMost, type Figure } from '../report.ts';
import { ifKafkaIsAvailable, type System, startKafka, startNaru } from '../systems.ts';
import { residentMebibytesOf } from '../usage.ts';

const slowPerSecond = 1_000;
const fastPerSecond = 20_000;

interface FloorResult {
  readonly produce: Rate;
  readonly paced: Rate & Latency;
}

interface SdkResult extends Bulk {
  readonly paced: Rate & Latency;
  readonly brokerMebibytes: number;
}

interface JavaResult extends Bulk {
  readonly alone: Latency;
  readonly besideReader: Latency;
}

/** Puts the same loads from the SDK and from Kafka's Java client on Naru and then on Kafka, beside the floor. */
export async function benchLoad(scale: number): Promise<Figure[]> {
  const source = join(import.meta.dirname, '../load/Load.java');
  const classes = await ifKafkaIsAvailable("Kafka and its Java client's loads", () => release.compile(source));
  if (classes === undefined) return benchFloor(scale);
  const classPath = `${classes}:${await release.classPath()}`;
  const measure = async (start: () => Promise<System>): Promise<{ sdk: SdkResult; java: JavaResult }> => {
    await using system = await start();
    // Java's load is first, and begins with many small requests, so that Kafka's JIT compiler has done its work.
    const java = await measureWithJava(system, classPath, scale);
    return { java, sdk: await measureWithSdk(system, scale) };
  };
  try {
    const [floor, naru, kafka] = [await measureFloor(scale), await measure(startNaru), await measure(startKafka)];
    return [...sdkFigures(naru.sdk, floor, kafka.sdk), ...javaFigures(naru.java, kafka.java)];
  } finally {
    rmSync(classes, { recursive: true, force: true });
  }
}

/** Compares Naru with the floor, with the SDK as the load. */
export async function benchFloor(scale: number): Promise<Figure[]> {
  const floor = await measureFloor(scale);
  await using naru = await startNaru();
  return sdkFigures(await measureWithSdk(naru, scale), floor);
}

function sizesAt(scale: number): { oldRecords: number; recentRecords: number; slowRecords: number } {
  const scaled = (records: number): number => Math.ceil(records * scale);
  return { oldRecords: scaled(120_000), recentRecords: scaled(250_000), slowRecords: scaled(6 * slowPerSecond) };
}

async function measureFloor(scale: number): Promise<FloorResult> {
  const { oldRecords, recentRecords, slowRecords } = sizesAt(scale);
  await using floor = await Floor.start();
  await floor.produce(oldRecords * largeRecordBytes);
  const produce = await rateOf(floor.pids, recentRecords, () => floor.produce(recentRecords * largeRecordBytes));
  const send = (records: number): Promise<number[]> => floor.producePaced(records, smallRecordBytes, slowPerSecond);
  return { produce, paced: await measurePaced(floor.pids, slowRecords, send) };
}

async function measureWithSdk(system: System, scale: number): Promise<SdkResult> {
  const topics: BulkTopics = { old: 'sdk-old', recent: 'sdk-recent', ...sizesAt(scale) };
  await createTopics(system, [topics.old, topics.recent]);
  await using load = new SdkLoad(system.bootstrapServers);
  const bulk = await measureBulk(system.pids, load, topics);
  const brokerMebibytes = Math.max(...system.brokerPids.map(residentMebibytesOf));
  const send = (records: number): Promise<number[]> =>
    load.producePaced(topics.recent, records, smallRecordBytes, slowPerSecond);
  return { ...bulk, brokerMebibytes, paced: await measurePaced(system.pids, sizesAt(scale).slowRecords, send) };
}

async function measureWithJava(system: System, classPath: string, scale: number): Promise<JavaResult> {
  const topics: BulkTopics = { old: 'java-old', recent: 'java-recent', ...sizesAt(scale) };
  await createTopics(system, [topics.old, topics.recent]);
  await using load = new JavaLoad(classPath, system.bootstrapServers);
  const send = (seconds: number): Promise<number[]> =>
    load.producePaced(topics.recent, Math.ceil(seconds * scale * fastPerSecond), smallRecordBytes, fastPerSecond);
  await send(10);
  const bulk = await measureBulk(system.pids, load, topics);
  // The reader has its own JVM, so that its garbage collections do not pause the producer.
  await using reader = new JavaLoad(classPath, system.bootstrapServers);
  const read = (): Promise<void> => reader.consume(topics.old, topics.oldRecords);
  await read();
  await read();
  await send(4);
  const [alone, besideReader]: [number[][], number[][]] = [[], []];
  // Taking turns spreads the slow phases of the machine over both figures.
  for (let turn = 0; turn < 2; turn++) {
    alone.push(await send(4));
    let isSending = true;
    const sending = send(4).finally(() => {
      isSending = false;
    });
    const keepReading = async (): Promise<void> => {
      while (isSending) await read();
    };
    besideReader.push((await Promise.all([sending, keepReading()]))[0]);
  }
  return { ...bulk, alone: latencyOf(alone.flat()), besideReader: latencyOf(besideReader.flat()) };
}

async function createTopics({ bootstrapServers }: System, names: readonly string[]): Promise<void> {
  await using client = new Client({ bootstrapServers });
  const configs = { 'min.insync.replicas': '2' };
  for (const name of names) await createTopic(client, { name, partitions, replicationFactor: 3, configs });
}

function sdkFigures(naru: SdkResult, floor: FloorResult, kafka?: SdkResult): Figure[] {
  const beside = (name: string, unit: string, pick: (result: FloorResult) => number): Figure => ({
    name: `SDK, ${name}`,
    unit,
    value: pick(naru),
    limit: { name: 'floor', value: pick(floor) },
    kafka: kafka && pick(kafka),
  });
  const mebibytes = ({ perSecond }: Rate): number => perSecond / 1_024;
  return [
    { ...beside('produce: CPU per KiB', 'µs', (r) => r.produce.cpuMicros), aim: atMost(1.5, 'limit') },
    beside('produce: throughput', 'MiB/s', (r) => mebibytes(r.produce)),
    {
      name: 'SDK, consume from segments: CPU per KiB',
      value: naru.consume.cpuMicros,
      unit: 'µs',
      kafka: kafka?.consume.cpuMicros,
      note: remarkOnSource(naru),
    },
    {
      name: 'SDK, consume from segments: throughput',
      value: mebibytes(naru.consume),
      unit: 'MiB/s',
      kafka: kafka && mebibytes(kafka.consume),
    },
    { ...beside('1,000 records/s: CPU per record', 'µs', (r) => r.paced.cpuMicros), aim: atMost(1.2, 'limit') },
    beside('1,000 records/s: p50', 'ms', (r) => r.paced.p50),
    { ...beside('1,000 records/s: p99', 'ms', (r) => r.paced.p99), aim: atMost(2, 'limit') },
    {
      name: 'Memory of a broker after load',
      value: naru.brokerMebibytes,
      unit: 'MiB',
      kafka: kafka?.brokerMebibytes,
      aim: atMost(200),
      headline: 'Memory of a broker after load',
    },
  ];
}

function javaFigures(naru: JavaResult, kafka: JavaResult): Figure[] {
  const row = (name: string, unit: string, pick: (result: JavaResult) => number): Figure => ({
    name: `Java client, ${name}`,
    unit,
    value: pick(naru),
    kafka: pick(kafka),
  });
  return [
    {
      ...row('produce: CPU per KiB', 'µs', (r) => r.produce.cpuMicros),
      aim: atMost(0.2, 'kafka'),
      headline: 'CPU per KiB produced',
    },
    row('produce: throughput', 'MiB/s', (r) => r.produce.perSecond / 1_024),
    {
      ...row('consume from segments: CPU per KiB', 'µs', (r) => r.consume.cpuMicros),
      aim: atMost(0.5, 'kafka'),
      note: remarkOnSource(naru),
      headline: 'CPU per KiB consumed',
    },
    row('consume from segments: throughput', 'MiB/s', (r) => r.consume.perSecond / 1_024),
    row('20,000 records/s: p50', 'ms', (r) => r.alone.p50),
    {
      ...row('20,000 records/s: p99', 'ms', (r) => r.alone.p99),
      aim: atMost(0.25, 'kafka'),
      headline: 'p99 latency at 20,000 records/s',
    },
    {
      ...row('the same beside a reader of old data: p99', 'ms', (r) => r.besideReader.p99),
      limit: { name: 'no reader', value: naru.alone.p99 },
      aim: atMost(2, 'limit'),
    },
  ];
}

function remarkOnSource({ shareFromFiles }: Bulk): string | undefined {
  return shareFromFiles < 0.95 ? `only ${Math.round(100 * shareFromFiles)} % came from segments` : undefined;
}

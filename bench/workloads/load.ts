import { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { Floor } from '../limits/floor.ts';
import {
  type Bulk,
  type BulkTopics,
  type Latency,
  largeRecordBytes,
  measureBulk,
  measurePaced,
  partitions,
  type Rate,
  rateOf,
  smallRecordBytes,
} from '../load/measurements.ts';
import { SdkLoad } from '../load/sdk-load.ts';
import { atMost, type Figure } from '../report.ts';
import { type System, startNaru } from '../systems.ts';
import { residentMebibytesOf } from '../usage.ts';

const slowPerSecond = 1_000;

interface FloorResult {
  readonly produce: Rate;
  readonly paced: Rate & Latency;
}

interface SdkResult extends Bulk {
  readonly paced: Rate & Latency;
  readonly brokerMebibytes: number;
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
    },
  ];
}

function remarkOnSource({ shareFromFiles }: Bulk): string | undefined {
  return shareFromFiles < 0.95 ? `only ${Math.round(100 * shareFromFiles)} % came from segments` : undefined;
}

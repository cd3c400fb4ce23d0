// The measurements that are the same for every client and every system. Each begins with a warm-up that is not counted.
import { quantile } from '../report.ts';
import { bytesReadBy, costOf } from '../usage.ts';

/** Every topic of these measurements has this many partitions, each with three replicas. */
export const partitions = 3;
export const largeRecordBytes = 1_024;
export const smallRecordBytes = 100;

/** A client. Its producers use `acks=all` and stay open between calls, so that they stay warm. */
export interface Load {
  /** Sends at full speed with `batch.size=131072` and `linger.ms=5`, until all records are acknowledged. */
  produce(topic: string, records: number, recordBytes: number): Promise<void>;
  /** Sends at a fixed rate. Returns the milliseconds from the time when each record was due to its acknowledgement. */
  producePaced(topic: string, records: number, recordBytes: number, perSecond: number): Promise<number[]>;
  /** Reads from the start of the topic with a new consumer. */
  consume(topic: string, records: number): Promise<void>;
}

export interface Rate {
  readonly perSecond: number;
  /** The CPU time of all servers for one record, in microseconds. */
  readonly cpuMicros: number;
}

export interface Latency {
  readonly p50: number;
  readonly p99: number;
}

export async function rateOf(pids: readonly number[], records: number, work: () => Promise<unknown>): Promise<Rate> {
  const { seconds, cpuSeconds } = await costOf(pids, work);
  return { perSecond: records / seconds, cpuMicros: (cpuSeconds * 1e6) / records };
}

export function latencyOf(milliseconds: readonly number[]): Latency {
  const sorted = Float64Array.from(milliseconds).sort();
  return { p50: quantile(sorted, 0.5), p99: quantile(sorted, 0.99) };
}

/** `send` writes that many records at a fixed rate and returns their latencies. */
export async function measurePaced(
  pids: readonly number[],
  records: number,
  send: (records: number) => Promise<number[]>,
): Promise<Rate & Latency> {
  await send(Math.ceil(records / 2));
  let latencies: number[] = [];
  const rate = await rateOf(pids, records, async () => {
    latencies = await send(records);
  });
  return { ...rate, ...latencyOf(latencies) };
}

export interface Bulk {
  readonly produce: Rate;
  readonly consume: Rate;
  /** The share of the consumed bytes that the servers read from files. It shows that the records were old enough. */
  readonly shareFromFiles: number;
}

export interface BulkTopics {
  /** Receives the warm-up, and is consumed after newer records have displaced it from the memory of Naru's brokers. */
  readonly old: string;
  readonly oldRecords: number;
  readonly recent: string;
  readonly recentRecords: number;
}

/** Produces and consumes records of 1 KiB at full speed. */
export async function measureBulk(pids: readonly number[], load: Load, topics: BulkTopics): Promise<Bulk> {
  const { old, oldRecords, recent, recentRecords } = topics;
  await load.produce(old, oldRecords, largeRecordBytes);
  const produce = await rateOf(pids, recentRecords, () => load.produce(recent, recentRecords, largeRecordBytes));
  const passes = 3;
  const read = async (): Promise<void> => {
    for (let pass = 0; pass < passes; pass++) await load.consume(old, oldRecords);
  };
  await read();
  const readBefore = bytesReadBy(pids);
  const consume = await rateOf(pids, passes * oldRecords, read);
  const shareFromFiles = (bytesReadBy(pids) - readBefore) / (passes * oldRecords * largeRecordBytes);
  return { produce, consume, shareFromFiles: Math.min(1, shareFromFiles) };
}

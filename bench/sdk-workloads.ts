// Workloads that use the SDK like an application. `worker.ts` runs each in its own process.
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, Producer, RecordMetadata } from '@naru/client';
import { partitionsOf } from '../tests/harness/topics.ts';

export interface Throughput {
  readonly records: number;
  readonly bytes: number;
  readonly seconds: number;
}

/** Includes the client's CPU time, which is more reliable than elapsed time while other programs are running. */
export interface MeasuredThroughput extends Throughput {
  readonly cpuSeconds: number;
}

function stopwatch(): () => { readonly seconds: number; readonly cpuSeconds: number } {
  const [startedAtMs, before] = [performance.now(), process.cpuUsage()];
  return () => {
    const { user, system } = process.cpuUsage(before);
    return { seconds: (performance.now() - startedAtMs) / 1_000, cpuSeconds: (user + system) / 1e6 };
  };
}

type Settings = Readonly<Record<string, string | number | boolean>>;

export interface SendAwaited {
  readonly kind: 'send-awaited';
  readonly topic: string;
  readonly records: number;
  readonly recordBytes: number;
  readonly inFlight: number;
  readonly settings: Settings;
}

/** Runs `inFlight` loops that each send a record and wait for its acknowledgement. */
export async function sendAwaited(client: Client, workload: SendAwaited): Promise<MeasuredThroughput> {
  const { topic, records, recordBytes, inFlight } = workload;
  const producer = client.producer(workload.settings);
  const value = Buffer.alloc(recordBytes, 'x');
  await producer.send({ topic, value });
  let left = records;
  const loop = async (): Promise<void> => {
    while (left-- > 0) await producer.send({ topic, value });
  };
  const elapsed = stopwatch();
  await Promise.all(Array.from({ length: inFlight }, loop));
  const time = elapsed();
  await producer.close();
  return { records, bytes: records * recordBytes, ...time };
}

export interface Offer {
  readonly kind: 'offer';
  readonly topic: string;
  readonly recordBytes: number;
  readonly perSecond: number;
  readonly seconds: number;
  /** The initial period that is excluded from the result. */
  readonly ignoredSeconds: number;
  readonly settings: Settings;
}

/**
 * Offers records at a fixed rate for a fixed time, and drops records while the producer's buffer is full. Returns the
 * acknowledged throughput.
 */
export async function offer(client: Client, workload: Offer): Promise<Throughput> {
  const { topic, recordBytes, perSecond, seconds, ignoredSeconds } = workload;
  const producer = client.producer({ 'buffer.memory': 1_048_576, ...workload.settings });
  const value = Buffer.alloc(recordBytes, 'x');
  await producer.send({ topic, value });
  const startedAtMs = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startedAtMs) / 1_000;
  let records = 0;
  let hasRoom = true;
  const acknowledged = (error: Error | null): void => {
    if (error === null && elapsedSeconds() >= ignoredSeconds) records++;
  };
  for (let offered = 0; elapsedSeconds() < seconds; await delay(2)) {
    for (const due = elapsedSeconds() * perSecond; offered < due; offered++) {
      if (!hasRoom) continue;
      hasRoom = producer.send({ topic, value }, acknowledged);
      if (!hasRoom) {
        producer.ready().then(() => {
          hasRoom = true;
        });
      }
    }
  }
  const measured = { records, bytes: records * recordBytes, seconds: elapsedSeconds() - ignoredSeconds };
  await producer.close({ timeoutMs: 0 });
  return measured;
}

export interface SendEach {
  readonly kind: 'send-each';
  readonly topic: string;
  readonly records: number;
  readonly recordBytes: number;
  readonly settings: Settings;
}

/** Creates a promise for each record and awaits them all at the end. */
export async function sendEach(client: Client, workload: SendEach): Promise<MeasuredThroughput> {
  const { topic, records, recordBytes } = workload;
  const producer = client.producer(workload.settings);
  const value = Buffer.alloc(recordBytes, 'x');
  await producer.send({ topic, value });
  const elapsed = stopwatch();
  const sent: Promise<RecordMetadata>[] = [];
  for (let i = 0; i < records; i++) {
    sent.push(producer.send({ topic, value }));
    // Yield to the event loop regularly, as an application does, so that requests and responses can be processed.
    if (i % 1_000 === 999) await waitForRoom(producer);
  }
  await Promise.all(sent);
  const time = elapsed();
  await producer.close();
  return { records, bytes: records * recordBytes, ...time };
}

async function waitForRoom(producer: Producer): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  await producer.ready();
}

export interface ForAwait {
  readonly kind: 'for-await';
  readonly topic: string;
  readonly records: number;
  readonly settings: Settings;
}

export async function forAwait(client: Client, workload: ForAwait): Promise<MeasuredThroughput> {
  const consumer = client.consumer({ 'auto.offset.reset': 'earliest', ...workload.settings });
  const partitions = await partitionsOf(client, workload.topic);
  consumer.assign(partitions.map(({ partition }) => ({ topic: workload.topic, partition })));
  let [records, bytes] = [0, 0];
  const elapsed = stopwatch();
  for await (const record of consumer) {
    bytes += record.value?.length ?? 0;
    if (++records === workload.records) break;
  }
  const time = elapsed();
  await consumer.close();
  return { records, bytes, ...time };
}

export interface Memory {
  readonly kind: 'memory';
  readonly topic: string;
  readonly minutes: number;
  readonly perSecond: number;
  readonly recordBytes: number;
}

export interface MemoryUse {
  readonly records: number;
  /** Heap bytes in use after a garbage collection, sampled at every 10 % of the run, starting at 20 %. */
  readonly heap: readonly number[];
  readonly rss: readonly number[];
}

/** Sends at a fixed rate, consumes the records in a group with commits, and samples the memory use of the process. */
export async function memory(client: Client, workload: Memory): Promise<MemoryUse> {
  const { topic, minutes, perSecond, recordBytes } = workload;
  const producer = client.producer();
  const consumer = client.consumer({ groupId: 'bench-memory', autoOffsetReset: 'earliest' });
  consumer.subscribe([topic]);
  let records = 0;
  const reading = (async () => {
    for await (const _ of consumer) records++;
  })();
  const totalMs = minutes * 60_000;
  const startedAtMs = performance.now();
  const [heap, rss]: [number[], number[]] = [[], []];
  for (let sent = 0, tenths = 2; tenths <= 10; ) {
    const elapsedMs = performance.now() - startedAtMs;
    for (const due = (elapsedMs * perSecond) / 1_000; sent < due; sent++) {
      producer.send({ topic, key: String(sent), value: Buffer.alloc(recordBytes, 'x') }, (error) => {
        if (error !== null) throw error;
      });
    }
    await delay(5);
    if (elapsedMs < (totalMs * tenths) / 10) continue;
    tenths++;
    globalThis.gc?.();
    const used = process.memoryUsage();
    heap.push(used.heapUsed + used.external);
    rss.push(used.rss);
  }
  await producer.close();
  await consumer.close();
  await reading;
  return { records, heap, rss };
}

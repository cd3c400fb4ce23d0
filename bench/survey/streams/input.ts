import type { Producer } from '@naru/client';
import { keyLength, windowMs } from './topologies.ts';

export interface InputRecord {
  readonly topic: string;
  readonly key: string | Buffer;
  readonly value: string | Buffer;
  readonly timestamp: number;
}

export function keyOf(number: number): string {
  return String(number).padStart(keyLength, 'k00000000');
}

/** Draws lines of ten words, of which the first is one of the keys. The others are from twenty times as many. */
export function lines(keys: number, random: () => number): () => string {
  const word = (among: number): string => keyOf(Math.floor(random() * among));
  const tails = Array.from({ length: Math.min(5_000, 10 * keys) }, () =>
    Array.from({ length: 9 }, () => word(20 * keys)).join(' '),
  );
  return () => `${word(keys)} ${tails[Math.floor(random() * tails.length)]}`;
}

export interface Drawing {
  readonly topics: readonly string[];
  readonly records: number;
  readonly keys: number;
  readonly startMs: number;
  readonly spanMs: number;
  readonly random: () => number;
}

export function* drawn({ topics, records, keys, startMs, spanMs, random }: Drawing): Iterable<InputRecord> {
  const line = lines(keys, random);
  for (let n = 0; n < records; n++) {
    const timestamp = startMs + Math.floor((n * spanMs) / records);
    yield { topic: topics[n % topics.length]!, key: keyOf(Math.floor(random() * keys)), value: line(), timestamp };
  }
}

/** Turns records into the changelog of a count in tumbling windows. */
export function* windowChanges(records: Iterable<InputRecord>): Iterable<InputRecord> {
  const value = Buffer.from([0, 0, 0, 0, 0, 0, 0, 1]);
  for (const record of records) {
    const key = Buffer.alloc(keyLength + 12);
    key.writeBigInt64BE(BigInt(record.timestamp - (record.timestamp % windowMs)), key.write(record.key as string));
    yield { ...record, key, value };
  }
}

/** Leaves the transaction open, so that no application of Naru sees the records yet. */
export async function write(producer: Producer, records: Iterable<InputRecord>): Promise<void> {
  await producer.beginTransaction();
  // A record that fails also fails the transaction.
  for (const record of records) if (!producer.send(record, () => {})) await producer.ready(record.topic);
  await producer.flush();
}

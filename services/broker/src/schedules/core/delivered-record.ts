import { batchHeaderBytes, type HeaderEntry, recordBytesMax } from '@naru/record';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { isCompacted, type LogConfig } from '../../log/log-config.ts';
import { scheduledBytesMax } from '../../metadata/schedules-topic.ts';
import type { Schedule } from './stored-records.ts';

const idHeader = 'schedule.id';
const dueHeader = 'schedule.due';
const nextHeader = 'schedule.next';

/** A scheduled record as its topic receives it. */
export interface DeliveredRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderEntry[];
  readonly bytes: number;
}

/** `nextMs` is the time of the next occurrence. */
export function deliveredRecord(id: string, { content, dueMs }: Schedule, nextMs?: number): DeliveredRecord {
  const { key = null, value = null } = content;
  const headers: HeaderEntry[] = [];
  // An application may schedule a record again with the headers of its earlier delivery.
  const wasDelivered = content.headers.some(({ name }) => name === idHeader);
  for (const { name, value = null } of content.headers) {
    if (name !== idHeader && name !== dueHeader && !(wasDelivered && name === nextHeader)) headers.push([name, value]);
  }
  if (nextMs !== undefined) headers.push([nextHeader, Buffer.from(String(nextMs))]);
  headers.push([idHeader, Buffer.from(id)], [dueHeader, Buffer.from(String(dueMs))]);
  return { key, value, headers, bytes: recordBytesMax(key, value, headers) };
}

/** The room for records in a batch of the topic. */
export function roomIn(config: LogConfig): number {
  return Math.min(config['max.message.bytes'], config['segment.bytes'], scheduledBytesMax) - batchHeaderBytes;
}

/** Checked when a record is scheduled, and again when it is due. */
export function refusalOf({ key, bytes }: DeliveredRecord, config: LogConfig): Refusal | undefined {
  if (bytes > roomIn(config)) {
    const limits = 'max.message.bytes and segment.bytes of the topic, and the limit of 8 MiB,';
    return refuse('MESSAGE_TOO_LARGE', `The record has ${bytes} bytes, but ${limits} allow ${roomIn(config)}.`);
  }
  if (key === null && isCompacted(config))
    return refuse('INVALID_RECORD', 'A record of a compacted topic needs a key.');
  return undefined;
}

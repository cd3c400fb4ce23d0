import { ProtocolError } from '@naru/kafka-protocol';
import { validateBatch } from '@naru/record';
import { type Codec, codecOf, scheduleState, type schedules } from '@naru/rpc';
import type { RecordCodec } from '../../state-topics/record-codec.ts';

export type Schedule = scheduleState.StoredSchedule & {
  readonly content: schedules.ScheduledContent;
  readonly owner: scheduleState.ScheduleOwner;
};

/** A schedule that was read from the log. */
export interface Found {
  readonly id: string;
  readonly stored: Schedule;
}

interface Values {
  /** Named by the id of the record. */
  readonly schedule: Schedule;
  /** Named by the target partition. */
  readonly delivery: scheduleState.StoredDelivery;
  /** Named by the sender. */
  readonly receipt: scheduleState.StoredReceipt;
  readonly losses: scheduleState.StoredScheduleLosses;
}

/** A topic that receives scheduled records. A recreated topic has another id. */
export interface Target {
  readonly topic: string;
  readonly topicId: string;
}

/** One record of the internal topic. A null value removes the item. */
export type ScheduleRecord = {
  [Kind in keyof Values]: {
    readonly kind: Kind;
    readonly target: Target;
    readonly name: string;
    readonly value: Values[Kind] | null;
  };
}[keyof Values];

const format = 1;
const slash = 0x2f;
const kinds = ['schedule', 'delivery', 'receipt', 'losses'] as const;
const codecs = {
  schedule: codecOf(scheduleState.StoredSchedule),
  delivery: codecOf(scheduleState.StoredDelivery),
  receipt: codecOf(scheduleState.StoredReceipt),
  losses: codecOf(scheduleState.StoredScheduleLosses),
};

/** A key has one byte each for the format and the kind, and then the text `TOPIC/TOPIC_ID/NAME`. */
export const scheduleRecords: RecordCodec<ScheduleRecord> = {
  encode({ kind, target, name, value }) {
    const key = Buffer.from(`  ${target.topic}/${target.topicId}/${name}`);
    key[0] = format;
    key[1] = kinds.indexOf(kind);
    return { key, value: value && Buffer.concat((codecs[kind] as Codec<unknown>).encode(value)) };
  },

  /** The bytes in the result are views of `value`. */
  decode(keyBytes, value) {
    const kind = kinds[keyBytes[1] ?? -1];
    if (keyBytes[0] !== format || kind === undefined) return undefined;
    const key = Buffer.from(keyBytes.buffer, keyBytes.byteOffset, keyBytes.length);
    const first = key.indexOf(slash);
    const second = key.indexOf(slash, first + 1);
    if (second < 0) throw malformed(kind, 'its key has no topic');
    // Each part is decoded separately, because a slice of a string would keep the whole key in memory.
    const target = { topic: key.toString('utf8', 2, first), topicId: key.toString('utf8', first + 1, second) };
    const name = key.toString('utf8', second + 1);
    const record = { kind, target, name, value: value && decodeValue(kind, value) } as ScheduleRecord;
    if (!isComplete(record)) throw malformed(kind, 'a field is missing or invalid');
    return record;
  },
};

function decodeValue(kind: keyof Values, bytes: Uint8Array): unknown {
  try {
    return codecs[kind].decode(bytes);
  } catch (error) {
    throw malformed(kind, (error as Error).message);
  }
}

function isComplete({ kind, name, value }: ScheduleRecord): boolean {
  if (kind === 'delivery') return /^\d{1,9}$/.test(name) && (value === null || isOneBatch(value.batch));
  return kind !== 'schedule' || value === null || (value.content !== undefined && value.owner !== undefined);
}

export function isOneBatch(bytes: Uint8Array): boolean {
  const validation = validateBatch(bytes, 0, { maxBatchBytes: bytes.length, source: 'producer' });
  return validation.kind === 'valid' && validation.end === bytes.length;
}

function malformed(kind: string, reason: string): ProtocolError {
  return new ProtocolError('malformed', `a record of the kind ${kind} cannot be read: ${reason}`);
}

/** About the size of a schedule in the log. */
export function storedBytes({ topic }: Target, id: string, { content, owner, recurrence }: Schedule): number {
  const { key, value, headers } = content;
  let bytes = 100 + topic.length + id.length + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 10 + header.name.length + (header.value?.length ?? 0);
  return bytes + owner.principal.length + owner.clientId.length + (recurrence?.cron.length ?? 0);
}

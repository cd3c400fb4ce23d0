import type { ConsumedHeader } from '@naru/client';
import { readInt64 } from '../serialization/int64.ts';
import type { CurrentRecord } from './store-definition.ts';
import { writeTime } from './timed-keys.ts';

/** The version of Java's format, which is stored in the header `v` of each changelog record. */
export const formatVersion = 3;

/** A suppressed update, with serialized values. */
export interface BufferValue {
  /** The record that caused the update. */
  readonly record: CurrentRecord;
  /** The value of the row before all suppressed updates. */
  readonly before: Buffer | null;
  readonly oldValue: Buffer | null;
  readonly newValue: Buffer | null;
  /** The time from which the delay of the update is measured. */
  readonly time: number;
}

/** Written instead of the old value's length if the old value equals the prior value. */
const sameAsBefore = -2;

export function encodeBufferValue({ record, before, oldValue, newValue, time }: BufferValue): Buffer {
  const { timestamp, offset, topic, partition, headers } = record;
  const isSame = oldValue !== null && before?.equals(oldValue) === true;
  let size = 48 + Buffer.byteLength(topic) + sizeOf(before) + (isSame ? 0 : sizeOf(oldValue)) + sizeOf(newValue);
  for (const [name, value] of headers) size += 8 + Buffer.byteLength(name) + sizeOf(value);
  const bytes = Buffer.allocUnsafe(size);
  writeTime(timestamp, bytes, 0);
  let at = writeSized(Buffer.from(topic), bytes, bytes.writeBigInt64BE(offset, 8));
  at = bytes.writeInt32BE(headers.length, bytes.writeInt32BE(partition, at));
  for (const [name, value] of headers) at = writeSized(value, bytes, writeSized(Buffer.from(name), bytes, at));
  at = writeSized(before, bytes, at);
  at = isSame ? bytes.writeInt32BE(sameAsBefore, at) : writeSized(oldValue, bytes, at);
  writeTime(time, bytes, writeSized(newValue, bytes, at));
  return bytes;
}

/** Throws a `RangeError` for malformed bytes. */
export function decodeBufferValue(bytes: Buffer): BufferValue {
  let position = 0;
  const take = (length: number): Buffer => {
    if (length < 0 || position + length > bytes.length) throw new RangeError('a buffered update is truncated');
    position += length;
    return bytes.subarray(position - length, position);
  };
  const number = (): number => take(4).readInt32BE();
  const value = (length = number()): Buffer | null => (length === -1 ? null : take(length));
  const [timestamp, offset] = [readInt64(take(8), 0), take(8).readBigInt64BE()];
  const topic = String(value());
  const partition = number();
  const headers: ConsumedHeader[] = [];
  for (let count = number(); count > 0; count--) headers.push([String(value()), value()]);
  const before = value();
  const length = number();
  const oldValue = length === sameAsBefore ? before : value(length);
  const record = { timestamp, offset, topic, partition, headers };
  return { record, before, oldValue, newValue: value(), time: readInt64(take(8), 0) };
}

function sizeOf(value: Buffer | null): number {
  return value?.length ?? 0;
}

/** Returns the offset after the value. */
function writeSized(value: Buffer | null, target: Buffer, offset: number): number {
  const start = target.writeInt32BE(value?.length ?? -1, offset);
  if (value !== null) target.set(value, start);
  return start + sizeOf(value);
}

import type { ConsumedHeader } from '@naru/client';
import { readInt64 } from '../serialization/int64.ts';
import { copyInto } from './engine/bytes.ts';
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

/** `Buffer` converts a bigint with arithmetic that allocates. */
const long = new Uint8Array(8);
const longView = new DataView(long.buffer);

export function encodeBufferValue({ record, before, oldValue, newValue, time }: BufferValue): Buffer {
  const { timestamp, offset, topic, partition, headers } = record;
  const isSame = oldValue !== null && before?.equals(oldValue) === true;
  let size = 48 + Buffer.byteLength(topic) + sizeOf(before) + (isSame ? 0 : sizeOf(oldValue)) + sizeOf(newValue);
  for (const [name, value] of headers) size += 8 + Buffer.byteLength(name) + sizeOf(value);
  const bytes = Buffer.allocUnsafe(size);
  writeTime(timestamp, bytes, 0);
  longView.setBigInt64(0, offset);
  copyInto(long, bytes, 8);
  let at = writeText(topic, bytes, 16);
  at = bytes.writeInt32BE(headers.length, bytes.writeInt32BE(partition, at));
  for (const [name, value] of headers) at = writeSized(value, bytes, writeText(name, bytes, at));
  at = writeSized(before, bytes, at);
  at = isSame ? bytes.writeInt32BE(sameAsBefore, at) : writeSized(oldValue, bytes, at);
  writeTime(time, bytes, writeSized(newValue, bytes, at));
  return bytes;
}

/** Throws a `RangeError` for malformed bytes. */
export function decodeBufferValue(bytes: Buffer): BufferValue {
  let position = 0;
  /** Returns the position of the skipped bytes. */
  const skip = (length: number): number => {
    if (length < 0 || position + length > bytes.length) throw new RangeError('a buffered update is truncated');
    position += length;
    return position - length;
  };
  const number = (): number => bytes.readInt32BE(skip(4));
  const value = (length = number()): Buffer | null => (length === -1 ? null : bytes.subarray(skip(length), position));
  const timestamp = readInt64(bytes, skip(8));
  longView.setInt32(0, number());
  longView.setInt32(4, number());
  const offset = longView.getBigInt64(0);
  const topic = String(value());
  const partition = number();
  const headers: ConsumedHeader[] = [];
  for (let count = number(); count > 0; count--) headers.push([String(value()), value()]);
  const before = value();
  const length = number();
  const oldValue = length === sameAsBefore ? before : value(length);
  const record = { timestamp, offset, topic, partition, headers };
  return { record, before, oldValue, newValue: value(), time: readInt64(bytes, skip(8)) };
}

function sizeOf(value: Buffer | null): number {
  return value?.length ?? 0;
}

/** Returns the offset after the text. */
function writeText(text: string, target: Buffer, offset: number): number {
  const length = target.write(text, offset + 4);
  return target.writeInt32BE(length, offset) + length;
}

/** Returns the offset after the value. */
function writeSized(value: Buffer | null, target: Buffer, offset: number): number {
  const start = target.writeInt32BE(value?.length ?? -1, offset);
  if (value !== null) copyInto(value, target, start);
  return start + sizeOf(value);
}

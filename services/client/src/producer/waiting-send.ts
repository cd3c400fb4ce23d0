import type { HeaderEntry } from '@naru/record';
import type { OutgoingRecord } from './accumulator.ts';
import type { SendCallback } from './send-callback.ts';

/** The call that has given records to the producer. */
export interface SendCall {
  /** The monotonic time at which the call returned, from which `max.block.ms` counts. */
  atMs: number;
  /** Whether the records belong to an array or a stream, which may be far larger than `buffer.memory`. */
  readonly isList: boolean;
}

/** A record that is not in a batch yet, because metadata or buffer memory is missing. It has a copy of its content. */
export interface WaitingSend {
  readonly topic: string;
  readonly partition: number;
  readonly call: SendCall;
  /** Undefined when the application has cancelled the send. */
  callback: SendCallback | undefined;
  /** False as soon as the send was removed from its queue. */
  isWaiting: boolean;
  /** From `start` on: the timestamp, `bytesMax`, the number of headers, and each field with its length. */
  readonly chunk: Buffer;
  readonly start: number;
  readonly largeValue: Buffer | undefined;
  /** Subscribers of the diagnostics channels recognize a record by this array, so it is not packed. */
  readonly announcedHeaders: readonly HeaderEntry[] | undefined;
}

const chunkBytes = 16_384;
const largeValueBytes = 256;

/**
 * Copies waiting records into shared chunks. An array can make millions of records wait, and a `Buffer` for each key,
 * value and header would take several times the heap of that array.
 */
export class RecordPacker {
  #chunk = Buffer.alloc(0);
  #at = 0;
  #lastLargeValue: Buffer | undefined;

  pack(record: OutgoingRecord, call: SendCall): WaitingSend {
    const { topic, partition, callback, value } = record;
    const largeValue = value !== null && value.length >= largeValueBytes ? this.#copyLarge(value) : undefined;
    const announcedHeaders = record.headers === record.ownHeaders ? undefined : record.headers;
    if (announcedHeaders !== undefined) copyHeaders(record);
    const headers = announcedHeaders === undefined ? record.headers : [];
    // `bytesMax` allows more for the lengths and the timestamp than they take here.
    const bytes = record.bytesMax - (largeValue?.length ?? 0);
    if (this.#at + bytes > this.#chunk.length) {
      this.#chunk = Buffer.allocUnsafe(Math.max(bytes, chunkBytes));
      this.#at = 0;
    }
    const chunk = this.#chunk;
    const start = this.#at;
    chunk.writeDoubleLE(record.timestampMs, start);
    chunk.writeInt32LE(record.bytesMax, start + 8);
    this.#at = chunk.writeInt32LE(headers.length, start + 12);
    this.#write(record.key);
    if (largeValue === undefined) this.#write(value);
    for (const [name, content] of headers) {
      this.#write(Buffer.from(name));
      this.#write(content);
    }
    return { topic, partition, call, callback, isWaiting: true, chunk, start, largeValue, announcedHeaders };
  }

  /** A small array can repeat one value until the copies would exceed the memory of the host. */
  #copyLarge(value: Uint8Array): Buffer {
    if (!this.#lastLargeValue?.equals(value)) this.#lastLargeValue = Buffer.from(value);
    return this.#lastLargeValue;
  }

  #write(field: Uint8Array | null): void {
    this.#at = this.#chunk.writeInt32LE(field?.length ?? -1, this.#at);
    if (field === null) return;
    this.#chunk.set(field, this.#at);
    this.#at += field.length;
  }
}

export function unpack(send: WaitingSend): OutgoingRecord {
  const { topic, partition, callback, chunk, start } = send;
  const timestampMs = chunk.readDoubleLE(start);
  const bytesMax = chunk.readInt32LE(start + 8);
  let at = start + 16;
  const read = (): Buffer | null => {
    const length = chunk.readInt32LE(at);
    at += 4 + Math.max(0, length);
    return length < 0 ? null : chunk.subarray(at - length, at);
  };
  const key = read();
  const value = send.largeValue ?? read();
  const ownHeaders: HeaderEntry[] = [];
  for (let left = chunk.readInt32LE(start + 12); left > 0; left--) ownHeaders.push([String(read()), read()]);
  const headers = send.announcedHeaders ?? ownHeaders;
  return { topic, partition, key, value, headers, ownHeaders, timestampMs, bytesMax, callback };
}

/** Replaces the application's bytes in the record by copies. */
export function copyContent(record: OutgoingRecord): void {
  record.key &&= Buffer.from(record.key);
  record.value &&= Buffer.from(record.value);
  copyHeaders(record);
}

/** The encoder has created these pairs, and `headers` contains the same ones. */
function copyHeaders({ ownHeaders }: OutgoingRecord): void {
  for (const pair of ownHeaders as [string, Uint8Array | null][]) pair[1] &&= Buffer.from(pair[1]);
}

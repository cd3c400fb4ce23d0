// The primitive values of Avro's binary encoding.
import { isUtf8 } from 'node:buffer';
import type { FormatOptions } from './format.ts';

/** Reads a payload. Its counts are limited, so that a few damaged bytes cannot cause endless work. */
export class Input {
  position = 0;
  readonly #bytes: Buffer;
  readonly #replacesInvalidText: boolean;
  #itemsLeft: number;
  #valuesLeft: number;

  constructor(
    bytes: Buffer,
    { valuesMax = Number.POSITIVE_INFINITY, replacesInvalidText = false }: FormatOptions = {},
  ) {
    this.#replacesInvalidText = replacesInvalidText;
    this.#bytes = bytes;
    this.#itemsLeft = 65_536 + 256 * bytes.length;
    this.#valuesLeft = valuesMax + bytes.length;
  }

  /** Counts fields or items. They may occupy no bytes, so the size of the payload does not limit them. */
  take(values: number): void {
    this.#valuesLeft -= values;
    if (this.#valuesLeft < 0) throw new Error('it has too many fields and items');
  }

  /** Returns the number of items in the next block of an array or map. */
  block(): number {
    const signed = this.int();
    // A negative count is followed by the size of the block.
    if (signed < 0) this.long();
    const count = Math.abs(signed);
    this.#itemsLeft -= count;
    if (this.#itemsLeft < 0 || count > 65_536 + this.#bytes.length) throw new Error(truncated);
    this.take(count);
    return count;
  }

  boolean(): boolean {
    const byte = this.#byte();
    if (byte > 1) throw new Error('a boolean in it is neither 0 nor 1');
    return byte === 1;
  }

  int(): number {
    let zigzag = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.#byte();
      if (shift === 28 && byte > 0x0f) throw new Error('an int or a length in it has more than 32 bits');
      zigzag |= (byte & 0x7f) << shift;
      if (byte < 0x80) return (zigzag >>> 1) ^ -(zigzag & 1);
    }
  }

  /** Returns a `bigint` only beyond the safe integers. */
  long(): number | bigint {
    let byte = this.#byte();
    const isNegative = (byte & 1) === 1;
    // The low 48 bits and the high 15 bits of the magnitude are each exact in a number.
    let low = (byte & 0x7f) >> 1;
    let high = 0;
    for (let scale = 64; byte > 0x7f && scale < 2 ** 48; scale *= 128) {
      byte = this.#byte();
      low += (byte & 0x7f) * scale;
    }
    for (let shift = 0; byte > 0x7f; shift += 7) {
      byte = this.#byte();
      if (shift === 14 && byte > 1) throw new Error('a long in it has more than 64 bits');
      high |= (byte & 0x7f) << shift;
    }
    const number = isNegative ? -high * 2 ** 48 - low - 1 : high * 2 ** 48 + low;
    if (Number.isSafeInteger(number)) return number;
    const magnitude = (BigInt(high) << 48n) + BigInt(low);
    return isNegative ? ~magnitude : magnitude;
  }

  float(): number {
    return this.#bytes.readFloatLE(this.#advance(4));
  }

  double(): number {
    return this.#bytes.readDoubleLE(this.#advance(8));
  }

  /** Returns a copy, so that a value does not keep its whole batch in memory. */
  fixed(size: number): Buffer {
    const start = this.#advance(size);
    const copy = Buffer.allocUnsafe(size);
    this.#bytes.copy(copy, 0, start, this.position);
    return copy;
  }

  string(): string {
    const start = this.#advance(this.int());
    const text = this.#bytes.toString(undefined, start, this.position);
    if (!text.includes('\ufffd') || this.#replacesInvalidText || isUtf8(this.#bytes.subarray(start, this.position)))
      return text;
    throw new Error('a string is not valid UTF-8');
  }

  #byte(): number {
    if (this.position >= this.#bytes.length) throw new Error(truncated);
    return this.#bytes[this.position++]!;
  }

  #advance(size: number): number {
    const start = this.position;
    if (size < 0 || size > this.#bytes.length - start) throw new Error(truncated);
    this.position += size;
    return start;
  }
}

const truncated = 'it is truncated, or a length in it is invalid';

/** Collects a payload. The caller has checked the values. */
export class Output {
  #bytes: Buffer = Buffer.allocUnsafe(1_024);
  #length = 0;

  /** Returns the payload, and begins the next one. */
  finish(): Buffer {
    const payload = Buffer.allocUnsafe(this.#length);
    this.#bytes.copy(payload, 0, 0, this.#length);
    this.#length = 0;
    return payload;
  }

  boolean(value: boolean): void {
    this.#reserve(1)[this.#length++] = value ? 1 : 0;
  }

  int(value: number): void {
    this.#varint((value << 1) ^ (value >> 31), 0);
  }

  long(value: number | bigint): void {
    const low = typeof value === 'number' ? value | 0 : Number(BigInt.asIntN(32, value));
    const high = typeof value === 'number' ? Math.floor(value / 2 ** 32) : Number(value >> 32n);
    const sign = high >> 31;
    this.#varint((low << 1) ^ sign, ((high << 1) | (low >>> 31)) ^ sign);
  }

  float(value: number): void {
    this.#length = this.#reserve(4).writeFloatLE(value, this.#length);
  }

  double(value: number): void {
    this.#length = this.#reserve(8).writeDoubleLE(value, this.#length);
  }

  fixed(value: Uint8Array): void {
    this.#reserve(value.length).set(value, this.#length);
    this.#length += value.length;
  }

  bytes(value: Uint8Array): void {
    this.long(value.length);
    this.fixed(value);
  }

  string(value: string): void {
    const size = Buffer.byteLength(value);
    this.int(size);
    const bytes = this.#reserve(size);
    // For short ASCII text, a loop is faster than a native call.
    if (size > 32 || size !== value.length) bytes.write(value, this.#length);
    else for (let i = 0; i < size; i++) bytes[this.#length + i] = value.charCodeAt(i);
    this.#length += size;
  }

  #varint(low: number, high: number): void {
    const bytes = this.#reserve(10);
    for (; high !== 0 || (low & ~0x7f) !== 0; high >>>= 7) {
      bytes[this.#length++] = low | 0x80;
      low = (low >>> 7) | (high << 25);
    }
    bytes[this.#length++] = low;
  }

  #reserve(size: number): Buffer {
    if (this.#length + size > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#length + size);
    return this.#bytes;
  }
}

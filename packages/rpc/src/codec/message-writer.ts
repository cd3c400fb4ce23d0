import type { BinaryWriter } from '@bufbuild/protobuf/wire';

/** `bytes` fields of at least this size become separate chunks. Smaller fields are cheaper to copy. */
export const chunkBytesMin = 4_096;

/** Small fields of many messages share one slab. No part of a slab is written twice, so returned chunks stay valid. */
const slabBytes = 65_536;
/** If fewer bytes remain, the next message starts a new slab, so that few messages outgrow their slab. */
const slabTailBytes = 4_096;
const lengthPrefixBytesMax = 5;

interface PassedChunk {
  /** Position among the small fields at which the chunk is inserted. */
  at: number;
  readonly bytes: Uint8Array;
}

class ChunkedBytes {
  readonly chunks: readonly Uint8Array[];
  readonly length: number;

  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = chunks;
    this.length = chunks.reduce((sum, { length }) => sum + length, 0);
  }
}

/** The value for a `bytes` field that the receiver gets in one piece. It is not a copy, and can only be encoded. */
export function asOneField(chunks: readonly Uint8Array[]): Uint8Array {
  return new ChunkedBytes(chunks) as unknown as Uint8Array;
}

/**
 * Implements the writer that the generated `encode` functions need. The output is identical to the output of protobuf's
 * writer, but large `bytes` fields such as record batches are passed on as separate chunks without a copy, even in
 * nested messages. One writer serves the whole process, because encoding is synchronous and never nested.
 */
export class MessageWriter {
  #slab: Buffer = Buffer.allocUnsafeSlow(slabBytes);
  /** Start of the current message, and position of its next byte. */
  #start = 0;
  #position = 0;
  #end = slabBytes;
  #passed: PassedChunk[] = [];
  #passedBytes = 0;
  /** Three entries for each open fork: its position, and the number and total size of the passed chunks before it. */
  #forks: number[] = [];

  /** Encodes a message with its generated `encode`. The returned chunks must not be changed. */
  encode<Message>(encode: (message: Message, writer: BinaryWriter) => BinaryWriter, message: Message): Uint8Array[] {
    try {
      // The generated functions call only the methods below.
      encode(message, this as unknown as BinaryWriter);
      return this.#take();
    } finally {
      this.#reset();
    }
  }

  #take(): Uint8Array[] {
    const small = this.#slab;
    let from = this.#start;
    const chunks: Uint8Array[] = [];
    for (const passed of this.#passed) {
      if (passed.at > from) chunks.push(small.subarray(from, passed.at));
      chunks.push(passed.bytes);
      from = passed.at;
    }
    if (this.#position > from || chunks.length === 0) chunks.push(small.subarray(from, this.#position));
    this.#start = this.#position;
    return chunks;
  }

  #reset(): void {
    this.#position = this.#start;
    if (this.#passed.length > 0) this.#passed = [];
    this.#passedBytes = 0;
    this.#forks.length = 0;
    if (this.#end - this.#start < slabTailBytes) this.#renewSlab(slabBytes);
  }

  #renewSlab(bytes: number): void {
    this.#slab = Buffer.allocUnsafeSlow(bytes);
    this.#start = 0;
    this.#position = 0;
    this.#end = bytes;
  }

  /** Moves the unfinished message to a larger slab. */
  #grow(needed: number): void {
    const start = this.#start;
    const used = this.#position - start;
    const old = this.#slab;
    this.#renewSlab(Math.max(slabBytes, 2 * (used + needed)));
    old.copy(this.#slab, 0, start, start + used);
    this.#position = used;
    for (const passed of this.#passed) passed.at -= start;
    for (let index = 0; index < this.#forks.length; index += 3) {
      this.#forks[index] = (this.#forks[index] as number) - start;
    }
  }

  #reserve(bytes: number): void {
    if (this.#end - this.#position < bytes) this.#grow(bytes);
  }

  fork(): this {
    this.#reserve(1);
    this.#forks.push(this.#position, this.#passed.length, this.#passedBytes);
    // Reserve one byte for the length: most nested messages are shorter than 128 bytes.
    this.#position += 1;
    return this;
  }

  join(): this {
    const passedBytesBefore = this.#forks.pop() as number;
    const passedBefore = this.#forks.pop() as number;
    let at = this.#forks.pop() as number;
    const small = this.#position - at - 1;
    const length = small + this.#passedBytes - passedBytesBefore;
    if (length < 0x80) {
      this.#slab[at] = length;
      return this;
    }
    const extra = varintSize(length) - 1;
    this.#reserve(extra);
    // Growing may have moved the message to another slab.
    at = this.#position - small - 1;
    this.#slab.copyWithin(at + 1 + extra, at + 1, this.#position);
    for (let index = passedBefore; index < this.#passed.length; index += 1) {
      (this.#passed[index] as PassedChunk).at += extra;
    }
    const end = this.#position + extra;
    this.#position = at;
    this.#varint(length);
    this.#position = end;
    return this;
  }

  #varint(value: number): void {
    const slab = this.#slab;
    let position = this.#position;
    let rest = value;
    while (rest > 0x7f) {
      slab[position++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    slab[position++] = rest;
    this.#position = position;
  }

  uint32(value: number): this {
    if (value >>> 0 !== value) throw new RangeError(`not a uint32: ${value}`);
    this.#reserve(5);
    this.#varint(value);
    return this;
  }

  int32(value: number): this {
    if ((value | 0) !== value) throw new RangeError(`not an int32: ${value}`);
    if (value < 0) return this.int64(value);
    this.#reserve(5);
    this.#varint(value);
    return this;
  }

  int64(value: number): this {
    if (!Number.isSafeInteger(value)) throw new RangeError(`not a safe integer: ${value}`);
    this.#reserve(10);
    if (value >= 0 && value <= 0xffff_ffff) {
      this.#varint(value);
      return this;
    }
    // 64-bit two's complement in two halves.
    let low = value >>> 0;
    let high = Math.floor(value / 0x1_0000_0000) >>> 0;
    const slab = this.#slab;
    let position = this.#position;
    while (high > 0 || low > 0x7f) {
      slab[position++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    slab[position++] = low;
    this.#position = position;
    return this;
  }

  bool(value: boolean): this {
    this.#reserve(1);
    this.#slab[this.#position++] = value ? 1 : 0;
    return this;
  }

  double(value: number): this {
    this.#reserve(8);
    this.#position = this.#slab.writeDoubleLE(value, this.#position);
    return this;
  }

  bytes(value: Uint8Array | ChunkedBytes): this {
    this.#reserve(lengthPrefixBytesMax);
    this.#varint(value.length);
    if (value instanceof ChunkedBytes) for (const chunk of value.chunks) this.#content(chunk);
    else this.#content(value);
    return this;
  }

  #content(bytes: Uint8Array): void {
    const { length } = bytes;
    if (length >= chunkBytesMin) {
      this.#passed.push({ at: this.#position, bytes });
      this.#passedBytes += length;
      return;
    }
    this.#reserve(length);
    this.#slab.set(bytes, this.#position);
    this.#position += length;
  }

  string(value: string): this {
    const length = value.length;
    // A UTF-16 code unit takes at most three bytes of UTF-8.
    this.#reserve(lengthPrefixBytesMax + 3 * length);
    if (length <= asciiLengthMax && this.#ascii(value)) return this;
    const at = this.#position + varintSize(length);
    const written = this.#slab.write(value, at, 'utf8');
    if (varintSize(written) !== varintSize(length)) {
      const moved = this.#position + varintSize(written);
      this.#slab.copyWithin(moved, at, at + written);
    }
    this.#varint(written);
    this.#position += written;
    return this;
  }

  /** Most strings are names and ids, which are short and ASCII. Returns false and writes nothing for other strings. */
  #ascii(value: string): boolean {
    const slab = this.#slab;
    let position = this.#position + 1;
    for (let index = 0; index < value.length; index += 1) {
      const code = value.charCodeAt(index);
      if (code > 0x7f) return false;
      slab[position++] = code;
    }
    slab[this.#position] = value.length;
    this.#position = position;
    return true;
  }
}

/** Below this length a loop is cheaper than a call into native code. It must fit into one byte of varint. */
const asciiLengthMax = 40;

function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  return value < 0x1000_0000 ? 4 : 5;
}

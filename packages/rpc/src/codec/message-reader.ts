import { BinaryReader } from '@bufbuild/protobuf/wire';

/**
 * Generated code converts a 64-bit integer with `Number(value.toString())`. The `toString` of this class returns the
 * number itself, which saves a bigint and a string for each offset and timestamp.
 */
class ExactInteger {
  value = 0;
  toString(): string {
    return this.value as unknown as string;
  }
}

const exactInteger = new ExactInteger();

/** The fields that `reset` replaces. They are private in protobuf's reader. */
interface ReaderState {
  buf: Uint8Array;
  len: number;
  pos: number;
}

const nothing = new Uint8Array(0);

/**
 * Maximum number of nested messages in one message. An empty message takes two bytes on the wire and more than a
 * hundred in memory, so a request of the maximum size could otherwise exhaust the memory of a process.
 */
export const nestedMessagesMax = 500_000;

/**
 * Maximum number of tags, lengths and numbers in one message. It limits lists of strings and numbers for the same
 * reason.
 */
const varintsMax = 16 * nestedMessagesMax;

/** Strings up to this length are decoded in JavaScript, because a call into native code costs more. */
const shortStringBytes = 24;

/**
 * A faster variant of protobuf's reader, optimized for short strings, 64-bit integers and `bytes` fields, which are
 * views of the input. The only fixed-width type that it supports is `double`, because our messages contain no others.
 * One reader serves the whole process, because decoding is synchronous and never nested.
 */
export class MessageReader extends BinaryReader {
  #bytes: Uint8Array = nothing;
  #depth = 0;
  #messagesLeft = nestedMessagesMax;
  #varintsLeft = varintsMax;
  /** Lists of partitions repeat their topic. A reused string costs no memory, and maps need not hash it again. */
  #lastString = '';

  constructor() {
    super(nothing);
    this.uint32 = this.#readUint32;
  }

  /** Starts reading another message. */
  reset(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#depth = 0;
    this.#messagesLeft = nestedMessagesMax;
    this.#varintsLeft = varintsMax;
    const state = this as unknown as ReaderState;
    state.buf = bytes;
    state.len = bytes.length;
    state.pos = 0;
  }

  /** Generated code increments this number when a nested message begins, and decrements it when the message ends. */
  get __tsProtoDecodeDepth(): number {
    return this.#depth;
  }

  set __tsProtoDecodeDepth(depth: number) {
    if (depth > this.#depth && this.#messagesLeft-- <= 0)
      throw new RangeError(`there are more than ${nestedMessagesMax} messages in one`);
    this.#depth = depth;
  }

  readonly #readUint32 = (): number => {
    if (this.#varintsLeft-- <= 0) throw new RangeError(`there are more than ${varintsMax} values in one message`);
    const bytes = this.#bytes;
    let position = this.pos;
    let byte = bytes[position++] as number;
    let value = byte & 0x7f;
    // Not `>= 0x80`: past the end `byte` is undefined, which ends the loop; the bounds are checked below.
    for (let shift = 7; byte > 0x7f; shift += 7) {
      if (shift > 63) throw new RangeError('a varint is longer than ten bytes');
      byte = bytes[position++] as number;
      if (shift < 35) value |= (byte & 0x7f) << shift;
    }
    this.pos = position;
    if (position > bytes.length) throw new RangeError('the message ends inside a field');
    return value >>> 0;
  };

  /** Throws `RangeError` for an integer beyond 2^53, which a JavaScript number cannot represent. */
  override int64(): bigint {
    const bytes = this.#bytes;
    let low = 0;
    let high = 0;
    let shift = 0;
    let byte: number;
    do {
      if (shift > 63) throw new RangeError('a varint is longer than ten bytes');
      byte = bytes[this.pos++] as number;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else if (shift === 28) {
        low |= (byte & 0x0f) << 28;
        high = (byte & 0x70) >> 4;
      } else high |= (byte & 0x7f) << (shift - 32);
      shift += 7;
    } while (byte > 0x7f);
    if (this.pos > bytes.length) throw new RangeError('the message ends inside a field');
    const value = (high | 0) * 0x1_0000_0000 + (low >>> 0);
    if (!Number.isSafeInteger(value)) throw new RangeError(`a 64-bit integer is beyond 2^53: ${value}`);
    exactInteger.value = value;
    return exactInteger as unknown as bigint;
  }

  override double(): number {
    const bytes = this.#bytes;
    const from = this.pos;
    if (from + 8 > bytes.length) throw new RangeError('the message ends inside a field');
    this.pos = from + 8;
    return new DataView(bytes.buffer, bytes.byteOffset + from, 8).getFloat64(0, true);
  }

  override string(strict?: boolean): string {
    const start = this.pos;
    const length = this.#readUint32();
    const bytes = this.#bytes;
    const from = this.pos;
    if (length <= shortStringBytes && from + length <= bytes.length) {
      if (isAt(bytes, from, length, this.#lastString)) {
        this.pos = from + length;
        return this.#lastString;
      }
      let text = '';
      let index = from;
      const end = from + length;
      for (; index < end; index += 1) {
        const byte = bytes[index] as number;
        if (byte > 0x7f) break;
        text += asciiCharacters[byte];
      }
      if (index === end) {
        this.pos = end;
        this.#lastString = text;
        return text;
      }
    }
    this.pos = start;
    return super.string(strict);
  }
}

function isAt(bytes: Uint8Array, from: number, length: number, ascii: string): boolean {
  if (length !== ascii.length) return false;
  for (let index = 0; index < length; index += 1) if (bytes[from + index] !== ascii.charCodeAt(index)) return false;
  return true;
}

const asciiCharacters = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));

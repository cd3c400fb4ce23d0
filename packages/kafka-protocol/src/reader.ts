import { limits } from './limits.ts';
import { ProtocolError } from './protocol-error.ts';

const pow32 = 0x100000000;
const uuidBytes = 16;

/**
 * Decodes the primitive types of Kafka's protocol. Checks every length against the remaining bytes first. Throws
 * `ProtocolError`. Byte fields are views.
 */
export class Reader {
  readonly #bytes: Buffer;
  #position: number;
  readonly #elementsMax: number;
  #elementsLeft: number;

  constructor(bytes: Uint8Array, position = 0, elementsMax: number = limits.elementsMax) {
    this.#elementsMax = elementsMax;
    this.#elementsLeft = elementsMax;
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#position = position;
  }

  get position(): number {
    return this.#position;
  }

  get remaining(): number {
    return this.#bytes.length - this.#position;
  }

  int8(): number {
    return ((this.#bytes[this.#take(1)] as number) << 24) >> 24;
  }

  bool(): boolean {
    return this.#bytes[this.#take(1)] !== 0;
  }

  int16(): number {
    return (this.uint16() << 16) >> 16;
  }

  uint16(): number {
    const at = this.#take(2);
    return ((this.#bytes[at] as number) << 8) | (this.#bytes[at + 1] as number);
  }

  int32(): number {
    return this.#int32At(this.#take(4));
  }

  /** Exact for safe integers, which include every valid offset, id and timestamp. */
  int64(): number {
    const at = this.#take(8);
    return this.#int32At(at) * pow32 + (this.#int32At(at + 4) >>> 0);
  }

  float64(): number {
    return this.#bytes.readDoubleBE(this.#take(8));
  }

  unsignedVarint(): number {
    const first = this.#bytes[this.#take(1)] as number;
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let shift = 7; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)] as number;
      // The fifth byte has room for four bits.
      if (shift === 28 && byte > 0x0f) throw new ProtocolError('malformed', 'a varint is longer than 32 bits');
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw new ProtocolError('malformed', 'a varint is longer than five bytes');
  }

  /** Returns 22 characters of base64url, the notation of Kafka's tools. */
  uuid(): string {
    const at = this.#take(uuidBytes);
    return this.#bytes.toString('base64url', at, at + uuidBytes);
  }

  /** A length of -1 stands for null, here and below. */
  string(length: number): string | null {
    if (length === -1) return null;
    if (length > limits.stringBytesMax) throw new ProtocolError('too-large', `a string of ${length} bytes`);
    const at = this.#take(length);
    const text = this.#bytes.toString('utf8', at, at + length);
    // An invalid UTF-8 byte decodes to a three-byte character. Any accepted string must also fit into a response.
    if (length > limits.stringBytesMax / 3 && Buffer.byteLength(text) > limits.stringBytesMax)
      throw new ProtocolError('malformed', `a string of ${length} bytes is not UTF-8`);
    return text;
  }

  bytes(length: number): Uint8Array | null {
    if (length === -1) return null;
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Flexible versions store the length plus one; 0 stands for null. */
  compactLength(): number {
    return this.unsignedVarint() - 1;
  }

  /** Checks that an array of `count` elements (-1 for null) fits into the remaining bytes. Returns `count`. */
  checkCount(count: number, elementBytesMin: number): number {
    if (count < -1) throw new ProtocolError('malformed', `invalid count ${count}`);
    if (count * elementBytesMin > this.remaining) {
      throw new ProtocolError('truncated', `${count} elements do not fit into ${this.remaining} bytes`);
    }
    // A null array (count -1) must not increase the remaining element budget.
    this.#elementsLeft -= Math.max(0, count);
    if (this.#elementsLeft < 0) throw new ProtocolError('too-large', `more than ${this.#elementsMax} elements`);
    return count;
  }

  /** The number of array elements that have been read. */
  get elementsCount(): number {
    return this.#elementsMax - this.#elementsLeft;
  }

  skip(length: number): void {
    this.#take(length);
  }

  /** Throws if bytes remain after the message. */
  finish(): void {
    if (this.remaining !== 0)
      throw new ProtocolError('malformed', `${this.remaining} bytes after the end of the message`);
  }

  #int32At(at: number): number {
    const bytes = this.#bytes;
    return (
      ((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)
    );
  }

  #take(length: number): number {
    const at = this.#position;
    if (length < 0) throw new ProtocolError('malformed', `invalid length ${length}`);
    if (length > this.#bytes.length - at) {
      throw new ProtocolError('truncated', `${length} bytes were announced, but only ${this.remaining} are available`);
    }
    this.#position = at + length;
    return at;
  }
}

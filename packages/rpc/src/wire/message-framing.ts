import { RpcError, type StatusCode } from '../status.ts';
import { messageTooLarge } from '../stream/message-stream.ts';

/**
 * gRPC's message prefix: a compressed flag (1 byte) and the length (4 bytes, big endian; grpc/grpc:
 * doc/PROTOCOL-HTTP2.md).
 */
export const prefixBytes = 5;

/**
 * The buffer of a split message up to this size is allocated in full. The buffer of a larger message grows as its bytes
 * arrive.
 */
const preallocatedBytesMax = 1_048_576;

/** Smaller chunks are copied into one buffer before they are written; larger ones are written without a copy. */
export const copyBytesMax = 16_384;

/**
 * Splits the bytes of a stream into messages. A message that arrived in one chunk is a view of that chunk. A split
 * message is copied once into its own buffer.
 */
export class MessageUnframer {
  readonly #messageBytesMax: number;
  readonly #whenCompressed: StatusCode;
  readonly #onMessage: (bytes: Uint8Array) => void;
  readonly #prefix = new Uint8Array(prefixBytes);
  #prefixFilled = 0;
  #message: Buffer | undefined;
  #messageLength = 0;
  #messageFilled = 0;

  /**
   * `whenCompressed` is the status for a compressed message; it differs between server and client (grpc/grpc:
   * doc/compression.md).
   */
  constructor(messageBytesMax: number, whenCompressed: StatusCode, onMessage: (bytes: Uint8Array) => void) {
    this.#messageBytesMax = messageBytesMax;
    this.#whenCompressed = whenCompressed;
    this.#onMessage = onMessage;
  }

  /** True between messages, where the stream may end. */
  get idle(): boolean {
    return this.#prefixFilled === 0 && this.#message === undefined;
  }

  /**
   * Throws `RpcError`: `resource-exhausted` for a message that is too large, before any of it is buffered, and
   * `whenCompressed` for a compressed one.
   */
  push(chunk: Uint8Array): void {
    let position = 0;
    const end = chunk.length;
    while (position < end) {
      if (this.#message !== undefined) {
        position = this.#fill(chunk, position);
        continue;
      }
      if (this.#prefixFilled === 0 && end - position >= prefixBytes) {
        const length = this.#checkedLength(chunk, position);
        position += prefixBytes;
        if (end - position >= length) {
          this.#onMessage(chunk.subarray(position, position + length));
          position += length;
        } else this.#begin(length);
        continue;
      }
      this.#prefix[this.#prefixFilled++] = chunk[position++] as number;
      if (this.#prefixFilled < prefixBytes) continue;
      this.#prefixFilled = 0;
      this.#begin(this.#checkedLength(this.#prefix, 0));
      if (this.#messageLength === 0) this.#complete();
    }
  }

  #checkedLength(bytes: Uint8Array, at: number): number {
    if (bytes[at] !== 0) throw new RpcError(this.#whenCompressed, 'compressed messages are not supported');
    const length =
      (bytes[at + 1] as number) * 0x100_0000 +
      (((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 8) | (bytes[at + 4] as number));
    if (length > this.#messageBytesMax) throw messageTooLarge(length, this.#messageBytesMax);
    return length;
  }

  #begin(length: number): void {
    this.#messageLength = length;
    this.#messageFilled = 0;
    this.#message = Buffer.allocUnsafeSlow(Math.min(length, preallocatedBytesMax));
  }

  #fill(chunk: Uint8Array, position: number): number {
    const take = Math.min(chunk.length - position, this.#messageLength - this.#messageFilled);
    const message = this.#roomFor(take);
    message.set(
      position === 0 && take === chunk.length ? chunk : chunk.subarray(position, position + take),
      this.#messageFilled,
    );
    this.#messageFilled += take;
    if (this.#messageFilled === this.#messageLength) this.#complete();
    return position + take;
  }

  /**
   * Doubles the buffer as needed, so that a peer that announces a large message but sends little of it uses little
   * memory.
   */
  #roomFor(bytes: number): Buffer {
    const message = this.#message as Buffer;
    const needed = this.#messageFilled + bytes;
    if (needed <= message.length) return message;
    const larger = Buffer.allocUnsafeSlow(Math.min(this.#messageLength, Math.max(needed, 2 * message.length)));
    message.copy(larger, 0, 0, this.#messageFilled);
    this.#message = larger;
    return larger;
  }

  #complete(): void {
    const message = this.#message as Buffer;
    this.#message = undefined;
    this.#onMessage(message);
  }
}

/**
 * Frames messages that are written together. Prefixes and small chunks are copied into one buffer, large chunks are not
 * copied.
 */
export class MessageFramer {
  #messages: (readonly Uint8Array[])[] = [];
  #lengths: number[] = [];
  #bytes = 0;

  /** Total size of the messages added since the last `take`, including prefixes. */
  get bytes(): number {
    return this.#bytes;
  }

  add(chunks: readonly Uint8Array[], length: number): void {
    this.#messages.push(chunks);
    this.#lengths.push(length);
    this.#bytes += prefixBytes + length;
  }

  /** Returns and removes the framed bytes of all added messages. */
  take(): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    const copied = Buffer.allocUnsafe(this.#copiedBytes());
    let from = 0;
    let position = 0;
    for (let index = 0; index < this.#messages.length; index += 1) {
      const length = this.#lengths[index] as number;
      copied[position] = 0;
      copied[position + 1] = length >>> 24;
      copied[position + 2] = length >>> 16;
      copied[position + 3] = length >>> 8;
      copied[position + 4] = length;
      position += prefixBytes;
      for (const chunk of this.#messages[index] as readonly Uint8Array[]) {
        if (chunk.length < copyBytesMax) {
          copied.set(chunk, position);
          position += chunk.length;
          continue;
        }
        if (position > from) pieces.push(copied.subarray(from, position));
        from = position;
        pieces.push(chunk);
      }
    }
    if (position > from) pieces.push(copied.subarray(from, position));
    this.clear();
    return pieces;
  }

  clear(): void {
    this.#messages = [];
    this.#lengths = [];
    this.#bytes = 0;
  }

  #copiedBytes(): number {
    let bytes = 0;
    for (const chunks of this.#messages) {
      bytes += prefixBytes;
      for (const chunk of chunks) if (chunk.length < copyBytesMax) bytes += chunk.length;
    }
    return bytes;
  }
}

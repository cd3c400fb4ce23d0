import { ProtocolError } from './protocol-error.ts';

const lengthBytes = 4;

/**
 * Splits a byte stream into Kafka's frames: an int32 length followed by that many bytes. A frame that arrived in one
 * piece is returned as a view; otherwise its pieces are joined once, after the last byte. Memory is used only for
 * received bytes, never for an announced length.
 */
export class FrameSplitter {
  readonly #frameBytesMax: number;
  #pieces: Uint8Array[] = [];
  #heldBytes = 0;
  /** Size of the current frame including its length prefix; undefined until the prefix has arrived. */
  #wantedBytes: number | undefined;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Bytes received but not yet returned by `next`. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Size of the current frame including its length prefix; 0 until `next` has read the prefix. */
  get announcedBytes(): number {
    return this.#wantedBytes ?? 0;
  }

  /** The first bytes of the current frame, to identify another protocol. */
  get head(): Uint8Array {
    return Buffer.concat(this.#pieces.slice(0, lengthBytes)).subarray(0, lengthBytes);
  }

  push(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#pieces.push(bytes);
    this.#heldBytes += bytes.length;
  }

  /**
   * Returns the next complete frame without its length prefix, or undefined if more bytes are needed. Throws
   * `ProtocolError` `too-large` or `malformed`.
   */
  next(): Uint8Array | undefined {
    if (this.#wantedBytes === undefined) {
      if (this.#heldBytes < lengthBytes) return undefined;
      this.#wantedBytes = lengthBytes + this.#frameLength();
    }
    const wanted = this.#wantedBytes;
    if (this.#heldBytes < wanted) return undefined;
    const last = this.#pieces.at(-1) as Uint8Array;
    const frame = this.#pieces.length === 1 ? last.subarray(0, wanted) : Buffer.concat(this.#pieces, wanted);
    this.#wantedBytes = undefined;
    this.#heldBytes -= wanted;
    this.#pieces = this.#heldBytes === 0 ? [] : [last.subarray(last.length - this.#heldBytes)];
    return frame.subarray(lengthBytes);
  }

  /** Returns the bytes that were not consumed by any frame. The caller takes ownership of them. */
  rest(): readonly Uint8Array[] {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#heldBytes = 0;
    this.#wantedBytes = undefined;
    return pieces;
  }

  #frameLength(): number {
    const first = this.#pieces[0] as Uint8Array;
    return frameLengthOf(first.length >= lengthBytes ? first : Buffer.concat(this.#pieces), this.#frameBytesMax);
  }
}

/** Reads the length prefix of a frame. Throws `ProtocolError` `too-large` or `malformed`. */
export function frameLengthOf(head: Uint8Array, frameBytesMax: number): number {
  const length =
    ((head[0] as number) << 24) | ((head[1] as number) << 16) | ((head[2] as number) << 8) | (head[3] as number);
  if (length < 0) throw new ProtocolError('malformed', `a frame has the negative length ${length}`);
  if (length > frameBytesMax) {
    throw new ProtocolError('too-large', `a frame of ${length} bytes; at most ${frameBytesMax} are allowed`);
  }
  return length;
}

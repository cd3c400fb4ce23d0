/**
 * Frames of the simulated transport: length of the rest (4 bytes), kind (1), stream (4), payload. Like HTTP/2, a
 * connection begins with `PRI `, so that a port shared with another protocol can distinguish them in the simulation,
 * too.
 */
export const preface: Uint8Array = Buffer.from('PRI * SIMULATED\n');

export const frameKinds = {
  /** Server to client, once: the connection was accepted. */
  hello: 0,
  /** Client to server: deadline in milliseconds (4 bytes, 0xffffffff for none), path. */
  open: 1,
  message: 2,
  /** Client to server: no more messages. */
  end: 3,
  /** Status (1 byte), text. From a client: cancels the stream. */
  close: 4,
  /** The number of consumed bytes (4 bytes). The peer may send this many additional bytes. */
  credit: 5,
  ping: 6,
  pong: 7,
} as const;

export type FrameKind = (typeof frameKinds)[keyof typeof frameKinds];

const nothing = Buffer.alloc(0);

const headerBytes = 9;
const kindMax = 7;

/** Largest payload of all other frames: a path or a status text. */
const controlBytesMax = 4_096;

export interface Frame {
  readonly kind: FrameKind;
  readonly stream: number;
  readonly payload: Uint8Array;
}

export function frameHeader(kind: FrameKind, stream: number, payloadBytes: number): Uint8Array {
  const header = Buffer.allocUnsafe(headerBytes);
  header.writeUInt32BE(headerBytes - 4 + payloadBytes, 0);
  header.writeUInt8(kind, 4);
  header.writeUInt32BE(stream, 5);
  return header;
}

/**
 * The bytes are not valid frames, for example because the peer uses another protocol. The connection must be destroyed.
 */
export class FrameError extends Error {
  override readonly name = 'FrameError';
}

export interface FrameEvents {
  onFrame(frame: Frame): void;
  /** A message exceeds the limit; its bytes are skipped without buffering them. */
  onTooLarge(stream: number, length: number): void;
}

/** Splits the bytes of a connection into frames. */
export class FrameReader {
  readonly #events: FrameEvents;
  readonly #messageBytesMax: number;
  /** Rest of the preface that must precede the first frame. */
  #expected: Uint8Array;
  #rest: Buffer = nothing;
  /** What follows `#rest` in an incomplete frame. Joining each chunk at once would take quadratic time. */
  readonly #later: Uint8Array[] = [];
  #missingBytes = 0;
  #skip = 0;

  constructor(expected: Uint8Array, messageBytesMax: number, events: FrameEvents) {
    this.#expected = expected;
    this.#messageBytesMax = messageBytesMax;
    this.#events = events;
  }

  /** The stream whose frame has arrived in part; otherwise 0. */
  get incompleteStream(): number {
    return this.#rest.length < headerBytes ? 0 : this.#rest.readUInt32BE(5);
  }

  /** Throws `FrameError`. */
  push(chunk: Uint8Array): void {
    this.#missingBytes = Math.max(0, this.#missingBytes - chunk.length);
    if (this.#missingBytes > 0) {
      this.#later.push(chunk);
      return;
    }
    let bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    if (this.#rest.length > 0) bytes = Buffer.concat([this.#rest, ...this.#later.splice(0), bytes]);
    let position = this.#expected.length > 0 ? this.#readExpected(bytes) : 0;
    for (;;) {
      const skipped = Math.min(this.#skip, bytes.length - position);
      this.#skip -= skipped;
      position += skipped;
      const next = this.#readFrame(bytes, position);
      if (next === position) break;
      position = next;
    }
    this.#rest = position === bytes.length ? nothing : bytes.subarray(position);
  }

  #readExpected(bytes: Buffer): number {
    const compared = Math.min(bytes.length, this.#expected.length);
    for (let index = 0; index < compared; index += 1) {
      if (bytes[index] !== this.#expected[index])
        throw new FrameError('the connection does not begin with the preface');
    }
    this.#expected = this.#expected.subarray(compared);
    return compared;
  }

  /** Returns the position of the next frame, or `position` if this one is incomplete. */
  #readFrame(bytes: Buffer, position: number): number {
    if (bytes.length - position < headerBytes) return position;
    const length = bytes.readUInt32BE(position) - (headerBytes - 4);
    const kind = bytes.readUInt8(position + 4);
    const stream = bytes.readUInt32BE(position + 5);
    if (kind > kindMax || length < 0) throw new FrameError('invalid frame header');
    const begin = position + headerBytes;
    if (kind === frameKinds.message && length > this.#messageBytesMax) {
      this.#skip = length;
      this.#events.onTooLarge(stream, length);
      return begin;
    }
    if (kind !== frameKinds.message && length > controlBytesMax) throw new FrameError('a control frame is too large');
    this.#missingBytes = Math.max(0, begin + length - bytes.length);
    if (this.#missingBytes > 0) return position;
    this.#events.onFrame({ kind: kind as FrameKind, stream, payload: bytes.subarray(begin, begin + length) });
    return begin + length;
  }
}

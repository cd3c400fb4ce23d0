import { frameLengthOf } from '@naru/kafka-protocol';
import { Fifo, FrameBuffer, type FrameProgress } from '@naru/runtime';

const lengthBytes = 4;

/** Splits the borrowed bytes of a connection into Kafka's frames. Each frame is copied once, into a pooled buffer. */
export class RequestFrames {
  /** The length prefix of the current frame, to identify another protocol. */
  readonly head: Uint8Array = new Uint8Array(lengthBytes);
  readonly #frameBytesMax: number;
  readonly #unread = new Fifo<Uint8Array>();
  /** The position in the first unread chunk. */
  #position = 0;
  #headFilled = 0;
  #frame: FrameBuffer | undefined;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Size of the current frame including its length prefix; 0 until `next` has read the prefix. */
  get announcedBytes(): number {
    return this.#frame === undefined ? 0 : lengthBytes + this.#frame.length;
  }

  get incomplete(): FrameProgress | undefined {
    return this.#frame;
  }

  /** If the bytes are borrowed, `keepUnread` must be called before they become invalid. */
  push(bytes: Uint8Array): void {
    this.#unread.push(bytes);
  }

  /** Copies the bytes of the last `push` if `next` has not consumed them, because the connection is paused. */
  keepUnread(): void {
    const last = this.#unread.pop();
    if (last !== undefined) this.#unread.push(Buffer.from(last));
  }

  /**
   * Returns the next complete frame without its length prefix, or undefined if more bytes are needed. The caller may
   * release the frame. Throws `ProtocolError` `too-large` or `malformed`.
   */
  next(): Uint8Array | undefined {
    for (let chunk = this.#unread.first; chunk !== undefined; chunk = this.#unread.first) {
      const frame = this.#frame ?? this.#readHead(chunk);
      if (frame !== undefined) this.#position = frame.fill(chunk, this.#position);
      if (this.#position === chunk.length) {
        this.#unread.shift();
        this.#position = 0;
      }
      this.#frame = frame?.isComplete ? undefined : frame;
      if (frame?.isComplete) return frame.bytes;
    }
    return undefined;
  }

  #readHead(chunk: Uint8Array): FrameBuffer | undefined {
    while (this.#headFilled < lengthBytes && this.#position < chunk.length) {
      this.head[this.#headFilled++] = chunk[this.#position++] as number;
    }
    if (this.#headFilled < lengthBytes) return undefined;
    this.#headFilled = 0;
    return new FrameBuffer(frameLengthOf(this.head, this.#frameBytesMax), true);
  }
}

import { FrameBuffer, type FrameProgress } from '@naru/runtime';
import { readUint32, writeUint32 } from '../http2/protocol.ts';
import { RpcError, type StatusCode } from '../status.ts';
import { messageTooLarge } from '../stream/message-stream.ts';

/**
 * gRPC's message prefix: a compressed flag (1 byte) and the length (4 bytes, big endian; grpc/grpc:
 * doc/PROTOCOL-HTTP2.md).
 */
export const prefixBytes = 5;

export function messagePrefix(length: number): Buffer {
  const prefix = Buffer.allocUnsafe(prefixBytes);
  prefix[0] = 0;
  writeUint32(prefix, 1, length);
  return prefix;
}

/** Splits the borrowed bytes of a stream into messages. Each message is copied once, into its own buffer. */
export class MessageUnframer {
  readonly #messageBytesMax: number;
  readonly #whenCompressed: StatusCode;
  readonly #onMessage: (bytes: Uint8Array) => void;
  readonly #prefix = Buffer.allocUnsafe(prefixBytes);
  #prefixFilled = 0;
  #message: FrameBuffer | undefined;

  /**
   * `whenCompressed` is the status for a compressed message; it differs between server and client (grpc/grpc:
   * doc/compression.md).
   */
  constructor(messageBytesMax: number, whenCompressed: StatusCode, onMessage: (bytes: Uint8Array) => void) {
    this.#messageBytesMax = messageBytesMax;
    this.#whenCompressed = whenCompressed;
    this.#onMessage = onMessage;
  }

  get incomplete(): FrameProgress | undefined {
    return this.#message;
  }

  /** True between messages, where the stream may end. */
  get idle(): boolean {
    return this.#prefixFilled === 0 && this.#message === undefined;
  }

  /**
   * With `isPooled`, `onMessage` must release the messages that begin in this chunk. Throws `RpcError`:
   * `resource-exhausted` for a message that is too large, before any of it is buffered, and `whenCompressed` for a
   * compressed one.
   */
  push(chunk: Uint8Array, isPooled = false): void {
    for (let position = 0; position < chunk.length; ) {
      if (this.#message === undefined) {
        this.#prefix[this.#prefixFilled++] = chunk[position++] as number;
        if (this.#prefixFilled < prefixBytes) continue;
        this.#prefixFilled = 0;
        this.#message = new FrameBuffer(this.#checkedLength(), isPooled);
      }
      const message = this.#message;
      position = message.fill(chunk, position);
      if (!message.isComplete) return;
      this.#message = undefined;
      this.#onMessage(message.bytes);
    }
  }

  /** Frees the incomplete message of a stream that has failed. */
  discard(): void {
    this.#message = undefined;
  }

  #checkedLength(): number {
    if (this.#prefix[0] !== 0) throw new RpcError(this.#whenCompressed, 'compressed messages are not supported');
    const length = readUint32(this.#prefix, 1);
    if (length > this.#messageBytesMax) throw messageTooLarge(length, this.#messageBytesMax);
    return length;
  }
}

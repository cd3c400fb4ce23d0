import type { Readable, Writable } from 'node:stream';
import { lostConnection } from '../socket/socket-channel.ts';
import { statusMessage } from '../socket/status-headers.ts';
import { codeOfStatus, RpcError, statusNumber } from '../status.ts';
import { MessageStream, type MessageStreamOptions, type StreamCodecs } from '../stream/message-stream.ts';
import { type Grpc, onStatusSent, type Status } from './library.ts';

/** The serializer and deserializer of every method. `MessageStream` applies the codecs. */
export const unchanged = (bytes: Buffer): Buffer => bytes;

export interface GrpcJsStreamOptions extends MessageStreamOptions {
  /** Distinguishes a lost connection from the end of a single stream. */
  readonly isGone: () => boolean;
}

/** A stream on a grpc-js call. A unary call is a stream with one message in each direction, as it is on the wire. */
export abstract class GrpcJsStream<Out, In> extends MessageStream<Out, In> {
  readonly #call: Readable & Writable;
  /** Messages wait here rather than in the call, so that a failure can discard them. */
  #queue: Buffer[] = [];
  #next = 0;
  #pendingBytes = 0;
  #isWriting = false;

  constructor(call: Readable & Writable, codecs: StreamCodecs<Out, In>, options: MessageStreamOptions) {
    super(codecs, options);
    this.#call = call;
    call.on('data', (bytes: Buffer) => this.receivedMessage(bytes));
    // The status reports every error. Without a listener, the 'error' event would terminate the process.
    call.on('error', () => {});
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Fails the stream immediately, even if it is paused. */
  connectionLost(): void {
    this.dropPending();
    this.receivedFailure(lostConnection());
  }

  protected transmitMessage(chunks: readonly Uint8Array[], length: number): void {
    this.#queue.push(Buffer.concat(chunks, length));
    this.#pendingBytes += length;
    this.#writeNext();
  }

  protected transmitEnd(): void {
    this.#writeNext();
  }

  protected dropPending(): void {
    for (const message of this.#queue.splice(this.#next)) this.#pendingBytes -= message.length;
  }

  protected pauseSource(): void {
    this.#call.pause();
  }

  protected resumeSource(): void {
    this.#call.resume();
  }

  #writeNext(): void {
    if (this.#isWriting || this.closed || this.#call.writableEnded) return;
    const message = this.#queue[this.#next];
    if (message === undefined) {
      if (this.ended) this.#call.end();
      return;
    }
    this.#next += 1;
    // `shift` would copy a long queue for every message.
    if (this.#next * 2 >= this.#queue.length) {
      this.#queue = this.#queue.slice(this.#next);
      this.#next = 0;
    }
    this.#isWriting = true;
    this.#call.write(message, () => {
      this.#isWriting = false;
      this.#pendingBytes -= message.length;
      this.#writeNext();
      this.drained();
    });
  }
}

/** The codes that grpc-js reports for the calls of a lost connection. */
const lossCodes: readonly number[] = [statusNumber.cancelled, statusNumber.internal];

export class GrpcJsClientStream<Out, In> extends GrpcJsStream<Out, In> {
  readonly #call: Grpc.ClientDuplexStream<Buffer, Buffer>;
  #status: Status | undefined;

  constructor(
    call: Grpc.ClientDuplexStream<Buffer, Buffer>,
    codecs: StreamCodecs<Out, In>,
    options: GrpcJsStreamOptions,
  ) {
    super(call, codecs, options);
    this.#call = call;
    call.on('status', (status: Status) => {
      this.#status = status;
      this.dropPending();
      // grpc-js uses this text for a lost connection and for a keepalive timeout.
      const isDropped = status.code === statusNumber.unavailable && status.details === 'Connection dropped';
      if (isDropped || (lossCodes.includes(status.code) && options.isGone())) this.connectionLost();
    });
    // 'end' follows the status and the last buffered message.
    call.on('end', () => {
      const error = this.#status === undefined ? lostConnection() : errorOf(this.#status);
      if (error === undefined) this.receivedEnd();
      this.receivedClose(error);
    });
  }

  protected transmitFailure(): void {
    this.dropPending();
    this.#call.cancel();
  }
}

export class GrpcJsServerStream extends GrpcJsStream<unknown, unknown> {
  readonly #call: Grpc.ServerDuplexStream<Buffer, Buffer>;

  constructor(
    call: Grpc.ServerDuplexStream<Buffer, Buffer>,
    codecs: StreamCodecs<unknown, unknown>,
    options: GrpcJsStreamOptions,
  ) {
    super(call, codecs, options);
    this.#call = call;
    let isComplete = false;
    onStatusSent(call, (status) => {
      const error = errorOf(status);
      if (error === undefined) isComplete = true;
      else this.receivedFailure(options.isGone() ? lostConnection() : error);
    });
    call.on('end', () => {
      // Node also ends the messages of a stream whose connection is lost.
      if (!options.isGone()) this.receivedEnd();
    });
    // grpc-js emits 'cancelled' as the last event of every call, including a successful one.
    call.on('cancelled', () => {
      this.dropPending();
      if (options.isGone()) this.connectionLost();
      else if (isComplete) this.finished();
      else this.receivedFailure(new RpcError('cancelled', 'the caller cancelled'));
    });
  }

  protected transmitFailure(error: RpcError): void {
    this.dropPending();
    failCall(this.#call, error);
  }
}

/** Sends the status after the message that is being written. */
export function failCall(call: Grpc.ServerDuplexStream<Buffer, Buffer>, error: RpcError): void {
  call.emit('error', { code: statusNumber[error.code], details: statusMessage(error.message) });
}

function errorOf({ code, details }: Status): RpcError | undefined {
  return code === statusNumber.ok ? undefined : new RpcError(codeOfStatus(code), details);
}

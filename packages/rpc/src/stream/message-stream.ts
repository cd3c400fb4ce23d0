import { releaseBytes } from '@naru/runtime';
import type { Codec } from '../method.ts';
import type { RpcStream, StreamEvents } from '../rpc.ts';
import { RpcError } from '../status.ts';

/** With this many bytes queued, `send` returns false. `onDrain` is called when half of them have been written. */
export const pendingBytesHighWater = 4 * 1_048_576;
const pendingBytesLowWater = pendingBytesHighWater / 2;

export interface StreamCodecs<Out, In> {
  readonly out: Codec<Out>;
  readonly in: Codec<In>;
}

export interface MessageStreamOptions {
  /** Maximum size of a message in either direction. */
  readonly messageBytesMax: number;
  /** Called when a handler throws: a server responds with `internal`, a client rethrows the error. */
  readonly onHandlerError: (error: unknown) => void;
}

type Inbound =
  | { readonly kind: 'message'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' }
  | { readonly kind: 'close'; readonly error: RpcError | undefined };

/**
 * The part of a stream that does not depend on the transport: delivers events in order and calls `onClose` exactly
 * once. The transport moves the bytes: it calls the `received…` methods and implements the `transmit…` methods.
 */
export abstract class MessageStream<Out, In> implements RpcStream<Out, In> {
  readonly #codecs: StreamCodecs<Out, In>;
  readonly #options: MessageStreamOptions;
  #events: StreamEvents<In> | undefined;
  #paused = false;
  /** Events that arrived while paused or before `handle`. Bounded by the flow-control window. */
  #held: Inbound[] = [];
  #releasing = false;
  #ended = false;
  /** The outcome is final: only `onClose` may still be delivered. */
  #closed = false;
  #needsDrain = false;
  #afterClose: (() => void) | undefined;

  constructor(codecs: StreamCodecs<Out, In>, options: MessageStreamOptions) {
    this.#codecs = codecs;
    this.#options = options;
  }

  abstract get pendingBytes(): number;
  /** Queues one message of `length` bytes in total. The chunks are borrowed. */
  protected abstract transmitMessage(chunks: readonly Uint8Array[], length: number): void;
  /** Ends the messages of this side: half-closes the stream on a client, ends it normally on a server. */
  protected abstract transmitEnd(): void;
  /** Notifies the other side that the stream has failed, and frees its resources. */
  protected abstract transmitFailure(error: RpcError): void;
  protected abstract pauseSource(): void;
  protected abstract resumeSource(): void;

  get closed(): boolean {
    return this.#closed;
  }

  /** True after `end()`: no more messages can be sent. */
  get ended(): boolean {
    return this.#ended;
  }

  handle(handler: StreamEvents<In>): void {
    this.#events = handler;
    if (this.#held.length > 0) this.#releaseSoon();
  }

  /** Sets the callback that runs once, just before `onClose`. Reserved for the code that serves the stream. */
  afterClose(callback: () => void): void {
    this.#afterClose = callback;
  }

  send(message: Out): boolean {
    if (this.#ended || this.#closed) return false;
    const chunks = this.#codecs.out.encode(message);
    let length = 0;
    for (const chunk of chunks) length += chunk.byteLength;
    if (length > this.#options.messageBytesMax) {
      this.fail(messageTooLarge(length, this.#options.messageBytesMax));
      return false;
    }
    this.transmitMessage(chunks, length);
    if (this.pendingBytes < pendingBytesHighWater) return true;
    this.#needsDrain = true;
    return false;
  }

  end(): void {
    if (this.#ended || this.#closed) return;
    this.#ended = true;
    this.transmitEnd();
  }

  fail(error: RpcError = new RpcError('cancelled', 'cancelled')): void {
    if (this.#closed) return;
    this.transmitFailure(error);
    this.receivedFailure(error);
  }

  pause(): void {
    if (this.#paused || this.#closed) return;
    this.#paused = true;
    this.pauseSource();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (this.#held.length > 0) this.#releaseSoon();
    else if (!this.#closed) this.resumeSource();
  }

  /** Whether the transport may receive the next message into a pooled buffer. */
  protected get lendsMessages(): boolean {
    return this.#events?.borrowsMessages === true;
  }

  /** Releases the bytes after they are delivered. */
  protected receivedMessage(bytes: Uint8Array): void {
    if (this.#mustHold()) this.#held.push({ kind: 'message', bytes });
    else this.#deliver(bytes);
  }

  protected receivedEnd(): void {
    if (this.#mustHold()) this.#held.push({ kind: 'end' });
    else this.#deliverEnd();
  }

  /** The other side closed the stream: events that arrived before are delivered first. */
  protected receivedClose(error: RpcError | undefined): void {
    if (this.#mustHold()) this.#held.push({ kind: 'close', error });
    else this.#close(error);
  }

  /** This side ended the stream normally and all its messages were written: undelivered events are discarded. */
  protected finished(): void {
    this.#held.length = 0;
    this.#close(undefined);
  }

  /** The stream failed: undelivered events are discarded. */
  protected receivedFailure(error: RpcError): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#held.length = 0;
    // `onClose` must not be called inside the call that failed the stream, whose caller may not be prepared for it.
    queueMicrotask(() => this.#emitClose(error));
  }

  /** Call this whenever `pendingBytes` has decreased. */
  protected drained(): void {
    if (!this.#needsDrain || this.#closed || this.pendingBytes > pendingBytesLowWater) return;
    this.#needsDrain = false;
    this.#guard(() => this.#events?.onDrain?.());
  }

  #mustHold(): boolean {
    return this.#paused || this.#events === undefined || this.#held.length > 0;
  }

  #deliver(bytes: Uint8Array): void {
    if (this.#closed) return;
    let message: In;
    try {
      message = this.#codecs.in.decode(bytes);
    } catch (cause) {
      this.fail(new RpcError('invalid-argument', `malformed message: ${describe(cause)}`, { cause }));
      return;
    }
    try {
      this.#events?.onMessage(message);
      releaseBytes(bytes);
    } catch (error) {
      this.#options.onHandlerError(error);
    }
  }

  #deliverEnd(): void {
    if (this.#closed) return;
    this.#guard(() => this.#events?.onEnd?.());
  }

  #close(error: RpcError | undefined): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#emitClose(error);
  }

  #emitClose(error: RpcError | undefined): void {
    this.#afterClose?.();
    this.#guard(() => this.#events?.onClose(error));
  }

  #guard(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.#options.onHandlerError(error);
    }
  }

  #releaseSoon(): void {
    if (this.#releasing) return;
    this.#releasing = true;
    queueMicrotask(() => {
      this.#releasing = false;
      this.#release();
    });
  }

  #release(): void {
    const held = this.#held;
    let released = 0;
    while (released < held.length && !this.#paused) {
      const item = held[released++] as Inbound;
      if (item.kind === 'message') this.#deliver(item.bytes);
      else if (item.kind === 'end') this.#deliverEnd();
      else this.#close(item.error);
    }
    held.splice(0, released);
    if (held.length === 0 && !this.#paused && !this.#closed) this.resumeSource();
  }
}

export function pendingBytesOf(streams: Iterable<{ readonly pendingBytes: number }>): number {
  let bytes = 0;
  for (const stream of streams) bytes += stream.pendingBytes;
  return bytes;
}

export function messageTooLarge(length: number, messageBytesMax: number): RpcError {
  return new RpcError('resource-exhausted', `a message of ${length} bytes; the limit is ${messageBytesMax}`);
}

export function describe(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}

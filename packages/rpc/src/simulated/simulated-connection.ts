import { type Connection, type NetworkError, releaseAll, type Timer, type Timers } from '@naru/runtime';
import type { RpcLimits } from '../rpc.ts';
import { Keepalive } from '../socket/keepalive.ts';
import { RpcError } from '../status.ts';
import { IdleTimeout } from '../stream/idle-timeout.ts';
import { messageTooLarge } from '../stream/message-stream.ts';
import { type Frame, FrameError, type FrameKind, FrameReader, frameHeader, frameKinds, preface } from './frames.ts';
import type { SimulatedStream, StreamLink } from './simulated-stream.ts';

const noPreface = new Uint8Array(0);

/** Time for the other side to receive the remaining bytes of a closing connection. */
const closeLingerMs = 1_000;

export interface ConnectionEvents {
  /** A frame that belongs to no open stream. */
  onFrame(frame: Frame): void;
  onStreamClosed?(): void;
  onClose(error: NetworkError | undefined): void;
}

// A connection does not depend on the message types of its streams.
// biome-ignore lint/suspicious/noExplicitAny: a stream is both producer and consumer of its message types
export type AnyStream = SimulatedStream<any, any>;

/**
 * One connection on the client or the server: reads and writes the frames of its streams, sends keepalive pings and
 * closes them.
 */
export class SimulatedConnection implements StreamLink {
  readonly role: 'client' | 'server';
  readonly limits: RpcLimits;
  readonly streams = new Map<number, AnyStream>();
  readonly idleTimeout: IdleTimeout;
  bytesRead = 0;
  bytesWritten = 0;
  readonly #connection: Connection;
  readonly #timers: Timers;
  readonly #events: ConnectionEvents;
  readonly #reader: FrameReader;
  #outbox: Uint8Array[] = [];
  #keepalive: Keepalive | undefined;
  #linger: Timer | undefined;
  #closed = false;

  constructor(
    role: 'client' | 'server',
    connection: Connection,
    limits: RpcLimits,
    timers: Timers,
    events: ConnectionEvents,
  ) {
    this.role = role;
    this.limits = limits;
    this.idleTimeout = new IdleTimeout(limits);
    this.#connection = connection;
    this.#timers = timers;
    this.#events = events;
    this.#reader = new FrameReader(role === 'server' ? preface : noPreface, limits.messageBytesMax, {
      onFrame: (frame) => this.#onFrame(frame),
      onTooLarge: (stream, length) => {
        this.streams.get(stream)?.fail(messageTooLarge(length, limits.messageBytesMax));
      },
    });
  }

  get messageBytesMax(): number {
    return this.limits.messageBytesMax;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** `head` contains the bytes that were already read from the connection. */
  start(head: readonly Uint8Array[]): void {
    for (const bytes of head) this.#received(bytes);
    this.#connection.handle({
      onData: (bytes) => this.#received(bytes),
      onClose: (error) => this.#lost(error),
    });
    if (this.#closed) return;
    const session = { isClosed: false, ping: () => this.sendFrame(frameKinds.ping, 0, []) };
    this.#keepalive = new Keepalive(session, this, this.#timers, this.limits.keepaliveMs, () => {
      const isIdle = this.role === 'server' && this.idleTimeout.tick(this.streams.size);
      if (isIdle) this.close(new RpcError('unavailable', 'the connection was idle for too long'));
    });
  }

  sendRaw(bytes: Uint8Array): void {
    this.#queue(bytes);
  }

  sendFrame(kind: FrameKind, stream: number, payload: readonly Uint8Array[]): void {
    let length = 0;
    for (const chunk of payload) length += chunk.length;
    this.#queue(frameHeader(kind, stream, length));
    for (const chunk of payload) if (chunk.length > 0) this.#outbox.push(chunk);
  }

  forget(stream: number): void {
    if (this.streams.delete(stream)) this.#events.onStreamClosed?.();
  }

  /**
   * Ends every stream with `error`, writes the queued frames and closes the connection. A client does not cancel each
   * stream at the server, because closing the connection ends them.
   */
  close(error: RpcError): void {
    if (this.#closed) return;
    for (const stream of [...this.streams.values()]) {
      if (this.role === 'server') stream.fail(error);
      else stream.connectionLost(error);
    }
    this.#flush();
    this.#connection.end();
    this.#linger = this.#timers.after(closeLingerMs, () => this.destroy());
  }

  destroy(): void {
    if (this.#closed) return;
    this.#connection.destroy();
    this.#lost(undefined);
  }

  /** Frames of one turn of the event loop are written together. */
  #queue(bytes: Uint8Array): void {
    if (this.#closed) return;
    if (this.#outbox.length === 0) this.#timers.nextTurn(() => this.#flush());
    this.#outbox.push(bytes);
  }

  #flush(): void {
    if (this.#closed || this.#outbox.length === 0) return;
    const chunks = this.#outbox;
    this.#outbox = [];
    for (const chunk of chunks) this.bytesWritten += chunk.length;
    this.#connection.write(chunks);
    releaseAll(chunks);
  }

  #received(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.bytesRead += bytes.length;
    try {
      this.#reader.push(bytes);
      const receiving = this.streams.get(this.#reader.incompleteStream);
      if (receiving !== undefined) receiving.receivedBytes += bytes.length;
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.destroy();
    }
  }

  #onFrame(frame: Frame): void {
    if (this.#closed || frame.kind === frameKinds.pong) return;
    if (frame.kind === frameKinds.ping) {
      this.sendFrame(frameKinds.pong, 0, []);
      return;
    }
    const stream = this.streams.get(frame.stream);
    if (stream === undefined) this.#events.onFrame(frame);
    else stream.receive(frame.kind, frame.payload);
  }

  #lost(error: NetworkError | undefined): void {
    if (this.#closed) return;
    // The closed connection discards these frames, but a checker that observes it must see all that this side has sent.
    this.#flush();
    this.#closed = true;
    this.#keepalive?.stop();
    this.#linger?.cancel();
    const failure = new RpcError('unavailable', error === undefined ? 'the connection closed' : error.message);
    for (const stream of [...this.streams.values()]) stream.connectionLost(failure);
    this.streams.clear();
    this.#events.onClose(error);
  }
}

import type { Socket } from 'node:net';
import type { Binding } from '../binding.ts';
import type { ServedCalls } from '../calls/serve-calls.ts';
import type { Admit, RpcLimits, StreamContext } from '../rpc.ts';
import { RpcError } from '../status.ts';
import { IdleTimeout } from '../stream/idle-timeout.ts';
import { type MessageStream, pendingBytesOf } from '../stream/message-stream.ts';
import type { ServeOptions } from '../stream/serve.ts';
import { Keepalive } from './keepalive.ts';
import { closeLingerMs, type StreamConnection } from './socket-channel.ts';
import type { SocketConnection } from './socket-connection.ts';

interface Client extends StreamContext {
  readonly admit?: Admit | undefined;
}

/** The HTTP/2 session of a connection. */
export interface ServerSession {
  readonly isClosed: boolean;
  ping(): void;
  /** Refuses new streams, and closes the connection after the last open stream. */
  close(): void;
}

export interface ServerConnection extends StreamConnection {
  client: Client;
  readonly socket: Socket;
  readonly streams: Set<MessageStream<unknown, unknown>>;
  /** The streams of shared calls. Such a stream counts as idle while it has no open call. */
  readonly shared: Map<MessageStream<unknown, unknown>, ServedCalls>;
  readonly idleTimeout: IdleTimeout;
}

/**
 * The server side of all connections, regardless of which listener accepted them: connection limit, keepalive, idle
 * timeout and closing. Subclasses serve the streams.
 */
export abstract class SocketHost {
  protected readonly bindings: ReadonlyMap<string, Binding>;
  protected readonly limits: RpcLimits;
  protected readonly options: ServeOptions;
  readonly #sessions = new Map<ServerSession, ServerConnection>();
  #closing = false;

  constructor(bindings: ReadonlyMap<string, Binding>, limits: RpcLimits, options: ServeOptions) {
    this.bindings = bindings;
    this.limits = limits;
    this.options = options;
  }

  /** Starts HTTP/2 on the connection. It must serve no stream and must not call `onClose` before it has returned. */
  protected abstract openSession(
    accepted: SocketConnection,
    head: readonly Uint8Array[],
    connection: ServerConnection,
    onClose: () => void,
  ): ServerSession;

  /** Serves a connection. `head` contains the bytes that were already read from it. */
  accept(
    accepted: SocketConnection,
    client: Omit<Client, 'connection' | 'clientId'>,
    head: readonly Uint8Array[],
  ): void {
    const { socket } = accepted;
    if (this.#closing || this.#sessions.size >= this.limits.connectionsMax) socket.destroy();
    if (socket.destroyed) return;
    const streams = new Set<MessageStream<unknown, unknown>>();
    const served = {
      pendingBytes: () => pendingBytesOf(streams) + socket.writableLength,
      destroy: () => void socket.destroy(),
    };
    const connection: ServerConnection = {
      limits: this.limits,
      timers: this.options.timers,
      isGone: () => session.isClosed || socket.destroyed,
      client: { ...client, clientId: '', connection: served },
      socket,
      streams,
      shared: new Map(),
      idleTimeout: new IdleTimeout(this.limits),
    };
    const session = this.openSession(accepted, head, connection, () => {
      keepalive.stop();
      this.#sessions.delete(session);
    });
    this.#sessions.set(session, connection);
    const keepalive = new Keepalive(session, socket, this.options.timers, this.limits.keepaliveMs, () => {
      if (connection.idleTimeout.tick(busyStreams(connection))) void this.#closeSession(session, connection);
    });
  }

  /** Ends open streams with `unavailable`. Resolves when every connection is closed. */
  async close(): Promise<void> {
    this.#closing = true;
    const closed = [...this.#sessions].map(([session, connection]) => this.#closeSession(session, connection));
    await Promise.all(closed);
  }

  /** Returns the maximum message size of a new stream. Throws an `RpcError` if the stream is rejected. */
  protected admit({ path }: Binding, { client }: ServerConnection): number {
    const { messageBytesMax } = this.limits;
    return Math.min(messageBytesMax, client.admit?.(path) ?? messageBytesMax);
  }

  /** Ends a stream because its connection is about to be closed. */
  protected abort(stream: MessageStream<unknown, unknown>): void {
    stream.fail(new RpcError('unavailable', 'the server is closing'));
  }

  #closeSession(session: ServerSession, connection: ServerConnection): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.options.timers.after(closeLingerMs, () => connection.socket.destroy());
      const closed = (): void => {
        timer.cancel();
        resolve();
      };
      if (connection.socket.closed) closed();
      else connection.socket.once('close', closed);
      for (const stream of [...connection.streams]) this.abort(stream);
      session.close();
    });
  }
}

function busyStreams({ streams, shared }: ServerConnection): number {
  const idle = [...shared.values()].filter(({ openCount }) => openCount === 0).length;
  return streams.size - idle;
}

import type {
  Address,
  Connection,
  FrameProgress,
  NetworkListenOptions,
  PeerCertificate,
  TlsSource,
} from '@naru/runtime';
import type { StreamMethod, UnaryMethod } from './method.ts';
import type { RpcError } from './status.ts';

/** Typed calls and streams. `createRpc` and `createRpcWith` select the transport. */
export interface Rpc {
  /** Opens a listener and serves its connections. */
  serve(address: Address, services: readonly ServiceBinding[], options?: ListenOptions): Promise<RpcServer>;
  /** Serves connections that are accepted elsewhere, on a port shared with another protocol. */
  host(services: readonly ServiceBinding[], limits?: Partial<RpcLimits>): RpcHost;
  /**
   * Opens one connection, which never reconnects. When it closes, every open call fails with `unavailable` and
   * `onClose` is called.
   */
  connect(address: Address, options?: ConnectOptions): Promise<RpcChannel>;
}

export interface RpcOptions {
  /**
   * Called when a handler throws an error that is not an `RpcError`: a bug or an operational failure that should be
   * logged.
   */
  readonly onError?: (error: unknown, path: string) => void;
  /** The name of the application. Servers receive it with every call in the `client-id` header. */
  readonly clientId?: string | undefined;
}

export interface ListenOptions extends Partial<RpcLimits>, NetworkListenOptions {}

export interface ConnectOptions {
  /** Milliseconds until the attempt fails with `unavailable`; default 3000. */
  readonly timeoutMs?: number;
  /** If unset, the connection is not encrypted. */
  readonly tls?: TlsSource | undefined;
  readonly limits?: Partial<RpcLimits>;
}

export const connectTimeoutMsDefault = 3_000;

/** Limits of messages, streams and connections. */
export interface RpcLimits {
  /** Maximum size of a message. A larger message ends its stream with `resource-exhausted` before it is buffered. */
  readonly messageBytesMax: number;
  /**
   * The built-in transport calls this for each part of an incomplete message. If it returns a reason, the
   * stream ends with `unavailable`.
   */
  readonly refuseMessage?: (partBytes: number, message: FrameProgress) => string | undefined;
  /** Maximum open streams and calls on one connection. */
  readonly concurrentStreamsMax: number;
  /**
   * Milliseconds without received data after which a ping is sent. A grpc-js client sends pings at this interval even
   * if it receives data. The connection is closed if no response arrives within the same time. 0 disables keepalive.
   */
  readonly keepaliveMs: number;
  /**
   * Milliseconds without calls and streams after which a server closes a connection. Checked every `keepaliveMs`. 0
   * disables it.
   */
  readonly idleMsMax: number;
  /** Maximum open connections of one server or host. */
  readonly connectionsMax: number;
}

export const defaultRpcLimits: RpcLimits = {
  messageBytesMax: 104_857_600,
  concurrentStreamsMax: 1_024,
  keepaliveMs: 10_000,
  idleMsMax: 0,
  connectionsMax: 10_000,
};

export interface RpcServer {
  readonly address: Address;
  /**
   * Stops accepting connections, ends open streams with `unavailable`, and resolves when every connection is closed.
   */
  close(): Promise<void>;
}

export interface RpcHost {
  /** Serves a connection. `head` contains the bytes that were already read from it. */
  accept(connection: Connection, head: readonly Uint8Array[], accepted?: AcceptedConnection): void;
  close(): Promise<void>;
}

export interface AcceptedConnection {
  /** Called once, when the connection has closed. */
  readonly onClose?: () => void;
  /** Information about the client that the caller of `accept` supplies. Handlers receive it in their context. */
  readonly session?: unknown;
  readonly admit?: Admit | undefined;
}

/**
 * Admits each new call and stream by its path, before any of its messages are read. Returns the maximum size of its
 * messages in bytes, or throws an `RpcError` to reject it.
 */
export type Admit = (path: string) => number;

/** A method and its handler. Created by `unary()` and `stream()`, which check that their types match. */
export interface ServiceBinding {
  readonly path: string;
}

export interface CallContext extends StreamContext {
  /** Aborted when the caller cancels, its deadline expires or the connection closes. */
  readonly signal: AbortSignal;
}

/**
 * A thrown `RpcError` is returned to the caller as its status. Other errors are reported to `onError` and returned as
 * `internal`.
 */
export type UnaryHandler<Request, Response> = (request: Request, context: CallContext) => Promise<Response> | Response;

/** Called for each new stream before its first message is delivered. Must call `handle` on the stream. */
export type StreamHandler<Request, Response> = (stream: RpcStream<Response, Request>, context: StreamContext) => void;

/** The connection that a call or stream has arrived on. */
export interface ServedConnection {
  /** The bytes that are queued on all streams of the connection because the client has not read them yet. */
  pendingBytes(): number;
  /** Closes the connection immediately and discards the queued bytes. */
  destroy(): void;
}

export interface StreamContext {
  readonly connection: ServedConnection;
  readonly remote: Address;
  /** The certificate that the client presented. */
  readonly peer: PeerCertificate | undefined;
  /** The `session` with which the connection was accepted. */
  readonly session: unknown;
  /** The client's `client-id`, or an empty string if it sends none. */
  readonly clientId: string;
}

/** One end of a stream, on the client or the server: sends `Out`, receives `In`. */
export interface RpcStream<Out, In> {
  /**
   * Sets the receiver of events. Must be called in the same turn of the event loop in which the stream was obtained.
   */
  handle(handler: StreamEvents<In>): void;
  /**
   * Queues a message. The built-in transport writes the messages of one turn of the event loop together. Returns false
   * if the peer is slow, in which case the caller continues after `onDrain`. After `end`, it does nothing and returns
   * false.
   */
  send(message: Out): boolean;
  /** Bytes queued but not yet written. */
  readonly pendingBytes: number;
  /** Grows while a message arrives. The grpc-js transport does not count. */
  readonly receivedBytes?: number;
  /** Ends this side's messages. On a server this also ends the stream with status `ok`. */
  end(): void;
  /**
   * Ends the stream immediately in both directions. A client cancels the stream, and a server returns `error` (default
   * `cancelled`).
   */
  fail(error?: RpcError): void;
  /** Stops delivery until `resume`. Flow control then slows down the other side. */
  pause(): void;
  resume(): void;
}

export interface StreamEvents<In> {
  /**
   * If true, the `bytes` fields of a message are valid only during `onMessage`, unless the handler retains them. Their
   * buffers are then reused.
   */
  readonly borrowsMessages?: boolean;
  onMessage(message: In): void;
  onDrain?(): void;
  /** The other side has ended its messages. A server then normally calls `end()`. */
  onEnd?(): void;
  /** The last event, called exactly once. `error` is undefined if the stream ended normally. */
  onClose(error: RpcError | undefined): void;
}

/** Sends unary calls to one peer, directly or through a relay. */
export interface UnaryCaller {
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response>;
}

export interface RpcChannel {
  readonly remote: Address;
  readonly closed: boolean;
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<Response>;
  open<Request, Response>(method: StreamMethod<Request, Response>): RpcStream<Request, Response>;
  /**
   * Makes subsequent calls share a stream, which is faster. Call it only after authentication, because the server
   * rejects the stream until then.
   */
  shareCalls(): void;
  /** Called once when the connection has closed, or immediately if it already has. */
  onClose(callback: () => void): void;
  /** Closes the connection. Open calls and streams fail with `unavailable`. */
  close(): Promise<void>;
}

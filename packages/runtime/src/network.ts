import type { AdmitConnection } from './descriptors/connection-share.ts';
import type { PeerCertificate, TlsSource } from './tls.ts';

/**
 * Reliable, ordered byte connections, like TCP. `@naru/rpc` runs gRPC on real connections and its own framing on
 * simulated ones; Kafka's wire protocol uses the bytes directly.
 */
export interface Network {
  /** `node`: sockets of this machine. `simulated`: a seeded network inside the process. */
  readonly kind: 'node' | 'simulated';
  /** The name at which other machines may be able to reach this machine. */
  readonly hostName: string;
  /**
   * Fails with `NetworkError` `address-in-use` or `not-permitted`. Port 0 selects a free port, and an empty host
   * selects all addresses of the machine. With `tls`, `onConnection` receives a connection after its handshake.
   */
  listen(
    address: Address,
    onConnection: (connection: Connection) => void,
    options?: NetworkListenOptions,
  ): Promise<Listener>;
  /**
   * Fails with `NetworkError` `refused`, `unreachable`, `tls` or `timeout` (after `timeoutMs`, default 10 s). A
   * listener that rejects the client's certificate may close the connection only after this call has resolved.
   */
  connect(address: Address, options?: NetworkConnectOptions): Promise<Connection>;
}

export interface NetworkListenOptions {
  /** Every connection of the listener uses TLS. Fails with `NetworkError` `tls` if these settings cannot be used. */
  readonly tls?: TlsSource | undefined;
  /** With `tls`, also accepts plaintext connections. These connections have no `peer`. */
  readonly allowsPlaintext?: boolean | undefined;
  /**
   * Called when a TLS handshake begins. Returns a callback for the end of the handshake, which receives the error if
   * the handshake failed. Returning undefined closes the connection immediately. If a promise is returned, the
   * handshake waits for it.
   */
  readonly onHandshake?: OnHandshake | undefined;
  /** Called for each accepted socket before any data is read from it. The simulated network has no sockets. */
  readonly admit?: AdmitConnection | undefined;
}

export type OnHandshake = (remote: Address) => HandshakeEnd | undefined | Promise<HandshakeEnd | undefined>;

export type HandshakeEnd = (error: NetworkError | undefined) => void;

/** When a connection may use the address that an earlier lookup of its host name has returned. */
export interface RememberedAddressOptions {
  /** An address from an older lookup is not used; default: no limit. */
  readonly addressAgeMsMax?: number | undefined;
  /** The time that the current lookup is given first; default 50. */
  readonly lookupWaitMs?: number | undefined;
  /** Called if the connection was made to such an address. */
  readonly onRemembered?: (() => void) | undefined;
}

export interface NetworkConnectOptions extends RememberedAddressOptions {
  readonly timeoutMs?: number | undefined;
  readonly tls?: TlsSource | undefined;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Listener {
  /** The bound address, with the actual port if port 0 was requested. */
  readonly address: Address;
  /** Stops accepting connections. Existing connections stay open. */
  close(): Promise<void>;
}

export const connectTimeoutMsDefault = 10_000;

/**
 * The number of unsent bytes, in addition to the system's buffers, above which `write` returns false. It is large
 * enough that a sender that reaches it once per turn of the event loop keeps a loopback connection busy.
 */
export const connectionHighWaterMarkBytes = 262_144;

/**
 * One end of a connection. Events are delivered after `handle` was called, never inside that call; earlier data is
 * buffered. No event follows `onClose`.
 */
export interface Connection {
  readonly remote: Address;
  /** The certificate of the peer. Undefined without TLS, or if the peer presented no certificate. */
  readonly peer?: PeerCertificate | undefined;
  /**
   * May be called again to deliver further events to a new handler. A port that two protocols share does this after it
   * has inspected the first bytes.
   */
  handle(handler: ConnectionHandler): void;
  /**
   * Sends the chunks in order without copying them, and retains them until they are sent. The caller must not modify
   * them afterwards. Returns false when the unsent bytes exceed the high-water mark: continue after `onDrain`.
   */
  write(chunks: readonly Uint8Array[]): boolean;
  /** Bytes accepted by `write` that are not sent yet. */
  readonly pendingBytes: number;
  /** Stops `onData`. The peer is blocked once the intermediate buffers are full. */
  pause(): void;
  resume(): void;
  /**
   * Sends all pending bytes and then closes the connection. If the peer closes first, this end flushes and closes
   * automatically.
   */
  end(): void;
  /**
   * Closes the connection immediately. Pending bytes may be lost, and the peer sees a reset. Has no effect if the
   * connection is already closed.
   */
  destroy(): void;
}

export interface ConnectionHandler {
  /** If true, the bytes of `onData` are valid only during the call. This saves an allocation for every read. */
  readonly borrowsData?: boolean;
  onData(bytes: Uint8Array): void;
  onDrain?(): void;
  /**
   * Called exactly once. `error` is undefined after a clean close by either side, and `closed` after a `destroy` by
   * this side.
   */
  onClose(error: NetworkError | undefined): void;
}

export type NetworkErrorCode =
  | 'address-in-use'
  | 'not-permitted'
  | 'refused'
  | 'unreachable'
  | 'reset'
  | 'timeout'
  /** One end does not accept the other's certificate, or does not use TLS. */
  | 'tls'
  | 'closed';

export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  readonly code: NetworkErrorCode;

  constructor(code: NetworkErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

export function formatAddress(address: Address): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

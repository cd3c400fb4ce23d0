import { type Address, type Connection, NetworkError, type Runtime } from '@naru/runtime';
import { type Binding, bindingsByPath } from '../binding.ts';
import {
  type ConnectOptions,
  connectTimeoutMsDefault,
  defaultRpcLimits,
  type ListenOptions,
  type Rpc,
  type RpcChannel,
  type RpcHost,
  type RpcLimits,
  type RpcOptions,
  type RpcServer,
  type ServiceBinding,
} from '../rpc.ts';
import { RpcError } from '../status.ts';
import type { ServeOptions } from '../stream/serve.ts';
import { type Dialed, Handshake } from './handshake.ts';
import type { SocketChannel } from './socket-channel.ts';
import { asSocketConnection } from './socket-connection.ts';
import type { SocketHost } from './socket-host.ts';
import { clientIdText } from './status-headers.ts';

/** An implementation of gRPC over sockets that are already connected and, with TLS, verified. */
export interface SocketTransport {
  host(bindings: ReadonlyMap<string, Binding>, limits: RpcLimits, options: ServeOptions): SocketHost;
  /** Resolves when the server has responded with HTTP/2. Rejects with `handshake.failure()`. */
  connect(dialed: Dialed, handshake: Handshake): Promise<SocketChannel>;
}

/**
 * gRPC on a real network. The runtime opens and accepts every socket, so TLS, certificate checks and the descriptor
 * budget are the same for every transport.
 */
export class SocketRpc implements Rpc {
  readonly #runtime: Runtime;
  readonly #transport: SocketTransport;
  readonly #onError: (error: unknown, path: string) => void;
  readonly #clientId: string | undefined;

  constructor(runtime: Runtime, transport: SocketTransport, options: RpcOptions) {
    this.#runtime = runtime;
    this.#transport = transport;
    this.#onError = options.onError ?? (() => {});
    this.#clientId = options.clientId === undefined ? undefined : clientIdText(options.clientId);
  }

  async serve(address: Address, services: readonly ServiceBinding[], options: ListenOptions = {}): Promise<RpcServer> {
    const { tls, allowsPlaintext, onHandshake, ...limits } = options;
    const host = this.host(services, limits);
    const accept = (connection: Connection): void => host.accept(connection, []);
    const listener = await this.#runtime.network.listen(address, accept, { tls, allowsPlaintext, onHandshake });
    return {
      address: listener.address,
      close: async () => {
        await listener.close();
        await host.close();
      },
    };
  }

  host(services: readonly ServiceBinding[], limits?: Partial<RpcLimits>): RpcHost {
    const options = { timers: this.#runtime.timers, onError: this.#onError };
    const host = this.#transport.host(bindingsByPath(services), { ...defaultRpcLimits, ...limits }, options);
    return {
      accept: (connection, head, { onClose, session, admit } = {}) => {
        const accepted = asSocketConnection(connection);
        if (onClose !== undefined) accepted.socket.once('close', onClose);
        host.accept(accepted, { remote: connection.remote, peer: connection.peer, session, admit }, head);
      },
      close: () => host.close(),
    };
  }

  async connect(address: Address, options: ConnectOptions = {}): Promise<RpcChannel> {
    const { network, clock } = this.#runtime;
    const limits = { ...defaultRpcLimits, ...options.limits };
    const timeoutMs = options.timeoutMs ?? connectTimeoutMsDefault;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let connection: Connection;
    try {
      connection = await network.connect(address, { timeoutMs, tls: options.tls });
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      throw new RpcError('unavailable', error.message, { cause: error });
    }
    const dialed = {
      connection: asSocketConnection(connection),
      address,
      limits,
      time: this.#runtime,
      clientId: this.#clientId,
    };
    const leftMs = deadlineMs - clock.monotonicMs();
    // Only a stall of this process can have taken more than the whole time.
    const handshake = new Handshake(dialed, timeoutMs, leftMs < 0 ? timeoutMs : leftMs);
    try {
      return await this.#transport.connect(dialed, handshake);
    } finally {
      handshake.end();
    }
  }
}

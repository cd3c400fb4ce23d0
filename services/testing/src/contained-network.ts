import {
  type Address,
  type Connection,
  formatAddress,
  type Listener,
  type Network,
  type NetworkConnectOptions,
  NetworkError,
  type NetworkListenOptions,
} from '@naru/runtime';
import type { NodeConnection } from '@naru/runtime/node';

type Socket = NodeConnection['socket'];

/** The network of one node of a test cluster. It uses real sockets, which can all be closed together. */
export class ContainedNetwork implements Network {
  readonly kind: Network['kind'];
  readonly hostName: string;
  readonly #network: Network;
  readonly #sockets = new Set<Socket>();
  readonly #listeners = new Set<Listener>();
  #state: 'open' | 'isolated' | 'dead' = 'open';

  constructor(network: Network) {
    this.#network = network;
    this.kind = network.kind;
    this.hostName = network.hostName;
  }

  async listen(
    address: Address,
    onConnection: (connection: Connection) => void,
    options?: NetworkListenOptions,
  ): Promise<Listener> {
    const accept = (connection: Connection): void => {
      if (this.#state === 'open') {
        this.#track(connection);
        onConnection(connection);
      } else connection.destroy();
    };
    const listener = await this.#network.listen(address, accept, options);
    this.#listeners.add(listener);
    return listener;
  }

  async connect(address: Address, options?: NetworkConnectOptions): Promise<Connection> {
    if (this.#state === 'dead') return new Promise<Connection>(() => {});
    const isolated = (): NetworkError =>
      new NetworkError('unreachable', `cannot connect to ${formatAddress(address)}: this node is isolated`);
    if (this.#state === 'isolated') throw isolated();
    const connection = await this.#network.connect(address, options);
    // The node was isolated while it was connecting.
    if (this.#state !== 'open') {
      connection.destroy();
      throw isolated();
    }
    this.#track(connection);
    return connection;
  }

  /** Blocks all connections until `heal` and resets open ones. */
  isolate(): void {
    if (this.#state === 'open') this.#state = 'isolated';
    this.#reset();
  }

  heal(): void {
    if (this.#state === 'isolated') this.#state = 'open';
  }

  async kill(): Promise<void> {
    this.#state = 'dead';
    this.#reset();
    await Promise.all([...this.#listeners].map((listener) => listener.close()));
  }

  #track(connection: Connection): void {
    const { socket } = connection as NodeConnection;
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  #reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

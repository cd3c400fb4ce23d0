import { createRpc, type NodeIdentity, type Rpc, type RpcChannel, RpcError } from '@naru/rpc';
import { type Address, NetworkError, peerTimers, type Runtime } from '@naru/runtime';
import type { Authenticate } from '../authentication/authentication.ts';
import type { CommonConfig } from '../config.ts';
import { KafkaChannel } from '../kafka/channel.ts';
import { ClientState } from '../kafka/client-state.ts';
import { ConnectionPool, type PoolSettings } from '../kafka/connection-pool.ts';

export type Protocol = 'naru' | 'kafka';

/** The protocols that the producers, consumers and admins of one client have detected, by `bootstrap.servers`. */
export type KnownProtocols = Map<string, Protocol>;

/** Opens channels in one protocol. */
export interface Connector<Channel extends RpcChannel> {
  readonly protocol: Protocol | undefined;
  /** Kafka's protocol names the `expected` broker in its handshake. */
  connect(address: Address, timeoutMs: number, expected?: NodeIdentity): Promise<Channel>;
}

/** Opens the channels of one producer, consumer or admin, in the protocol that its cluster speaks. */
export class Transport implements Connector<RpcChannel> {
  /** Uses Kafka's protocol with any cluster. Naru's brokers serve it on the same port as gRPC. */
  readonly kafka: Connector<KafkaChannel> = {
    protocol: 'kafka',
    connect: (address, timeoutMs, expected) => this.#connectKafka(address, timeoutMs, expected),
  };
  readonly #rpc: Rpc;
  readonly #settings: PoolSettings;
  readonly #state: ClientState;
  readonly #known: KnownProtocols;
  readonly #servers: string;
  #protocol: Protocol | undefined;

  constructor(
    runtime: Runtime,
    config: CommonConfig,
    authenticate: Authenticate | undefined,
    known: KnownProtocols,
    onThrottle?: PoolSettings['onThrottle'],
  ) {
    const clientId = config['client.id'];
    const connectTimeoutMs = config['socket.connection.setup.timeout.ms'];
    this.#rpc = createRpc(Object.create(runtime, { timers: { value: peerTimers(runtime.timers) } }), { clientId });
    this.#settings = {
      runtime,
      clientId,
      connectTimeoutMs,
      requestTimeoutMs: config['request.timeout.ms'],
      authenticate,
      onThrottle,
      brokers: { canVerify: false },
    };
    this.#state = new ClientState(runtime.timers);
    this.#known = known;
    this.#servers = String(config['bootstrap.servers']);
    if (config.protocol !== 'auto') this.#protocol = config.protocol;
    // Only Naru runs in a simulation.
    else if (runtime.network.kind === 'simulated') this.#protocol = 'naru';
  }

  /** Undefined until a broker has responded. The protocol never changes afterwards. */
  get protocol(): Protocol | undefined {
    this.#protocol ??= this.#known.get(this.#servers);
    return this.#protocol;
  }

  /** A channel in Kafka's protocol has several connections, and authenticates each of them itself. */
  connect(address: Address, timeoutMs: number, expected?: NodeIdentity): Promise<RpcChannel> {
    if (this.protocol === 'naru') return this.#rpc.connect(address, { timeoutMs });
    return this.protocol === 'kafka'
      ? this.#connectKafka(address, timeoutMs, expected)
      : this.#recognize(address, timeoutMs);
  }

  close(): void {
    this.#state.close();
  }

  async #connectKafka(address: Address, timeoutMs: number, expected: NodeIdentity | undefined): Promise<KafkaChannel> {
    const pool = new ConnectionPool(address, this.#settings, expected);
    await pool.connect(timeoutMs);
    return new KafkaChannel(pool, this.#state);
  }

  /**
   * Detects the protocol. gRPC is tried first, so that detection is free with a Naru cluster. Kafka closes a gRPC
   * connection, but so does a restarting Naru broker, which also speaks Kafka's protocol. gRPC is therefore tried a
   * second time after the broker has responded.
   */
  async #recognize(address: Address, timeoutMs: number): Promise<RpcChannel> {
    let attempt = await this.#tryGrpc(address, timeoutMs);
    if (attempt instanceof RpcError) {
      if (!(await this.#speaksKafka(address, timeoutMs))) throw attempt;
      attempt = await this.#tryGrpc(address, timeoutMs);
    }
    if (this.protocol === undefined) this.#known.set(this.#servers, attempt instanceof RpcError ? 'kafka' : 'naru');
    if (attempt instanceof RpcError) return this.connect(address, timeoutMs);
    if (this.protocol === 'naru') return attempt;
    // A concurrent attempt has detected the other protocol.
    void attempt.close();
    return this.connect(address, timeoutMs);
  }

  /**
   * Returns the error if the server accepted the connection and closed it without a response. Throws all other errors.
   */
  async #tryGrpc(address: Address, timeoutMs: number): Promise<RpcChannel | RpcError> {
    const { clock } = this.#settings.runtime;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    try {
      return await this.#rpc.connect(address, { timeoutMs });
    } catch (error) {
      if (error instanceof RpcError && wasAccepted(error) && clock.monotonicMs() < deadlineMs) return error;
      throw error;
    }
  }

  async #speaksKafka(address: Address, timeoutMs: number): Promise<boolean> {
    const pool = new ConnectionPool(address, { ...this.#settings, authenticate: undefined });
    try {
      await pool.connect(timeoutMs);
      return true;
    } catch {
      return false;
    } finally {
      pool.close();
    }
  }
}

/** Whether the TCP connection and the TLS handshake succeeded. */
function wasAccepted({ cause }: RpcError): boolean {
  if (!(cause instanceof NetworkError)) return true;
  return (cause.cause as { readonly code?: unknown } | undefined)?.code === 'CLOSED_AFTER_HANDSHAKE';
}

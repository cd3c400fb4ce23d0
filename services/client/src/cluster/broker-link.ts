import { RoleDenials } from '@naru/kafka-protocol';
import { brokerMethods, type NodeIdentity, type RpcChannel, WrongPeerError } from '@naru/rpc';
import { type Address, formatAddress, type Random, type Runtime, sleep, type Timer } from '@naru/runtime';
import type { Authenticate } from '../authentication/authentication.ts';
import { covers, type ExpectedBroker } from '../authentication/expected-broker.ts';
import { DisconnectError, IllegalStateError } from '../errors.ts';
import { jitteredBackoffMs } from './backoff.ts';
import type { ProxyDetector } from './proxy-detector.ts';
import type { Connector } from './transport.ts';
import { verifyBroker } from './verify-broker.ts';

const firstAttemptMs = 3_000;
/** The time for which a broker may deny its role before the connection is replaced. */
const denialsMsMax = 2_000;

export interface PeerRules {
  readonly proxies: ProxyDetector;
  /** Undefined if there is nothing to verify. */
  expectedAt(address: Address, brokerId: number | undefined): ExpectedBroker | undefined;
  /** Calls `dial`, and again after a `WrongPeerError` that a remembered address or a proxy could explain. */
  reach<Result>(
    address: Address,
    brokerId: number,
    dial: (expected: ExpectedBroker | undefined) => Promise<Result>,
  ): Promise<Result>;
}

export interface LinkSettings {
  readonly connectTimeoutMs: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** Undefined if the client does not authenticate with SASL. */
  readonly authenticate: Authenticate | undefined;
  readonly peers: PeerRules | undefined;
}

/**
 * The connection to one address, which is opened on demand. After a failure, the link reconnects with exponential
 * backoff. Pending calls on a broken connection fail, but the link remains usable.
 */
export class BrokerLink<Channel extends RpcChannel = RpcChannel> {
  readonly address: Address;
  readonly #runtime: Runtime;
  readonly #connector: Connector<Channel>;
  readonly #settings: LinkSettings;
  readonly #random: Random;
  #channel: Channel | undefined;
  #connecting: Promise<Channel> | undefined;
  /** Whom the open connection is known to reach. */
  #verified: NodeIdentity | undefined;
  /** The particular broker that a caller has last asked for. */
  #brokerId = -1;
  readonly #denials = new RoleDenials(denialsMsMax);
  /** True if the broker recently failed to respond in time. Other brokers are preferred until it responds. */
  isSuspect = false;
  /** Until this monotonic time, even suspect brokers are preferred. */
  avoidedUntilMs = 0;
  #failuresCount = 0;
  #notBeforeMs = 0;
  #reauthenticationTimer: Timer | undefined;
  readonly #closing = new AbortController();

  constructor(runtime: Runtime, connector: Connector<Channel>, address: Address, settings: LinkSettings) {
    this.#runtime = runtime;
    this.#connector = connector;
    this.address = address;
    this.#settings = settings;
    this.#random = runtime.random;
  }

  /** The open connection, if there is one. */
  get channel(): Channel | undefined {
    return this.#channel;
  }

  /** Whether the link is connecting, and no attempt has failed yet. */
  get isFirstAttempt(): boolean {
    return this.#connecting !== undefined && this.#failuresCount === 0;
  }

  /** Milliseconds until the next connection attempt is allowed; 0 when it is allowed now. */
  get pauseMs(): number {
    return Math.max(0, this.#notBeforeMs - this.#runtime.clock.monotonicMs());
  }

  /** Whether `connect` would not have to wait. */
  isReady(brokerId?: number): boolean {
    const expected = this.#settings.peers?.expectedAt(this.address, brokerId);
    return this.#channel?.closed === false && covers(this.#verified, expected);
  }

  /**
   * Returns the open connection or a new one, which leads to this broker, by default to any broker of the cluster.
   * Concurrent callers share one attempt. Waits for `pauseMs` first.
   */
  connect(brokerId?: number): Promise<Channel> {
    this.#brokerId = brokerId ?? this.#brokerId;
    // The connection may already be closed while its close callback is still pending.
    if (this.#channel?.closed) this.#onClose(this.#channel);
    if (this.#channel !== undefined && this.isReady(brokerId)) return Promise.resolve(this.#channel);
    if (this.#closing.signal.aborted) return Promise.reject(closedError(this.address));
    // The attempt of another caller may verify less.
    if (this.#connecting !== undefined) return this.#connecting.then(() => this.connect(brokerId));
    const attempt = this.#channel === undefined ? this.#open(brokerId) : this.#verify(this.#channel, brokerId);
    this.#connecting = attempt.finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /** A connection may be older than the metadata that says whom it must reach. */
  async #verify(channel: Channel, brokerId: number | undefined): Promise<Channel> {
    const expected = this.#settings.peers?.expectedAt(this.address, brokerId);
    try {
      await verifyBroker(channel, expected, this.#settings.connectTimeoutMs);
    } catch (error) {
      this.reset();
      if (error instanceof WrongPeerError) return this.#open(brokerId);
      throw error;
    }
    this.#settings.peers?.proxies.onMatch(brokerId ?? -1);
    this.#verified = expected;
    return channel;
  }

  async #open(brokerId: number | undefined): Promise<Channel> {
    if (this.pauseMs > 0) await sleep(this.#runtime.timers, this.pauseMs, this.#closing.signal);
    let channel: Channel;
    try {
      channel = await (this.#settings.peers?.reach(this.address, brokerId ?? -1, this.#dial) ?? this.#dial(undefined));
      channel.shareCalls();
    } catch (error) {
      this.#pause();
      throw error;
    }
    if (this.#closing.signal.aborted) {
      void channel.close();
      throw closedError(this.address);
    }
    this.#channel = channel;
    this.#denials.clear();
    channel.onClose(() => this.#onClose(channel));
    return channel;
  }

  readonly #dial = async (expected: ExpectedBroker | undefined): Promise<Channel> => {
    this.#closing.signal.throwIfAborted();
    const channel = await this.#connector.connect(this.address, this.#attemptMs, expected);
    await verifyBroker(channel, expected, this.#attemptMs, () => this.#authenticate(channel));
    this.#verified = expected;
    return channel;
  };

  /** Authenticates, and re-authenticates on the same connection before the session expires. */
  async #authenticate(channel: Channel): Promise<void> {
    const { authenticate, connectTimeoutMs } = this.#settings;
    if (authenticate === undefined || this.#connector.protocol === 'kafka') return;
    let validMs: number;
    try {
      validMs = await authenticate({
        remote: channel.remote,
        authenticate: (request) => channel.call(brokerMethods.authenticate, request, { timeoutMs: connectTimeoutMs }),
      });
    } catch (error) {
      void channel.close();
      throw error;
    }
    if (validMs === 0 || channel.closed) return;
    // As in Kafka's clients, jitter prevents all connections from re-authenticating at the same time.
    const part = 0.85 + 0.1 * this.#random.nextFloat();
    this.#reauthenticationTimer = this.#runtime.timers.after(part * validMs, () => {
      // A failure closes the connection, and the next connection attempt reports the reason.
      if (!channel.closed) this.#authenticate(channel).catch(() => {});
    });
  }

  /**
   * The timeout of the next connection attempt. An unresponsive host is usually down, and another broker soon takes
   * over its partitions. After an outage, a new attempt also succeeds sooner than a pending attempt. The first attempt
   * is therefore short, and is followed by the longer attempts that a slow network needs.
   */
  get #attemptMs(): number {
    return Math.min(this.#settings.connectTimeoutMs, firstAttemptMs * 2 ** (this.#failuresCount % 3));
  }

  /** Records that the broker has responded, which resets the backoff. */
  confirm(): void {
    this.#failuresCount = 0;
    this.isSuspect = false;
    this.avoidedUntilMs = 0;
  }

  /**
   * Takes the response to a request that only a leader, a coordinator or the controller can serve, and reconnects if
   * the broker keeps denying that role. While the link `isBusy`, the outcome of other requests would become unknown.
   */
  checkRole(response: unknown, isBusy = false): void {
    if (!this.#denials.record(response, this.#runtime.clock.monotonicMs()) || isBusy) return;
    this.#settings.peers?.proxies.onRoleDenied(this.#brokerId);
    this.reset();
  }

  /** Closes an unresponsive connection. All pending calls on the connection fail. */
  reset(): void {
    const channel = this.#channel;
    if (channel === undefined) return;
    this.#onClose(channel);
    void channel.close();
  }

  #onClose(channel: Channel): void {
    if (this.#channel !== channel) return;
    this.#channel = undefined;
    this.#reauthenticationTimer?.cancel();
    this.#pause();
  }

  #pause(): void {
    this.#failuresCount++;
    const pause = jitteredBackoffMs(
      this.#failuresCount,
      this.#settings.backoffMs,
      this.#settings.backoffMaxMs,
      this.#random,
    );
    this.#notBeforeMs = this.#runtime.clock.monotonicMs() + pause;
  }

  async close(): Promise<void> {
    this.#closing.abort(closedError(this.address));
    this.#reauthenticationTimer?.cancel();
    const channel = this.#channel;
    this.#channel = undefined;
    await channel?.close();
  }
}

function closedError(address: Address): Error {
  return new DisconnectError(`the connection to ${formatAddress(address)} was closed`, {
    cause: new IllegalStateError('closed'),
  });
}

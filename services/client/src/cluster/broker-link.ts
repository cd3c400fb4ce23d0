import { brokerMethods, type RpcChannel } from '@naru/rpc';
import { type Address, formatAddress, type Random, type Runtime, sleep, type Timer } from '@naru/runtime';
import { DisconnectError, IllegalStateError } from '../errors.ts';
import { backoffMs } from './backoff.ts';
import type { LogIn } from './login.ts';
import type { Connector } from './transport.ts';

const firstAttemptMs = 3_000;

export interface LinkSettings {
  readonly connectTimeoutMs: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** Undefined: brokers do not ask who the client is. */
  readonly logIn: LogIn | undefined;
}

/**
 * The connection to one address. It is opened when it is needed. After a failure it is opened again, after a pause that
 * grows with each failure. Pending calls on a broken connection fail; the link stays usable.
 */
export class BrokerLink<Channel extends RpcChannel = RpcChannel> {
  readonly address: Address;
  readonly #runtime: Runtime;
  readonly #connector: Connector<Channel>;
  readonly #settings: LinkSettings;
  readonly #random: Random;
  #channel: Channel | undefined;
  #connecting: Promise<Channel> | undefined;
  /** The broker has not answered in time recently. Other brokers are asked first until it answers. */
  isSuspect = false;
  #failuresCount = 0;
  #notBeforeMs = 0;
  #loginTimer: Timer | undefined;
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

  /** Milliseconds until the next connection attempt is allowed; 0 when it is allowed now. */
  get pauseMs(): number {
    return Math.max(0, this.#notBeforeMs - this.#runtime.clock.monotonicMs());
  }

  /** Returns the open connection or a new one. Concurrent callers share one attempt. Waits for `pauseMs` first. */
  connect(): Promise<Channel> {
    // The connection may be closed already while its callback is still pending.
    if (this.#channel?.closed) this.#onClose(this.#channel);
    if (this.#channel !== undefined) return Promise.resolve(this.#channel);
    if (this.#closing.signal.aborted) return Promise.reject(closedError(this.address));
    this.#connecting ??= this.#open().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  async #open(): Promise<Channel> {
    if (this.pauseMs > 0) await sleep(this.#runtime.timers, this.pauseMs, this.#closing.signal);
    let channel: Channel;
    try {
      channel = await this.#connector.connect(this.address, this.#attemptMs);
      await this.#logIn(channel);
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
    channel.onClose(() => this.#onClose(channel));
    return channel;
  }

  /** Logs in, and again on the same connection before the login expires. */
  async #logIn(channel: Channel): Promise<void> {
    const { logIn, connectTimeoutMs } = this.#settings;
    if (logIn === undefined || this.#connector.protocol === 'kafka') return;
    let validMs: number;
    try {
      validMs = await logIn({
        remote: channel.remote,
        authenticate: (request) => channel.call(brokerMethods.authenticate, request, { timeoutMs: connectTimeoutMs }),
      });
    } catch (error) {
      void channel.close();
      throw error;
    }
    if (validMs === 0 || channel.closed) return;
    // As Kafka's clients do: not all connections at the same moment.
    const part = 0.85 + 0.1 * this.#random.nextFloat();
    this.#loginTimer = this.#runtime.timers.after(part * validMs, () => {
      // The connection is closed then, and the next one shows the reason.
      if (!channel.closed) this.#logIn(channel).catch(() => {});
    });
  }

  /**
   * Most hosts that do not answer are down, and another broker has become leader by then. After an outage, a new
   * attempt succeeds sooner than the pending one. So a short attempt is followed by longer ones, which a slow network
   * needs.
   */
  get #attemptMs(): number {
    return Math.min(this.#settings.connectTimeoutMs, firstAttemptMs * 2 ** (this.#failuresCount % 3));
  }

  /** A request was answered: the next failure starts again with the shortest pause. */
  confirm(): void {
    this.#failuresCount = 0;
    this.isSuspect = false;
  }

  /** Drops a connection that does not answer. Everything pending on it fails. */
  reset(): void {
    const channel = this.#channel;
    if (channel === undefined) return;
    this.#onClose(channel);
    void channel.close();
  }

  #onClose(channel: Channel): void {
    if (this.#channel !== channel) return;
    this.#channel = undefined;
    this.#loginTimer?.cancel();
    this.#pause();
  }

  #pause(): void {
    this.#failuresCount++;
    const pause = backoffMs(this.#failuresCount, this.#settings.backoffMs, this.#settings.backoffMaxMs, this.#random);
    this.#notBeforeMs = this.#runtime.clock.monotonicMs() + pause;
  }

  async close(): Promise<void> {
    this.#closing.abort(closedError(this.address));
    this.#loginTimer?.cancel();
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

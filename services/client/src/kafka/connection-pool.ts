import { type NodeIdentity, RpcError } from '@naru/rpc';
import {
  type Address,
  afterPeerTimeout,
  formatAddress,
  formatMs,
  NetworkError,
  type PeerWait,
  type Runtime,
  type Timer,
} from '@naru/runtime';
import type { Authenticate } from '../authentication/authentication.ts';
import { covers } from '../authentication/expected-broker.ts';
import { ThrottlingQuotaExceededError } from '../errors.ts';
import { KafkaConnection } from './connection.ts';
import { saslPeer } from './sasl.ts';
import { type Throttle, Throttles } from './throttles.ts';

/** The maximum number of concurrent calls to one broker. Further calls are queued. */
const callsMax = 6;
/** A connection re-authenticates after this fraction of its session lifetime (KIP-368). */
const renewedPart = 0.85;
/** Kafka rejects a re-authentication that begins less than one second after the previous one. */
const authenticationSpacingMs = 1_050;

export interface PoolSettings {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'network'>;
  readonly clientId: string;
  readonly connectTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly authenticate: Authenticate | undefined;
  readonly onThrottle?: ((throttle: Throttle) => void) | undefined;
  /** What the last handshake has shown, so that no broker is greeted in a version that it probably rejects. */
  readonly brokers?: { canVerify: boolean };
}

export interface CallLimits extends Pick<PeerWait, 'receivedBytes'> {
  /** Does not include the time for which the broker throttles the client. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
  /** The monotonic time beyond which throttling does not extend the timeout. */
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * The connections to one broker. Each call has exclusive use of a connection, because a request that waits at the
 * broker, such as a fetch or a join, would delay all later requests. If a connection fails during a call, the whole
 * pool closes.
 */
export class ConnectionPool {
  readonly remote: Address;
  readonly settings: PoolSettings;
  readonly throttles: Throttles;
  /** Resolves with the reason when the pool has closed. */
  readonly ended: Promise<RpcError>;
  expected: NodeIdentity | undefined;
  readonly #all = new Set<KafkaConnection>();
  readonly #idle = new Set<KafkaConnection>();
  readonly #waitingCalls = new Set<() => void>();
  #callsCount = 0;
  #endReason: RpcError | undefined;
  #onEnded: (reason: RpcError) => void = () => {};

  constructor(remote: Address, settings: PoolSettings, expected?: NodeIdentity) {
    this.expected = expected;
    this.remote = remote;
    this.settings = settings;
    this.throttles = new Throttles(settings.runtime, remote, settings.onThrottle);
    this.ended = new Promise((resolve) => {
      this.#onEnded = resolve;
    });
  }

  get isClosed(): boolean {
    return this.#endReason !== undefined;
  }

  /** Creates a pool for another broker of the same cluster. */
  sibling(remote: Address): ConnectionPool {
    return new ConnectionPool(remote, this.settings, this.expected && { ...this.expected, nodeId: undefined });
  }

  /** Makes one connection ready. */
  async connect(timeoutMs: number): Promise<void> {
    this.#idle.add(await this.take(timeoutMs));
  }

  /** Runs `work` with a connection. A request cannot be withdrawn, so a timeout or an abort closes that connection. */
  use<Result>(limits: CallLimits, work: (connection: KafkaConnection) => Promise<Result>): Promise<Result> {
    const { timeoutMs = this.settings.requestTimeoutMs, signal } = limits;
    return new Promise((resolve, reject) => {
      const call: Call = { connection: undefined, isAbandoned: false };
      const stopWatching = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const abandon = (error: Error): void => {
        stopWatching();
        this.#waitingCalls.delete(start);
        call.isAbandoned = true;
        call.connection?.close();
        reject(error);
      };
      const onAbort = (): void => abandon(new RpcError('cancelled', 'cancelled by the caller'));
      const timer = this.#timeout({ ...limits, timeoutMs }, call, (throttleReason) => {
        if (throttleReason !== undefined) return abandon(new ThrottlingQuotaExceededError(throttleReason));
        abandon(new RpcError('deadline-exceeded', `no response within ${formatMs(timeoutMs)}`));
        // If the host is down, each idle connection would cost another timeout.
        for (const connection of this.#idle) connection.close();
      });
      const start = (): void => void this.#run(call, work).finally(stopWatching).then(resolve, reject);
      signal?.addEventListener('abort', onAbort, { once: true });
      if (signal?.aborted) onAbort();
      else if (this.#callsCount < callsMax) start();
      else this.#waitingCalls.add(start);
    });
  }

  /** Returns an authenticated connection. The caller owns the connection, which closes no later than the pool. */
  async take(timeoutMs = this.settings.connectTimeoutMs): Promise<KafkaConnection> {
    if (this.#endReason !== undefined) throw this.#endReason;
    try {
      // The broker does not read from a throttled connection, whichever quota the next request counts against.
      const readyMs = this.throttles.of()?.untilMs ?? this.settings.runtime.clock.monotonicMs();
      const idle = [...this.#idle].findLast((one) => !one.isClosed && one.throttledUntilMs <= readyMs);
      const connection = idle ?? (await this.#open(timeoutMs));
      this.#idle.delete(connection);
      await this.authenticateIfDue(connection);
      if (this.expected?.clusterId !== undefined && !covers(connection.verified, this.expected)) {
        await this.#inTime(connection, this.settings.requestTimeoutMs, connection.verify(this.expected));
      }
      return connection;
    } catch (error) {
      this.close('another connection to it has failed');
      throw error instanceof NetworkError ? new RpcError('unavailable', error.message, { cause: error }) : error;
    }
  }

  /** No other request may be sent on the connection in the meantime. */
  async authenticateIfDue(connection: KafkaConnection): Promise<void> {
    const { authenticate, connectTimeoutMs, runtime } = this.settings;
    const { clock } = runtime;
    if (authenticate === undefined || clock.monotonicMs() < connection.authenticationDueMs) return;
    const { authenticatedMs } = connection;
    // Sessions become very short if a provider keeps its token until it expires. Kafka tolerates an expired session
    // until the next request, so the connection can wait.
    const pauseMs = (authenticatedMs ?? Number.NEGATIVE_INFINITY) + authenticationSpacingMs - clock.monotonicMs();
    if (pauseMs > 0) await connection.pause(pauseMs);
    const startMs = clock.monotonicMs();
    try {
      const validMs = await this.#inTime(connection, connectTimeoutMs, authenticate(saslPeer(connection)));
      connection.authenticationDueMs = validMs > 0 ? startMs + renewedPart * validMs : Number.POSITIVE_INFINITY;
      connection.authenticatedMs = clock.monotonicMs();
    } catch (cause) {
      if (connection.isRemembered && connection.verified === undefined) {
        const doubt = 'the last known address was used, which may lead to another cluster';
        throw new RpcError('unavailable', `${formatAddress(this.remote)}: ${(cause as Error).message}; ${doubt}`);
      }
      if (authenticatedMs === undefined) throw cause;
      // Brokers also reject a re-authentication for reasons that do not apply to a new connection, such as a changed
      // principal. If the credentials are invalid, the next connection reports that.
      const reason = `${formatAddress(this.remote)}: the re-authentication failed: ${(cause as Error).message}`;
      throw new RpcError('unavailable', reason, { cause });
    }
  }

  close(reason = 'this client closed the connection'): void {
    this.#endReason ??= new RpcError('unavailable', `${formatAddress(this.remote)}: ${reason}`);
    for (const connection of this.#all) connection.close(reason);
    this.#onEnded(this.#endReason);
  }

  async #run<Result>(call: Call, work: (connection: KafkaConnection) => Promise<Result>): Promise<Result> {
    this.#callsCount++;
    try {
      call.connection = await this.take();
      if (call.isAbandoned) throw new RpcError('cancelled', 'the call was cancelled before it started');
      return await work(call.connection);
    } finally {
      if (call.connection?.isClosed === false) this.#idle.add(call.connection);
      else if (!call.isAbandoned) this.close('the connection closed');
      if (call.connection !== undefined) call.connection.onReceived = undefined;
      call.connection = undefined;
      this.#callsCount--;
      const [next] = this.#waitingCalls;
      if (next !== undefined) this.#waitingCalls.delete(next);
      next?.();
    }
  }

  async #open(timeoutMs: number): Promise<KafkaConnection> {
    const { runtime, clientId, brokers } = this.settings;
    let isRemembered = false;
    const onRemembered = (): void => {
      isRemembered = true;
    };
    const socket = await runtime.network.connect(this.remote, { timeoutMs, onRemembered });
    const connection = new KafkaConnection(socket, this.remote, clientId, this.throttles);
    connection.isRemembered = isRemembered;
    this.#all.add(connection);
    void connection.ended.then(() => {
      this.#all.delete(connection);
      this.#idle.delete(connection);
    });
    if (this.isClosed) connection.close();
    await this.#inTime(connection, timeoutMs, connection.negotiate(brokers?.canVerify ? this.expected : undefined));
    if (brokers !== undefined) brokers.canVerify = connection.canVerify;
    return connection;
  }

  #inTime<Result>(connection: KafkaConnection, timeoutMs: number, work: Promise<Result>): Promise<Result> {
    const onTimeout = (): void => connection.close(`no response within ${formatMs(timeoutMs)}`);
    const timer = this.#timeout({ timeoutMs }, { connection }, onTimeout);
    return work.finally(() => timer.cancel());
  }

  /**
   * Starts a timeout that counts from the end of the connection's throttle. `onTimeout` receives the reason for the
   * throttle if the deadline has passed while the connection was still throttled.
   */
  #timeout(
    limits: CallLimits & { readonly timeoutMs: number },
    call: Pick<Call, 'connection'>,
    onTimeout: (throttleReason: string | undefined) => void,
  ): Timer {
    const { clock, timers } = this.settings.runtime;
    const { timeoutMs, deadlineMs = Number.POSITIVE_INFINITY } = limits;
    const check = (): void => {
      const nowMs = clock.monotonicMs();
      const { throttledUntilMs = 0, throttleReason } = call.connection ?? {};
      const leftMs = throttledUntilMs === 0 ? 0 : Math.min(throttledUntilMs + timeoutMs, deadlineMs) - nowMs;
      if (leftMs >= 1) timer = afterPeerTimeout(timers, leftMs, check, limits);
      else onTimeout(throttledUntilMs > nowMs ? throttleReason : undefined);
    };
    let timer = afterPeerTimeout(timers, timeoutMs, check, limits);
    return { cancel: () => timer.cancel() };
  }
}

interface Call {
  connection: KafkaConnection | undefined;
  isAbandoned: boolean;
}

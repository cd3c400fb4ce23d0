import { RpcError } from '@naru/rpc';
import { type Address, formatAddress, NetworkError, type Runtime } from '@naru/runtime';
import type { Authenticate } from '../cluster/authentication.ts';
import { KafkaConnection } from './connection.ts';
import { saslPeer } from './sasl.ts';

/** The maximum number of concurrent calls to one broker. Further calls are queued. */
const callsMax = 6;
/** A connection re-authenticates after this fraction of its session lifetime (KIP-368). */
const renewedPart = 0.85;

export interface PoolSettings {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'network'>;
  readonly clientId: string;
  readonly connectTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly authenticate: Authenticate | undefined;
}

export interface CallLimits {
  /** Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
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
  /** Resolves with the reason when the pool has closed. */
  readonly ended: Promise<RpcError>;
  readonly #all = new Set<KafkaConnection>();
  readonly #idle = new Set<KafkaConnection>();
  readonly #waitingCalls = new Set<() => void>();
  #callsCount = 0;
  #endReason: RpcError | undefined;
  #onEnded: (reason: RpcError) => void = () => {};

  constructor(remote: Address, settings: PoolSettings) {
    this.remote = remote;
    this.settings = settings;
    this.ended = new Promise((resolve) => {
      this.#onEnded = resolve;
    });
  }

  get isClosed(): boolean {
    return this.#endReason !== undefined;
  }

  /** Opens the first connection. */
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
      const abandon = (error: RpcError): void => {
        stopWatching();
        this.#waitingCalls.delete(start);
        call.isAbandoned = true;
        call.connection?.close();
        reject(error);
      };
      const onAbort = (): void => abandon(new RpcError('cancelled', 'cancelled by the caller'));
      const timer = this.settings.runtime.timers.after(timeoutMs, () => {
        abandon(new RpcError('deadline-exceeded', `no response within ${timeoutMs} ms`));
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
      const connection = [...this.#idle].findLast(({ isClosed }) => !isClosed) ?? (await this.#open(timeoutMs));
      this.#idle.delete(connection);
      await this.authenticateIfDue(connection);
      return connection;
    } catch (error) {
      this.close('another connection to it has failed');
      throw error instanceof NetworkError ? new RpcError('unavailable', error.message, { cause: error }) : error;
    }
  }

  /** No other request may be sent on the connection in the meantime. */
  async authenticateIfDue(connection: KafkaConnection): Promise<void> {
    const { authenticate, connectTimeoutMs, runtime } = this.settings;
    const nowMs = runtime.clock.monotonicMs();
    if (authenticate === undefined || nowMs < connection.authenticationDueMs) return;
    const validMs = await this.#inTime(connection, connectTimeoutMs, authenticate(saslPeer(connection)));
    connection.authenticationDueMs = validMs > 0 ? nowMs + renewedPart * validMs : Number.POSITIVE_INFINITY;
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
      call.connection = undefined;
      this.#callsCount--;
      const [next] = this.#waitingCalls;
      if (next !== undefined) this.#waitingCalls.delete(next);
      next?.();
    }
  }

  async #open(timeoutMs: number): Promise<KafkaConnection> {
    const { runtime, clientId } = this.settings;
    const socket = await runtime.network.connect(this.remote, { timeoutMs });
    const connection = new KafkaConnection(socket, this.remote, clientId);
    this.#all.add(connection);
    void connection.ended.then(() => {
      this.#all.delete(connection);
      this.#idle.delete(connection);
    });
    if (this.isClosed) connection.close();
    await this.#inTime(connection, timeoutMs, connection.negotiate());
    return connection;
  }

  #inTime<Result>(connection: KafkaConnection, timeoutMs: number, work: Promise<Result>): Promise<Result> {
    const { timers } = this.settings.runtime;
    const timer = timers.after(timeoutMs, () => connection.close(`no response within ${timeoutMs} ms`));
    return work.finally(() => timer.cancel());
  }
}

interface Call {
  connection: KafkaConnection | undefined;
  isAbandoned: boolean;
}

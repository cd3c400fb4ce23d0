import type { Logger } from '@naru/observability';
import { type ByteLimit, type Clock, type Connection, type Timer, type Timers, TurnScheduler } from '@naru/runtime';
import type { KafkaRegistry } from '../../requests/kafka/registry.ts';
import type { AuditLog } from '../../security/audit-log.ts';
import type { ClientSession } from '../../security/caller.ts';
import type { Authenticator } from '../../security/sasl/authenticator.ts';
import type { RequestMetrics } from '../../traffic/request-metrics.ts';
import { DisconnectLog } from '../disconnect-log.ts';
import type { ClientLimits } from '../limits/client-limits.ts';
import { closeIdleConnections, idleCheckIntervalMs } from '../limits/idle-connections.ts';
import type { QuotaEnforcer } from '../limits/quota-enforcer.ts';
import type { RequestBudget } from '../limits/request-budget.ts';
import { FrameMemory } from './frame-memory.ts';
import { KafkaAuthentication } from './kafka-authentication.ts';
import { KafkaConnection, type KafkaConnectionOptions } from './kafka-connection.ts';

export interface KafkaLimits {
  /** `connections.max.idle.ms`. */
  readonly idleMsMax: number;
  /** `socket.request.max.bytes`. */
  readonly frameBytesMax: number;
  /** Memory for large requests that are being received, over all connections. */
  readonly receivedBytesMax: ByteLimit;
}

export interface KafkaListenerOptions {
  readonly registry: KafkaRegistry;
  readonly budget: RequestBudget;
  readonly requests: RequestMetrics;
  readonly quotas: QuotaEnforcer | undefined;
  readonly clientLimits?: ClientLimits | undefined;
  readonly audit?: Pick<AuditLog, 'connectionRefused'> | undefined;
  readonly limits: KafkaLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** How the connection was accepted. */
interface Accepted {
  readonly session: ClientSession;
  /** Called once, when the connection is closed. */
  readonly onClose: () => void;
}

/** Maximum time to receive a large request while others wait for memory. */
const receiveMsMax = 30_000;
/** Maximum time that a stopping broker spends responding to the requests that it has read. */
const endMsMax = 1_000;

/** All client connections that use Kafka's protocol, with their common limits. */
export class KafkaListener {
  readonly #options: KafkaListenerOptions;
  readonly #connectionOptions: Omit<KafkaConnectionOptions, 'session' | 'onClose'>;
  readonly #connections = new Set<KafkaConnection>();
  readonly #authenticating = new Set<KafkaAuthentication>();
  readonly #disconnectLog: DisconnectLog;
  #checkTimer: Timer | undefined;
  readonly #memory: FrameMemory;
  #closing: { readonly done: () => void } | undefined;

  constructor(options: KafkaListenerOptions) {
    this.#options = options;
    this.#disconnectLog = new DisconnectLog(options.logger, options.timers);
    this.#memory = new FrameMemory(options.limits.receivedBytesMax, () => options.clock.monotonicMs());
    this.#connectionOptions = {
      registry: options.registry,
      budget: options.budget,
      requests: options.requests,
      quotas: options.quotas,
      frameBytesMax: options.limits.frameBytesMax,
      nowMs: () => options.clock.monotonicMs(),
      memory: this.#memory,
      clientLimits: options.clientLimits,
      scheduler: options.clientLimits?.scheduler ?? new TurnScheduler(options),
    };
    this.#checkLater();
  }

  get connectionsCount(): number {
    return this.#connections.size;
  }

  /** Connections whose client does not read its responses. */
  get congestedCount(): number {
    let count = 0;
    for (const connection of this.#connections) if (connection.isCongested) count++;
    return count;
  }

  /** Accepts a connection; `head` contains the bytes that were already read. */
  accept(connection: Connection, head: readonly Uint8Array[], accepted: Accepted): void {
    const { login } = accepted.session;
    if (login === undefined) this.#serve(connection, head, accepted);
    else this.#authenticate(connection, head, accepted, login);
  }

  #authenticate(connection: Connection, head: readonly Uint8Array[], accepted: Accepted, login: Authenticator): void {
    const { session, onClose } = accepted;
    const pending = new KafkaAuthentication(connection, {
      registry: this.#options.registry,
      session,
      login,
      onDone: (rest) => {
        this.#authenticating.delete(pending);
        this.#serve(connection, rest, accepted);
      },
      onClose: (reason) => {
        this.#authenticating.delete(pending);
        onClose();
        if (reason === undefined || this.#closing !== undefined) return;
        const { host, listener } = session;
        this.#options.audit?.connectionRefused({ host, listener, reason });
        this.#disconnectLog.add({ remote: connection.remote, listener, reason });
      },
    });
    this.#authenticating.add(pending);
    if (this.#closing === undefined) pending.start(head);
    else pending.close('the broker is stopping');
  }

  #serve(connection: Connection, head: readonly Uint8Array[], { session, onClose }: Accepted): void {
    const accepted: KafkaConnection = new KafkaConnection(connection, {
      ...this.#connectionOptions,
      session,
      onClose: (reason) => {
        onClose();
        this.#closed(accepted, reason);
      },
    });
    this.#connections.add(accepted);
    if (this.#closing === undefined) accepted.start(head);
    else accepted.close('the broker is stopping');
  }

  /** Responds to the requests that were read, then closes all connections. */
  async close(): Promise<void> {
    this.#checkTimer?.cancel();
    this.#disconnectLog.close();
    for (const login of [...this.#authenticating]) login.close('the broker is stopping');
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      const timer = this.#options.timers.after(endMsMax, resolve);
      this.#closing = {
        done: () => {
          timer.cancel();
          resolve();
        },
      };
      for (const connection of [...this.#connections]) connection.end();
    });
    for (const connection of [...this.#connections]) connection.close('the broker is stopping');
  }

  #closed(connection: KafkaConnection, reason: string | undefined): void {
    this.#connections.delete(connection);
    if (reason !== undefined && this.#closing === undefined) {
      this.#disconnectLog.add({ remote: connection.remote, listener: connection.listener, reason });
    }
    if (this.#connections.size === 0) this.#closing?.done();
  }

  #checkLater(): void {
    const delayMs = idleCheckIntervalMs(this.#options.limits.idleMsMax);
    this.#checkTimer = this.#options.timers.after(delayMs, () => {
      this.#checkConnections();
      this.#checkLater();
    });
  }

  /** Closes slow and idle connections. */
  #checkConnections(): void {
    for (const connection of this.#memory.slow(receiveMsMax) as readonly KafkaConnection[]) {
      connection.close(`its request is incomplete after ${receiveMsMax} ms, and other requests are waiting for memory`);
    }
    closeIdleConnections(this.#connections, this.#options.limits.idleMsMax, this.#options.clock.monotonicMs());
  }
}

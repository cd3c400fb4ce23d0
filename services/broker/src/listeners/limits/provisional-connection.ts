import { type Admit, RpcError } from '@naru/rpc';
import type { Connection, Timer, Timers } from '@naru/runtime';

/** Time within which another broker must make its first call, in milliseconds. */
const firstCallMsMax = 2_000;
/** The services that only brokers call. */
const betweenBrokers = /^\/naru\.broker\.v1\.(Replication|Controller|Peer)\//;
/** These methods precede or multiplex other calls, each of which is admitted by its own path. */
const sharedCalls = /^\/naru\.rpc\.v1\./;

/**
 * A connection that arrived after clients had exhausted their file descriptors, on a listener that clients and brokers
 * share. Only its calls show whether it comes from a broker. If it does not, it is closed.
 */
export class ProvisionalConnection {
  /** Whether the connection has been accepted, rejected or closed. */
  isOver = false;
  readonly #reason: string;
  readonly #reject: () => void;
  readonly #deadline: Timer;
  #hasPassed = false;

  /** `onRefused` is called when the connection is closed for `reason`. */
  constructor(connection: Connection, reason: string, timers: Timers, onRefused: () => void) {
    this.#reason = reason;
    this.#reject = () => {
      onRefused();
      connection.destroy();
    };
    this.#deadline = timers.after(firstCallMsMax, () => this.fail());
  }

  /** Closes the connection. */
  fail(): void {
    this.end();
    this.#reject();
  }

  /** Called when the connection has closed. */
  end(): void {
    this.isOver = true;
    this.#deadline.cancel();
  }

  /** Rejects calls from clients. Brokers do not use SASL, so no other admission check applies. */
  readonly admit: Admit = (path) => {
    if (betweenBrokers.test(path)) {
      this.#hasPassed = true;
      this.end();
    }
    if (!this.#hasPassed && !sharedCalls.test(path)) throw new RpcError('unavailable', this.#reason);
    return Number.POSITIVE_INFINITY;
  };
}

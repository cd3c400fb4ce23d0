import { isSame, type Producer } from '../core/transaction.ts';

/** The client of a request in Kafka's first transaction protocol. */
export interface Sender {
  readonly producer: Producer;
  /** When its connection was accepted. */
  readonly connectedMs: number;
}

/** The request is a late copy: its connection must be closed without an answer. */
export class OutdatedConnectionError extends Error {
  override readonly name = 'OutdatedConnectionError';

  constructor(transactionalId: string) {
    super(`the producer of transactional id '${transactionalId}' may have a newer connection`);
  }
}

/**
 * The newest connection of each producer that uses Kafka's first transaction protocol. In it, the epoch stays the same
 * over many transactions. A producer that got no answer opens another connection and repeats its request there. If the
 * first copy arrives late, it would end or extend the next transaction (X3, X4). So only the newest connection counts.
 * A client that uses two connections loses the older one, and continues on a new one.
 *
 * While another broker was the coordinator, the producer may have repeated its request there. So a broker that becomes
 * the coordinator again accepts no connection from before its return.
 */
export class ConnectionFence {
  readonly #newest = new Map<string, Sender>();
  readonly #returnedMs: number;

  /** `returnedMs`: when this broker became the coordinator again; undefined the first time. */
  constructor(returnedMs: number | undefined) {
    this.#returnedMs = returnedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Throws `OutdatedConnectionError`. `sender` is the current producer of the transactional id. */
  check(transactionalId: string, sender: Sender): void {
    if (sender.connectedMs < this.#returnedMs) throw new OutdatedConnectionError(transactionalId);
    const newest = this.#newest.get(transactionalId);
    const isKnown = newest !== undefined && isSame(newest.producer, sender.producer);
    if (isKnown && sender.connectedMs < newest.connectedMs) throw new OutdatedConnectionError(transactionalId);
    if (!isKnown || sender.connectedMs > newest.connectedMs) this.#newest.set(transactionalId, sender);
  }

  forget(transactionalId: string): void {
    this.#newest.delete(transactionalId);
  }
}

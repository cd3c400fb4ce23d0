import { isSame, type Producer } from '../core/transaction.ts';

/** The client of a request in Kafka's first transaction protocol. */
export interface Sender {
  readonly producer: Producer;
  /** The time at which the client's connection was accepted. */
  readonly connectedMs: number;
}

/** The request is a delayed duplicate. Its connection must be closed without a response. */
export class OutdatedConnectionError extends Error {
  override readonly name = 'OutdatedConnectionError';

  constructor(transactionalId: string) {
    super(`the producer of transactional id '${transactionalId}' may have a newer connection`);
  }
}

/**
 * Accepts requests only from the newest connection of each producer that uses Kafka's first transaction protocol. In
 * that protocol, the epoch stays the same across many transactions. A producer that receives no response opens another
 * connection and retries there. If the original request then arrives late, it would end or extend the next transaction
 * (row 44). A client that uses two connections loses the older connection and continues on a new connection.
 *
 * While another broker was the coordinator, the producer may have retried its request there. A broker that becomes the
 * coordinator again therefore rejects all connections that were opened before that time.
 */
export class ConnectionFence {
  readonly #newest = new Map<string, Sender>();
  readonly #returnedMs: number;

  /** `returnedMs` is the time at which this broker became the coordinator again, or undefined the first time. */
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

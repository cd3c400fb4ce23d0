import { bytesOf, itemBytes, sumOf, textBytes } from '../../memory/sizes.ts';
import { isPrepared, type Transaction } from '../core/transaction.ts';
import { decodeValue, encodeValue } from '../records/transaction-record.ts';

/**
 * The states of transactional ids, in the order of their last changes, which is also the order in which they expire.
 * Most ids are never used again, so one without a transaction is kept as the bytes of its record, at half the size.
 */
export class TransactionTable implements Iterable<[string, Transaction]> {
  /** The ids whose transaction is ongoing or prepared. Only their states keep their identity. */
  readonly open = new Set<string>();
  /** The estimated memory. */
  bytes = 0;
  /** The part of `bytes` for the partitions of open transactions, in each of which a marker leaves a producer. */
  openBytes = 0;
  readonly #states = new Map<string, Transaction | string>();

  get size(): number {
    return this.#states.size;
  }

  keys(): Iterable<string> {
    return this.#states.keys();
  }

  get(id: string): Transaction | undefined {
    const state = this.#states.get(id);
    return typeof state === 'string' ? decodeValue(Buffer.from(state, 'latin1')) : state;
  }

  set(id: string, transaction: Transaction | null): void {
    this.#count(id, -1);
    this.#states.delete(id);
    this.open.delete(id);
    if (transaction === null) return;
    const isOpen = transaction.status === 'ongoing' || isPrepared(transaction);
    if (isOpen) this.open.add(id);
    this.#states.set(id, isOpen ? transaction : Buffer.from(encodeValue(transaction)).toString('latin1'));
    this.#count(id, 1);
  }

  *[Symbol.iterator](): Iterator<[string, Transaction]> {
    for (const id of this.keys()) yield [id, this.get(id) as Transaction];
  }

  #count(id: string, sign: 1 | -1): void {
    const state = this.#states.get(id);
    if (state === undefined) return;
    const openBytes =
      typeof state === 'string'
        ? 0
        : bytesOf(state) + sumOf(state.topics, ({ partitions }) => partitions.length * itemBytes.producer);
    this.openBytes += sign * openBytes;
    this.bytes += sign * (itemBytes.transactionalId + textBytes(id) + openBytes);
  }
}

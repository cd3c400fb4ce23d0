import type { Logger } from '@naru/observability';
import type { Clock, Deadlines, Timers, TurnEnd } from '@naru/runtime';
import type { Partition } from '../../replication/partition.ts';
import type { Shard } from '../../state-topics/shards.ts';
import { StateLog } from '../../state-topics/state-log.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import { completed } from '../core/end-transaction.ts';
import type { Transaction } from '../core/transaction.ts';
import { type TransactionRecord, transactionRecords } from '../records/transaction-record.ts';
import { Batcher } from './batcher.ts';
import { ConnectionFence } from './connection-fence.ts';

export interface TransactionShardOptions {
  readonly partition: Partition;
  /** This process has coordinated the partition in an earlier leader epoch. */
  readonly hasReturned: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly writeTimeoutMs: number;
  readonly logger: Logger;
  readonly onActive: (shard: TransactionShard) => void;
  /** The state of a transactional id has changed, and the change is replicated. Not called while loading. */
  readonly onChanged: (shard: TransactionShard, transactionalId: string, state: Transaction | null) => void;
  readonly onClosed: (shard: TransactionShard) => void;
}

interface GatheredWrite {
  readonly record: TransactionRecord;
  readonly resolve: (outcome: WriteOutcome) => void;
}

/**
 * The transactional ids of one partition of `__transaction_state`, during one leader epoch of this broker. A state
 * changes when its record is replicated, and for each id there is one record at a time: a decision is never taken from
 * a state that may still be truncated (X12).
 */
export class TransactionShard implements Shard {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly transactions = new Map<string, Transaction>();
  readonly connections: ConnectionFence;
  /** Decided transactions that have all their markers. */
  readonly #ended = new WeakSet<Transaction>();
  /** When this coordinator learned of each open transaction, by the monotonic clock: wall clocks may jump. */
  readonly #openedMs = new Map<string, number>();
  /** Ids with a record that is not replicated yet. */
  readonly #changing = new Set<string>();
  /** Requests that wait for the next state of an id. */
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #options: TransactionShardOptions;
  readonly #log: StateLog<TransactionRecord>;
  readonly #batcher: Batcher<GatheredWrite>;

  constructor(options: TransactionShardOptions) {
    const { partition, hasReturned, clock, logger } = options;
    this.#options = options;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.connections = new ConnectionFence(hasReturned ? clock.monotonicMs() : undefined);
    this.#batcher = new Batcher(options, (writes, done) => this.#append(writes, done));
    this.#log = new StateLog({
      ...options,
      contents: 'transactions',
      codec: transactionRecords,
      apply: (record) => this.#apply(record),
      onActive: () => {
        const { size } = this.transactions;
        const label = { partition: partition.index, leaderEpoch: this.leaderEpoch };
        logger.info({ ...label, transactionalIds: size }, 'coordinating transactions');
        options.onActive(this);
      },
      onClosing: () => {
        for (const transactionalId of this.#waiting.keys()) this.#wake(transactionalId);
      },
      onClosed: () => options.onClosed(this),
    });
  }

  get isActive(): boolean {
    return this.#log.isActive;
  }

  get isLoading(): boolean {
    return this.#log.isLoading;
  }

  get isClosed(): boolean {
    return this.#log.isClosed;
  }

  load(): Promise<void> {
    return this.#log.load();
  }

  /** How long this coordinator has known the open transaction. */
  openMs(transactionalId: string): number {
    const nowMs = this.#options.clock.monotonicMs();
    return nowMs - (this.#openedMs.get(transactionalId) ?? nowMs);
  }

  isChanging(transactionalId: string): boolean {
    return this.#changing.has(transactionalId);
  }

  /** The state from which a request is decided. A transaction with all its markers is complete before its record is. */
  stateOf(transactionalId: string, nowMs: number): Transaction | undefined {
    const current = this.transactions.get(transactionalId);
    if (current === undefined) return undefined;
    if (this.#ended.has(current)) return completed(current, nowMs);
    const { ending } = current;
    return ending !== undefined && this.#ended.has(ending) ? { ...current, ending: undefined } : current;
  }

  /**
   * Lets the requests continue that wait for the end of this transaction. Their record replaces the one that would
   * only say that the transaction is complete. If it is lost with this coordinator, the next one writes the markers
   * again, which changes nothing.
   */
  markersWritten(transactionalId: string, transaction: Transaction): void {
    this.#ended.add(transaction);
    if (!this.#changing.has(transactionalId)) this.#wake(transactionalId);
  }

  /** Resolves when the state is replicated, or with the reason why that is not known. `value` null: removes the id. */
  write(transactionalId: string, value: Transaction | null): Promise<WriteOutcome> {
    this.#changing.add(transactionalId);
    return new Promise((resolve) => {
      this.#batcher.add({ record: { transactionalId, value }, resolve });
    });
  }

  #append(writes: readonly GatheredWrite[], onDone?: () => void): void {
    const appended = new Set<TransactionRecord>();
    const done = (outcome: WriteOutcome): void => {
      onDone?.();
      if (outcome === 'too-large' && writes.length > 1) {
        // One record is, and the others are not.
        for (const write of writes) this.#append([write]);
        return;
      }
      for (const { record, resolve } of writes) {
        // After a timeout the record may still be replicated, and nothing else can be decided before.
        if (!appended.has(record)) this.#hasChanged(record.transactionalId);
        resolve(outcome);
      }
    };
    const records = writes.map(({ record }) => record);
    this.#log.write(records, done, (batch) => {
      for (const record of batch) appended.add(record);
    });
  }

  /** Resolves when the id has its next state, at the end of the leader epoch, or after `timeoutMs`. */
  nextState(transactionalId: string, timeoutMs: number): Promise<void> {
    if (!this.isActive) return Promise.resolve();
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(transactionalId) ?? new Set();
      const wake = (): void => {
        timer.cancel();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(transactionalId);
        resolve();
      };
      const timer = this.#options.timers.after(timeoutMs, wake);
      this.#waiting.set(transactionalId, waiting.add(wake));
    });
  }

  #apply({ transactionalId, value }: TransactionRecord): void {
    if (value?.status !== 'ongoing') this.#openedMs.delete(transactionalId);
    else if (!this.#openedMs.has(transactionalId)) {
      this.#openedMs.set(transactionalId, this.#options.clock.monotonicMs());
    }
    if (value === null) {
      this.transactions.delete(transactionalId);
      this.connections.forget(transactionalId);
    } else this.transactions.set(transactionalId, value);
    if (this.isLoading) return;
    this.#hasChanged(transactionalId);
    this.#options.onChanged(this, transactionalId, value);
  }

  #hasChanged(transactionalId: string): void {
    this.#changing.delete(transactionalId);
    this.#wake(transactionalId);
  }

  #wake(transactionalId: string): void {
    for (const wake of this.#waiting.get(transactionalId) ?? []) wake();
  }

  close(): void {
    this.#log.close();
  }
}

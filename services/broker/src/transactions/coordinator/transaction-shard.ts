import type { Logger } from '@naru/observability';
import type { Clock, Deadlines, Timers, TurnEnd } from '@naru/runtime';
import type { Partition } from '../../replication/partition.ts';
import type { Shard } from '../../state-topics/shards.ts';
import { type Replay, StateLog } from '../../state-topics/state-log.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import { completed } from '../core/end-transaction.ts';
import type { Transaction } from '../core/transaction.ts';
import { type TransactionRecord, transactionRecords } from '../records/transaction-record.ts';
import { Batcher } from './batcher.ts';
import { ConnectionFence } from './connection-fence.ts';
import { TransactionTable } from './transaction-table.ts';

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

interface QueuedWrite {
  readonly record: TransactionRecord;
  readonly resolve: (outcome: WriteOutcome) => void;
}

/**
 * The transactional ids of one partition of `__transaction_state`, during one leader epoch of this broker. A state
 * changes only when its record is replicated, and each id has at most one record in flight. A decision is therefore
 * never based on a state that may still be truncated (T19, row 45).
 */
export class TransactionShard implements Shard {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly transactions = new TransactionTable();
  readonly connections: ConnectionFence;
  /** Decided transactions that have all their markers. */
  readonly #ended = new WeakSet<Transaction>();
  /**
   * The time at which this coordinator learned of each open transaction. The clock is monotonic, because wall clocks
   * may jump.
   */
  readonly #openedMs = new Map<string, number>();
  /** Ids with a record that is not replicated yet. */
  readonly #changing = new Set<string>();
  /** Requests that wait for the next state of an id. */
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #options: TransactionShardOptions;
  readonly #log: StateLog<TransactionRecord>;
  readonly #batcher: Batcher<QueuedWrite>;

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

  load(replay: Replay): Promise<void> {
    return this.#log.load(replay);
  }

  /** How long this coordinator has known the open transaction. */
  openMs(transactionalId: string): number {
    const nowMs = this.#options.clock.monotonicMs();
    return nowMs - (this.#openedMs.get(transactionalId) ?? nowMs);
  }

  isChanging(transactionalId: string): boolean {
    return this.#changing.has(transactionalId);
  }

  /**
   * The state on which a request is decided. A transaction whose markers are all written counts as complete even before
   * its completion record is written.
   */
  stateOf(transactionalId: string, nowMs: number): Transaction | undefined {
    const current = this.transactions.get(transactionalId);
    if (current === undefined) return undefined;
    if (this.#ended.has(current)) return completed(current, nowMs);
    const { ending } = current;
    return ending !== undefined && this.#ended.has(ending) ? { ...current, ending: undefined } : current;
  }

  /**
   * Resumes the requests that are waiting for this transaction to complete. Their record replaces the completion
   * record. If that record is lost in a failover, the next coordinator writes the markers again, which is harmless.
   */
  markersWritten(transactionalId: string, transaction: Transaction): void {
    this.#ended.add(transaction);
    if (!this.#changing.has(transactionalId)) this.#wake(transactionalId);
  }

  /**
   * Resolves when the state is replicated, or with the reason why the outcome is unknown. A null `value` removes the
   * id.
   */
  write(transactionalId: string, value: Transaction | null): Promise<WriteOutcome> {
    this.#changing.add(transactionalId);
    return new Promise((resolve) => {
      this.#batcher.add({ record: { transactionalId, value }, resolve });
    });
  }

  #append(writes: readonly QueuedWrite[], onDone?: () => void): void {
    const appended = new Set<TransactionRecord>();
    const done = (outcome: WriteOutcome): void => {
      onDone?.();
      if (outcome === 'too-large' && writes.length > 1) {
        // Retries the records individually, so that one oversized record does not fail the others.
        for (const write of writes) this.#append([write]);
        return;
      }
      for (const { record, resolve } of writes) {
        // After a timeout the record may still be replicated, and no other decision can be made until its outcome is
        // known.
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
    this.transactions.set(transactionalId, value);
    if (value === null) this.connections.forget(transactionalId);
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

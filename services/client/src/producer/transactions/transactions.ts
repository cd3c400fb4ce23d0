import { AsyncLocalStorage } from 'node:async_hooks';
import { abortable as untilAborted } from '../../abortable.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { Waiters } from '../../cluster/waiters.ts';
import { type OffsetToCommit, wireOffset } from '../../committed-offset.ts';
import type { ProducerConfig } from '../../config.ts';
import {
  CommitFailedError,
  IllegalStateError,
  KafkaError,
  TimeoutError,
  TransactionAbortableError,
  TransactionAbortedError,
  UnknownTransactionEndError,
} from '../../errors.ts';
import { returnedWork } from '../../rules/returned-work.ts';
import { textOf } from '../../thrown.ts';
import type { PartitionSequence, ProducerIdentity } from '../partition-sequence.ts';
import type { SendCallback } from '../send-callback.ts';
import type { GroupOfOffsets } from './group-of-offsets.ts';
import { SendPauses } from './send-pauses.ts';
import { TransactionCalls } from './transaction-calls.ts';
import { fatalAtCoordinator, isFatalWrite } from './transaction-errors.ts';

/** The producer, as its transactions see it. */
export interface TransactionHost {
  /** Resolves when every record has succeeded or failed. */
  readonly flush: () => Promise<void>;
  /** Fails all records that are not acknowledged. None of them is sent again. */
  readonly abandon: (error: KafkaError) => void;
}

/** The transactions whose functions have made the current call. */
const enclosing = new AsyncLocalStorage<readonly OpenTransaction[]>();

/**
 * How long a transaction that was requested by the function of another one waits before a warning. If the function
 * awaits the request, each is waiting for the other. Otherwise the request succeeds when the function has returned.
 */
const nestedWaitMs = 1_000;

/** One transaction, from its begin to its end. */
export class OpenTransaction {
  /** Whether the transaction belongs to a `Transaction` object, which has exclusive use of it. */
  readonly isOwned: boolean;
  /** The first error of the transaction, after which it can only be aborted. */
  failure: KafkaError | undefined;
  /** Whether the brokers may know about the transaction. */
  hasBegun = false;
  /** `unsure` means that no coordinator has confirmed whether the transaction is committed. */
  state: 'open' | 'committing' | 'aborting' | 'unsure' | 'ended' = 'open';
  /**
   * The callback of the last send, and the wrapper that `admit` created for it. A loop of sends usually passes the same
   * callback.
   */
  admitted: { readonly callback: SendCallback; readonly settle: SendCallback } | undefined;
  readonly offsets = new Set<Promise<void>>();
  /** Calls of `sendMany` that may still add records. */
  readonly lists = new Set<Promise<void>>();
  readonly failed: Promise<void>;
  /** Whether the function of `Producer.transaction` is running. */
  isWorking = false;
  #onFailed = (): void => {};

  constructor(isOwned: boolean) {
    this.isOwned = isOwned;
    this.failed = new Promise((resolve) => {
      this.#onFailed = resolve;
    });
  }

  /** Runs the application's function, so that calls from within it can be recognized. */
  async runWork<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    const outer = (enclosing.getStore() ?? []).filter(({ isWorking }) => isWorking);
    this.isWorking = true;
    try {
      return await enclosing.run([...outer, this], async () => {
        const result = await work();
        await returnedWork(result, 'the function of transaction');
        return result;
      });
    } finally {
      this.isWorking = false;
    }
  }

  /** Makes the commit wait for a `sendMany` and fail if it fails, because a partial list must not be committed. */
  include<Result>(sending: Promise<Result>): Promise<Result> {
    const failed = (cause: unknown): void => {
      if (this.state !== 'open') return;
      this.fail(
        cause instanceof KafkaError ? cause : new KafkaError(`sendMany has failed: ${textOf(cause)}`, { cause }),
      );
    };
    const ended: Promise<void> = sending.catch(failed).then(() => void this.lists.delete(ended));
    this.lists.add(ended);
    return sending;
  }

  fail(error: KafkaError): void {
    if (this.failure !== undefined || this.state === 'ended') return;
    this.failure = error;
    this.#onFailed();
  }
}

/**
 * Runs the transactions of a producer sequentially. Each transaction has its own epoch, which arrives in the response
 * that ends the previous transaction, so that no delayed request or record can affect another transaction (KIP-890).
 * The first records sent to a partition register that partition.
 *
 * After a record or an offset has failed, the transaction can only be aborted (`OpenTransaction.failure`). An error
 * after which an abort would also fail stops the producer (`fatal`). If the outcome of a transaction is unknown, the
 * next transaction begins with InitProducerId, which waits for that outcome or aborts the transaction.
 */
export class Transactions {
  readonly transactionalId: string;
  readonly pauses: SendPauses;
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #host: TransactionHost;
  readonly #calls: TransactionCalls;
  /** The callers that are waiting for the open transaction to end. */
  readonly #waiters: Waiters;
  /** The producer identity of the open transaction, or of the next transaction. */
  #identity: ProducerIdentity | undefined;
  #isReady = false;
  #initializing: Promise<void> | undefined;
  #open: OpenTransaction | undefined;
  #fatal: KafkaError | undefined;
  #isClosing = false;

  constructor(cluster: Cluster, config: ProducerConfig, host: TransactionHost) {
    this.transactionalId = config['transactional.id'];
    this.pauses = new SendPauses(cluster.runtime.timers);
    this.#cluster = cluster;
    this.#config = config;
    this.#host = host;
    this.#calls = new TransactionCalls(cluster, config);
    this.#waiters = new Waiters(cluster.runtime);
  }

  /** The error after which the producer can no longer write. */
  get fatal(): KafkaError | undefined {
    return this.#fatal;
  }

  /** Called before a batch of the partition is sent. Returns false while none may be sent. */
  identify(sequence: PartitionSequence): boolean {
    const open = this.#open;
    if (open === undefined || open.failure !== undefined || !this.#isReady) return false;
    open.hasBegun = true;
    sequence.follow(this.#identity as ProducerIdentity);
    return true;
  }

  /**
   * Admits a record to the open transaction and returns the callback for its result. Throws when there is no
   * transaction that could contain it.
   */
  admit(owned: OpenTransaction | undefined, callback: SendCallback): SendCallback {
    const open = this.#current(owned);
    if (open.state !== 'open')
      throw new IllegalStateError('the transaction is being ended; nothing can be added to it');
    if (open.failure !== undefined) throw abortable(open.failure);
    if (open.admitted?.callback !== callback) open.admitted = { callback, settle: this.#watched(open, callback) };
    return open.admitted.settle;
  }

  #watched(open: OpenTransaction, callback: SendCallback): SendCallback {
    return (error, metadata) => {
      if (error !== null) this.#onWriteFailed(open, error);
      return callback(error, metadata);
    };
  }

  /** Obtains the producer's id and epoch if necessary. Resolves when any earlier transaction has ended. */
  init(): Promise<void> {
    if (this.#fatal !== undefined) return Promise.reject(this.#fatal);
    if (this.#isReady) return Promise.resolve();
    this.#initializing ??= this.#init().finally(() => {
      this.#initializing = undefined;
    });
    return this.#initializing;
  }

  async #init(): Promise<void> {
    const current = this.#identity;
    try {
      this.#identity = await this.#calls.init(current);
      this.#isReady = true;
      if (this.#open?.state === 'unsure') this.#finish(this.#open);
    } catch (cause) {
      const error = cause as KafkaError;
      if (error.retriable) throw error;
      const final = fatalAtCoordinator(error, this.#config);
      // A producer that has written nothing can try again, for example after it has been granted the Write permission.
      if (current !== undefined) this.#end(final);
      throw final;
    }
  }

  /**
   * Begins a transaction. If a transaction is already open, the call waits for it with `isOwned` and throws otherwise.
   * The new transaction is open when the call returns, and its records wait for the producer id.
   */
  async begin(isOwned: boolean): Promise<OpenTransaction> {
    const open = await this.#waitForTurn(isOwned);
    try {
      if (!this.#isReady) await this.init();
      return open;
    } catch (error) {
      this.#host.abandon(error as KafkaError);
      this.#finish(open);
      throw error;
    }
  }

  #waitForTurn(isOwned: boolean): Promise<OpenTransaction> {
    const take = (): OpenTransaction | undefined => {
      if (this.#fatal !== undefined) throw this.#fatal;
      if (this.#isClosing) throw new IllegalStateError('the producer is closed');
      if (this.#open !== undefined && this.#open.state !== 'unsure') {
        if (isOwned) return undefined;
        throw new IllegalStateError('a transaction is already open: commit or abort it first');
      }
      this.#open = new OpenTransaction(isOwned);
      return this.#open;
    };
    const message =
      'the producer is still in another transaction after max.block.ms; the transactions of a producer run sequentially, so one must not wait for another';
    const timeoutError = (): KafkaError => new TimeoutError(message, { outcome: 'definite' });
    const nowMs = this.#cluster.nowMs();
    const deadlineMs = nowMs + this.#config['max.block.ms'];
    const wait = (): Promise<OpenTransaction> => this.#waiters.waitUntil(take, { deadlineMs, timeoutError });
    const outer = this.#open;
    if (outer === undefined || !enclosing.getStore()?.includes(outer)) return wait();
    const nested = new TimeoutError(
      'transactions cannot be nested: the transactions of a producer run sequentially, so one must not wait for another; pass the open transaction on, or use a second producer',
      { outcome: 'definite' },
    );
    const limit = { deadlineMs: Math.min(deadlineMs, nowMs + nestedWaitMs), timeoutError: () => nested };
    return this.#waiters.waitUntil(take, limit).catch((error: unknown) => {
      if (error !== nested) throw error;
      if (outer.isWorking && outer.state === 'open')
        this.#cluster.logger.warn({ transactionalId: this.transactionalId }, nested.message);
      return wait();
    });
  }

  /** Adds offsets of a consumer group to the transaction. */
  async sendOffsets(
    owned: OpenTransaction | undefined,
    offsets: readonly OffsetToCommit[],
    group: GroupOfOffsets,
  ): Promise<void> {
    const open = this.#current(owned);
    if (open.state !== 'open')
      throw new IllegalStateError('the transaction is being ended; nothing can be added to it');
    if (open.failure !== undefined) throw abortable(open.failure);
    const { groupId, memberId = '', groupInstanceId = '', generation: generationId = -1, life = 0 } = group;
    const commit = { groupId, memberId, groupInstanceId, generationId, offsets: offsets.map(wireOffset) };
    if (offsets.length === 0) return;
    const done = this.#commitOffsets(open, commit, generationId < 0 && life > 0);
    open.offsets.add(done);
    // The commit reports the error, even if the application ignores it.
    done.catch(() => {}).finally(() => open.offsets.delete(done));
    return done;
  }

  async #commitOffsets(
    open: OpenTransaction,
    commit: Parameters<TransactionCalls['commitOffsets']>[1],
    isLost: boolean,
  ): Promise<void> {
    try {
      if (isLost) throw new CommitFailedError('this consumer is no longer a member of its group');
      await this.init();
      if (open.failure !== undefined) throw open.failure;
      open.hasBegun = true;
      await this.#calls.commitOffsets(this.#identity as ProducerIdentity, commit);
    } catch (error) {
      this.#onWriteFailed(open, error as KafkaError);
      throw error;
    }
  }

  /** Resolves when all records and offsets of the transaction are committed. */
  async commit(owned: OpenTransaction | undefined): Promise<void> {
    while (owned?.state === 'open' && owned.failure === undefined && owned.lists.size > 0) {
      await Promise.race([Promise.all(owned.lists), owned.failed]);
    }
    const open = this.#current(owned);
    if (open.state === 'committing' || open.state === 'aborting') {
      throw new IllegalStateError('the transaction is already being ended');
    }
    if (open.state === 'open') await this.#untilWritten(open);
    open.state = 'committing';
    try {
      if (open.hasBegun) this.#identity = await this.#calls.end(this.#identity as ProducerIdentity, true);
    } catch (error) {
      if (error instanceof UnknownTransactionEndError) {
        open.state = 'unsure';
        this.#isReady = false;
        this.#waiters.settle();
      } else this.#end(error as KafkaError);
      throw error;
    }
    this.#isReady = true;
    this.#finish(open);
  }

  async #untilWritten(open: OpenTransaction): Promise<void> {
    open.state = 'committing';
    await Promise.race([Promise.all([this.#host.flush(), ...open.offsets]), open.failed]).catch(() => {});
    if (this.#fatal !== undefined) throw this.#fatal;
    if (open.failure === undefined) return;
    open.state = 'open';
    throw abortable(open.failure);
  }

  /** Resolves when it is certain that no consumer with `read_committed` will see a record of the transaction. */
  async abort(owned: OpenTransaction | undefined): Promise<void> {
    const open = this.#current(owned);
    if (open.state === 'unsure') {
      const message = 'no coordinator has confirmed whether the transaction is committed, so it cannot be aborted';
      throw new UnknownTransactionEndError(message);
    }
    if (open.state !== 'open') throw new IllegalStateError('the transaction is already being ended');
    open.state = 'aborting';
    const aborted = new TransactionAbortedError('the transaction was aborted');
    open.fail(aborted);
    this.#host.abandon(aborted);
    try {
      if (open.hasBegun) this.#identity = await this.#calls.end(this.#identity as ProducerIdentity, false);
      this.#finish(open);
    } catch (error) {
      // The next transaction must first determine the outcome of this transaction.
      this.#isReady = false;
      if (error instanceof TimeoutError) this.#finish(open);
      else this.#end(error as KafkaError);
      throw error;
    }
  }

  /** Whether records can still be added. */
  isActive(open: OpenTransaction): boolean {
    return open === this.#open && open.state === 'open';
  }

  /**
   * Prevents further transactions. Waits up to `timeoutMs` for a transaction that belongs to a `Transaction` object to
   * end, and aborts any other transaction. The signal ends the wait earlier.
   */
  async close(timeoutMs: number, signal: AbortSignal): Promise<void> {
    this.#isClosing = true;
    this.#waiters.settle();
    const deadlineMs = this.#cluster.nowMs() + timeoutMs;
    const hasEnded = (): true | undefined => (this.#isIdle ? true : undefined);
    const timeoutError = (): KafkaError => new TimeoutError('the transaction has not ended in time');
    const mayWait = this.#open?.isOwned || this.#open?.state !== 'open';
    if (mayWait) await this.#waiters.waitUntil(hasEnded, { deadlineMs, timeoutError, signal }).catch(() => {});
    if (this.#open?.state === 'open') {
      const ended = this.abort(this.#open).catch((err: unknown) => {
        this.#cluster.logger.warn({ err }, 'the open transaction was not aborted; the brokers will abort it');
      });
      await this.#waiters.waitUntil(hasEnded, { deadlineMs, timeoutError, signal }).catch(() => {});
      if (this.#isIdle) await ended;
    }
    await untilAborted(this.#calls.close(), signal).catch(() => {});
  }

  get #isIdle(): boolean {
    return this.#open === undefined || this.#open.state === 'unsure';
  }

  #current(owned: OpenTransaction | undefined): OpenTransaction {
    if (this.#fatal !== undefined) throw this.#fatal;
    const open = this.#open;
    if (owned !== undefined) {
      if (owned === open) return open;
      throw new IllegalStateError('the transaction has ended');
    }
    if (open === undefined) {
      throw new IllegalStateError('no transaction is open: call beginTransaction first, or producer.transaction');
    }
    if (!open.isOwned) return open;
    throw new IllegalStateError('the open transaction belongs to producer.transaction: use the object that it returns');
  }

  #onWriteFailed(open: OpenTransaction, error: KafkaError): void {
    if (open !== this.#open || open.state === 'aborting') return;
    // No further record is sent, so an application that awaits them before it aborts would wait for their timeouts.
    if (open.failure === undefined) {
      this.#cluster.runtime.timers.nextTurn(() => this.isActive(open) && this.#host.abandon(abortable(error)));
    }
    open.fail(error);
    if (isFatalWrite(error)) this.#end(fatalAtCoordinator(error, this.#config));
  }

  #finish(open: OpenTransaction): void {
    open.state = 'ended';
    if (this.#open === open) this.#open = undefined;
    this.#waiters.settle();
  }

  /** Stops the producer with a fatal error. */
  #end(error: KafkaError): void {
    if (this.#fatal !== undefined) return;
    this.#fatal = error;
    this.#cluster.logger.warn({ err: error }, 'fatal error, the producer cannot begin another transaction');
    const open = this.#open;
    open?.fail(error);
    this.#host.abandon(error);
    if (open !== undefined) this.#finish(open);
  }
}

function abortable(cause: KafkaError): KafkaError {
  if (cause instanceof TransactionAbortedError) return cause;
  const { topic, partition, message } = cause;
  const context = { topic, partition, outcome: 'definite', cause } as const;
  return new TransactionAbortableError(`the transaction cannot be committed: ${message}`, context);
}

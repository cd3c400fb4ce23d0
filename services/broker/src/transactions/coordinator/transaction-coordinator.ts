import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import {
  type Clock,
  type Deadlines,
  longWorkOf,
  type Steps,
  type Timer,
  type Timers,
  type TurnEnd,
  within,
} from '@naru/runtime';
import type { MemoryBudget } from '../../memory/budget.ts';
import { topicById } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { ProducerIdsUnavailableError } from '../../metadata/producer-ids.ts';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { ShardConfirmation } from '../../state-topics/shard-confirmation.ts';
import { Shards } from '../../state-topics/shards.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import { type AddPartitions, addPartitions, isInTransaction } from '../core/add-partitions.ts';
import type { Decision, Refused } from '../core/decision.ts';
import { completed, type EndTransaction, endTransaction } from '../core/end-transaction.ts';
import { fencing } from '../core/fencing.ts';
import { type InitProducer, initProducer } from '../core/init-producer.ts';
import { checkTimeout } from '../core/timeout.ts';
import { isPrepared, type Producer, type Transaction, type TransactionTopic } from '../core/transaction.ts';
import type { Sender } from './connection-fence.ts';
import { PartitionAdditions } from './partition-additions.ts';
import { TransactionShard } from './transaction-shard.ts';
import { transactionsTopic } from './transactions-topic.ts';

export interface TransactionSettings {
  /** `transaction.max.timeout.ms`. */
  readonly timeoutMsMax: number;
  /** `transactional.id.expiration.ms`. */
  readonly expirationMs: number;
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms`. */
  readonly timeoutCheckMs: number;
}

/** A decided transaction whose markers must be written to its partitions. */
export interface PreparedTransaction {
  readonly transactionalId: string;
  readonly transaction: Transaction;
  /** The leader epoch of the coordinator. Partitions reject markers from an earlier epoch. */
  readonly coordinatorEpoch: number;
}

export interface TransactionCoordinatorOptions {
  readonly brokerId: number;
  readonly replicas: ReplicaManager;
  readonly leaders: LeaderConfirmation;
  readonly memory: MemoryBudget;
  readonly publisher: MetadataPublisher;
  readonly settings: TransactionSettings;
  readonly clock: Clock;
  /** The time that a second clock has reached. Transactional ids expire by it. */
  readonly agreedMs?: () => number;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly logger: Logger;
  readonly newProducerId: () => Promise<number>;
  /** Resolves when every partition has its marker. Rejects when `signal` aborts. */
  readonly writeMarkers: (prepared: PreparedTransaction, signal: AbortSignal) => Promise<void>;
}

/**
 * How long a request waits for the markers of the previous transaction, or for a new coordinator to load. KafkaJS
 * abandons a transaction at the first error, and other clients back off before they retry.
 */
const waitMsMax = 1_000;
/** A state record that is not replicated within this time is reported as having an unknown outcome. */
const writeTimeoutMs = 5_000;
/**
 * The completion record only saves the next coordinator from writing the markers again. If a new transaction begins
 * within this time, its first record implies the completion, and it need not wait for a separate record.
 */
const completeDelayMs = 200;
/** The next expired ids are removed when these are, so that a mass expiry does not delay other writes. */
const expiriesPerWrite = 200;

const errorOf: Readonly<Record<Exclude<WriteOutcome, 'committed'>, KafkaErrorName>> = {
  'not-available': 'COORDINATOR_NOT_AVAILABLE',
  'not-coordinator': 'NOT_COORDINATOR',
  // The set of partitions exceeds max.message.bytes.
  'too-large': 'INVALID_REQUEST',
};

/** No new ids can be allocated while the cluster's coordinators are unavailable. The client retries. */
function whenUnavailable(error: unknown): undefined {
  if (!(error instanceof ProducerIdsUnavailableError)) throw error;
}

/**
 * Coordinates the transactions whose partition of `__transaction_state` this broker leads. The functions in `core/`
 * make the decisions. This class writes the resulting state and responds when it is replicated.
 */
export class TransactionCoordinator {
  readonly #options: TransactionCoordinatorOptions;
  readonly #shards: Shards<TransactionShard>;
  readonly #additions: PartitionAdditions;
  readonly #closing = new Map<TransactionShard, AbortController>();
  /** Decided transactions whose markers are being written or have been written. */
  readonly #completing = new WeakSet<Transaction>();
  #timer: Timer | undefined;
  #isExpiring = false;
  #isClosed = false;

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options;
    this.#additions = new PartitionAdditions(options.turnEnd);
    this.#shards = new Shards({ ...options, topic: transactionsTopic, open: (partition) => this.#open(partition) });
    this.#scheduleTimeoutCheck();
  }

  get shards(): readonly TransactionShard[] {
    return this.#shards.active;
  }

  get confirmation(): ShardConfirmation {
    return this.#shards.confirmation;
  }

  get allShards(): Iterable<TransactionShard> {
    return this.#shards.all;
  }

  get isLoading(): boolean {
    return this.#shards.isLoading;
  }

  #open(partition: Partition): TransactionShard {
    return new TransactionShard({
      ...this.#options,
      partition,
      hasReturned: this.#shards.hasLedBefore(partition),
      writeTimeoutMs,
      onActive: (shard) => {
        this.#closing.set(shard, new AbortController());
        for (const id of shard.transactions.open)
          void this.#resume(shard, id, shard.transactions.get(id) as Transaction);
      },
      onChanged: (shard, id, transaction) => {
        if (transaction !== null) this.#continue(shard, id, transaction);
      },
      onClosed: (shard) => {
        this.#closing.get(shard)?.abort();
        this.#closing.delete(shard);
        this.#shards.closed(shard);
      },
    });
  }

  // Requests.

  async initProducer(transactionalId: string, request: InitProducer): Promise<Producer | Refused> {
    const { timeoutMs } = request;
    if (timeoutMs <= 0 || timeoutMs > this.#options.settings.timeoutMsMax) {
      return { error: 'INVALID_TRANSACTION_TIMEOUT' };
    }
    return this.#decide(transactionalId, (current, newProducerId) =>
      initProducer(current, request, this.#nowMs, newProducerId),
    );
  }

  /** `sender` is set if the client itself registers the partitions, as in Kafka's first transaction protocol. */
  async addPartitions(transactionalId: string, request: AddPartitions, sender?: Sender): Promise<true | Refused> {
    if (!this.#knows(request.topics)) return { error: 'UNKNOWN_TOPIC_OR_PARTITION' };
    if (sender !== undefined) {
      return this.#decide(transactionalId, (current) => addPartitions(current, request, this.#nowMs), sender);
    }
    return this.#additions.add(transactionalId, request, (topics, decided) => {
      return this.#decide(transactionalId, (current) => {
        const decision = addPartitions(current, { ...request, topics: topics() }, this.#nowMs);
        if (decision.kind !== 'wait') decided();
        return decision;
      });
    });
  }

  /**
   * Another broker may name a topic that is not in this broker's metadata yet, in which case this broker could not find
   * the leaders.
   */
  #knows(topics: readonly TransactionTopic[]): boolean {
    const { image } = this.#options.publisher;
    return topics.every(({ id, partitions }) => {
      const known = topicById(image, id)?.partitions.length ?? 0;
      return partitions.every((partition) => partition < known);
    });
  }

  /** Returns the producer id and epoch for the next transaction. */
  endTransaction(transactionalId: string, request: EndTransaction, sender?: Sender): Promise<Producer | Refused> {
    const decide = (current: Transaction | undefined, newProducerId: number | undefined): Decision<Producer> =>
      endTransaction(current, request, this.#nowMs, newProducerId);
    return this.#decide(transactionalId, decide, sender);
  }

  /**
   * Checks whether a leader may append records of a transaction. An in-flight state record does not matter, because all
   * partitions that were registered before it receive their markers.
   */
  async verify(
    transactionalId: string,
    producer: Producer,
    topics: readonly TransactionTopic[],
  ): Promise<KafkaErrorName | undefined> {
    const found = await this.#shards.findLoaded(transactionalId, waitMsMax);
    if (!found.ok) return found.error;
    return isInTransaction(found.shard.stateOf(transactionalId, this.#nowMs), { producer, topics });
  }

  describe(transactionalId: string): Transaction | Refused {
    const found = this.#shards.find(transactionalId);
    if (!found.ok) return found;
    return found.shard.stateOf(transactionalId, this.#nowMs) ?? { error: 'TRANSACTIONAL_ID_NOT_FOUND' };
  }

  /** Visits all transactional ids of this broker, each with the state that `describe` returns. */
  async each(visit: (transactionalId: string, transaction: Transaction) => void): Promise<void> {
    const nowMs = this.#nowMs;
    for (const shard of this.shards) {
      // An id that changes moves to the end of its map, where the walk would meet it again.
      await longWorkOf(this.#options).each([...shard.transactions.keys()], (id) => {
        const transaction = shard.stateOf(id, nowMs);
        if (transaction !== undefined) visit(id, transaction);
      });
    }
  }

  async #decide<Answer>(
    transactionalId: string,
    decide: (current: Transaction | undefined, newProducerId: number | undefined) => Decision<Answer>,
    sender?: Sender,
  ): Promise<Answer | Refused> {
    const { clock, newProducerId } = this.#options;
    const untilMs = clock.monotonicMs() + waitMsMax;
    let producerId: number | undefined;
    for (;;) {
      const leftMs = untilMs - clock.monotonicMs();
      const found = await this.#shards.findLoaded(transactionalId, leftMs);
      if (!found.ok) return found;
      const { shard } = found;
      const current = shard.stateOf(transactionalId, this.#nowMs);
      // Checked after each wait, because the client may have timed out and retried the request.
      if (sender !== undefined && fencing(current, sender.producer) === undefined) {
        shard.connections.check(transactionalId, sender);
      }
      const decision = shard.isChanging(transactionalId) ? 'changing' : decide(current, producerId);
      if (decision === 'changing' || decision.kind === 'wait') {
        if (leftMs <= 0) return { error: 'CONCURRENT_TRANSACTIONS' };
        await shard.nextState(transactionalId, leftMs);
      } else if (decision.kind === 'answer') {
        return decision.answer;
      } else if (decision.kind === 'take-producer-id') {
        producerId = await within({ runtime: this.#options }, writeTimeoutMs, newProducerId().catch(whenUnavailable));
        if (producerId === undefined) return { error: 'COORDINATOR_NOT_AVAILABLE' };
      } else {
        const outcome = await shard.write(transactionalId, decision.next);
        if (outcome !== 'committed') return { error: errorOf[outcome] };
        if (decision.answer !== undefined) return decision.answer;
      }
    }
  }

  get #nowMs(): number {
    return this.#options.clock.wallMs();
  }

  // Background work.

  /**
   * Completes a transaction that an earlier coordinator decided (row 44). The state is replicated again before any
   * marker is sent. Until a record of this leader epoch is committed, a replica with a longer log of the previous epoch
   * can still be elected, and that log may say that the transaction is complete. A delayed marker of this coordinator
   * would then end the next transaction of the producer.
   */
  async #resume(shard: TransactionShard, transactionalId: string, loaded: Transaction): Promise<void> {
    if (!isPrepared(loaded.ending ?? loaded)) return;
    await this.#replace(shard, transactionalId, loaded, () => ({ ...loaded }));
  }

  /**
   * The first replicated record that contains a decision starts its markers. After a failover, that can be the record
   * which begins the producer's next transaction (row 45).
   */
  #continue(shard: TransactionShard, transactionalId: string, replicated: Transaction): void {
    const transaction = replicated.ending ?? replicated;
    const signal = this.#closing.get(shard)?.signal;
    if (!isPrepared(transaction) || signal === undefined || this.#completing.has(transaction)) return;
    this.#completing.add(transaction);
    this.#complete(shard, { transactionalId, transaction, coordinatorEpoch: shard.leaderEpoch }, signal).catch(
      (error: unknown) => {
        if (signal.aborted) return;
        this.#options.logger.error({ err: error, transactionalId }, 'could not complete a transaction');
      },
    );
  }

  async #complete(shard: TransactionShard, prepared: PreparedTransaction, signal: AbortSignal): Promise<void> {
    const { transactionalId, transaction } = prepared;
    await this.#options.writeMarkers(prepared, signal);
    shard.markersWritten(transactionalId, transaction);
    if (shard.transactions.get(transactionalId) !== transaction) return;
    await shard.nextState(transactionalId, completeDelayMs);
    await this.#replace(shard, transactionalId, transaction, () => completed(transaction, this.#nowMs));
  }

  /** Retries until a replicated record has replaced `current`, because writes fail below `min.insync.replicas`. */
  async #replace(shard: TransactionShard, id: string, current: Transaction, next: () => Transaction): Promise<void> {
    while (shard.isActive && shard.transactions.get(id) === current) {
      const isWritten = !shard.isChanging(id) && (await shard.write(id, next())) === 'committed';
      if (!isWritten) await shard.nextState(id, waitMsMax);
    }
  }

  #scheduleTimeoutCheck(): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.timers.after(this.#options.settings.timeoutCheckMs, async () => {
      if (!this.#isExpiring) void this.#expireIds();
      for (const shard of this.shards) {
        await longWorkOf(this.#options).each([...shard.transactions.open], (id) => this.#abortIfLate(shard, id));
      }
      this.#scheduleTimeoutCheck();
    });
  }

  #abortIfLate(shard: TransactionShard, transactionalId: string): void {
    const transaction = shard.stateOf(transactionalId, this.#nowMs);
    if (transaction === undefined || !shard.isActive || shard.isChanging(transactionalId)) return;
    const action = checkTimeout(transaction, this.#nowMs, Number.POSITIVE_INFINITY, shard.openMs(transactionalId));
    if (action.kind !== 'abort') return;
    const { startedMs, timeoutMs } = transaction;
    this.#options.logger.warn({ transactionalId, startedMs, timeoutMs }, 'aborting a timed-out transaction');
    void shard.write(transactionalId, action.next);
  }

  async #expireIds(): Promise<void> {
    this.#isExpiring = true;
    let count = 0;
    for (const shard of this.shards) {
      for (let removed = expiriesPerWrite; removed === expiriesPerWrite; count += removed) {
        const outcomes = await Promise.all(await longWorkOf(this.#options).run(this.#removeOldest(shard)));
        removed = outcomes.filter((outcome) => outcome === 'committed').length;
      }
    }
    if (count > 0) this.#options.logger.info({ count }, 'removed expired transactional ids');
    this.#isExpiring = false;
  }

  *#removeOldest(shard: TransactionShard): Steps<Promise<WriteOutcome>[]> {
    const { settings, logger, agreedMs } = this.#options;
    const nowMs = agreedMs?.() ?? this.#nowMs;
    const writes: Promise<WriteOutcome>[] = [];
    for (const [transactionalId, transaction] of shard.transactions) {
      // An id that was stamped by a clock far ahead must not hold back those behind it.
      const isInFuture = transaction.updatedMs > this.#nowMs + settings.timeoutCheckMs;
      if (!shard.transactions.open.has(transactionalId) && !shard.isChanging(transactionalId) && !isInFuture) {
        if (checkTimeout(transaction, nowMs, settings.expirationMs).kind !== 'expire') break;
        logger.debug({ transactionalId }, 'removing an expired transactional id');
        if (writes.push(shard.write(transactionalId, null)) === expiriesPerWrite) break;
      }
      yield;
    }
    return writes;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#shards.close();
  }
}

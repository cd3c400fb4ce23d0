import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { type DecodeBudget, isTransactional } from '@naru/record';
import type { broker } from '@naru/rpc';
import type { Clock, Deadlines, Timers } from '@naru/runtime';
import { isInternalTopic } from '../../controller/core/topic-name.ts';
import type { VerificationGuard } from '../../log/transactions/verifications.ts';
import type { LaterWork } from '../../observability/traffic/request-metrics.ts';
import { codeOf, type Outcome } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { AppendOutcome } from '../../replication/partition-outcomes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';
import { Access } from '../authorization/access.ts';
import { type Need, need } from '../authorization/needs.ts';
import type { Turns } from '../limits/turns.ts';
import { GatheredAppends } from './gathered-appends.ts';
import { HeldRecords } from './held-records.ts';
import { PacedChecks } from './paced-checks.ts';
import { answerOf, PendingProduce, type Produced } from './pending-produce.ts';
import { checkRecords, type DecodeLimits, decodeBudgetOf } from './record-checks.ts';
import { type ProducedTransaction, type TransactionalAppend, TransactionStarts } from './transaction-starts.ts';
import { type HoldableAppend, UnknownProducers } from './unknown-producers.ts';

/** Values of acks in a request. */
const acksAll = -1;
const acksLeader = 1;
const acksNone = 0;

/** The partitions of a request with more than this many are appended over several turns of the event loop. */
const partitionsPerTurn = 500;
/** The work for one of them, as decoded bytes. */
const partitionWorkBytes = 4_096;

const writeTopic = need('write', 'topic');
export const writeTransaction: Need = { ...need('write', 'transactional-id'), when: 'with a transactional id' };

/** Checked when the records are appended: until then, the rights can be removed. */
export const produceNeeds = [writeTopic, writeTransaction];

export interface ProduceHandlerOptions {
  readonly authorizer: Authorizer;
  readonly replicas: ReplicaManager;
  readonly deadlines: Deadlines;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly timers: Timers;
  readonly turns: Turns;
  readonly decodeLimits: DecodeLimits;
  readonly transactions: Pick<TransactionLinks, 'join'>;
}

/** What differs between the clients of the two protocols. */
export interface ProducingClient {
  readonly isOfKafka: boolean;
  /** It registers the partitions of a transaction itself, as in Kafka's first transaction protocol. */
  readonly registersPartitions: boolean;
}

const ownClient: ProducingClient = { isOfKafka: false, registersPartitions: false };

/**
 * Produce: appends complete batches, all or none of a partition's, and answers when they are acknowledged as requested.
 *
 * Requests are appended in the order of their calls; those that arrive together are appended together
 * (`GatheredAppends`). Length, magic, CRC and header of the batches are checked. The records are decoded only if the
 * topic requires it (`record-checks.ts`), within a budget for the request and over several turns (`PacedChecks`).
 * The log stores the bytes of the request.
 *
 * - acks=0 and acks=1: answers after the leader's append. With acks=0 the fronts send no response, and end the
 *   connection or stream after a refusal (`endOnRefusal`). acks=all: answers when the high watermark has passed the
 *   last record.
 * - NOT_ENOUGH_REPLICAS: nothing was appended. NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT: the records were
 *   appended, and may be kept (row 55).
 * - Duplicate batches of an idempotent producer are not appended again. The response contains the offsets of the first
 *   append (KIP-98, rows 39-42): base_offset and, because other batches may be between them, batch_base_offsets. If
 *   the offset of the first one is no longer known, it is DUPLICATE_SEQUENCE_NUMBER, which is a success.
 * - If a producer continues a sequence that the log does not know, it is refused with UNKNOWN_PRODUCER_ID and starts a
 *   new epoch (row 40). Clients of Kafka's protocol may be unable to do that, so their batches are finally accepted
 *   (`UnknownProducers`). A transaction with an epoch of its own begins at 0, so there they are refused.
 * - Records for a partition whose leader this broker is about to become wait for that (`HeldRecords`).
 * - The first records of a transaction wait until its coordinator knows the partition (`TransactionStarts`).
 * - An error of one partition does not affect the others.
 */
export class ProduceHandler {
  readonly #options: ProduceHandlerOptions;
  readonly #replicas: ReplicaManager;
  readonly #held: HeldRecords;
  readonly #unknownProducers: UnknownProducers;
  readonly #checks: PacedChecks;
  readonly #gathered: GatheredAppends;
  readonly #starts: TransactionStarts;

  constructor(options: ProduceHandlerOptions) {
    this.#options = options;
    this.#replicas = options.replicas;
    this.#unknownProducers = new UnknownProducers(options.deadlines);
    this.#held = new HeldRecords(options.replicas);
    this.#checks = new PacedChecks(options.turns);
    const { clock, timers } = options;
    const nextTurn = (run: () => void): void => void timers.after(0, run);
    this.#gathered = new GatheredAppends(() => clock.monotonicMs(), nextTurn);
    this.#starts = new TransactionStarts(options.transactions);
  }

  /** Calls `done` once, possibly before this returns, also with acks=0. */
  handle(request: broker.ProduceRequest, caller: Caller, done: Produced, client = ownClient): void {
    const { acks } = request;
    if (acks !== acksAll && acks !== acksLeader && acks !== acksNone) {
      const partitions = request.partitions.map((asked) => answerOf(asked, codeOf['invalid-required-acks']));
      done({ correlationId: request.correlationId, partitions, requestBytesMax: undefined });
      return;
    }
    // A client without responses cannot retry, so its records may wait longer for a leader.
    const isUnanswered = acks === acksNone;
    const pending = new PendingProduce(request, this.#options, done);
    const parts = {
      authorizer: this.#options.authorizer,
      caller,
      requiresAll: acks === acksAll,
      isKafkaClient: client.isOfKafka,
      transaction: { transactionalId: request.transactionalId, isRegistered: client.registersPartitions },
      pending,
      isLong: request.partitions.length > partitionsPerTurn,
      budget: decodeBudgetOf(request, this.#options.decodeLimits),
      replicas: this.#replicas,
      unknownProducers: this.#unknownProducers,
      starts: this.#starts,
    };
    for (const asked of request.partitions) {
      const append = new PendingAppend(asked, parts);
      const mustWait = this.#held.mustWait(asked, isUnanswered) && append.isAllowed;
      if (mustWait) this.#held.add(asked, () => this.#append(append), isUnanswered);
      else this.#append(append);
    }
    pending.allReserved();
  }

  #append(append: PendingAppend): void {
    if (append.isForbidden()) return;
    const { asked } = append;
    // Brokers read their own state from these topics; records of clients would corrupt it.
    if (isInternalTopic(asked.topic)) {
      const message = `clients cannot produce to ${asked.topic}`;
      append.answer(answerOf(asked, errorCodes.INVALID_TOPIC_EXCEPTION, message));
      return;
    }
    const found = this.#replicas.find(asked.topic, asked.topicId, asked.partition);
    // Only the leader can validate the records.
    if (found.kind !== 'partition') append.refuse(found.kind);
    else if (!found.partition.isLeader) append.refuse('not-leader');
    else this.#checks.add(found.partition, this.#checkAndAppend(append, found.partition));
  }

  *#checkAndAppend(append: PendingAppend, partition: Partition): Generator<number, void> {
    if (append.isOfLongRequest) yield partitionWorkBytes;
    partition.traffic.produceRequests.add();
    const { config } = partition.log;
    const invalid = yield* checkRecords(append.asked, config, this.#options.clock.wallMs(), append.budget);
    if (invalid !== undefined) {
      append.countRefusal(partition);
      append.answer({ ...invalid, logStartOffset: partition.logStartOffset });
    } else if (!partition.isLeader) append.refuse('not-leader');
    else if (!this.#starts.mustWait(partition, append)) this.#gathered.add(partition, append);
  }
}

interface AppendParts {
  readonly authorizer: Authorizer;
  readonly caller: Caller;
  readonly requiresAll: boolean;
  readonly isKafkaClient: boolean;
  readonly transaction: ProducedTransaction;
  readonly pending: PendingProduce;
  readonly isLong: boolean;
  readonly budget: DecodeBudget;
  readonly replicas: ReplicaManager;
  readonly unknownProducers: UnknownProducers;
  readonly starts: TransactionStarts;
}

/** The records of one request for one partition. */
class PendingAppend implements TransactionalAppend, HoldableAppend {
  readonly asked: broker.PartitionRecords;
  /** The records may continue a sequence that the log does not know. */
  #isAccepted = false;
  readonly #parts: AppendParts;
  readonly #place: number;

  constructor(asked: broker.PartitionRecords, parts: AppendParts) {
    this.asked = asked;
    this.#parts = parts;
    this.#place = parts.pending.reserve();
  }

  get isAllowed(): boolean {
    const { authorizer, caller } = this.#parts;
    const { transactionalId } = this.transaction;
    if (transactionalId !== '' && !authorizer.allows(caller, 'write', 'transactional-id', transactionalId))
      return false;
    return authorizer.allows(caller, 'write', 'topic', this.asked.topic);
  }

  isForbidden(): boolean {
    if (this.isAllowed) return false;
    const { authorizer, caller } = this.#parts;
    const resources = { topic: this.asked.topic, 'transactional-id': this.transaction.transactionalId };
    const refusal = new Access(authorizer, caller).refusal(produceNeeds, resources);
    this.answer(answerOf(this.asked, errorCodes[refusal?.error ?? 'TOPIC_AUTHORIZATION_FAILED'], refusal?.message));
    return true;
  }

  get records(): Uint8Array {
    return this.asked.records;
  }

  get isOfLongRequest(): boolean {
    return this.#parts.isLong;
  }

  get budget(): DecodeBudget {
    return this.#parts.budget;
  }

  get requiresAll(): boolean {
    return this.#parts.requiresAll;
  }

  get transaction(): ProducedTransaction {
    return this.#parts.transaction;
  }

  refuseWith(error: KafkaErrorName): void {
    this.answer(answerOf(this.asked, errorCodes[error], kafkaError(errorCodes[error]).message));
  }

  answer(answer: broker.PartitionAppended): void {
    this.#parts.pending.fill(this.#place, answer);
  }

  /**
   * Refuses the records. A leader returns its log start offset: with it, a producer that the leader does not know
   * decides whether it can start a new epoch.
   */
  refuse(outcome: Outcome, leader?: Partition): void {
    const { topic, partition } = this.asked;
    const answer = { ...answerOf(this.asked, codeOf[outcome]), ...this.#parts.replicas.leaderOf(topic, partition) };
    if (leader !== undefined) answer.logStartOffset = leader.logStartOffset;
    this.answer(answer);
  }

  countRefusal({ traffic }: Partition): void {
    traffic.failedProduceRequests.add();
    traffic.bytesRejected.add(this.records.length);
  }

  resume(partition: Partition, isAccepted: boolean): void {
    if (this.isForbidden()) return;
    const hasOwnEpoch = isTransactional(this.records) && !this.transaction.isRegistered;
    if (isAccepted && hasOwnEpoch) {
      this.countRefusal(partition);
      this.refuse('out-of-order-sequence', partition);
      return;
    }
    this.#isAccepted = isAccepted;
    if (!this.#parts.starts.mustWait(partition, this)) this.appendTo(partition);
  }

  appendTo(partition: Partition, guard?: VerificationGuard): void {
    if (this.#isAccepted && partition.isLeader) partition.log.producers.acceptUnknown(this.records);
    this.settle(partition.append(this.records, this.requiresAll, guard), partition);
  }

  settle(outcome: AppendOutcome, partition: Partition, work?: LaterWork): void {
    const { isKafkaClient, pending, requiresAll, unknownProducers } = this.#parts;
    if (work !== undefined) pending.worked(work);
    if (outcome.kind === 'storage-failed') {
      this.countRefusal(partition);
      const answer = answerOf(this.asked, codeOf['storage-failed'], outcome.error.message);
      this.answer({ ...answer, logStartOffset: partition.logStartOffset });
    } else if (outcome.kind === 'unknown-producer-id' && isKafkaClient && unknownProducers.hold(this, partition)) {
      // `UnknownProducers` settles it later.
    } else if (outcome.kind !== 'appended') {
      if (outcome.kind !== 'not-leader') this.countRefusal(partition);
      this.refuse(outcome.kind, outcome.kind === 'not-leader' ? undefined : partition);
    } else {
      const answer = answerOf(this.asked, outcome.baseOffset < 0 ? codeOf['duplicate-sequence'] : errorCodes.NONE);
      answer.baseOffset = outcome.baseOffset;
      answer.logAppendTimeMs = outcome.logAppendTimeMs;
      answer.logStartOffset = outcome.logStartOffset;
      answer.batchBaseOffsets = outcome.batchBaseOffsets as number[];
      if (requiresAll) pending.await(partition, outcome.endOffset, answer);
      this.answer(answer);
      unknownProducers.appended(partition);
    }
  }
}

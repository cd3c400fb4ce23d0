import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { batchLayout, isTransactional, readInt64 } from '@naru/record';
import type { broker } from '@naru/rpc';
import { type Clock, WorkerError } from '@naru/runtime';
import { isInternalTopic } from '../../controller/core/topic-name.ts';
import type { VerificationGuard } from '../../log/transactions/verifications.ts';
import type { MemoryBudget } from '../../memory/budget.ts';
import { itemBytes } from '../../memory/sizes.ts';
import { codeOf, type Outcome } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { AppendOutcome } from '../../replication/partition-outcomes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import type { LaterWork } from '../../traffic/request-metrics.ts';
import type { Append, AppendBatcher } from './append-batcher.ts';
import type { BatchChecker } from './batch-checker.ts';
import type { LeadershipQueue } from './leadership-queue.ts';
import { type PendingProduce, partitionResult } from './pending-produce.ts';
import { produceDenial } from './produce-authorization.ts';
import type { Recompressor } from './recompressor.ts';
import { type DecodeBudgets, validateRecords } from './record-validation.ts';
import type { ProducedTransaction, TransactionalAppend, TransactionVerifier } from './transaction-verifier.ts';
import type { UnknownProducerAppend, UnknownProducers } from './unknown-producers.ts';
import type { CheckStep, ValidationQueue } from './validation-queue.ts';

/** The estimated work for each partition of a request with many partitions, in decoded bytes. */
const partitionWorkBytes = 4_096;

/** Shared by all produce requests. */
export interface ProduceServices {
  readonly authorizer: Authorizer;
  readonly replicas: ReplicaManager;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly memory: MemoryBudget;
  readonly leadership: LeadershipQueue;
  readonly validations: ValidationQueue;
  readonly checker: BatchChecker;
  readonly recompressor: Recompressor | undefined;
  readonly verifier: TransactionVerifier;
  readonly batcher: AppendBatcher;
  readonly unknownProducers: UnknownProducers;
}

/** Shared by the partitions of one request. */
export interface ProduceContext {
  readonly caller: Caller;
  readonly requiresAll: boolean;
  readonly expectsNoResponse: boolean;
  readonly isKafkaClient: boolean;
  readonly transaction: ProducedTransaction;
  readonly response: PendingProduce;
  readonly hasManyPartitions: boolean;
  readonly budgets: DecodeBudgets;
}

/**
 * The records of one request for one partition. They pass through these stages, whose methods follow in this order:
 *
 * 1. Authorize the client.
 * 2. Find the partition. If this broker is about to become its leader, wait for that (`LeadershipQueue`).
 * 3. Validate the records, on a worker thread if that is expensive (`ValidationQueue`, `BatchChecker`). A producer
 *    that is new to the partition also needs room in the budget of memory. The records get the codec of their topic
 *    (`Recompressor`).
 * 4. If the records begin a transaction in the partition, wait for its coordinator (`TransactionVerifier`).
 * 5. Append the records, together with those of other requests (`AppendBatcher`).
 * 6. Report the result. A batch of an unknown producer first waits for its predecessors (`UnknownProducers`), and
 *    acks=all waits for replication (`PendingProduce`).
 *
 * Records that waited for leadership, the coordinator or their predecessors continue in `resume`.
 */
export class PartitionProduce implements Append, TransactionalAppend, UnknownProducerAppend {
  /** Stage 3 may replace them with a corrected copy. */
  records: Uint8Array;
  verifiedGuard: VerificationGuard | undefined;
  beginsSequence = false;
  readonly #requested: broker.PartitionRecords;
  readonly #context: ProduceContext;
  readonly #services: ProduceServices;
  /** Position of the partition in the response. */
  readonly #position: number;
  #hasAwaitedLeadership = false;
  /** By how much the codec of the topic has enlarged the records. */
  #grownBytes = 0;
  /** The partition for which the records were validated. Undefined until stage 3 has succeeded. */
  #validatedFor: Partition | undefined;

  constructor(requested: broker.PartitionRecords, context: ProduceContext, services: ProduceServices) {
    this.records = requested.records;
    this.#requested = requested;
    this.#context = context;
    this.#services = services;
    this.#position = context.response.reserve();
  }

  get requiresAll(): boolean {
    return this.#context.requiresAll;
  }

  get transaction(): ProducedTransaction {
    return this.#context.transaction;
  }

  /** Stage 1. Also called after each wait, during which a permission may have been revoked. */
  resume(): void {
    const { caller, transaction } = this.#context;
    const denial = produceDenial(this.#services.authorizer, caller, this.#requested.topic, transaction.transactionalId);
    if (denial !== undefined) this.fail(denial.error, denial.message);
    else if (this.#validatedFor === undefined) this.#findPartition();
    else this.#verifyTransaction(this.#validatedFor, 'alone');
  }

  /** Stage 2. */
  #findPartition(): void {
    const { leadership, replicas, validations } = this.#services;
    const { expectsNoResponse } = this.#context;
    const { topic, topicId, partition } = this.#requested;
    const found = replicas.find(topic, topicId, partition);
    if (!this.#hasAwaitedLeadership && leadership.shouldWait(this.#requested, found, expectsNoResponse)) {
      this.#hasAwaitedLeadership = true;
      leadership.add(this.#requested, this, expectsNoResponse);
      return;
    }
    // Brokers read their own state from these topics, and records from clients would corrupt it.
    if (isInternalTopic(topic)) {
      this.fail('INVALID_TOPIC_EXCEPTION', `clients cannot produce to ${topic}`);
      return;
    }
    if (found.kind !== 'partition') this.#reject(found.kind);
    else if (!found.partition.isLeader) this.#reject('not-leader');
    else validations.add(found.partition, this.#validate(found.partition));
  }

  /** Stage 3. */
  *#validate(partition: Partition): Generator<CheckStep, void> {
    const { hasManyPartitions, budgets } = this.#context;
    if (hasManyPartitions) yield partitionWorkBytes;
    partition.traffic.produceRequests.add();
    const nowMs = this.#services.clock.wallMs();
    let result: broker.PartitionAppended | Uint8Array;
    try {
      result = yield* validateRecords(this.#requested, partition.log.config, nowMs, budgets, this.#services.checker);
    } catch (error) {
      if (!(error instanceof WorkerError)) throw error;
      // Nothing was appended, and producers retry after this error.
      result = partitionResult(this.#requested, errorCodes.REQUEST_TIMED_OUT, error.message);
    }
    const { recompressor } = this.#services;
    if (partition.log.config['compression.type'] !== 'producer' && recompressor && !('errorCode' in result)) {
      const recompressed = yield* recompressor.apply(partition.log, result, budgets.times);
      result = recompressed.records;
      this.#grownBytes = recompressed.grownBytes;
    }
    if ('errorCode' in result) this.#respondRejected(result, partition);
    else if (!partition.isLeader) this.#reject('not-leader');
    else if (this.#admitProducer(partition)) {
      this.records = result;
      this.#validatedFor = partition;
      this.#verifyTransaction(partition, 'batched');
    }
  }

  #admitProducer(partition: Partition): boolean {
    const producerId = readInt64(this.records, batchLayout.producerId);
    if (producerId < 0 || partition.log.producers.knows(producerId)) return true;
    const growth = { resource: partition.topic, partition, bytes: { producers: itemBytes.producer } };
    const reason = this.#services.memory.admit(this.#context.caller, growth);
    // All producers retry after this error, and know that nothing was appended.
    if (reason)
      this.#respondRejected(partitionResult(this.#requested, errorCodes.NOT_ENOUGH_REPLICAS, reason), partition);
    return reason === undefined;
  }

  /** Stage 4. */
  #verifyTransaction(partition: Partition, mode: AppendMode): void {
    // A transaction with an epoch of its own always begins at sequence 0.
    if (this.beginsSequence && isTransactional(this.records) && !this.transaction.isRegistered) {
      this.#reject('out-of-order-sequence', partition);
      return;
    }
    const verified = this.verifiedGuard;
    this.verifiedGuard = undefined;
    // If the coordinator waited for the previous transaction to end, that marker has invalidated the verified guard.
    const guard = partition.prepareVerification(this.records);
    if (guard !== undefined && guard !== verified) this.#services.verifier.add(partition, this, guard);
    else this.#append(partition, mode, guard);
  }

  /** Stage 5. */
  #append(partition: Partition, mode: AppendMode, guard: VerificationGuard | undefined): void {
    if (mode === 'batched') {
      this.#services.batcher.add(partition, this);
      return;
    }
    if (this.beginsSequence && partition.isLeader) partition.log.producers.acceptUnknown(this.records);
    this.settle(partition.append(this.records, this.requiresAll, guard), partition);
  }

  /** Stage 6. */
  settle(outcome: AppendOutcome, partition: Partition, work?: LaterWork): void {
    const { isKafkaClient, response, requiresAll } = this.#context;
    const { unknownProducers } = this.#services;
    if (work !== undefined) response.addWork(work);
    if (outcome.kind === 'appended') {
      const errorCode = outcome.baseOffset < 0 ? codeOf['duplicate-sequence'] : errorCodes.NONE;
      const result = partitionResult(this.#requested, errorCode);
      result.baseOffset = outcome.baseOffset;
      result.logAppendTimeMs = outcome.logAppendTimeMs;
      result.logStartOffset = outcome.logStartOffset;
      result.batchBaseOffsets = outcome.batchBaseOffsets as number[];
      const isIdempotent = readInt64(this.records, batchLayout.producerId) >= 0;
      if (requiresAll) response.awaitReplication(partition, outcome.endOffset, result, isIdempotent);
      this.#respond(result);
      unknownProducers.appended(partition);
    } else if (outcome.kind === 'unknown-producer-id' && isKafkaClient && unknownProducers.hasRoomFor(this)) {
      unknownProducers.add(partition, this);
    } else if (outcome.kind === 'storage-failed') {
      this.#respondRejected(partitionResult(this.#requested, codeOf[outcome.kind], outcome.error.message), partition);
    } else this.#reject(outcome.kind, outcome.kind === 'not-leader' ? undefined : partition);
  }

  fail(error: KafkaErrorName, message: string = kafkaError(errorCodes[error]).message): void {
    this.#respond(partitionResult(this.#requested, errorCodes[error], message));
  }

  #respond(result: broker.PartitionAppended): void {
    this.#services.recompressor?.release(this.#grownBytes);
    this.#context.response.fill(this.#position, result);
  }

  /** Responds with an error and the current leader. `leader` is the local partition if this broker leads it. */
  #reject(outcome: Outcome, leader?: Partition): void {
    const currentLeader = this.#services.replicas.leaderOf(this.#requested.topic, this.#requested.partition);
    const result = { ...partitionResult(this.#requested, codeOf[outcome]), ...currentLeader };
    if (leader === undefined) this.#respond(result);
    else this.#respondRejected(result, leader);
  }

  /** An unknown producer uses the log start offset in the result to decide whether it can start a new epoch. */
  #respondRejected(result: broker.PartitionAppended, { traffic, logStartOffset }: Partition): void {
    traffic.failedProduceRequests.add();
    traffic.bytesRejected.add(this.records.length);
    this.#respond({ ...result, logStartOffset });
  }
}

/**
 * Records that resume after validation are appended alone and immediately, before the state of their producer can
 * change.
 */
type AppendMode = 'batched' | 'alone';

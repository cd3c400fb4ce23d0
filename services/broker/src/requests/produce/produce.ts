import type { broker } from '@naru/rpc';
import type { Clock, Deadlines, Timers, TurnScheduler, Workers } from '@naru/runtime';
import type { MemoryBudget } from '../../memory/budget.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';
import { AppendBatcher } from './append-batcher.ts';
import { BatchChecker } from './batch-checker.ts';
import { LeadershipQueue } from './leadership-queue.ts';
import { PendingProduce, type Produced, partitionResult } from './pending-produce.ts';
import { PartitionProduce, type ProduceContext, type ProduceServices } from './produce-stages.ts';
import type { Recompressor } from './recompressor.ts';
import { type DecodeLimits, decodeBudgetsOf } from './record-validation.ts';
import { TransactionVerifier } from './transaction-verifier.ts';
import { UnknownProducers } from './unknown-producers.ts';
import { ValidationQueue } from './validation-queue.ts';

/** Values of acks in a request. */
const acksAll = -1;
const acksLeader = 1;
const acksNone = 0;

/** A request with more partitions than this is appended over several turns of the event loop. */
const partitionsPerTurn = 500;

export interface ProduceHandlerOptions {
  readonly authorizer: Authorizer;
  readonly replicas: ReplicaManager;
  readonly deadlines: Deadlines;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly timers: Timers;
  readonly memory: MemoryBudget;
  readonly workers: Workers;
  readonly recompressor?: Recompressor;
  readonly scheduler: TurnScheduler;
  readonly decodeLimits: DecodeLimits;
  readonly transactions: Pick<TransactionLinks, 'join'>;
}

/** The differences between the clients of the two protocols. */
export interface ProducingClient {
  readonly isKafkaClient: boolean;
  /** The client registers the partitions of a transaction itself, as in Kafka's first transaction protocol. */
  readonly registersPartitions: boolean;
}

const grpcClient: ProducingClient = { isKafkaClient: false, registersPartitions: false };

/**
 * Produce: appends complete batches, atomically for each partition, and responds when they are acknowledged as
 * requested. The records of each partition pass through the stages in `produce-stages.ts`. Requests are appended in the
 * order of their arrival, and an error in one partition does not affect the others.
 *
 * - acks=0 and acks=1: the request completes after the leader's append. With acks=0 the listeners send no response, and
 *   close the connection or stream after an error (`closeOnError`). acks=all: the request completes when the high
 *   watermark has passed the last record.
 * - NOT_ENOUGH_REPLICAS: nothing was appended. NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT: the records were
 *   appended, and may be kept (row 55).
 * - Duplicate batches of an idempotent producer are not appended again. The response contains the offsets of the first
 *   append (KIP-98, rows 39-42): base_offset and, because other batches may be between them, batch_base_offsets. If the
 *   offset of the first batch is no longer known, the result is DUPLICATE_SEQUENCE_NUMBER, which is a success.
 * - A producer that continues a sequence unknown to the log receives UNKNOWN_PRODUCER_ID and starts a new epoch (row
 *   40). Kafka clients may be unable to do that, so their batches are eventually accepted (`UnknownProducers`).
 */
export class ProduceHandler {
  readonly #options: ProduceHandlerOptions;
  readonly #services: ProduceServices;

  constructor(options: ProduceHandlerOptions) {
    this.#options = options;
    const { authorizer, replicas, clock, timers } = options;
    const nextTurn = (run: () => void): void => void timers.after(0, run);
    this.#services = {
      authorizer,
      replicas,
      clock,
      memory: options.memory,
      leadership: new LeadershipQueue(replicas),
      validations: new ValidationQueue(options.scheduler),
      checker: new BatchChecker(options.workers),
      recompressor: options.recompressor,
      verifier: new TransactionVerifier(options.transactions),
      batcher: new AppendBatcher(() => clock.monotonicMs(), nextTurn),
      unknownProducers: new UnknownProducers(options.deadlines),
    };
  }

  /** Calls `done` exactly once, even with acks=0, and possibly before this method returns. The records are borrowed. */
  handle(request: broker.ProduceRequest, caller: Caller, done: Produced, client = grpcClient): void {
    const { acks } = request;
    if (acks !== acksAll && acks !== acksLeader && acks !== acksNone) {
      const partitions = request.partitions.map((each) => partitionResult(each, codeOf['invalid-required-acks']));
      done({ correlationId: request.correlationId, partitions, requestBytesMax: undefined });
      return;
    }
    const context: ProduceContext = {
      caller,
      requiresAll: acks === acksAll,
      expectsNoResponse: acks === acksNone,
      isKafkaClient: client.isKafkaClient,
      transaction: { transactionalId: request.transactionalId, isRegistered: client.registersPartitions },
      response: new PendingProduce(request, this.#options, done),
      hasManyPartitions: request.partitions.length > partitionsPerTurn,
      budgets: decodeBudgetsOf(request, this.#options.decodeLimits),
    };
    for (const requested of request.partitions) new PartitionProduce(requested, context, this.#services).resume();
    context.response.allReserved();
  }
}

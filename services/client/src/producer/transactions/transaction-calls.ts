import { setMaxListeners } from 'node:events';
import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, type groups, transactionMethods, type UnaryMethod } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { abortable } from '../../abortable.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ProducerConfig } from '../../config.ts';
import { IllegalStateError, type KafkaError, TimeoutError, UnknownTransactionEndError } from '../../errors.ts';
import { errorFromCode } from '../../errors-from-wire.ts';
import type { ProducerIdentity } from '../partition-sequence.ts';
import { fatalAtCommit, fatalAtCoordinator } from './transaction-errors.ts';

interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string;
}

interface Attempts {
  readonly deadlineMs: number;
  /** Called before a retry. */
  readonly onRetry?: (error: KafkaError) => void;
}

/** Error codes that prove that the request had no effect. */
const withoutEffect: ReadonlySet<number> = new Set([errorCodes.COORDINATOR_LOAD_IN_PROGRESS]);

/**
 * The requests of a transactional producer to its transaction coordinator and to group coordinators. Transient errors
 * are retried for `max.block.ms`.
 */
export class TransactionCalls {
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #coordinator: CoordinatorLink;
  readonly #groups = new Map<string, CoordinatorLink>();
  readonly #closing = new AbortController();

  constructor(cluster: Cluster, config: ProducerConfig) {
    this.#cluster = cluster;
    this.#config = config;
    setMaxListeners(0, this.#closing.signal);
    this.#coordinator = new CoordinatorLink(cluster, { kind: 'transaction', id: config['transactional.id'] });
  }

  /**
   * Returns the id and epoch of the producer. Earlier producers with this transactional id are fenced, and their open
   * transaction is aborted. `current` is the identity that this producer already has, if any.
   */
  async init(current: ProducerIdentity | undefined): Promise<ProducerIdentity> {
    const request = {
      transactionalId: this.#config['transactional.id'],
      transactionTimeoutMs: this.#config['transaction.timeout.ms'],
      current: current && { id: current.producerId, epoch: current.epoch },
    };
    const attempts = { deadlineMs: this.#deadline() };
    const { producerId, producerEpoch } = await this.#ask(brokerMethods.initProducerId, request, attempts);
    return { producerId, epoch: producerEpoch };
  }

  /**
   * Commits or aborts, and returns the producer identity for the next transaction. The epoch belongs to this
   * transaction, so a retried request receives the same response, and a delayed request cannot affect another
   * transaction.
   */
  async end({ producerId, epoch }: ProducerIdentity, committed: boolean): Promise<ProducerIdentity> {
    const transactionalId = this.#config['transactional.id'];
    const request = { transactionalId, producer: { id: producerId, epoch }, committed };
    let mayHaveEnded = false;
    const onRetry = (error: KafkaError): void => {
      mayHaveEnded ||= !withoutEffect.has(error.code);
    };
    try {
      const { next } = await this.#ask(transactionMethods.endTransaction, request, {
        deadlineMs: this.#deadline(),
        onRetry,
      });
      if (next === undefined)
        throw errorFromCode(errorCodes.UNKNOWN_SERVER_ERROR, 'the response contains no producer id');
      return { producerId: next.id, epoch: next.epoch };
    } catch (cause) {
      const error = cause as KafkaError;
      const isClosed = this.#closing.signal.aborted;
      if (!error.retriable && !isClosed) {
        throw committed ? fatalAtCommit(error, this.#config, mayHaveEnded) : fatalAtCoordinator(error, this.#config);
      }
      const limit = isClosed ? 'before the producer was closed' : 'within max.block.ms';
      const isLate = `no coordinator has responded ${limit}: ${error.message}`;
      if (!committed) throw new TimeoutError(`the transaction was not aborted yet; ${isLate}`, { cause: error });
      throw new UnknownTransactionEndError(`it is unknown whether the transaction is committed; ${isLate}`, { cause });
    }
  }

  /** Commits offsets that take effect with the transaction. Throws the first error of a partition. */
  async commitOffsets({ producerId, epoch }: ProducerIdentity, commit: groups.OffsetCommitRequest): Promise<void> {
    const transactionalId = this.#config['transactional.id'];
    const request = { transactionalId, producer: { id: producerId, epoch }, commit };
    let link = this.#groups.get(commit.groupId);
    if (link === undefined) {
      link = new CoordinatorLink(this.#cluster, { kind: 'group', id: commit.groupId });
      this.#groups.set(commit.groupId, link);
    }
    const coordinator = link;
    await this.#repeat('commit of offsets', { deadlineMs: this.#deadline() }, async (timeoutMs) => {
      const options = { timeoutMs, signal: this.#closing.signal };
      const response = await coordinator.call(transactionMethods.commitTransactionOffsets, request, options);
      if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage);
      const rejected = response.offsets.find(({ errorCode }) => errorCode !== 0);
      if (rejected === undefined) return;
      const error = errorFromCode(rejected.errorCode, '', { topic: rejected.topic, partition: rejected.partition });
      if (error.retriable) coordinator.moved();
      throw error;
    });
  }

  async close(): Promise<void> {
    this.#closing.abort(new IllegalStateError('the producer is closed'));
    await Promise.all([this.#coordinator, ...this.#groups.values()].map((link) => link.close()));
  }

  #deadline(): number {
    return this.#cluster.nowMs() + this.#config['max.block.ms'];
  }

  #ask<Request, Response extends ErrorFields>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    attempts: Attempts,
  ): Promise<Response> {
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    return this.#repeat(name, attempts, async (timeoutMs) => {
      const options = { timeoutMs, signal: this.#closing.signal };
      const response = await this.#coordinator.call(method, request, options);
      if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage);
      return response;
    });
  }

  async #repeat<Result>(
    name: string,
    { deadlineMs, onRetry }: Attempts,
    attempt: (timeoutMs: number) => Promise<Result>,
  ): Promise<Result> {
    const { problems, runtime, config } = this.#cluster;
    for (let count = 1; ; count++) {
      try {
        const leftMs = Math.max(1, deadlineMs - this.#cluster.nowMs());
        // The search for the coordinator does not observe the signal.
        const result = await abortable(attempt(Math.min(leftMs, config['request.timeout.ms'])), this.#closing.signal);
        if (count > 1) problems.clear(name);
        return result;
      } catch (cause) {
        const error = cause as KafkaError;
        const pauseMs = this.#cluster.retryPauseMs(count, error);
        if (!error.retriable || this.#cluster.nowMs() + pauseMs >= deadlineMs) {
          problems.clear(name);
          throw error;
        }
        onRetry?.(error);
        problems.report(name, () => `${name} is being retried: ${error.message}`);
        await sleep(runtime.timers, pauseMs, this.#closing.signal);
      }
    }
  }
}

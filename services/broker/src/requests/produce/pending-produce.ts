import type { broker } from '@naru/rpc';
import { type Deadlines, type Expiring, releaseAll, retainAll } from '@naru/runtime';
import type { AckOutcome, AckWaiter } from '../../replication/ack-queue.ts';
import { ackCodeOf, codeOf } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { LaterWork } from '../../traffic/request-metrics.ts';

const noOffset = -1;

/** `work` is the time spent on the appends. */
export type Produced = (response: broker.ProduceResponse, work?: LaterWork) => void;

/** Collects the results of the partitions into the response to a produce request. */
export class PendingProduce implements Expiring {
  readonly #correlationId: number;
  readonly #timeoutMs: number;
  readonly #replicas: ReplicaManager;
  readonly #deadlines: Deadlines;
  readonly #done: Produced;
  readonly #results: broker.PartitionAppended[] = [];
  readonly #acks: PartitionAck[] = [];
  #waitingCount = 0;
  /** Retained until every partition has its result. */
  #records: readonly Uint8Array[];
  #slot: number | undefined;
  #work: LaterWork | undefined;
  /** Partitions without a result, plus one until all partitions were processed. */
  #openCount = 1;
  #positionsCount = 0;

  constructor(
    request: broker.ProduceRequest,
    { replicas, deadlines }: { readonly replicas: ReplicaManager; readonly deadlines: Deadlines },
    done: Produced,
  ) {
    this.#records = request.partitions.map(({ records }) => records);
    retainAll(this.#records);
    this.#correlationId = request.correlationId;
    this.#timeoutMs = request.timeoutMs;
    this.#replicas = replicas;
    this.#deadlines = deadlines;
    this.#done = done;
  }

  /** Reserves the position of a partition in the response; `fill` is called once for it. */
  reserve(): number {
    this.#openCount++;
    return this.#positionsCount++;
  }

  fill(position: number, result: broker.PartitionAppended): void {
    this.#results[position] = result;
    this.#settled();
  }

  /** Called after each append. */
  addWork(work: LaterWork): void {
    const busyMs = work.busyMs + (this.#work?.busyMs ?? 0);
    this.#work = this.#work === undefined ? work : { fromMs: work.fromMs, endMs: work.endMs, busyMs };
  }

  /** The response waits until `result` is acknowledged by the replicas. */
  awaitReplication(
    partition: Partition,
    endOffset: number,
    result: broker.PartitionAppended,
    isIdempotent: boolean,
  ): void {
    const ack = new PartitionAck(this, result, !isIdempotent);
    this.#acks.push(ack);
    this.#waitingCount++;
    partition.awaitReplication(endOffset, ack);
  }

  /** Called when all partitions have reserved their positions. */
  allReserved(): void {
    this.#settled();
  }

  /** The timeout for acknowledgements starts when everything is appended. */
  #settled(): void {
    this.#openCount--;
    if (this.#openCount > 0) return;
    releaseAll(this.#records);
    this.#records = [];
    if (this.#waitingCount === 0) this.#finish();
    else this.#slot = this.#deadlines.set(this, Math.max(0, this.#timeoutMs));
  }

  /** Called once for each `awaitReplication`. */
  waitEnded(result: broker.PartitionAppended, errorCode: number | undefined): void {
    if (errorCode !== undefined) this.#fail(result, errorCode);
    if (--this.#waitingCount === 0 && this.#openCount === 0) this.#finish();
  }

  expired(): void {
    for (const ack of this.#acks) ack.end(codeOf['timed-out']);
  }

  #fail(result: broker.PartitionAppended, errorCode: number): void {
    result.errorCode = errorCode;
    result.baseOffset = noOffset;
    result.batchBaseOffsets = [];
    result.appended = true;
    Object.assign(result, this.#replicas.leaderOf(result.topic, result.partition));
  }

  #finish(): void {
    if (this.#slot !== undefined) this.#deadlines.clear(this, this.#slot);
    this.#done(
      { correlationId: this.#correlationId, partitions: this.#results, requestBytesMax: undefined },
      this.#work,
    );
  }
}

class PartitionAck implements AckWaiter {
  readonly awaitsSuccessor: boolean;
  #pending: PendingProduce | undefined;
  readonly #result: broker.PartitionAppended;

  constructor(pending: PendingProduce, result: broker.PartitionAppended, awaitsSuccessor: boolean) {
    this.awaitsSuccessor = awaitsSuccessor;
    this.#pending = pending;
    this.#result = result;
  }

  acknowledged(outcome: AckOutcome): void {
    this.end(outcome === 'replicated' ? undefined : ackCodeOf[outcome]);
  }

  /** Only the first call counts, because the replicas may still acknowledge after the timeout. */
  end(errorCode: number | undefined): void {
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.waitEnded(this.#result, errorCode);
  }
}

/** A result for a partition without appended records. */
export function partitionResult(
  requested: broker.PartitionRecords,
  errorCode: number,
  errorMessage = '',
): broker.PartitionAppended {
  return {
    topic: requested.topic,
    partition: requested.partition,
    errorCode,
    errorMessage,
    baseOffset: noOffset,
    logAppendTimeMs: -1,
    logStartOffset: noOffset,
    leaderId: -1,
    leaderEpoch: -1,
    batchBaseOffsets: [],
    appended: false,
  };
}

import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerRecord, PolledBatch } from '../consumer-record.ts';
import { CommitFailedError } from '../errors.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { BatchesOptions, LoopOptions } from './consumer-options.ts';
import type { CurrentReader, Loop } from './current-reader.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { PartitionState } from './partition-state.ts';
import { iterationPollMs, type PollLoop } from './poll-loop.ts';
import { refuseReadAhead } from './read-ahead.ts';

export interface LoopParts<K, V> {
  readonly polling: PollLoop<K, V>;
  readonly gate: DeliveryGate<K, V>;
  readonly partitions: AssignedPartitions<K, V>;
  readonly reader: CurrentReader<K, V>;
  readonly acknowledgements: Acknowledgements;
  /** Closing the consumer is the normal end of a loop. */
  readonly isClosed: () => boolean;
  readonly max: number;
}

type Batches<K, V> = AsyncGenerator<PolledBatch<K, V>, void, undefined>;
type Commit = (offsets: readonly OffsetToCommit[]) => Promise<void>;

/** The loop over single records. It is not an async generator, which would cost two more promises per record. */
export class RecordIterator<K, V> implements AsyncIterableIterator<ConsumerRecord<K, V>> {
  readonly #parts: LoopParts<K, V>;
  readonly #loop: Loop;
  readonly #signal: AbortSignal | undefined;
  #hasBegun = false;
  #pending: Promise<IteratorResult<ConsumerRecord<K, V>>> | undefined;

  constructor(parts: LoopParts<K, V>, { signal, repeatUnfinished }: LoopOptions) {
    this.#parts = parts;
    this.#loop = { kind: 'records', repeatUnfinished, isLeft: false };
    this.#signal = signal;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const { reader, polling } = this.#parts;
    reader.rest();
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    try {
      if (!this.#hasBegun && !this.#parts.acknowledgements.isExplicit) refuseReadAhead(RecordIterator.prototype.next);
      this.#hasBegun ||= reader.beginRead(this.#loop);
    } catch (error) {
      return Promise.reject(error);
    }
    // Requesting the next record means that this one is processed.
    if (this.#hasBegun) reader.deliveries[0]?.finish();
    if (this.#signal?.aborted) return Promise.reject(this.#signal.reason);
    const pause = this.#hasBegun ? polling.beforeRecord() : undefined;
    const value = pause === undefined ? this.#take() : undefined;
    if (value !== undefined) return Promise.resolve({ done: false, value });
    this.#pending = this.#wait(pause);
    return this.#pending;
  }

  async return(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    this.#parts.reader.leave(this.#loop);
    this.#parts.reader.rest();
    await this.#pending?.catch(() => {});
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    await this.return();
    throw error;
  }

  get #isEnded(): boolean {
    const { reader, isClosed } = this.#parts;
    return this.#loop.isLeft || isClosed() || (this.#hasBegun && reader.loop !== this.#loop);
  }

  #take(): ConsumerRecord<K, V> | undefined {
    const { gate, reader } = this.#parts;
    for (let open = reader.deliveries[0]; open !== undefined && this.#hasBegun; open = reader.deliveries[0]) {
      if (open.waiting !== undefined && gate.admits(open.progress.state)) {
        reader.isWorking = true;
        return open.take('returned');
      }
      reader.deliveries.shift()?.finish();
    }
    return undefined;
  }

  async #wait(pause: Promise<void> | undefined): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const { reader, polling, max, isClosed } = this.#parts;
    const isEnough = (): boolean => this.#loop.isLeft;
    const request = { timeoutMs: iterationPollMs, max, signal: this.#signal, isEnough, isSliced: true };
    try {
      if (pause !== undefined) await pause;
      const displaced = this.#hasBegun ? undefined : reader.displaceFor(this.#loop);
      if (displaced !== undefined) this.#hasBegun = await displaced.then(() => reader.beginRead(this.#loop));
      for (let isContinued = pause !== undefined; !this.#isEnded; isContinued = true) {
        request.signal?.throwIfAborted();
        const value = this.#take();
        if (value !== undefined) return { done: false, value };
        await polling.poll({ ...request, isContinued }, reader.deliveries);
      }
    } catch (error) {
      if (!isClosed()) throw error;
    }
    return { done: true, value: undefined };
  }
}

/** The loop over batches. */
export function batchesOf<K, V>(parts: LoopParts<K, V>, options: BatchesOptions, commit: Commit): Batches<K, V> {
  const loop: Loop = { kind: 'batches', repeatUnfinished: options.repeatUnfinished, isLeft: false };
  const batches = generateBatches(parts, options, loop, commit);
  const [next, end, fail] = [batches.next.bind(batches), batches.return.bind(batches), batches.throw.bind(batches)];
  const checkedNext = async (): ReturnType<Batches<K, V>['next']> => {
    if (parts.reader.loop !== loop) refuseReadAhead(checkedNext);
    return next();
  };
  if (!parts.acknowledgements.isExplicit) batches.next = checkedNext;
  // A generator would queue these calls behind a call of `next` that waits for records.
  batches.return = (value) => {
    parts.reader.leave(loop);
    return end(value);
  };
  batches.throw = (error) => {
    parts.reader.leave(loop);
    return fail(error);
  };
  return batches;
}

async function* generateBatches<K, V>(
  { gate, partitions, polling, reader, isClosed, max }: LoopParts<K, V>,
  { signal, includeEmpty }: BatchesOptions,
  loop: Loop,
  commit: Commit,
): Batches<K, V> {
  const skipping = (): PartitionState<K, V> | undefined =>
    includeEmpty ? gate.skipping(partitions.values())[0] : undefined;
  const isEnough = (): boolean => loop.isLeft || skipping() !== undefined;
  const request = { timeoutMs: iterationPollMs, max, signal, partitionsMax: 1, isEnough };
  const displaced = reader.displaceFor(loop);
  if (displaced !== undefined) await displaced;
  for (let isContinued = false; !isClosed() && !loop.isLeft; ) {
    reader.beginRead(loop);
    const [open] = await polling.poll({ ...request, isContinued }, reader.deliveries).catch((error: unknown) => {
      if (!isClosed()) throw error;
      return [];
    });
    const state = open?.progress.state ?? skipping();
    isContinued = true;
    if (loop.isLeft || state === undefined || open?.stage === 'closed' || !gate.admits(state)) continue;
    isContinued = false;
    if (includeEmpty) state.onTaken(state.position);
    reader.isWorking = true;
    try {
      yield batchOf(state, open?.takeAll() ?? [], commit);
    } finally {
      reader.rest();
    }
  }
}

function batchOf<K, V>(
  state: PartitionState<K, V>,
  records: ConsumerRecord<K, V>[],
  commit: Commit,
): PolledBatch<K, V> {
  const { topic, partition, progress, former } = state;
  const { next } = progress;
  const nextOffset = (): ReturnType<PolledBatch['nextOffset']> => {
    const isRewound = state.isAssigned && state.former === former && state.hasPosition && state.position < next.offset;
    return { topic, partition, ...(isRewound ? progress.next : next) };
  };
  const batch = { topic, partition, records, highWatermark: BigInt(state.highWatermark) };
  if (progress.finishing.mode === 'implicit') return { ...batch, nextOffset, commit: () => commit([nextOffset()]) };
  const acknowledged = (): ReturnType<PolledBatch['nextOffset']> => {
    if (state.isAssigned && state.hasPosition && state.former === former)
      return { topic, partition, ...progress.committable };
    throw new CommitFailedError(`${topic}-${partition} was revoked or reset after this batch was read`, {
      topic,
      partition,
    });
  };
  return {
    ...batch,
    // The results of a later batch may belong to another transaction.
    nextOffset: () => (acknowledged().offset < next.offset ? acknowledged() : { topic, partition, ...next }),
    commit: async () => commit([acknowledged()]),
  };
}

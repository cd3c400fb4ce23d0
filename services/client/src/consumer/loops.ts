import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerRecord, PolledBatch } from '../consumer-record.ts';
import { CommitFailedError } from '../errors.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { BatchesOptions, LoopOptions } from './consumer-options.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import { type HeldRecords, Loop } from './held-records.ts';
import type { LoopProgress } from './loop-progress.ts';
import type { PartitionState } from './partition-state.ts';
import { iterationPollMs, type PollLoop } from './poll-loop.ts';

export interface LoopParts<K, V> {
  readonly polling: PollLoop<K, V>;
  readonly gate: DeliveryGate<K, V>;
  readonly partitions: AssignedPartitions<K, V>;
  readonly held: HeldRecords<K, V>;
  readonly progress: LoopProgress;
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
    this.#loop = new Loop('records', repeatUnfinished);
    this.#signal = signal;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const { progress, held, polling } = this.#parts;
    progress.finish();
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    this.#hasBegun ||= held.beginRead(this.#loop);
    // Requesting the next record means that this one is processed.
    if (this.#hasBegun) held.open[0]?.finish();
    if (this.#signal?.aborted) return Promise.reject(this.#signal.reason);
    const pause = this.#hasBegun ? polling.beforeRecord() : undefined;
    const value = pause === undefined ? this.#take() : undefined;
    if (value !== undefined) return Promise.resolve({ done: false, value });
    this.#pending = this.#wait(pause);
    return this.#pending;
  }

  async return(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    this.#parts.held.leave(this.#loop);
    this.#parts.progress.finish();
    await this.#pending?.catch(() => {});
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    this.#parts.held.fail(this.#loop);
    await this.return();
    throw error;
  }

  get #isEnded(): boolean {
    const { held, isClosed } = this.#parts;
    return this.#loop.isLeft || isClosed() || (this.#hasBegun && held.loop !== this.#loop);
  }

  #take(): ConsumerRecord<K, V> | undefined {
    const { gate, progress, held } = this.#parts;
    for (let open = held.open[0]; open !== undefined && this.#hasBegun; open = held.open[0]) {
      if (open.waiting !== undefined && gate.admits(open.state)) {
        progress.isWorking = true;
        return open.take('returned');
      }
      held.open.shift()?.finish();
    }
    return undefined;
  }

  async #wait(pause: Promise<void> | undefined): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const { held, max, isClosed } = this.#parts;
    const isEnough = (): boolean => this.#loop.isLeft;
    const request = { timeoutMs: iterationPollMs, max, signal: this.#signal, isEnough, isSliced: true };
    try {
      if (pause !== undefined) await pause;
      const displaced = this.#hasBegun ? undefined : held.displaceFor(this.#loop);
      if (displaced !== undefined) this.#hasBegun = await displaced.then(() => held.beginRead(this.#loop));
      for (let isContinued = pause !== undefined; !this.#isEnded; isContinued = true) {
        request.signal?.throwIfAborted();
        const value = this.#take();
        if (value !== undefined) return { done: false, value };
        await held.poll(this.#loop, { ...request, isContinued });
      }
    } catch (error) {
      if (!isClosed()) throw error;
    }
    return { done: true, value: undefined };
  }
}

/** The loop over batches. */
export function batchesOf<K, V>(parts: LoopParts<K, V>, options: BatchesOptions, commit: Commit): Batches<K, V> {
  const loop = new Loop('batches', options.repeatUnfinished);
  const batches = generateBatches(parts, options, loop, commit);
  const [end, fail] = [batches.return.bind(batches), batches.throw.bind(batches)];
  // A generator would queue these calls behind a call of `next` that waits for records.
  batches.return = (value) => {
    parts.held.leave(loop);
    return end(value);
  };
  batches.throw = (error) => {
    parts.held.fail(loop);
    return fail(error);
  };
  return batches;
}

async function* generateBatches<K, V>(
  { gate, partitions, held, progress, isClosed, max }: LoopParts<K, V>,
  { signal, includeEmpty }: BatchesOptions,
  loop: Loop,
  commit: Commit,
): Batches<K, V> {
  const skipping = (): PartitionState<K, V> | undefined =>
    includeEmpty ? gate.skipping(partitions.values())[0] : undefined;
  const isEnough = (): boolean => loop.isLeft || skipping() !== undefined;
  const request = { timeoutMs: iterationPollMs, max, signal, partitionsMax: 1, isEnough };
  const displaced = held.displaceFor(loop);
  if (displaced !== undefined) await displaced;
  for (let isContinued = false; !isClosed() && !loop.isLeft; ) {
    held.beginRead(loop);
    const [open] = await held.poll(loop, { ...request, isContinued }).catch((error: unknown) => {
      if (!isClosed()) throw error;
      return [];
    });
    const state = open?.state ?? skipping();
    isContinued = true;
    if (loop.isLeft || state === undefined || open?.stage === 'closed' || !gate.admits(state)) continue;
    isContinued = false;
    if (includeEmpty) state.onTaken(state.position);
    progress.isWorking = true;
    try {
      yield batchOf(state, open?.takeAll() ?? [], commit);
    } finally {
      progress.finish();
    }
  }
}

function batchOf<K, V>(
  state: PartitionState<K, V>,
  records: ConsumerRecord<K, V>[],
  commit: Commit,
): PolledBatch<K, V> {
  const { topic, partition, next, former } = state;
  const nextOffset = (): ReturnType<PolledBatch['nextOffset']> => {
    const isRewound = state.isAssigned && state.former === former && state.hasPosition && state.position < next.offset;
    return { topic, partition, ...(isRewound ? state.next : next) };
  };
  const batch = { topic, partition, records, highWatermark: BigInt(state.highWatermark) };
  if (state.progress.unacknowledged === undefined)
    return { ...batch, nextOffset, commit: () => commit([nextOffset()]) };
  const acknowledged = (): ReturnType<PolledBatch['nextOffset']> => {
    if (state.isAssigned && state.hasPosition && state.former === former)
      return { topic, partition, ...state.committable };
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

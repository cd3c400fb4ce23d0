import type { ReplicaBatches } from '@naru/client';
import { batchesOf } from '@naru/record';
import { groupBy } from '@naru/runtime';
import { differenceOf, type ReplicaBatch } from './batch-comparison.ts';

export interface PartitionVerifierOptions {
  /** `topic-3`. */
  readonly name: string;
  readonly brokerIds: readonly number[];
  /** `latest`: the highest high watermark of the replicas. */
  readonly from: number | 'latest';
  /** Ends at the high watermark of the first read, instead of following the partition. */
  readonly isOnce: boolean;
  /** How long the comparison waits for a lagging replica, in milliseconds. */
  readonly waitMsMax: number;
  readonly nowMs: () => number;
  /** Returns the cause if the replica cannot be read. */
  readonly read: (brokerId: number, offset: number) => Promise<ReplicaBatches | string>;
  /** A difference, corruption, or a replica that could not be compared. */
  readonly onProblem: (text: string) => void;
}

/** The data that has been read from one replica but not yet compared. */
interface Replica {
  readonly brokerId: number;
  /** `batches` contains all batches of the replica from `fromOffset` to `nextOffset`. */
  fromOffset: number;
  nextOffset: number;
  batches: ReplicaBatch[];
  highWatermark: number | undefined;
  /** The replica was reported as unavailable or lagging. The comparison does not wait for it until it has caught up. */
  isLeftOut: boolean;
}

/**
 * Compares the replicas of one partition in offset order. A range is compared only among the replicas that have it,
 * because retention advances the log start offset of each replica independently.
 */
export class PartitionVerifier {
  readonly name: string;
  readonly #options: PartitionVerifierOptions;
  readonly #replicas: readonly Replica[];
  /** All offsets below this offset have been compared. */
  #offset: number;
  /** Undefined before the first read. */
  #endOffset: number | undefined;
  #isCompacted = false;
  #previous: ReplicaBatch | undefined;
  #waitingSinceMs: number | undefined;
  /** Replicas that have diverged differ in every batch, so only the first difference of a run is reported. */
  #isDiverged = false;

  constructor(options: PartitionVerifierOptions) {
    this.name = options.name;
    this.#options = options;
    this.#offset = options.from === 'latest' ? Number.MAX_SAFE_INTEGER : options.from;
    this.#replicas = options.brokerIds.map((brokerId) => {
      return { brokerId, fromOffset: 0, nextOffset: 0, batches: [], highWatermark: undefined, isLeftOut: false };
    });
  }

  get offset(): number {
    return this.#endOffset === undefined ? 0 : this.#offset;
  }

  /** Records between the highest and the lowest high watermark of the replicas. */
  get lag(): number {
    const known = this.#highWatermarks;
    return known.length === 0 ? 0 : Math.max(...known) - Math.min(...known);
  }

  /** Compares up to `stepsMax` reads of each replica. `waiting`: there is nothing to compare at the moment. */
  async advance(stepsMax: number): Promise<'more' | 'waiting' | 'done'> {
    let state: 'more' | 'waiting' | 'done' = 'more';
    for (let step = 0; step < stepsMax && state === 'more'; step++) state = await this.#step();
    // The buffered batches of thousands of partitions would not fit into memory.
    for (const replica of this.#replicas) {
      if (replica.batches.length > 0) Object.assign(replica, { batches: [], nextOffset: this.#offset });
    }
    return state;
  }

  async #step(): Promise<'more' | 'waiting' | 'done'> {
    const { isOnce, from } = this.#options;
    await Promise.all(this.#replicas.filter((each) => each.nextOffset <= this.#offset).map((each) => this.#read(each)));
    if (this.#highWatermarks.length === 0) return isOnce ? 'done' : 'waiting';
    const highWatermark = Math.max(...this.#highWatermarks);
    if (this.#endOffset === undefined && from === 'latest') {
      this.#offset = highWatermark;
      for (const replica of this.#replicas) replica.nextOffset = 0;
    }
    if (this.#endOffset === undefined || !isOnce) this.#endOffset = highWatermark;
    if (this.#offset >= this.#endOffset) return isOnce ? 'done' : 'waiting';
    const ready = this.#replicas.filter((each) => each.nextOffset > this.#offset);
    if (this.#mustWaitFor(this.#replicas.filter((each) => !ready.includes(each) && !each.isLeftOut))) return 'waiting';
    if (ready.length === 0) return isOnce ? 'done' : 'waiting';
    const end = Math.min(...ready.map((each) => each.nextOffset));
    this.#compare(ready, end);
    this.#offset = end;
    return isOnce && end >= this.#endOffset ? 'done' : 'more';
  }

  async #read(replica: Replica): Promise<void> {
    const { brokerId } = replica;
    const result = await this.#options.read(brokerId, this.#offset);
    if (typeof result === 'string') return this.#leaveOut(replica, result);
    this.#isCompacted ||= result.isCompacted;
    replica.highWatermark = Number(result.highWatermark);
    replica.fromOffset = Math.max(this.#offset, Number(result.logStartOffset));
    replica.nextOffset = Number(result.nextOffset);
    replica.batches = [...batchesOf(result.batches)].map((batch) => ({ ...batch, brokerId }));
    if (replica.nextOffset > this.#offset) replica.isLeftOut = false;
    if (result.corruption === undefined) return;
    this.#report(`: replica ${brokerId} is corrupt at offset ${replica.fromOffset}: ${result.corruption}`);
    replica.fromOffset = replica.nextOffset;
  }

  /** A follower learns the high watermark a little later than its leader. */
  #mustWaitFor(behind: readonly Replica[]): boolean {
    const { nowMs, waitMsMax } = this.#options;
    if (behind.length > 0) {
      this.#waitingSinceMs ??= nowMs();
      if (nowMs() - this.#waitingSinceMs < waitMsMax) return true;
    }
    for (const replica of behind) this.#leaveOut(replica, `it is behind, at offset ${replica.highWatermark}`);
    this.#waitingSinceMs = undefined;
    return false;
  }

  #leaveOut(replica: Replica, cause: string): void {
    if (!replica.isLeftOut) this.#report(`: replica ${replica.brokerId} is not verified: ${cause}`);
    replica.isLeftOut = true;
  }

  /**
   * Compares the batches that end below `end`. A batch is identified by its last offset, which compaction preserves.
   */
  #compare(replicas: readonly Replica[], end: number): void {
    const due = replicas.flatMap((replica) => {
      const later = replica.batches.findIndex(({ header }) => header.lastOffset >= end);
      return replica.batches.splice(0, later < 0 ? replica.batches.length : later);
    });
    due.sort((a, b) => a.header.lastOffset - b.header.lastOffset);
    for (const copies of groupBy(due, ({ header }) => header.lastOffset).values()) {
      const difference = this.#differenceAmong(copies, replicas);
      if (difference !== undefined && !this.#isDiverged) this.#report(difference);
      this.#isDiverged = difference !== undefined;
    }
  }

  #differenceAmong(copies: readonly ReplicaBatch[], replicas: readonly Replica[]): string | undefined {
    const first = copies[0] as ReplicaBatch;
    const { baseOffset, lastOffset } = first.header;
    const previous = this.#previous;
    // A copy, so that the bytes of the response can be freed.
    this.#previous = { ...first, bytes: new Uint8Array() };
    for (const other of copies.slice(1)) {
      const difference = differenceOf(first, other, this.#isCompacted);
      if (difference !== undefined) return difference;
    }
    const batch = `replica ${first.brokerId}'s batch with offsets ${baseOffset} to ${lastOffset}`;
    if (previous !== undefined && previous.header.lastOffset >= baseOffset) {
      return `: ${batch} overlaps replica ${previous.brokerId}'s batch at offset ${previous.header.baseOffset}`;
    }
    if (this.#isCompacted) return undefined;
    const lacking = replicas.find(({ brokerId, fromOffset }) => {
      return fromOffset <= lastOffset && !copies.some((copy) => copy.brokerId === brokerId);
    });
    return lacking && `: replica ${lacking.brokerId} does not have ${batch}`;
  }

  #report(text: string): void {
    this.#options.onProblem(`partition ${this.name}${text}`);
  }

  get #highWatermarks(): number[] {
    return this.#replicas.flatMap(({ highWatermark }) => highWatermark ?? []);
  }
}

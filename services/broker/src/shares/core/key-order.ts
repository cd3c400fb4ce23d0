import { binarySearch, Fifo } from '@naru/runtime';
import { blockOffsets, OffsetSet } from './offset-set.ts';
import type { Span } from './ranges.ts';

/** Keys are hashes that are not negative. A collision only makes a job wait that need not. */
export const noKey = -1;
/** Such a job may have any key, so it runs alone. */
export const unknownKey = -2;

/** The leader looks no further ahead while jobs wait in this many blocks. All of them must fit into one write. */
export const waitingBlocksMax = 4_000;

/** The unfinished jobs of one key. */
interface Key {
  readonly hash: number;
  /** The number of jobs that have a turn. */
  turnsCount: number;
  /** The other jobs, in ascending order. One that has ended without a turn stays until it is the first. */
  queue: Fifo<number> | undefined;
  /** Dead jobs that were retried. They precede the queue. */
  retried: Fifo<number> | undefined;
}

/** A key whose jobs wait. */
export interface KeyLine {
  /** The first job with a turn. */
  readonly offset: number;
  readonly waitingJobs: number;
  readonly lastOffset: number;
}

/** The jobs whose ends one write stores. */
interface Endings {
  readonly offsets: number[];
  /** A job has ended that had no turn, so any other job could be its successor. */
  hasUnknown: boolean;
  hasSuccessor: boolean;
}

/** The unfinished jobs that have been delivered. */
export interface DeliveredJobs {
  has(offset: number): boolean;
  onTurn(offset: number): void;
}

const noEndings = (): Endings => ({ offsets: [], hasUnknown: false, hasSuccessor: false });

/**
 * Gives a *turn* to the first `concurrency` unfinished jobs of each key, and only those are delivered (Q9). A job keeps
 * its turn until its end is stored, because a new leader would otherwise repeat it after its successor. See row 95.
 */
export class KeyOrder {
  /** Infinite while the waiting jobs of a limit that has been removed are delivered. */
  readonly concurrency: number;
  /** The undelivered jobs below the next offset. */
  readonly waiting: OffsetSet;
  /** The waiting jobs that have a turn. */
  readonly ready = new OffsetSet();
  /** The unfinished jobs whose keys have yet to be read from the log. */
  readonly unindexed: OffsetSet;
  queuedCount = 0;
  /** The next leader may then still have a record that this log lacks. */
  isCompacted = false;
  readonly #delivered: DeliveredJobs;
  readonly #keys = new Map<number, Key>();
  readonly #turns = new Map<number, Key | undefined>();
  /** No later job has ended without a turn. */
  #lastStaleOffset = -1;
  #unwritten = noEndings();
  #writing: Endings | undefined;

  constructor(concurrency: number, waiting: OffsetSet, delivered: DeliveredJobs) {
    this.concurrency = concurrency;
    this.waiting = waiting;
    this.unindexed = waiting.copy();
    this.#delivered = delivered;
  }

  get turnsCount(): number {
    return this.#turns.size;
  }

  get indexedCount(): number {
    return this.#turns.size + this.queuedCount;
  }

  get isFull(): boolean {
    return Math.max(this.waiting.blocks.length, this.queuedCount / blockOffsets) >= waitingBlocksMax;
  }

  get isPaused(): boolean {
    return this.#unwritten.hasUnknown || this.#writing?.hasUnknown === true;
  }

  /** Whether the next deliveries depend on the next write. */
  get awaitsWrite(): boolean {
    return this.#unwritten.hasUnknown || (this.#unwritten.hasSuccessor && this.ready.size === 0);
  }

  hasTurn(offset: number): boolean {
    return this.#turns.has(offset);
  }

  /** Whether the next job can be indexed now. */
  accepts(hash: number): boolean {
    return this.#turns.size === 0 || (hash !== unknownKey && !this.#keys.has(unknownKey));
  }

  /** Called in the order of the offsets, except for retried dead jobs. */
  index(offset: number, hash: number): void {
    this.unindexed.delete(offset);
    let key = this.#keys.get(hash);
    if (key === undefined && hash !== noKey) {
      key = { hash, turnsCount: 0, queue: undefined, retried: undefined };
      this.#keys.set(hash, key);
    }
    if (key === undefined || key.turnsCount < this.concurrency) this.#giveTurn(offset, key);
    else {
      const line = offset < (key.queue?.last ?? -1) ? 'retried' : 'queue';
      key[line] ??= new Fifo();
      key[line].push(offset);
      this.queuedCount++;
    }
  }

  /** The jobs are delivered, or their records are gone. */
  stopWaiting({ firstOffset, lastOffset }: Span): void {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      this.waiting.delete(offset);
      this.ready.delete(offset);
    }
  }

  /** The jobs are finished or dead. */
  end({ firstOffset, lastOffset }: Span, couldRunAgain: boolean): void {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      if (this.#turns.has(offset)) {
        this.#unwritten.offsets.push(offset);
        this.#unwritten.hasSuccessor ||= this.#turns.get(offset)?.queue !== undefined;
      } else {
        this.unindexed.delete(offset);
        this.#lastStaleOffset = Math.max(this.#lastStaleOffset, offset);
        if (couldRunAgain) this.pauseUntilStored();
      }
    }
  }

  pauseUntilStored(): void {
    this.#unwritten.hasUnknown = true;
  }

  onWrite(): void {
    this.onStored();
    this.#writing = this.#unwritten;
    this.#unwritten = noEndings();
  }

  /** Called while no write is in flight. */
  onStored(): void {
    for (const offset of this.#writing?.offsets ?? []) this.#passTurn(offset);
    this.#writing = undefined;
  }

  /** The keys with jobs that wait for a turn, from `logStartOffset` on. */
  lines(logStartOffset: number): KeyLine[] {
    const lines: KeyLine[] = [];
    const firstTurns = new Map<Key, number>();
    const add = (offset: number, key: Key): void => {
      const waitingJobs = this.#waitingCount(key, logStartOffset);
      if (waitingJobs > 0) lines.push({ offset, waitingJobs, lastOffset: key.queue?.last ?? key.retried?.last ?? -1 });
    };
    this.#turns.forEach((key, offset) => {
      if (key?.queue === undefined) return;
      if (key.turnsCount === 1) add(offset, key);
      else firstTurns.set(key, Math.min(offset, firstTurns.get(key) ?? offset));
    });
    firstTurns.forEach(add);
    return lines;
  }

  /** Only visits the part of the queue in which jobs can have ended. */
  #waitingCount({ queue = new Fifo(), retried }: Key, logStartOffset: number): number {
    let position = binarySearch(queue.length, (i) => queue.at(i) >= logStartOffset);
    let count = 0;
    for (; position < queue.length && queue.at(position) <= this.#lastStaleOffset; position++)
      count += Number(this.#needsTurn(queue.at(position)));
    for (const offset of retried ?? []) count += Number(offset >= logStartOffset && this.#needsTurn(offset));
    return count + queue.length - position;
  }

  #needsTurn(offset: number): boolean {
    return !this.#turns.has(offset) && (this.waiting.has(offset) || this.#delivered.has(offset));
  }

  #passTurn(offset: number): void {
    const key = this.#turns.get(offset);
    this.#turns.delete(offset);
    if (key === undefined) return;
    key.turnsCount--;
    while (key.turnsCount < this.concurrency) {
      const next = key.retried?.shift() ?? key.queue?.shift();
      if (next === undefined) break;
      this.queuedCount--;
      if (this.#needsTurn(next)) this.#giveTurn(next, key);
    }
    if (key.turnsCount === 0) this.#keys.delete(key.hash);
  }

  #giveTurn(offset: number, key: Key | undefined): void {
    if (key !== undefined) key.turnsCount++;
    this.#turns.set(offset, key);
    this.unindexed.delete(offset);
    if (this.waiting.has(offset)) this.ready.add(offset);
    else this.#delivered.onTurn(offset);
  }
}

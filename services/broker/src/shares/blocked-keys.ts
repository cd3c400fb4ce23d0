import type { blockedKeys } from '@naru/rpc';
import { binarySearch } from '@naru/runtime';
import type { KeyLine } from './core/key-order.ts';
import { needsLetter, type Range } from './core/ranges.ts';
import type { ShareState } from './core/share-state.ts';
import type { SharePartition } from './share-partition.ts';

export type Coverage = Omit<blockedKeys.KeyCoverage, 'errorCode' | 'errorMessage'>;
type Blocker = Pick<blockedKeys.BlockedKey, 'state' | 'deliveryCount' | 'memberId' | 'dueMs'>;

/**
 * Collects the keys with the most waiting jobs from the indexes of share partitions. It reads neither the log nor the
 * coordinator, and a partition costs as much as its jobs with a turn, which the limit of unfinished jobs bounds.
 */
export class KeyRanking {
  /** In descending order. Of equal keys, the one of the earlier partition and offset comes first. */
  keys: blockedKeys.BlockedKey[] = [];
  readonly #keysMax: number;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  add({ partition, limit }: SharePartition, state: ShareState): Coverage {
    const { order, nextOffset, deadJobs } = state;
    if (order === undefined || order.concurrency === Infinity)
      return { isOrdered: false, unreadOffsets: 0, isAtLimit: false, waitingJobs: 0 };
    const countMin = this.keys[this.#keysMax - 1]?.waitingJobs ?? 0;
    const lines = order.lines(partition.confirmedStartOffset);
    const longest = lines.filter(({ waitingJobs }) => waitingJobs > countMin).sort(byLength);
    const place = { topic: partition.topic, partition: partition.index };
    const added = longest.slice(0, this.#keysMax).map((line) => ({ ...place, ...line, ...blockerAt(state, line) }));
    this.keys = [...this.keys, ...added].sort((a, b) => b.waitingJobs - a.waitingJobs).slice(0, this.#keysMax);
    const newOffsets = Math.max(0, partition.highWatermark - nextOffset);
    return {
      isOrdered: true,
      unreadOffsets: order.unindexed.size + deadJobs.counts.requeued + newOffsets,
      isAtLimit: limit !== undefined || order.isFull,
      waitingJobs: lines.reduce((sum, { waitingJobs }) => sum + waitingJobs, 0),
    };
  }
}

function byLength(a: KeyLine, b: KeyLine): number {
  return b.waitingJobs - a.waitingJobs || a.offset - b.offset;
}

function blockerAt(state: ShareState, { offset }: KeyLine): Blocker {
  const range = rangeAt(state.ranges, offset);
  if (range === undefined)
    return {
      state: state.order?.waiting.has(offset) ? 'ready' : 'finishing',
      deliveryCount: 0,
      memberId: '',
      dueMs: 0,
    };
  const name = stateOf(range);
  const deliveryCount = range.deliveryCount + Number(name === 'running');
  return { state: name, deliveryCount, memberId: range.lock?.holder.memberId ?? '', dueMs: range.dueMs };
}

/** A postponement leaves no trace in the history, so it can only be recognized before the first failure. */
function stateOf(range: Range): string {
  if (needsLetter(range)) return 'awaiting-letter';
  if (range.state === 'delayed') return range.failureCount === 0 ? 'postponed' : 'awaiting-retry';
  return range.state === 'acquired' ? 'running' : 'ready';
}

function rangeAt(ranges: readonly Range[], offset: number): Range | undefined {
  const range = ranges[binarySearch(ranges.length, (i) => (ranges[i] as Range).lastOffset >= offset)];
  return (range?.firstOffset ?? Infinity) <= offset ? range : undefined;
}

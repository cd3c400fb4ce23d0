import { assert } from '@naru/runtime';
import type { Cut } from '../tasks/commit-metadata.ts';
import { byRank, type Rank } from './rank-heap.ts';

/**
 * The processed records of a merged partition: all records before an offset, and those that a cut covers. A task
 * commits this value, so a record that it contains by mistake is skipped after a restart.
 */
export class ProcessedSet {
  readonly offset: number;
  /** Each cut ends after `offset`. */
  readonly cuts: readonly Cut[];

  constructor(offset: number, cuts: readonly Cut[]) {
    assert(Number.isInteger(offset) && offset >= 0, 'the processed records end at an offset');
    this.offset = offset;
    this.cuts = cuts.filter(({ end }) => end > offset);
  }

  has(record: Rank): boolean {
    for (const cut of this.cuts) if (record.offset < cut.end && byRank(record, cut) <= 0) return true;
    return record.offset < this.offset;
  }

  /** Adds the records that a cut covers. */
  add(cut: Cut): ProcessedSet {
    if (this.cuts.some((one) => includes(one, cut))) return this;
    return new ProcessedSet(this.offset, [...this.cuts.filter((one) => !includes(cut, one)), cut]);
  }

  /** Adds all records before an offset. */
  addBefore(offset: number): ProcessedSet {
    assert(offset >= this.offset, 'only a truncation lowers the processed offset');
    return new ProcessedSet(offset, this.cuts);
  }

  /** Removes the records from the offset `end` on. */
  truncate(end: number): ProcessedSet {
    const cuts = this.cuts.map((cut) => ({ ...cut, end: Math.min(cut.end, end) }));
    return new ProcessedSet(Math.min(this.offset, end), cuts);
  }
}

function includes(outer: Cut, inner: Cut): boolean {
  return inner.end <= outer.end && byRank(inner, outer) <= 0;
}

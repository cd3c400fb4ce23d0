import { assert } from '@naru/runtime';
import { unlocked } from './deliveries.ts';
import type { RangeState } from './job-states.ts';
import { KeyOrder } from './key-order.ts';
import type { OffsetSet } from './offset-set.ts';
import { type Lock, offsetsOf, type Range, RangeList, spanAt } from './ranges.ts';
import type { ShareRules } from './share-rules.ts';

/**
 * The unfinished jobs below the next offset. Every range is also in the list of its state, so that a fetch never visits
 * the ranges that it cannot acquire.
 */
export class UnfinishedJobs {
  readonly all = new RangeList();
  readonly lists: Readonly<Record<RangeState, RangeList>> = {
    available: new RangeList(),
    suspect: new RangeList(),
    blocked: new RangeList(),
    acquired: new RangeList(({ lock }) => (lock as Lock).untilMs),
    delayed: new RangeList(({ dueMs }) => dueMs),
    'awaiting-letter': new RangeList(),
  };
  /** Set while the keys are limited, or jobs still wait because they were. */
  order: KeyOrder | undefined;

  add(range: Range): void {
    const order = range.state === 'available' || range.state === 'suspect' ? this.order : undefined;
    if (order === undefined) this.#insert(range);
    else {
      for (const offset of offsetsOf(range)) {
        this.#insert({ ...range, ...spanAt(offset), state: order.hasTurn(offset) ? range.state : 'blocked' });
      }
    }
  }

  delete(range: Range): void {
    this.all.delete(range);
    this.lists[range.state].delete(range);
    if (range.lock?.isSuspect) range.lock.holder.suspect = undefined;
  }

  /** Begins a new index of keys, or ends the index if nothing needs it. */
  reorder(concurrency: number, waiting: OffsetSet, rules: ShareRules, onTurn: (offset: number) => void): void {
    const isNeeded = concurrency < Infinity || waiting.size > 0;
    if (!isNeeded && this.order === undefined) return;
    const due = [this.lists.available, this.lists.suspect, this.lists.blocked].flatMap(({ items }) => items);
    const waits = ({ deliveryCount, outcome }: Range): boolean => isNeeded && !deliveryCount && outcome === 'released';
    for (const range of due) this.delete(range);
    for (const range of due.filter(waits)) for (const offset of offsetsOf(range)) waiting.add(offset);
    const has = (offset: number): boolean => this.all.overlapping(spanAt(offset)).length > 0;
    this.order = isNeeded ? new KeyOrder(concurrency, waiting, { has, onTurn }) : undefined;
    for (const range of due) if (!waits(range)) this.add(unlocked(range, rules));
    for (const offset of this.all.items.flatMap(offsetsOf)) this.order?.unindexed.add(offset);
  }

  #insert(range: Range): void {
    assert((range.state === 'acquired') === (range.lock !== undefined), 'Q3: exactly the acquired jobs have a lock');
    assert((range.state === 'delayed') === range.dueMs > 0, 'Q4, Q7: exactly the delayed jobs wait for a due time');
    this.all.add(range);
    this.lists[range.state].add(range);
    if (range.lock?.isSuspect) range.lock.holder.suspect = range;
  }
}

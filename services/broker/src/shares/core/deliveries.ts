// How a delivery ends. These pure functions return what becomes of an acquired range.

import { backoffMs } from '@naru/runtime';
import type { DeadJob } from '../../groups/records/dead-job-page.ts';
import type { RangeState } from './job-states.ts';
import { type History, type Lock, needsLetter, type Range, type Span } from './ranges.ts';
import { delayMsMax, type ShareRules } from './share-rules.ts';

export interface Death extends Pick<DeadJob, 'cause' | 'hasLetter' | 'deliveryCount'> {
  readonly state: 'dead';
}

/** Returns the range without a lock, in the state that its history calls for. */
export function unlocked(range: Span & History, rules: ShareRules): Range {
  const { firstOffset, lastOffset, deliveryCount, failureCount, outcome, dueMs } = range;
  const state = stateWithoutLock(range, rules);
  return { firstOffset, lastOffset, deliveryCount, failureCount, outcome, dueMs, state, lock: undefined };
}

function stateWithoutLock(history: History, { deliveryCountLimit }: ShareRules): RangeState {
  if (history.dueMs > 0) return 'delayed';
  if (needsLetter(history)) return 'awaiting-letter';
  return history.outcome === 'abandoned' && history.deliveryCount + 2 >= deliveryCountLimit ? 'suspect' : 'available';
}

export function isLastDelivery({ deliveryCount }: History, { deliveryCountLimit }: ShareRules): boolean {
  return deliveryCount + 1 >= deliveryCountLimit;
}

export function retryDelayMs({ deliveryCount }: History, { retryBackoffMs, retryBackoffMaxMs }: ShareRules): number {
  return backoffMs(deliveryCount, retryBackoffMs, Math.min(Math.max(retryBackoffMs, retryBackoffMaxMs), delayMsMax));
}

/** Nothing is counted. The handler has ended without a crash, so the job is no longer a suspect. */
export function postponed(range: Range, dueMs: number, rules: ShareRules): Range {
  return unlocked({ ...range, dueMs, outcome: needsLetter(range) ? range.outcome : 'released' }, rules);
}

export function released(range: Range, dueMs: number, rules: ShareRules): Range | Death {
  if (needsLetter(range)) return postponed(range, dueMs, rules);
  const failureCount = range.failureCount + 1;
  const { isWorker } = (range.lock as Lock).holder;
  const isLast = isWorker ? failureCount >= rules.deliveryCountLimit : isLastDelivery(range, rules);
  return isLast ? exhausted(range, rules) : counted({ ...range, failureCount, outcome: 'released', dueMs }, rules);
}

/** A worker receives an exhausted job only to write its letter, and rejects it afterwards. */
export function rejected(range: Range, hasLetter: boolean, rules: ShareRules): Range | Death {
  if (needsLetter(range)) return deathOf(range, true);
  const next = unlocked({ ...range, deliveryCount: range.deliveryCount + 1, outcome: 'rejected' }, rules);
  return hasLetter || rules.deadLetterTopic === undefined ? deathOf(next, hasLetter) : next;
}

/** The delivery has ended without an acknowledgement. A crash exhausts only a job that was kept apart from others. */
export function abandoned(range: Range, hasCrashed: boolean, rules: ShareRules): Range | Death {
  const { holder, isIsolated } = range.lock as Lock;
  if (needsLetter(range) || (holder.isWorker && !hasCrashed)) return unlocked(range, rules);
  // An application with Kafka's client also closes its session after an exception, so it does leave suspects.
  const wasApart = holder.isWorker ? isIsolated : range.outcome === 'abandoned';
  if (isLastDelivery(range, rules) && (wasApart || !hasCrashed)) return exhausted(range, rules);
  return counted({ ...range, outcome: 'abandoned' }, rules);
}

export function deathOf({ outcome, deliveryCount }: History, hasLetter: boolean): Death {
  return { state: 'dead', cause: outcome === 'exhausted' ? 'exhausted' : 'rejected', hasLetter, deliveryCount };
}

/** A last delivery that does not exhaust its job is repeated with the same number. */
function counted(range: Range, rules: ShareRules): Range {
  return unlocked(isLastDelivery(range, rules) ? range : { ...range, deliveryCount: range.deliveryCount + 1 }, rules);
}

function exhausted(range: Range, rules: ShareRules): Range | Death {
  const next = unlocked({ ...range, deliveryCount: range.deliveryCount + 1, outcome: 'exhausted' }, rules);
  const getsLetter = rules.deadLetterTopic !== undefined || range.lock?.holder.writesDeadLetters;
  return getsLetter ? next : deathOf(next, false);
}

import type { shareState } from '@naru/rpc';
import type { History, Outcome, Span } from './ranges.ts';

/** By the values of `ShareRange.state` in `share_state.proto`. */
const outcomes: readonly Outcome[] = ['released', 'abandoned', 'rejected', 'exhausted'];

export function encodeRange(history: History, firstOffset: number, lastOffset: number): shareState.ShareRange {
  const { deliveryCount, outcome, dueMs } = history;
  const failureCount =
    history.failureCount === usualFailures(outcome, deliveryCount) ? undefined : history.failureCount;
  return { firstOffset, lastOffset, deliveryCount, state: outcomes.indexOf(outcome), dueMs, failureCount };
}

export function decodeRange(stored: shareState.ShareRange): Span & History {
  const { firstOffset, lastOffset, deliveryCount, dueMs } = stored;
  const outcome = outcomes[stored.state] as Outcome;
  const failureCount = stored.failureCount ?? usualFailures(outcome, deliveryCount);
  return { firstOffset, lastOffset, deliveryCount, failureCount, outcome, dueMs };
}

/** Assumes that all deliveries have ended like the last one. */
function usualFailures(outcome: Outcome, deliveryCount: number): number {
  return outcome === 'released' ? deliveryCount : 0;
}

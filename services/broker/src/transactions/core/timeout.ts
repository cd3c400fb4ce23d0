import { aborted } from './end-transaction.ts';
import { isEnding, type Transaction } from './transaction.ts';

export type TimeoutAction =
  | { readonly kind: 'keep' }
  /** The transaction exceeded `transaction.timeout.ms`. `next` aborts it and raises the epoch. */
  | { readonly kind: 'abort'; readonly next: Transaction }
  /** The transactional id was unused for `transactional.id.expiration.ms` and is removed. */
  | { readonly kind: 'expire' };

const keep = { kind: 'keep' } as const;

/** Applies the transaction timeout and the id expiration. `openMs` is how long the transaction has been open. */
export function checkTimeout(
  current: Transaction,
  nowMs: number,
  expirationMs: number,
  openMs = nowMs - current.startedMs,
): TimeoutAction {
  const { status, timeoutMs, updatedMs } = current;
  if (isEnding(current)) return keep;
  if (status === 'ongoing') {
    // The producer can neither extend nor commit the transaction, but it may continue after it has aborted it too.
    return openMs >= timeoutMs ? { kind: 'abort', next: aborted(current, nowMs, current.producer) } : keep;
  }
  return nowMs >= updatedMs + expirationMs ? { kind: 'expire' } : keep;
}

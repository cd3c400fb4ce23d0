import { aborted } from './end-transaction.ts';
import { isEnding, type Transaction } from './transaction.ts';

export type TimeoutAction =
  | { readonly kind: 'keep' }
  /** The transaction exceeded `transaction.timeout.ms`. `next` aborts it and fences its producer. */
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
  if (status === 'ongoing') return openMs >= timeoutMs ? { kind: 'abort', next: aborted(current, nowMs) } : keep;
  return nowMs >= updatedMs + expirationMs ? { kind: 'expire' } : keep;
}

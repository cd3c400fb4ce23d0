import type { DamageMark } from './files/damage-mark.ts';

/** What recovery knows about invalid or missing bytes in a log. */
export interface FlawFacts {
  /** The disk cannot read the bytes. */
  readonly isUnreadable: boolean;
  readonly wasCleanShutdown: boolean;
  readonly place: 'below-recovery-point' | 'beyond-recovery-point' | 'recovery-point-lost';
  readonly damageMark: DamageMark;
  readonly hasLaterBatch: boolean;
}

/**
 * - `torn-tail`: the end of a write that was never synced. It contains no valid batch, and is removed.
 * - `uncertain`: possibly only unsynced writes are missing. The log is kept and marked as damaged.
 * - `lost`: synced records are missing. The log is kept and marked as damaged.
 */
export interface FlawVerdict {
  readonly kind: 'torn-tail' | 'uncertain' | 'lost';
  /** Continues the description of the flaw. */
  readonly because: string;
}

/** Row 57. The first case that applies decides. */
export function judgeFlaw({
  isUnreadable,
  wasCleanShutdown,
  place,
  damageMark,
  hasLaterBatch,
}: FlawFacts): FlawVerdict {
  if (isUnreadable) return { kind: 'lost', because: '' };
  if (wasCleanShutdown) return { kind: 'lost', because: ', although the log was closed cleanly' };
  if (place === 'below-recovery-point') return { kind: 'lost', because: ', below the recovery point' };
  const kind = place === 'recovery-point-lost' || damageMark === 'synced-part' ? 'lost' : 'uncertain';
  if (damageMark !== 'none') return { kind, because: ', and the log was already damaged' };
  return hasLaterBatch ? { kind, because: ', and valid batches follow' } : { kind: 'torn-tail', because: '' };
}

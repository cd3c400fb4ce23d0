import type { LogDamage } from './log-types.ts';
import type { BadBatch } from './segment/batch-scan.ts';

/** The first place at which the segments differ from the state, or are invalid. */
export interface Flaw extends LogDamage, BadBatch {
  /** The bytes from here on have a valid batch, or cannot be read. */
  readonly mayHaveBatches: boolean;
}

export interface Findings {
  readonly flaw: Flaw | undefined;
  /** The end of the valid batches, or the log start offset if they are all deleted. */
  readonly end: Omit<LogDamage, 'reason'>;
  readonly recoveryPoint: number;
  /** The damage that the state records. */
  readonly known: LogDamage | undefined;
}

/**
 * `intact`: any flaw is the end of a write that was never synced, and is cut off. `uncertain`: possibly only unsynced
 * writes are missing, so the log is compared up to the damage. `lost`: synced records are missing.
 */
export type Verdict = { readonly kind: 'intact' } | { readonly kind: 'uncertain' | 'lost'; readonly damage: LogDamage };

/** The table of recovery. The first row that applies decides. */
export function judgeLog({ flaw, end, recoveryPoint, known }: Findings): Verdict {
  const loss = known?.beyondRecoveryPoint ? undefined : known;
  const { offset } = flaw ?? end;
  const shortLog = { ...end, reason: `the log ends at ${end.offset}, below the recovery point ${recoveryPoint}` };
  const table: readonly (readonly [applies: boolean | undefined, kind: 'uncertain' | 'lost', LogDamage | undefined])[] =
    [
      [loss?.isStateLost || offset === loss?.offset, 'lost', loss],
      [offset < recoveryPoint || flaw?.isUnreadable || loss !== undefined, 'lost', flaw],
      [end.offset < recoveryPoint, 'lost', shortLog],
      [offset < (loss?.offset ?? 0), 'lost', loss && { ...loss, offset }],
      [flaw?.mayHaveBatches || known !== undefined, 'uncertain', flaw],
    ];
  const [, kind, found] = table.find(([applies, , damage]) => applies && damage !== undefined) ?? [];
  if (kind === undefined || found === undefined) return { kind: 'intact' };
  const { mayHaveBatches, isUnreadable, isMisplaced, ...damage } = found as Flaw;
  return { kind, damage: kind === 'lost' ? damage : { ...damage, beyondRecoveryPoint: true } };
}

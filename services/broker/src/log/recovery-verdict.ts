import type { DamageMark } from './files/damage-mark.ts';
import type { LogDamage } from './log-types.ts';

/** What is wrong with the first segment that fails a check. */
export interface SegmentFlaws {
  /** The segment has batches, although its proof says that it is empty (row 98). */
  readonly unexpected?: LogDamage | undefined;
  /** Its first batch contradicts its proof (row 98). */
  readonly foreign?: LogDamage | undefined;
  /** It was closed and synced, but does not end where the next segment starts (row 68). */
  readonly wrongEnd?: LogDamage | undefined;
  /** It has more records than compaction left (row 68). */
  readonly olderVersion?: LogDamage | undefined;
  /** It has invalid bytes, or offsets are missing after it (row 57). */
  readonly invalid?: LogDamage | undefined;
  /** The disk cannot read the `invalid` bytes. */
  readonly isUnreadable?: boolean | undefined;
  /** A valid batch follows the `invalid` bytes. */
  readonly hasLaterBatch?: boolean;
}

export interface LogFacts extends SegmentFlaws {
  readonly wasCleanShutdown: boolean;
  readonly recoveryPoint: number;
  readonly isRecoveryPointLost?: boolean;
  readonly damageMark: DamageMark;
  /** The damage that the marker file describes. */
  readonly markedDamage: LogDamage | undefined;
  /** The valid batches end below the marked log start offset, as they do if a crash interrupts their deletion. */
  readonly isAllDeleted: boolean;
  /** The end of the valid batches, or the log start offset if they are all deleted. */
  readonly end: Omit<LogDamage, 'reason'>;
  /** A clean shutdown has confirmed `end`, and the recovery point has no checksum. */
  readonly isEndConfirmed: boolean;
}

export interface LogVerdict {
  /** The `invalid` bytes are the end of a write that was never synced. They contain no valid batch. */
  readonly truncatesTail: boolean;
  readonly removesSegments: boolean;
  readonly damage: LogDamage | undefined;
}

/** `lost`: synced records are missing. `uncertain`: possibly only unsynced writes are missing. */
type Row = readonly [flaw: LogDamage | undefined, applies: boolean, loss: 'lost' | 'uncertain', because?: string];

/** Decides what recovery removes, and whether the log is damaged. The first row that applies is the damage. */
export function judgeLog(facts: LogFacts): LogVerdict {
  const { unexpected, invalid, end, recoveryPoint, wasCleanShutdown, damageMark } = facts;
  const wasDamaged = damageMark !== 'none';
  const followsCrash = wasDamaged ? damageMark === 'beyond-recovery-point' : !wasCleanShutdown;
  const isSynced = (place?: { offset: number }): boolean => place !== undefined && place.offset < recoveryPoint;
  const lossBeyond = facts.isRecoveryPointLost || damageMark === 'synced-part' ? 'lost' : 'uncertain';
  const knownLoss = facts.markedDamage?.beyondRecoveryPoint ? undefined : facts.markedDamage;
  const unrepaired = knownLoss && end.offset <= knownLoss.offset ? { ...knownLoss, offset: end.offset } : undefined;
  const shortLog = { ...end, reason: `the log ends at ${end.offset}, below the recovery point ${recoveryPoint}` };
  const table: readonly Row[] = [
    // The origin comes first, because no batch of another log may count as intact.
    [unexpected, followsCrash && !isSynced(unexpected), 'uncertain'],
    [unexpected, true, 'lost'],
    [facts.foreign, true, 'lost'],
    [facts.wrongEnd, true, 'lost'],
    // Invalid bytes are a torn tail if none of these five rows applies.
    [invalid, facts.isUnreadable === true, 'lost'],
    [invalid, wasCleanShutdown, 'lost', ', although the log was closed cleanly'],
    [invalid, isSynced(invalid), 'lost', ', below the recovery point'],
    [invalid, wasDamaged, lossBeyond, ', and the log was already damaged'],
    [invalid, facts.hasLaterBatch === true, lossBeyond, ', and valid batches follow'],
    [facts.olderVersion, true, 'lost'],
    // The segments look intact, but records are missing after them.
    [unrepaired, true, 'lost'],
    [shortLog, isSynced(end) && !facts.isEndConfirmed, 'lost'],
  ];
  const rows = table.filter(([flaw, applies]) => flaw !== undefined && applies);
  const [flaw, , loss, because = ''] = rows[0] ?? [];
  const areSegmentsIntact = flaw === undefined || flaw === unrepaired || flaw === shortLog;
  const flag = loss === 'uncertain' && ({ beyondRecoveryPoint: true } as const);
  const damage = flaw && { ...flaw, reason: flaw.reason + because, ...flag };
  return {
    truncatesTail: invalid !== undefined && !rows.some(([each]) => each === invalid),
    removesSegments: facts.isAllDeleted && areSegmentsIntact,
    // A loss that is found again keeps its first description.
    damage: knownLoss && damage?.offset === knownLoss.offset ? knownLoss : damage,
  };
}

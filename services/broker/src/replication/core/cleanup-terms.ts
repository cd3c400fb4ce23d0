// What the clocks and the defaults of several hosts permit together. One faulty host changes neither result (row 78).

/** Smaller differences between clocks are tolerated. */
export const skewMsMax = 60_000;

/** The true time is within these bounds, unless most of the clocks are wrong in the same direction. */
export interface TimeBounds {
  /** Most clocks have reached this time, so data may expire by it. */
  readonly earliestMs: number;
  /** Most clocks have not passed this time, so data that it stamps does not expire early. */
  readonly latestMs: number;
}

/** The two medians of one clock from each host. Undefined without a witness. */
export function timeBounds(ownMs: number, witnessedMs: readonly number[]): TimeBounds | undefined {
  if (witnessedMs.length === 0) return undefined;
  const sorted = [ownMs, ...witnessedMs].sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return { earliestMs: sorted[Math.floor(middle)] as number, latestMs: sorted[Math.ceil(middle)] as number };
}

/** The settings that decide which records are old. A limit of -1 means no limit. */
export interface CleanupTerms {
  readonly cleanupPolicy: readonly string[];
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** See `LogConfig`. A retention that nobody has set deletes less than a stated one of the same length. */
  readonly isRetentionUnset?: boolean | undefined;
}

/**
 * The terms that this broker and one witness both permit. `isCommitted` is true for a setting of the topic, which the
 * coordinators have committed. All other settings are defaults of this broker. `didOtherDelete` tells whether the last
 * known default policy of another replica includes `delete`.
 */
export function agreedTerms(
  own: CleanupTerms,
  witnesses: readonly CleanupTerms[],
  isCommitted: (setting: string) => boolean,
  didOtherDelete: boolean,
): CleanupTerms {
  const limit = (field: 'retentionMs' | 'retentionBytes', setting: string): number => {
    if (own[field] < 0 || isCommitted(setting)) return own[field];
    const limits = witnesses.map((witness) => witness[field]).filter((value) => value >= 0);
    return limits.length === 0 ? -1 : Math.max(own[field], Math.min(...limits));
  };
  const isShared = (policy: string): boolean => witnesses.some(({ cleanupPolicy }) => cleanupPolicy.includes(policy));
  // The limit of a topic applies even if no witness has responded yet, or a lone replica would fill its disk.
  const hasOwnLimit = isCommitted('retention.ms') || isCommitted('retention.bytes');
  const isImplied = (policy: string): boolean =>
    policy === 'delete' && hasOwnLimit && witnesses.length === 0 && didOtherDelete;
  const retentionMs = limit('retentionMs', 'retention.ms');
  const isStated = (witness: CleanupTerms): boolean =>
    !witness.isRetentionUnset && witness.retentionMs >= 0 && witness.retentionMs <= retentionMs;
  const isUnconfirmed = retentionMs >= 0 && !isCommitted('retention.ms') && !witnesses.some(isStated);
  return {
    cleanupPolicy: own.cleanupPolicy.filter(
      (each) => isCommitted('cleanup.policy') || isShared(each) || isImplied(each),
    ),
    retentionMs,
    retentionBytes: limit('retentionBytes', 'retention.bytes'),
    ...((own.isRetentionUnset || isUnconfirmed) && { isRetentionUnset: true }),
  };
}

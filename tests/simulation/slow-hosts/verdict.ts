import type { Outcome } from './cases.ts';

/** The figures in which `outcome` is clearly worse. A trial moves a leader, and the preferred leader then returns. */
function deficitsOf(outcome: Outcome, other: Outcome): string[] {
  const isWorse = {
    median: outcome.medianMs > 1.5 * other.medianMs + 5,
    // A write that waits for a change of leader still needs its usual time.
    longest: outcome.longestMs > Math.max(1.5 * other.longestMs, 3_000 + other.medianMs),
    moves: outcome.movesCount > other.movesCount + 2,
    duplicates: outcome.duplicatesCount > 0 && other.duplicatesCount === 0,
    backup: outcome.isBackupMissing && !other.isBackupMissing,
  };
  return Object.entries(isWorse).flatMap(([name, holds]) => (holds ? name : []));
}

/** The figures in which a release is clearly better, without paying for that with another figure. */
export function regressionsOf(outcome: Outcome, earlier: readonly Outcome[]): string[] {
  const rivals = earlier.filter((other) => deficitsOf(other, outcome).length === 0);
  return [...new Set(rivals.flatMap((other) => deficitsOf(outcome, other)))];
}

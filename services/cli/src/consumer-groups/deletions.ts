import type { GroupOutcome } from '@naru/client';

/** Prints the outcomes of `--delete`, and returns the exit status. */
export function printDeletions(kind: 'consumer' | 'share', outcomes: readonly GroupOutcome[]): number {
  const quoted = (some: readonly GroupOutcome[]): string => some.map(({ groupId }) => `'${groupId}'`).join(', ');
  const failed = outcomes.filter(({ error }) => error !== undefined);
  if (failed.length === 0) {
    process.stdout.write(`Deletion of requested ${kind} groups (${quoted(outcomes)}) was successful.\n`);
    return 0;
  }
  process.stdout.write(`\nError: Deletion of some ${kind} groups failed:\n`);
  for (const { groupId, error } of failed) {
    process.stdout.write(`* Group '${groupId}' could not be deleted due to: ${error?.message}\n`);
  }
  const done = outcomes.filter(({ error }) => error === undefined);
  if (done.length > 0) process.stdout.write(`\nThese ${kind} groups were deleted successfully: ${quoted(done)}\n`);
  return 1;
}

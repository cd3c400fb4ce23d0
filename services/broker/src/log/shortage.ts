import { type Disk, isDiskError, isDiskShortage } from '@naru/runtime';
import { budgetOf } from './directories/space-budget.ts';
import { StorageError } from './log-errors.ts';

/** Space for the checkpoints and markers that a truncation or a quarantine writes. */
const freeBytesMin = 65_536;

/**
 * Converts the error of a retriable step. A lack of disk space or file descriptors is transient (`full`), and any other
 * disk error is permanent (row 74).
 */
export function repeatableStepFailed(step: string, cause: unknown): unknown {
  if (!isDiskError(cause)) return cause;
  return new StorageError(isDiskShortage(cause) ? 'full' : 'failed', `could not ${step}: ${cause.message}`, { cause });
}

export function isShortage(error: unknown): boolean {
  return isDiskShortage(error) || (error instanceof StorageError && error.code === 'full');
}

/** Ignores a lack of disk space or file descriptors. Use this for a step that a later call repeats. */
export async function ignoreShortage(step: Promise<void>): Promise<void> {
  try {
    await step;
  } catch (error) {
    if (!isShortage(error)) throw error;
  }
}

/**
 * Ignores only a lack of disk space. Use this where the caller continues without the file, because a log must open and
 * delete segments on a full disk in order to free space. A lack of descriptors passes without such help, so it does not
 * justify a risk such as deleting batches whose producer state is not on disk yet.
 */
export async function ignoreFullDisk(work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!isDiskError(error, 'full')) throw error;
  }
}

/** The space that recovery can use, which includes the reserve. */
export async function recoveryBytes(disk: Disk, directory: string): Promise<number> {
  return (await disk.freeBytes(directory)) + (budgetOf(disk, directory)?.reserveBytes ?? 0);
}

/** Throws if the reserve is used up. Call this before a change that cannot be retried after it has failed halfway. */
export async function assertFreeSpace(disk: Disk, directory: string): Promise<void> {
  if ((await recoveryBytes(disk, directory)) >= freeBytesMin) return;
  throw new StorageError('full', `the disk is full: no space left in ${directory}`);
}

/** Throws if a leader must reject new records. */
export function assertSpaceForRecords(
  { disk, directory, topic }: { readonly disk: Disk; readonly directory: string; readonly topic: string },
  bytes: number,
): void {
  if (budgetOf(disk, directory)?.admitsRecords(topic, bytes) ?? true) return;
  throw new StorageError('full', `the disk is full: no space left in ${directory} until records expire or are deleted`);
}

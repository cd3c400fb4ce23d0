import type { Disk } from '@naru/runtime';
import type { LogDamage } from '../log-types.ts';
import { readIfExists } from './checkpoint-file.ts';

/** A marker file, specific to Naru, which records that the partition directory has unrepaired damage. */
export const damageMarkFile = 'damaged';

/** The kind of damage. An unreadable marker counts as the worse kind. */
export type DamageMark = 'none' | 'beyond-recovery-point' | 'synced-part';

function pathIn(directory: string): string {
  return `${directory}/${damageMarkFile}`;
}

/**
 * While the marker exists, opening the log checks every batch and truncates nothing (row 57). Otherwise, if the
 * recovery point was lowered or lost, a later startup could mistake known damage for a torn tail.
 */
export async function readDamageMark(disk: Disk, directory: string): Promise<DamageMark> {
  const bytes = await readIfExists(disk, pathIn(directory));
  if (bytes === undefined) return 'none';
  try {
    const { beyondRecoveryPoint } = JSON.parse(Buffer.from(bytes).toString('utf8')) as Partial<LogDamage>;
    return beyondRecoveryPoint === true ? 'beyond-recovery-point' : 'synced-part';
  } catch {
    return 'synced-part';
  }
}

/** The damage that the marker describes; undefined when the marker is missing or unreadable. */
export async function readMarkedDamage(disk: Disk, directory: string): Promise<LogDamage | undefined> {
  const bytes = await readIfExists(disk, pathIn(directory));
  try {
    const damage = JSON.parse(Buffer.from(bytes ?? []).toString('utf8')) as LogDamage;
    const isComplete = Number.isSafeInteger(damage.offset) && typeof damage.reason === 'string';
    return isComplete ? damage : undefined;
  } catch {
    return undefined;
  }
}

export async function writeDamageMark(disk: Disk, directory: string, damage: LogDamage): Promise<void> {
  await disk.replaceFile(pathIn(directory), Buffer.from(`${JSON.stringify(damage)}\n`));
}

/** Called when the repair is durable. */
export async function removeDamageMark(disk: Disk, directory: string): Promise<void> {
  if ((await readDamageMark(disk, directory)) === 'none') return;
  await disk.remove(pathIn(directory));
  await disk.syncDirectory(directory);
}

import type { Disk } from '@naru/runtime';
import { offsetBefore } from '../segment/segment.ts';
import { readEarlierManifest } from './earlier-manifest.ts';

/** Whether the conversion of a data directory has not begun, or was interrupted. Throws `DiskError`. */
export async function isUnconverted(disk: Disk, path: string): Promise<boolean> {
  if ((await disk.stat(`${path}/recovery-point-offset-checkpoint`)) !== undefined) return true;
  return (await readEarlierManifest(disk, path)) !== undefined;
}

/** The log start offset in the marker files. A directory that was quarantined before its conversion has no other. */
export function unconvertedLogStart(files: readonly string[]): number {
  return Math.max(0, ...files.flatMap((name) => offsetBefore('.logstart', name) ?? []));
}

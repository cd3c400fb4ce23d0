import type { Disk } from '@naru/runtime';
import { earlierManifestNames } from './earlier-manifest.ts';
import { logStartOf } from './log-start.ts';

/** Whether the conversion of a data directory has not begun, or was interrupted. Throws `DiskError`. */
export async function isUnconverted(disk: Disk, path: string): Promise<boolean> {
  for (const name of [...earlierManifestNames, 'recovery-point-offset-checkpoint']) {
    if ((await disk.stat(`${path}/${name}`))?.kind === 'file') return true;
  }
  return false;
}

/** The log start offset in a directory that was quarantined before its conversion. */
export function unconvertedLogStart(files: readonly string[]): number {
  return files.some((name) => name.endsWith('.logstart')) ? logStartOf({ files, checkpointedStart: 0 }, undefined) : 0;
}

import type { Disk } from '@naru/runtime';
import { readIfExists } from './checkpoint-file.ts';

export const cleanShutdownFile = '.kafka_cleanshutdown';

/** A clean shutdown, with the broker epoch at that time, or -1 if the broker had no epoch. */
export interface CleanShutdown {
  readonly brokerEpoch: number;
  /** The number of the run that this shutdown ended (`LogManifest.start`). Earlier releases do not write it. */
  readonly start?: number | undefined;
}

/**
 * Reads the clean shutdown marker and durably removes it before any other change. If this startup fails halfway, the
 * next startup must not see a clean shutdown (row 59, KAFKA-13773). Returns undefined after an unclean shutdown.
 */
export async function takeCleanShutdown(disk: Disk, directory: string): Promise<CleanShutdown | undefined> {
  const path = `${directory}/${cleanShutdownFile}`;
  const bytes = await readIfExists(disk, path);
  if (bytes === undefined) return undefined;
  await disk.remove(path);
  await disk.syncDirectory(directory);
  return parse(bytes);
}

/** The last step of a shutdown, after all logs were flushed and all checkpoints written. */
export async function writeCleanShutdown(disk: Disk, directory: string, mark: CleanShutdown): Promise<void> {
  const text = JSON.stringify({ version: 0, brokerEpoch: mark.brokerEpoch, start: mark.start });
  await disk.replaceFile(`${directory}/${cleanShutdownFile}`, Buffer.from(text));
}

function parse(bytes: Uint8Array): CleanShutdown | undefined {
  try {
    const content: unknown = JSON.parse(Buffer.from(bytes).toString('utf8'));
    const { version, brokerEpoch, start } = content as CleanShutdown & { readonly version?: unknown };
    return version === 0 && Number.isSafeInteger(brokerEpoch) ? { brokerEpoch, start } : undefined;
  } catch {
    return undefined;
  }
}

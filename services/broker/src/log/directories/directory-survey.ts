import type { DiskLocation } from '@naru/runtime';
import { assertOwn, hasDirectoryId, orphanedDirectoryId, readIntactIdentity } from '../files/directory-identity.ts';
import { LogManifest } from '../files/log-manifest.ts';
import { StorageError } from '../log-errors.ts';
import type { LogManagerOptions } from '../log-manager-options.ts';
import { isWithin } from './directory-guard.ts';
import { type DirectorySet, readDirectorySet } from './directory-set.ts';

/** An entry of `log.dirs` before the broker has changed anything. */
export interface FoundDirectory {
  readonly path: string;
  /** Undefined if the directory is new or was emptied. */
  readonly id: string | undefined;
  readonly location: DiskLocation | undefined;
  readonly set: DirectorySet | undefined;
}

/** Only reads. Throws `DiskError`, and `StorageError` `foreign-directory`. */
export async function surveyDirectory(options: LogManagerOptions, path: string): Promise<FoundDirectory> {
  const {
    runtime: { disk },
    logger,
    brokerId,
    clusterId,
  } = options;
  const location = await disk.locate?.(path);
  if ((await disk.stat(path)) === undefined) return { path, location, id: undefined, set: undefined };
  // The manifest takes precedence, because it has a checksum, unless it was copied from another directory.
  const copy = (await LogManifest.read(disk, path, logger)).found?.owner;
  const own = copy?.brokerId === brokerId && copy.clusterId === clusterId ? copy : undefined;
  const isConfirmed = own !== undefined && (await hasDirectoryId(disk, path, own.directoryId));
  const owner = isConfirmed ? own : ((await readIntactIdentity(disk, path)) ?? own);
  if (owner !== undefined) assertOwn(path, owner, brokerId, clusterId);
  const id = owner?.directoryId ?? (await orphanedDirectoryId(disk, path));
  return { path, location, id, set: id === undefined ? undefined : await readDirectorySet(disk, path) };
}

/** Throws `StorageError` `duplicate-directory`. */
export function assertDistinct(found: readonly FoundDirectory[]): void {
  for (const a of found) {
    for (const b of found) {
      const overlap = a === b ? undefined : overlapOf(a, b);
      if (overlap !== undefined)
        throw new StorageError('duplicate-directory', `${overlap}; remove one of them from 'log.dirs'`);
    }
  }
}

function overlapOf(a: FoundDirectory, b: FoundDirectory): string | undefined {
  if (a.location !== undefined && b.location !== undefined) {
    if (a.location.identity === b.location.identity) return `${a.path} and ${b.path} are the same directory`;
    if (isWithin(a.location.realPath, b.location.realPath)) return `${a.path} is inside ${b.path}`;
  }
  return a.id !== undefined && a.id === b.id
    ? `${a.path} and ${b.path} are copies of the directory ${a.id}`
    : undefined;
}

/** The mount point of a disk that is not mounted. Replicas that were fetched into it would fill the parent's disk. */
export function missingMount(
  { path, id, location }: FoundDirectory,
  set: DirectorySet | undefined,
): string | undefined {
  const expected = new Map(set?.mounts).get(path);
  if (id !== undefined || location === undefined || expected === undefined) return undefined;
  return expected !== location.mountPoint && isWithin(expected, location.mountPoint) ? expected : undefined;
}

import type { Disk } from '@naru/runtime';
import { decodeCheckedJson, encodeCheckedJson } from '../files/checked-json.ts';
import { readIfExists } from '../files/checkpoint-file.ts';

export const directorySetFile = 'directory-set';

/** A data directory that the broker has used. It is identified by its id, so its path can change. */
export interface SetMember {
  readonly id: string;
  /** The last known path, for messages. */
  readonly path: string;
  /**
   * Set while the broker runs without the directory. An ISR membership with a later broker epoch does not rely on the
   * logs in this directory.
   */
  readonly absentAfterEpoch?: number | undefined;
  /** The replicas of the directory were recorded as missing, so its absence needs no further attention. */
  readonly isRemoved?: boolean | undefined;
}

/**
 * The data directories of a broker. Each of them has a copy, because the loss of a directory can only be detected from
 * another one. A broker that has never had a second directory has no such file.
 */
export interface DirectorySet {
  readonly version: 1;
  /** The directory id with which the broker registers. It remains the same as long as one directory survives. */
  readonly storageId: string;
  /** Incremented at each start. */
  readonly sequence: number;
  readonly members: readonly SetMember[];
  /** The mount point of each path in `log.dirs`, which distinguishes an unmounted disk from a new disk. */
  readonly mounts: readonly (readonly [path: string, mountPoint: string])[];
}

/** Undefined if the file is missing or corrupt. */
export async function readDirectorySet(disk: Disk, directory: string): Promise<DirectorySet | undefined> {
  const bytes = await readIfExists(disk, `${directory}/${directorySetFile}`);
  return bytes && decodeCheckedJson<DirectorySet>(bytes, 1);
}

export function writeDirectorySet(disk: Disk, directory: string, set: DirectorySet): Promise<void> {
  return disk.replaceFile(`${directory}/${directorySetFile}`, encodeCheckedJson(set));
}

/** The newest copy, with the members that only older copies list. */
export function mergeDirectorySets(copies: readonly DirectorySet[]): DirectorySet | undefined {
  const oldestFirst = copies.toSorted((a, b) => a.sequence - b.sequence);
  const members = new Map(oldestFirst.flatMap((copy) => copy.members).map((member) => [member.id, member]));
  const newest = oldestFirst.at(-1);
  return newest && { ...newest, members: [...members.values()] };
}

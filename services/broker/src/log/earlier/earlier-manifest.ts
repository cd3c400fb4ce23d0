import type { Disk } from '@naru/runtime';
import { decodeCheckedJson } from '../files/checked-json.ts';
import type { DirectoryIdentity } from '../files/directory-identity.ts';
import { stateFileName } from '../state/state-file.ts';

/** The second name lasts from the start of a conversion until its end. */
export const earlierManifestNames = ['log-manifest', 'log-manifest.earlier'] as const;

export interface EarlierEntry {
  readonly topicId?: string;
  readonly firstAbort?: number;
  readonly removedBelow?: number;
}

export interface EarlierManifest {
  readonly version: 1;
  readonly owner: DirectoryIdentity;
  readonly start: number;
  /** True if every derived file has a proof, and undefined if the last release ignored the proofs. */
  readonly hasProofs?: boolean;
  /** True if no batch was confirmed before the proof of its segment was durable. */
  readonly syncsProofs?: boolean;
  readonly logs: readonly (readonly [name: string, entry: EarlierEntry])[];
}

/** Undefined if it is missing or corrupt. Format 1 has none. */
export async function readEarlierManifest(disk: Disk, directory: string): Promise<EarlierManifest | undefined> {
  for (const name of earlierManifestNames) {
    const path = `${directory}/${name}`;
    if ((await disk.stat(path))?.kind === 'file')
      return decodeCheckedJson<EarlierManifest>(await disk.readFile(path), 1);
  }
  return undefined;
}

/** Whether one of these partition directories has a file that only Naru writes. */
export async function hasOwnLog(disk: Disk, parent: string, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const files =
      (await disk.stat(`${parent}/${name}`))?.kind === 'directory' ? await disk.list(`${parent}/${name}`) : [];
    if (files.some((file) => file === stateFileName || file.endsWith('.topicid'))) return true;
  }
  return false;
}

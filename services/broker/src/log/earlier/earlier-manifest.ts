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

/**
 * The fields with which the manifest of format 4 stops earlier releases. They rebuild every file that they cannot read,
 * and would quarantine all converted logs. But they pass `logs` to `new Map` before they change anything, and its error
 * quotes the text.
 */
export const refusalFields = {
  version: 1,
  logs: ['"this data directory has format 4, which needs Naru 0.10.0 or later"'],
} as const;

/** Undefined if it is missing or corrupt. Format 1 has none. */
export async function readEarlierManifest(disk: Disk, directory: string): Promise<EarlierManifest | undefined> {
  for (const name of earlierManifestNames) {
    const content = await readAt(disk, `${directory}/${name}`);
    if (content !== 'other') return content;
  }
  return undefined;
}

/** Makes way for the manifest of format 4. */
export async function moveEarlierManifest(disk: Disk, directory: string): Promise<void> {
  const [from, to] = earlierManifestNames.map((name) => `${directory}/${name}`) as [string, string];
  if ((await readAt(disk, from)) === 'other') return;
  await disk.rename(from, to);
  await disk.syncDirectory(directory);
}

async function readAt(disk: Disk, path: string): Promise<EarlierManifest | 'other' | undefined> {
  if ((await disk.stat(path))?.kind !== 'file') return 'other';
  const content = decodeCheckedJson<EarlierManifest>(await disk.readFile(path), 1);
  return content !== undefined && 'format' in content ? 'other' : content;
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

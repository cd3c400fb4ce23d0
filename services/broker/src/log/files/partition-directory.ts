import type { Disk } from '@naru/runtime';

/** Marks the target of a move between data directories until the original is gone. */
export const incomingMarkFile = 'incoming';
/** No partition has this name, because partition numbers have no leading zero. */
export const journalDirectoryName = 'journal-format-03';

/**
 * The suffix of deleted partitions. A directory is renamed before it is removed, so that a crash cannot leave half a
 * partition under the original name.
 */
const deleteSuffix = '-delete';
/**
 * The suffix of quarantined directories, which belong to no known topic. They are kept for the operator (row 58), as in
 * Kafka.
 */
const straySuffix = '-stray';

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** For example, `topic-3`. */
export function partitionDirectoryName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

export type DirectoryKind =
  | ({ readonly kind: 'partition' } & PartitionName)
  | { readonly kind: 'deleted' }
  | { readonly kind: 'stray' }
  | { readonly kind: 'future' }
  | { readonly kind: 'other' };

/** Parses a name in a data directory. */
export function classifyName(name: string): DirectoryKind {
  if (/\.[0-9a-f]{32}-delete$/.test(name)) return { kind: 'deleted' };
  if (/\.[0-9a-f]{32}-stray$/.test(name)) return { kind: 'stray' };
  if (/\.[0-9a-f]{32}-future$/.test(name)) return { kind: 'future' };
  const match = /^([a-zA-Z0-9._-]{1,249})-(\d{1,10})$/.exec(name);
  if (match === null || name === journalDirectoryName) return { kind: 'other' };
  return { kind: 'partition', topic: match[1] as string, partition: Number(match[2]) };
}

/** A topic name can be as long as a file name. It is shortened to make room for the suffix, as in Kafka. */
const fileNameBytesMax = 255;

export function deletedName(name: string, uniqueId: string): string {
  return withSuffix(name, uniqueId, deleteSuffix);
}

export function strayName(name: string, uniqueId: string): string {
  return withSuffix(name, uniqueId, straySuffix);
}

/** The name of an unfinished copy from another data directory, as in Kafka. */
export function futureName(name: string, uniqueId: string): string {
  return withSuffix(name, uniqueId, '-future');
}

function withSuffix(name: string, uniqueId: string, suffix: string): string {
  const end = `.${uniqueId}${suffix}`;
  return name.slice(0, fileNameBytesMax - end.length) + end;
}

/** Creates a directory in a data directory unless it exists. Throws `DiskError`. */
export async function makeSubdirectory(disk: Disk, dataDirectory: string, name: string): Promise<void> {
  if ((await disk.stat(`${dataDirectory}/${name}`)) !== undefined) return;
  // Fails if the data directory has disappeared, which the next call would create again.
  await disk.list(dataDirectory);
  await disk.makeDirectory(`${dataDirectory}/${name}`);
}

import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import { readIfExists } from './checkpoint-file.ts';
import { classifyName } from './partition-directory.ts';

export const metaPropertiesFile = 'meta.properties';

/** The owner of a data directory, from a `meta.properties` like Kafka's. */
export interface DirectoryIdentity {
  readonly brokerId: number;
  readonly clusterId: string;
  /** Generated once per directory. A directory that was lost and recreated has a new id. */
  readonly directoryId: string;
}

export const unidentifiedFix = 'restore that file, or empty the directory if its partitions have other replicas';

const idPattern = /^[A-Za-z0-9_-]{22}$/;
const markSuffix = '.directoryid';

/**
 * Reads `meta.properties`. `confirmDirectoryId` must confirm the directory id. Returns undefined when the directory is
 * new. Throws `StorageError` `unreadable`, `foreign-directory`.
 */
export async function readIdentity(disk: Disk, directory: string): Promise<DirectoryIdentity | undefined> {
  const path = `${directory}/${metaPropertiesFile}`;
  const bytes = await readIfExists(disk, path);
  if (bytes === undefined) return undefined;
  const values = new Map<string, string>();
  for (const line of Buffer.from(bytes).toString('utf8').split('\n')) {
    const at = line.indexOf('=');
    if (at > 0 && !line.startsWith('#')) values.set(line.slice(0, at).trim(), line.slice(at + 1).trim());
  }
  // The file was written by Apache Kafka, which uses version 0 before KRaft and `node.id` with KRaft.
  if (values.get('version') === '0' || values.has('node.id')) {
    throw new StorageError(
      'foreign-directory',
      `${directory} belongs to an Apache Kafka broker; specify another directory in 'log.dirs'`,
    );
  }
  const brokerId = Number(values.get('broker.id') ?? Number.NaN);
  const clusterId = values.get('cluster.id');
  const directoryId = values.get('directory.id') ?? '';
  const marked = markedIn(await disk.list(directory));
  const isIdKnown = marked !== undefined || idPattern.test(directoryId);
  if (values.get('version') !== '1' || !Number.isSafeInteger(brokerId) || !clusterId || !isIdKnown) {
    const fix = marked
      ? `write version=1, broker.id, cluster.id and directory.id=${marked} into it, each on a line`
      : unidentifiedFix;
    throw new StorageError('unreadable', `${path} is not the meta.properties of a broker; ${fix}`);
  }
  return { brokerId, clusterId, directoryId };
}

async function writeIdentity(disk: Disk, directory: string, identity: DirectoryIdentity): Promise<void> {
  const lines = [
    'version=1',
    `broker.id=${identity.brokerId}`,
    `cluster.id=${identity.clusterId}`,
    `directory.id=${identity.directoryId}`,
  ];
  await disk.replaceFile(`${directory}/${metaPropertiesFile}`, Buffer.from(`${lines.join('\n')}\n`));
}

/**
 * Restores a missing, corrupt or outdated `meta.properties` or directory id marker from `copy`, the identity in the log
 * manifest, which has a checksum. Does nothing if an earlier release has since given the directory another id.
 */
export async function restoreIdentity(
  disk: Disk,
  directory: string,
  copy: DirectoryIdentity,
  logger: Logger,
): Promise<void> {
  const found = await readIdentity(disk, directory).catch((error: unknown) => {
    if (!(error instanceof StorageError) || error.code === 'failed') throw error;
    return undefined;
  });
  const marks = (await disk.list(directory)).filter((name) => name.endsWith(markSuffix));
  const ownMark = `${copy.directoryId}${markSuffix}`;
  const isSameId = found?.directoryId === copy.directoryId;
  if (!isSameId && marks.length > 0 && !marks.includes(ownMark)) return;
  for (const name of marks) if (name !== ownMark) await disk.remove(`${directory}/${name}`);
  if (isSameId && found.brokerId === copy.brokerId && found.clusterId === copy.clusterId) return;
  const file = `${directory}/${metaPropertiesFile}`;
  logger.warn({ file, said: found, used: copy }, 'meta.properties was missing or wrong; rewriting it');
  await writeIdentity(disk, directory, copy);
}

/**
 * Returns the id of a directory that has logs but has lost `meta.properties`, and undefined for any other directory.
 * The broker can safely use the directory under that id: the controller does not trust the logs of a directory that
 * another broker has registered, and the logs of another cluster have different topic ids.
 */
export async function orphanedDirectoryId(disk: Disk, directory: string): Promise<string | undefined> {
  if ((await readIntactIdentity(disk, directory)) !== undefined) return undefined;
  const names = await disk.list(directory);
  return names.some((name) => classifyName(name).kind === 'partition') ? markedIn(names) : undefined;
}

/** Like `readIdentity`, but treats an unreadable file as missing. */
export function readIntactIdentity(disk: Disk, directory: string): Promise<DirectoryIdentity | undefined> {
  return readIdentity(disk, directory).catch((error: unknown) => {
    if (error instanceof StorageError && error.code === 'unreadable') return undefined;
    throw error;
  });
}

/**
 * Writes the identity of a new directory. Markers with an earlier directory id are removed, because its logs are lost.
 */
export async function claimDirectory(disk: Disk, directory: string, identity: DirectoryIdentity): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (name.endsWith(markSuffix)) await disk.remove(`${directory}/${name}`);
  }
  await writeIdentity(disk, directory, identity);
}

/**
 * Returns the id by which the cluster knows this directory. A broker that registers with a different id is treated as
 * having lost all its data, and if that happens to all brokers, no partition has a leader (row 64). The id is therefore
 * also stored as the name of an empty marker file, which is not subject to the corruption of file contents.
 */
export async function confirmDirectoryId(
  disk: Disk,
  directory: string,
  identity: DirectoryIdentity,
  logger: Logger,
): Promise<string> {
  const said = identity.directoryId;
  const marked = markedIn(await disk.list(directory));
  if (marked === undefined) {
    const file = await disk.open(`${directory}/${said}${markSuffix}`, { create: true });
    await file.close();
    await disk.syncDirectory(directory);
  } else if (marked !== said) {
    const file = `${directory}/${metaPropertiesFile}`;
    logger.warn({ file, said, used: marked }, 'corrected a corrupt directory id');
    await writeIdentity(disk, directory, { ...identity, directoryId: marked });
  }
  return marked ?? said;
}

/** Whether the directory still has this id. Usually costs one `stat`. */
export async function hasDirectoryId(disk: Disk, directory: string, directoryId: string): Promise<boolean> {
  if ((await disk.stat(`${directory}/${directoryId}${markSuffix}`)) !== undefined) return true;
  return (await readIntactIdentity(disk, directory))?.directoryId === directoryId;
}

function markedIn(names: readonly string[]): string | undefined {
  const mark = names.find((name) => name.endsWith(markSuffix) && idPattern.test(name.slice(0, -markSuffix.length)));
  return mark?.slice(0, -markSuffix.length);
}

/** Rejects a directory of another broker or cluster, because serving its logs would mix two histories. */
export function assertOwn(directory: string, found: DirectoryIdentity, brokerId: number, clusterId: string): void {
  const fix = "specify another directory in 'log.dirs', or mount the right disk";
  if (found.clusterId !== clusterId) {
    throw new StorageError(
      'foreign-directory',
      `${directory} belongs to cluster ${found.clusterId}, this is ${clusterId}; ${fix}`,
    );
  }
  if (found.brokerId !== brokerId) {
    throw new StorageError(
      'foreign-directory',
      `${directory} belongs to broker ${found.brokerId}, this is broker ${brokerId}; ${fix}`,
    );
  }
}

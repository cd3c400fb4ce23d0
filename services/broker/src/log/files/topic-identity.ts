import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { ignoreFullDisk } from '../shortage.ts';
import {
  partitionMetadataFile,
  readCorruptTopicId,
  readTopicId,
  writeTopicId,
  writeUnsyncedTopicId,
} from './partition-directory.ts';

/** An empty marker file, specific to Naru, whose name is the topic id of the directory. */
const markPattern = /^([A-Za-z0-9_-]{22})\.topicid$/;

/** Up to this many characters of a topic id may be corrupt. Two random ids differ in nearly all 22. */
const corruptCharactersMax = 3;

/**
 * Writes the topic id into an empty partition directory, and returns the names of the files. The marker is durable
 * after the next sync of the directory. `partition.metadata` needs no sync, because `findTopicId` restores it.
 */
export async function writeNewTopicId(disk: Disk, directory: string, topicId: string): Promise<readonly string[]> {
  await markTopicId(disk, directory, topicId);
  await writeUnsyncedTopicId(disk, directory, topicId);
  return [markOf(topicId), partitionMetadataFile];
}

/** Writes the topic id durably into a directory that may have other files. */
export async function rewriteTopicId(disk: Disk, directory: string, topicId: string): Promise<void> {
  await markTopicId(disk, directory, topicId);
  await writeTopicId(disk, directory, topicId);
}

/**
 * Returns the topic id of a partition directory. With a wrong id, the directory would be quarantined and replaced by an
 * empty log, and if that log became the leader, the other replicas would truncate their logs (row 64). The id is
 * therefore also stored as the name of a marker file, which is not subject to the corruption of file contents.
 * `partition.metadata` has Kafka's format and is rewritten if it differs. `listed` is the third copy, from the log
 * manifest. Returns undefined if all copies are missing. The result may be a corrupt id; see `isCorruptCopy`.
 */
export async function findTopicId(
  disk: Disk,
  directory: string,
  names: readonly string[],
  listed: string | undefined,
  logger: Logger,
): Promise<string | undefined> {
  const marks = names.flatMap((name) => markPattern.exec(name)?.[1] ?? []);
  const said = await readTopicId(disk, directory);
  const isListedId = listed !== undefined && (said === undefined || isCorruptCopy(said, listed));
  // Two matching copies override an outdated marker file. The manifest alone is used only if no other copy contradicts
  // it.
  const isOutweighed = said !== undefined && said === listed && marks.some((mark) => mark !== said);
  if (listed !== undefined && (isOutweighed || (marks.length === 0 && isListedId))) {
    logger.warn({ directory, said, used: listed }, 'restored the topic id of a partition from the log manifest');
    for (const mark of marks) await disk.remove(`${directory}/${markOf(mark)}`);
    await rewriteTopicId(disk, directory, listed);
    return listed;
  }
  const [marked] = marks;
  if (marked === undefined) {
    // The directory was written by a release that has no marker files.
    if (said !== undefined) await markTopicId(disk, directory, said);
  } else if (said !== marked) {
    const file = `${directory}/${partitionMetadataFile}`;
    logger.warn({ file, said, used: marked }, 'the topic id in partition.metadata was missing or wrong; rewriting it');
    await ignoreFullDisk(writeTopicId(disk, directory, marked));
  }
  return marked ?? said ?? (await readCorruptTopicId(disk, directory));
}

/**
 * Whether `found` is a corrupt copy of `topicId`. A release without marker files stored the id only inside a file,
 * where a corrupt id can still look valid.
 */
export function isCorruptCopy(found: string, topicId: string): boolean {
  const bad = [...topicId].filter((character, i) => found[i] !== character).length;
  return bad > 0 && bad <= corruptCharactersMax;
}

/** `from` is the corrupt topic id. */
export async function correctTopicId(disk: Disk, directory: string, from: string, topicId: string): Promise<void> {
  if (markPattern.test(markOf(from))) await disk.remove(`${directory}/${markOf(from)}`);
  await disk.syncDirectory(directory);
  await rewriteTopicId(disk, directory, topicId);
}

async function markTopicId(disk: Disk, directory: string, topicId: string): Promise<void> {
  const file = await disk.open(`${directory}/${markOf(topicId)}`, { create: true });
  await file.close();
}

function markOf(topicId: string): string {
  return `${topicId}.topicid`;
}

/** Whether one of these partition directories has a topic id marker, which only Naru writes. */
export async function hasTopicIdMark(disk: Disk, parent: string, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const isDirectory = (await disk.stat(`${parent}/${name}`))?.kind === 'directory';
    if (isDirectory && (await disk.list(`${parent}/${name}`)).some((file) => markPattern.test(file))) return true;
  }
  return false;
}

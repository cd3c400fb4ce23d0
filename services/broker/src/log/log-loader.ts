import { type Disk, isDiskShortage } from '@naru/runtime';
import { forEachConcurrently } from './concurrently.ts';
import { checksumSuffix } from './files/checksum-mark.ts';
import { damageMarkFile, writeDamageMark } from './files/damage-mark.ts';
import { type EpochStart, epochMarkOf } from './files/epoch-marks.ts';
import { isProofFile } from './files/file-proofs.ts';
import {
  classifyName,
  incomingMarkFile,
  type PartitionName,
  partitionDirectoryName,
  partitionMetadataFile,
  readTopicId,
} from './files/partition-directory.ts';
import { findTopicId } from './files/topic-identity.ts';
import { type ReplayTarget, replayJournal } from './journal/journal-replay.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions, NewLog } from './log-manager-options.ts';
import type { LogRegistry } from './log-registry.ts';
import { logSuffix, segmentName } from './segment/segment.ts';
import { ignoreFullDisk, ignoreShortage } from './shortage.ts';

/**
 * Opens all logs of a data directory at startup. Replays the journal, completes interrupted deletions, removes
 * interrupted creations, and quarantines partition directories that have no usable topic id (rows 18, 58).
 */
export async function loadLogs(
  directory: LogDirectory,
  registry: LogRegistry,
  options: Pick<LogManagerOptions, 'runtime' | 'logger' | 'defaultConfig'>,
): Promise<void> {
  const { disk } = options.runtime;
  const names = await disk.list(directory.path);
  const pending: NewLog[] = [];
  const unidentified: string[] = [];
  const topicIds = new Map<string, string | undefined>();
  // Recovery reuses these listings. `findTopicId` changes only files that recovery does not read.
  const listings = new Map<string, string[]>();
  await forEachConcurrently(names, async (name) => {
    const path = `${directory.path}/${name}`;
    const files = classifyName(name).kind === 'partition' ? await listIfDirectory(disk, path) : undefined;
    if (files === undefined) return;
    const listed = directory.expected.entryOf(name)?.topicId;
    if (listed === undefined && (await isUnfinishedCreation(disk, path, files))) return disk.remove(path);
    listings.set(name, files);
    if (files.includes(incomingMarkFile)) directory.incoming.add(name);
    topicIds.set(name, await findTopicId(disk, path, files, listed, options.logger));
  });
  const targets = [...listings].map(([name, files]) => replayTargetOf(disk, directory, name, files));
  if (directory.cleanShutdown === undefined)
    await replayJournal({ disk, logger: options.logger }, directory.path, targets);
  for (const name of names) {
    const kind = classifyName(name);
    if (kind.kind === 'deleted') await finishDeletion(disk, directory, name, names);
    if (kind.kind === 'future') directory.futures.push(name);
    if (kind.kind !== 'partition' || !topicIds.has(name)) continue;
    const topicId = topicIds.get(name);
    if (topicId === undefined) {
      const path = await directory.rename(name, 'stray');
      unidentified.push(name);
      options.logger.error({ path }, 'quarantined a partition directory without a usable topic id');
      continue;
    }
    const { topic, partition } = kind;
    pending.push({ topic, partition, topicId, config: options.defaultConfig });
  }
  const { hadProofs } = directory;
  // A directory with neither a manifest nor a proof comes from an early release.
  const hasLostManifest = hadProofs === false && [...listings.values()].some((files) => files.some(isProofFile));
  const adoptsFiles = hadProofs ? undefined : hasLostManifest ? 'unproven' : 'all';
  await forEachConcurrently(pending, async (wanted) => {
    const files = listings.get(partitionDirectoryName(wanted.topic, wanted.partition));
    const log = await registry.open(directory, wanted, {
      isNew: false,
      files,
      adoptsFiles,
      journal: directory.journal,
    });
    if (directory.mayLackProofs && log.unprovenFrom !== undefined) await ignoreShortage(log.acceptSegments());
  });
  await directory.journal.start();
  await ignoreShortage(directory.correctLogStarts());
  await directory.expected.compare(directory.logs, [...unidentified, ...directory.namesWithRecords]);
}

async function listIfDirectory(disk: Disk, path: string): Promise<string[] | undefined> {
  try {
    return await disk.list(path);
  } catch (error) {
    if ((await disk.stat(path))?.kind === 'directory') throw error;
    return undefined;
  }
}

/** Adds the names of the files that the replay creates to `files`. */
function replayTargetOf(disk: Disk, dataDirectory: LogDirectory, name: string, files: string[]): ReplayTarget {
  const { topic, partition } = classifyName(name) as PartitionName;
  const directory = `${dataDirectory.path}/${name}`;
  return {
    directory,
    files,
    recoveryPoint: dataDirectory.recoveryPointOf(topic, partition),
    onOtherHistory: async (segment) => {
      await markOtherHistory(disk, directory, segment);
      files.push(damageMarkFile);
    },
    onEpoch: (start) => restoreEpochMark(disk, directory, files, start),
  };
}

async function restoreEpochMark(disk: Disk, directory: string, files: string[], start: EpochStart): Promise<void> {
  const mark = epochMarkOf(start);
  if (files.includes(mark)) return;
  files.push(mark);
  try {
    await (await disk.open(`${directory}/${mark}`, { create: true })).close();
  } catch (error) {
    if (!isDiskShortage(error)) throw error;
    // The broker must start on a full disk. A checkpoint without its checksum rejects no batch after a further crash.
    for (const name of files) if (name.endsWith(checksumSuffix)) await disk.remove(`${directory}/${name}`);
  }
}

/** Such a log may look more recent than the others. Recovery keeps damage that lies beyond the end of a log. */
function markOtherHistory(disk: Disk, directory: string, segment: string): Promise<void> {
  const reason = `${segment} has other batches than those that the journal continues`;
  return writeDamageMark(disk, directory, { offset: Number.MAX_SAFE_INTEGER, file: directory, position: 0, reason });
}

/** After an interrupted deletion the checkpoints may still name the partition, which would make it look lost. */
async function finishDeletion(
  disk: Disk,
  directory: LogDirectory,
  deletedName: string,
  names: readonly string[],
): Promise<void> {
  const name = deletedName.slice(0, deletedName.lastIndexOf('.'));
  const kind = classifyName(name);
  if (kind.kind === 'partition' && !names.includes(name) && directory.expected.entryOf(name) === undefined) {
    await ignoreFullDisk(directory.forget(kind.topic, kind.partition));
  }
  await disk.remove(`${directory.path}/${deletedName}`);
}

/** A creation that was interrupted before its sync leaves no record, and possibly no readable topic id. */
async function isUnfinishedCreation(disk: Disk, path: string, files: readonly string[]): Promise<boolean> {
  const segment = segmentName(0) + logSuffix;
  if (!files.every((name) => name === segment || name === partitionMetadataFile || name.endsWith('.tmp'))) return false;
  return !(await disk.stat(`${path}/${segment}`))?.size && (await readTopicId(disk, path)) === undefined;
}

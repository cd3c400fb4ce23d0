import { groupBy } from '@naru/runtime';
import type { MissingLog } from '../expected-logs.ts';
import { partitionDirectoryName } from '../files/partition-directory.ts';
import type { LogDirectory } from '../log-directory.ts';
import type { LogLifecycle } from '../log-lifecycle.ts';
import type { AssignedLog, LogManagerOptions, LogName } from '../log-manager-options.ts';
import { keyOf, type LogRegistry } from '../log-registry.ts';
import type { PartitionLog } from '../partition-log.ts';
import { ignoreShortage } from '../shortage.ts';
import type { DataDirectories } from './data-directories.ts';
import type { SetMember } from './directory-set.ts';
import { futureNameOf, removeIncomingMark } from './log-move.ts';

export interface StorageParts {
  readonly options: LogManagerOptions;
  readonly registry: LogRegistry;
  readonly lifecycle: LogLifecycle;
  readonly directories: DataDirectories;
}

interface Evidence {
  /** A directory is offline or lost, so a log that was not found may have been in it. */
  readonly isIncomplete: boolean;
  /** The directories without which the broker has run. */
  readonly returned: readonly SetMember[];
  /** Read from the coordinators only in these two cases. */
  readonly assigned: readonly AssignedLog[];
}

interface Copy {
  readonly log: PartitionLog;
  readonly directory: LogDirectory;
  /** The target of a move that may not have been committed. */
  readonly isIncoming: boolean;
  /** The replica has been in sync while this copy was absent. */
  readonly isStale: boolean;
}

/**
 * Runs after all directories were recovered, and before the broker registers. Afterwards every replica has at most one
 * log, and a replica whose log may be in an absent directory is offline or damaged, so that it is not elected (R7).
 */
export async function reconcileLogs(parts: StorageParts, evidence: Evidence): Promise<void> {
  const { directories } = parts;
  const epochs = new Map(evidence.assigned.map((log) => [keyOfLog(log), log.memberEpoch]));
  const present = directories.online.filter(
    ({ directoryId }) => !evidence.returned.some(({ id }) => id === directoryId),
  );
  const copies = directories.online.flatMap((directory) => {
    const absentAfter = evidence.returned.find(({ id }) => id === directory.directoryId)?.absentAfterEpoch;
    return [...directory.logs].map((log): Copy => {
      const isIncoming = directory.incoming.has(partitionDirectoryName(log.topic, log.partition));
      const hasMissedWrites = absentAfter !== undefined && (epochs.get(keyOfLog(log)) ?? -1) > absentAfter;
      const isStale = hasMissedWrites && !present.some((source) => wasMovedFrom(source, log));
      return { log, directory, isIncoming, isStale };
    });
  });
  const confine = (error: unknown, log?: LogName): void => {
    if (!directories.failed(error, log)) throw error;
  };
  for (const [key, ofReplica] of groupBy(copies, ({ log }) => keyOfLog(log))) {
    const [best, ...others] = ofReplica.toSorted((a, b) => compareCopies(b, a)) as [Copy, ...Copy[]];
    if (directories.offlineLogs.has(key)) continue;
    await keepBest(parts, best, others, evidence).catch((error: unknown) => confine(error, best.log));
  }
  const seen = new Set<string>();
  for (const directory of directories.online) await forgetMoved(parts, directory, seen).catch(confine);
  if (evidence.isIncomplete) await recordAbsent(parts, evidence.assigned).catch(confine);
}

/** Whether a directory has closed exactly this log cleanly, and no longer has it. */
function wasMovedFrom(source: LogDirectory, { topic, partition, topicId, logEndOffset }: PartitionLog): boolean {
  const name = partitionDirectoryName(topic, partition);
  const isMissing = source.expected.missing.get(name)?.topicId === topicId;
  return (
    isMissing && source.cleanShutdown !== undefined && source.expected.entryOf(name)?.recoveryPoint === logEndOffset
  );
}

function keyOfLog({ topicId, partition }: LogName): string {
  return keyOf(topicId, partition);
}

/** Positive if `a` is the better copy. A damaged copy that had more records wins, so that its loss is reported. */
function compareCopies(a: Copy, b: Copy): number {
  const epochOf = ({ log }: Copy): number => (log.damage ? -1 : log.leaderEpochs.epochOf(log.logEndOffset - 1));
  return (
    Number(b.isIncoming) - Number(a.isIncoming) ||
    Number(b.isStale) - Number(a.isStale) ||
    (epochOf(a) >= 0 && epochOf(b) >= 0 ? epochOf(a) - epochOf(b) : 0) ||
    a.log.knownEndOffset - b.log.knownEndOffset ||
    Number(a.log.damage === undefined) - Number(b.log.damage === undefined)
  );
}

async function keepBest(parts: StorageParts, best: Copy, others: readonly Copy[], evidence: Evidence): Promise<void> {
  const { options, registry, lifecycle, directories } = parts;
  const { disk } = options.runtime;
  registry.remove(best.log);
  registry.add(best.log, best.directory);
  const hasSyncedRecords = best.log.damage === undefined || best.log.damage.beyondRecoveryPoint;
  for (const { log, directory, isIncoming } of others) {
    if (isIncoming) directory.futures.push(futureNameOf(log));
    if (log.sizeBytes === 0 || (isIncoming && hasSyncedRecords))
      await disk.remove(await lifecycle.detach(log, 'deleted'));
    else {
      const path = await lifecycle.detach(log, 'stray');
      options.logger.warn({ path, used: best.log.directory }, 'quarantined a second copy of a log');
    }
  }
  // The original may still exist in the absent directory, and may have received more records.
  if (best.isIncoming && directories.hasOffline) return directories.setOffline([best.log]);
  if (best.isStale || (best.isIncoming && evidence.isIncomplete)) await markOutdated(best.log);
  if (best.isIncoming) await removeIncomingMark(disk, best.log.directory);
}

/** A log that a directory lacks is not lost if a move or an operator has put it into another directory. */
async function forgetMoved(parts: StorageParts, directory: LogDirectory, seen: Set<string>): Promise<void> {
  for (const [name, missing] of [...directory.expected.missing]) {
    const { topic, partition, topicId } = missing;
    const log = findLog(parts.registry, missing);
    const isRepeated = seen.has(`${name}/${topicId}`);
    seen.add(`${name}/${topicId}`);
    if (log === undefined && !isRepeated) continue;
    if (log && log.logEndOffset < (directory.expected.entryOf(name)?.recoveryPoint ?? 0)) await markOutdated(log);
    await ignoreShortage(directory.forget(topic, partition));
    await directory.expected.remove(name);
  }
}

function findLog(registry: LogRegistry, name: MissingLog): PartitionLog | undefined {
  const { topicId: wanted } = name;
  return registry.findByName(name).find(({ topicId }) => wanted === undefined || topicId === wanted);
}

async function markOutdated(log: PartitionLog): Promise<void> {
  const reason = 'a more recent copy of this log was in another data directory';
  await log.condemn({ offset: log.logEndOffset, file: log.directory, position: 0, reason });
}

/** While a directory is offline, its replicas wait for it. The replicas of a lost directory are fetched again. */
async function recordAbsent({ registry, directories }: StorageParts, assigned: readonly AssignedLog[]): Promise<void> {
  const absent = assigned.filter((log) => findLog(registry, log) === undefined);
  if (directories.hasOffline) return directories.setOffline(absent);
  await Promise.all(absent.map((log) => directories.place(log).expected.addMissing(log)));
}

import type { Logger } from '@naru/observability';
import { readInt32 } from '@naru/record';
import { type Disk, groupBy, isDiskError, type Random } from '@naru/runtime';
import { forEachConcurrently } from '../concurrently.ts';
import { type Checkpointed, OffsetCheckpoint, readIfExists } from '../files/checkpoint-file.ts';
import type { LogManifest } from '../files/log-manifest.ts';
import { classifyName, incomingMarkFile, type PartitionName } from '../files/partition-directory.ts';
import { newLeaseId } from '../journal/journal-format.ts';
import { type ReplayTarget, replayJournal } from '../journal/journal-replay.ts';
import { StorageError } from '../log-errors.ts';
import type { LogFacts } from '../state/facts.ts';
import { StateFile } from '../state/state-file.ts';
import { factsOf } from './convert-log.ts';
import type { EarlierLog } from './earlier-log.ts';
import {
  type EarlierManifest,
  earlierManifestNames,
  moveEarlierManifest,
  readEarlierManifest,
} from './earlier-manifest.ts';
import { SpareFiles } from './spare-files.ts';

interface Tools {
  readonly disk: Disk;
  readonly random: Random;
  readonly logger: Logger;
}

interface Directory {
  readonly path: string;
  readonly manifest: LogManifest;
  readonly cleanShutdown: object | undefined;
  highWatermarkOf(topic: string, partition: number): number;
}

const checkpointNames = ['recovery-point', 'log-start', 'cleaner'].map((name) => `${name}-offset-checkpoint`);
const metadataFile = 'partition.metadata';
const topicIdPattern = /^([\w-]{22})\.topicid$/;
const leasePattern = /^([0-9a-f]{32})\.journalid$/;
const markerPattern = /^(leader-epoch-checkpoint|compacted|damaged)$|\.(proof|epochcrc|logstart|firstabort|journalid)$/;

/** Every log of formats 1 to 3 has such a file, and none of format 4 does. */
function isIdentityFile(name: string): boolean {
  return name === metadataFile || topicIdPattern.test(name);
}

/**
 * Gives each log of formats 1 to 3 a state, and updates `listings`, which has the files of each partition directory. A
 * crash at any step repeats the remaining ones:
 * 1. The manifest is renamed, and that of format 4 is written, which earlier releases refuse.
 * 2. The journal is replayed, and each state is written atomically. The other files of that log are then removed.
 * 3. The earlier manifest and the checkpoints are removed.
 *
 * Throws `DiskError`, `StorageError`.
 */
export async function convertDirectory(
  tools: Tools,
  directory: Directory,
  listings: Map<string, string[]>,
): Promise<void> {
  const { disk, random, logger } = tools;
  const { path, manifest } = directory;
  const isEarlier = (name: string): boolean => isIdentityFile(name) || markerPattern.test(name);
  const earlier = new Map([...listings].filter(([, files]) => files.some(isEarlier)));
  await moveEarlierManifest(disk, path);
  const names = await disk.list(path);
  const obsolete = names.filter((name) => name === earlierManifestNames[1] || checkpointNames.includes(name));
  if (earlier.size === 0 && obsolete.length === 0) return;

  const logs = await findLogs(tools, directory, earlier, names);
  const spare = new SpareFiles(disk, spareFilesOf(path, names, [...logs.values()]));
  await spare.cover(() => manifest.save());
  const targets = directory.cleanShutdown === undefined ? [...logs.values()].flatMap(targetsOf) : [];
  await spare.cover(() => replayJournal(tools, path, targets));
  const postponed: (() => Promise<void>)[] = [];
  await forEachConcurrently(earlier, async ([name, files]) => {
    const [log, own] = [logs.get(name), `${path}/${name}`];
    if (log === undefined && !(await hasOwnState(disk, own, name))) return;
    const facts = log && (await factsOf(disk, log, newLeaseId(random)));
    const step = (): Promise<void> => replaceFiles(disk, own, files, facts);
    await step().catch((error: unknown) => (isDiskError(error, 'full') ? postponed.push(step) : Promise.reject(error)));
  });
  // One at a time, each log can use the space that the previous one has freed.
  for (const step of postponed) await spare.cover(step);
  await forEachConcurrently(earlier, async ([name]) => void listings.set(name, await disk.list(`${path}/${name}`)));

  for (const name of obsolete) await disk.remove(`${path}/${name}`);
  await disk.syncDirectory(path);
  if (logs.size > 0) logger.info({ path, logs: logs.size }, 'converted the data directory to format 4');
}

/** Without `facts`, an earlier start has written the state, whose name may not be durable yet. */
async function replaceFiles(disk: Disk, directory: string, files: readonly string[], facts?: LogFacts): Promise<void> {
  await (facts === undefined ? disk.syncDirectory(directory) : StateFile.replace(disk, directory, facts, 1));
  // Without the others, these files would start a second conversion if the state were lost.
  for (const file of files.filter(isIdentityFile)) await disk.remove(`${directory}/${file}`);
  await disk.syncDirectory(directory);
  for (const file of files.filter((each) => markerPattern.test(each))) await disk.remove(`${directory}/${file}`);
}

/** Deleted records and copies of topic ids come before the indexes, which cost a scan of their segments. */
function spareFilesOf(path: string, names: readonly string[], logs: readonly EarlierLog[]): string[][] {
  const ofLogs = (isSpare: (name: string, log: EarlierLog) => boolean): string[][] =>
    logs.map((log) => log.files.filter((name) => isSpare(name, log)).map((name) => `${log.directory}/${name}`));
  return [
    ...names.filter((name) => classifyName(name).kind === 'deleted').map((name) => [`${path}/${name}`]),
    ...ofLogs((name) => /\.deleted$|(?<!\.repaired)\.cleaned$/.test(name)),
    ...ofLogs((name, { files, topicId }) => name === metadataFile && files.includes(`${topicId}.topicid`)),
    ...ofLogs((name) => /\.(time)?index$/.test(name)),
  ];
}

async function hasOwnState(disk: Disk, directory: string, name: string): Promise<boolean> {
  const { topic, partition } = (await StateFile.read(disk, directory))?.facts ?? {};
  return `${topic}-${partition}` === name;
}

/** The logs without a state whose topic id is known. Adds the partitions that had records to the manifest. */
async function findLogs(
  tools: Tools,
  data: Directory,
  listings: ReadonlyMap<string, readonly string[]>,
  names: readonly string[],
): Promise<Map<string, EarlierLog>> {
  const [{ disk }, { path, manifest }] = [tools, data];
  const earlier = await readEarlierManifest(disk, path);
  const entries = new Map(earlier?.logs);
  const [recoveryPoints, logStarts, cleanedTo] = await Promise.all(
    checkpointNames.map((name) => readCheckpoint(tools, `${path}/${name}`, (log) => entries.get(log)?.topicId)),
  );
  // A deletion renames the directory before it changes the checkpoints.
  const deleted = new Set(
    names.filter((name) => classifyName(name).kind === 'deleted').map((name) => name.replace(/\.[^.]*$/, '')),
  );
  for (const [name, recoveryPoint] of recoveryPoints?.offsets ?? []) {
    const { topicId, sequence } = manifest.entries.get(name) ?? {};
    const isExpected = recoveryPoint > 0 && (topicId !== undefined || !deleted.has(name));
    if (isExpected && sequence === undefined) manifest.set(name, { topicId, recoveryPoint });
  }
  const logs = new Map<string, EarlierLog>();
  await forEachConcurrently(listings, async ([name, files]) => {
    const directory = `${path}/${name}`;
    if (!files.some(isIdentityFile) || (await hasOwnState(disk, directory, name))) return;
    const topicId = await topicIdOf(disk, directory, files, entries.get(name)?.topicId);
    if (topicId === undefined) return;
    const { topic, partition } = classifyName(name) as PartitionName;
    const entry = entries.get(name)?.topicId === topicId ? entries.get(name) : undefined;
    logs.set(name, {
      ...{ topic, partition, topicId, directory, files, entry, journalEpochs: [] },
      proofs: proofsOf(earlier),
      recoveryPoint: recoveryPoints && (recoveryPoints.offsets.get(name) ?? 0),
      checkpointedStart: logStarts?.offsets.get(name) ?? 0,
      // A value that is too large would remove tombstones before the records that they delete.
      cleanedTo: (cleanedTo?.checksum === 'right' && cleanedTo.offsets.get(name)) || 0,
      highWatermark: data.highWatermarkOf(topic, partition),
      wasCleanShutdown: data.cleanShutdown !== undefined && !files.includes(incomingMarkFile),
    });
  });
  // An operator's copy of a partition directory has the topic id of the original, which may be converted already.
  const claims = new Map<string, { readonly topicId?: string }>([...entries, ...logs]);
  for (const copies of groupBy([...claims], ([name, { topicId }]) => topicId + name.replace(/.*-/, ':')).values()) {
    for (const [name] of copies) if (copies.length > 1 && logs.get(name)?.entry === undefined) logs.delete(name);
  }
  return logs;
}

/** Undefined if the file is corrupt. */
async function readCheckpoint(
  { disk, logger }: Tools,
  file: string,
  topicIdOf: (name: string) => string | undefined,
): Promise<Checkpointed | undefined> {
  const found = await new OffsetCheckpoint(disk, file, topicIdOf).read().catch((error: unknown) => {
    if (!(error instanceof StorageError) || error.code !== 'unreadable') throw error;
  });
  const hasValidNames = [...(found?.offsets.keys() ?? [])].every((name) => classifyName(name).kind === 'partition');
  if (found !== undefined && found.checksum !== 'wrong' && hasValidNames) return found;
  logger.warn({ file }, 'ignored a corrupt checkpoint file');
  return undefined;
}

function proofsOf(manifest: EarlierManifest | undefined): EarlierLog['proofs'] {
  if (manifest === undefined || manifest.hasProofs === false) return 'some';
  if (manifest.hasProofs === undefined) return 'outdated';
  return manifest.syncsProofs ? 'all' : 'derived';
}

/** Two copies that agree outweigh the third. Otherwise a file name is the safest, because no bit of it can flip. */
async function topicIdOf(
  disk: Disk,
  directory: string,
  files: readonly string[],
  listed: string | undefined,
): Promise<string | undefined> {
  const text = Buffer.from((await readIfExists(disk, `${directory}/${metadataFile}`)) ?? []).toString();
  const said = /^version: 0\ntopic_id: ([\w-]{22})\n$/.exec(text)?.[1];
  const [marked] = files.flatMap((name) => topicIdPattern.exec(name)?.[1] ?? []);
  return said !== undefined && said === listed ? said : (marked ?? said ?? listed);
}

/** An entry of four bytes is a leader epoch that starts at the entry's base offset. */
function targetsOf(log: EarlierLog): ReplayTarget[] {
  const { directory, files, recoveryPoint = 0 } = log;
  const leases = files.flatMap((file) => leasePattern.exec(file)?.[1] ?? []);
  return leases.map((lease) => ({
    directory,
    lease,
    recoveryPoint,
    onOtherHistory: (segment) => {
      const reason = `${segment} has other batches than those that the journal continues`;
      log.otherHistory = { offset: Number.MAX_SAFE_INTEGER, file: directory, position: 0, reason };
    },
    onOtherEntry: ({ baseOffset, bytes }) => {
      if (bytes.length === 4) log.journalEpochs.push({ epoch: readInt32(bytes, 0), startOffset: baseOffset });
    },
  }));
}

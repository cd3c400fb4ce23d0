import type { Logger } from '@naru/observability';
import { readInt32 } from '@naru/record';
import { type Disk, groupBy, type Random } from '@naru/runtime';
import { forEachConcurrently } from '../concurrently.ts';
import { OffsetCheckpoint, readIfExists } from '../files/checkpoint-file.ts';
import type { LogManifest } from '../files/log-manifest.ts';
import { classifyName, makeSubdirectory, type PartitionName } from '../files/partition-directory.ts';
import { newLeaseId } from '../journal/journal-format.ts';
import { type ReplayTarget, replayJournal } from '../journal/journal-replay.ts';
import { StateFile } from '../state/state-file.ts';
import { type EarlierLog, factsOf } from './convert-log.ts';
import { type EarlierManifest, earlierManifestNames, readEarlierManifest } from './earlier-manifest.ts';

interface Tools {
  readonly disk: Disk;
  readonly random: Random;
  readonly logger: Logger;
}

interface Directory {
  readonly path: string;
  readonly manifest: LogManifest;
  readonly cleanShutdown: object | undefined;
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
 * 1. The manifest makes way for its directory, which earlier releases refuse.
 * 2. The journal is replayed, and each state is written atomically. The other files of that log are then removed.
 * 3. The new manifest is written, and the checkpoints are removed.
 *
 * Throws `DiskError`, `StorageError`.
 */
export async function convertDirectory(
  tools: Tools,
  directory: Directory,
  listings: Map<string, string[]>,
): Promise<void> {
  const { disk, logger } = tools;
  const { path, manifest } = directory;
  const [manifestName, movedName] = earlierManifestNames;
  const isEarlier = (name: string): boolean => isIdentityFile(name) || markerPattern.test(name);
  const names = [...listings].flatMap(([name, files]) => (files.some(isEarlier) ? name : []));
  if ((await disk.stat(`${path}/${manifestName}`))?.kind === 'file')
    await disk.rename(`${path}/${manifestName}`, `${path}/${movedName}`);
  const obsolete = (await disk.list(path)).filter((name) => name === movedName || checkpointNames.includes(name));
  if (names.length === 0 && obsolete.length === 0) return;
  await makeSubdirectory(disk, path, manifestName);

  const logs = await findLogs(tools, directory, new Map(names.map((name) => [name, listings.get(name) ?? []])));
  if (directory.cleanShutdown === undefined) await replayJournal(tools, path, [...logs.values()].flatMap(targetsOf));
  await forEachConcurrently(names, async (name) => {
    const [log, files, own] = [logs.get(name), listings.get(name) ?? [], `${path}/${name}`];
    if (log !== undefined) await StateFile.replace(disk, own, await factsOf(disk, log), 1);
    else if (!(await hasOwnState(disk, own, name))) return;
    // Without the others, these files would start a second conversion if the state were lost.
    for (const file of files.filter(isIdentityFile)) await disk.remove(`${own}/${file}`);
    await disk.syncDirectory(own);
    for (const file of files.filter((each) => markerPattern.test(each))) await disk.remove(`${own}/${file}`);
    listings.set(name, await disk.list(own));
  });

  await manifest.save();
  for (const name of obsolete) await disk.remove(`${path}/${name}`);
  if (logs.size > 0) logger.info({ path, logs: logs.size }, 'converted the data directory to format 4');
}

async function hasOwnState(disk: Disk, directory: string, name: string): Promise<boolean> {
  const { topic, partition } = (await StateFile.read(disk, directory))?.facts ?? {};
  return `${topic}-${partition}` === name;
}

/** The logs without a state whose topic id is known. Adds the partitions that had records to the manifest. */
async function findLogs(
  { disk, random, logger }: Tools,
  { path, manifest, cleanShutdown }: Directory,
  listings: ReadonlyMap<string, readonly string[]>,
): Promise<Map<string, EarlierLog>> {
  const earlier = await readEarlierManifest(disk, path);
  const entries = new Map(earlier?.logs);
  const read = (name: string): Promise<Map<string, number>> =>
    new OffsetCheckpoint(disk, `${path}/${name}`, (log) => entries.get(log)?.topicId).readUsable(logger);
  const [recoveryPoints, logStarts, cleanedTo] = await Promise.all(checkpointNames.map(read));
  for (const [name, recoveryPoint] of recoveryPoints ?? []) {
    const { topicId, sequence } = manifest.entries.get(name) ?? {};
    if (recoveryPoint > 0 && sequence === undefined) manifest.set(name, { topicId, recoveryPoint });
  }
  const logs = new Map<string, EarlierLog>();
  await forEachConcurrently(listings, async ([name, files]) => {
    const directory = `${path}/${name}`;
    if (!files.some(isIdentityFile) || (await hasOwnState(disk, directory, name))) return;
    const topicId = await topicIdOf(disk, directory, files, entries.get(name)?.topicId);
    if (topicId === undefined) return;
    const leases = files.flatMap((file) => leasePattern.exec(file)?.[1] ?? []);
    logs.set(name, {
      ...(classifyName(name) as PartitionName),
      ...{ topicId, directory, files, leases, lease: leases[0] ?? newLeaseId(random), journalEpochs: [] },
      entry: entries.get(name)?.topicId === topicId ? entries.get(name) : undefined,
      proofs: proofsOf(earlier),
      recoveryPoint: recoveryPoints?.get(name) ?? 0,
      checkpointedStart: logStarts?.get(name) ?? 0,
      cleanedTo: cleanedTo?.get(name) ?? 0,
      wasCleanShutdown: cleanShutdown !== undefined,
    });
  });
  // An operator's copy of a partition directory has the topic id of the original.
  for (const copies of groupBy([...logs], ([, log]) => `${log.topicId}:${log.partition}`).values()) {
    for (const [name, log] of copies) if (copies.length > 1 && log.entry === undefined) logs.delete(name);
  }
  return logs;
}

function proofsOf(manifest: EarlierManifest | undefined): EarlierLog['proofs'] {
  if (manifest === undefined || manifest.hasProofs === false) return 'some';
  return manifest.hasProofs ? 'all' : 'outdated';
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
  return log.leases.map((lease) => ({
    directory: log.directory,
    lease,
    recoveryPoint: log.recoveryPoint,
    // The replay that follows the conversion finds it again.
    onOtherHistory: () => {},
    onOtherEntry: ({ baseOffset, bytes }) => {
      if (bytes.length === 4) log.journalEpochs.push({ epoch: readInt32(bytes, 0), startOffset: baseOffset });
    },
  }));
}

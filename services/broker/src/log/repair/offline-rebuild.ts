import { silentLogger } from '@naru/observability';
import { type Disk, isDiskError, type Random } from '@naru/runtime';
import { isUnconverted, unconvertedLogStart } from '../earlier/unconverted.ts';
import { metaPropertiesFile, readIntactIdentity } from '../files/directory-identity.ts';
import { LogManifest, logManifestFile } from '../files/log-manifest.ts';
import { classifyName, deletedName, type PartitionName } from '../files/partition-directory.ts';
import { journalDirectoryIn } from '../journal/journal-file.ts';
import { baseOffsetsIn, logSuffix } from '../segment/segment.ts';
import { belongsToSwap, finishSwaps, swapSuffix } from '../segment/segment-swap.ts';
import { emptyFacts, type LogIdentity } from '../state/facts.ts';
import { adoptSegments, isComplete, type Survey, surveySegments } from '../state/rebuild.ts';
import { StateFile } from '../state/state-file.ts';

/** Nothing was changed. The message names the remedy. */
export class RebuildRefusal extends Error {
  override readonly name = 'RebuildRefusal';
}

export type RebuildResult =
  | { readonly directory: string; readonly survey: Survey }
  | { readonly directory: string; readonly refusal: RebuildRefusal };

interface Tools {
  readonly disk: Disk;
  readonly random: Random;
}

/** A locked data directory. */
interface Place extends Tools {
  readonly path: string;
  readonly manifest: LogManifest;
}

/**
 * Rebuilds states while the broker is stopped. `path` is absolute, and names a partition directory, a quarantined one
 * that then takes the place of its partition, or a data directory, which stands for all its logs without a valid state.
 * After a crash, the call can be repeated. Throws `RebuildRefusal`, `DiskError`, `StorageError`.
 */
export async function* rebuildLogs(tools: Tools, path: string, topicId?: string): AsyncGenerator<RebuildResult> {
  const { disk, random } = tools;
  if ((await disk.stat(path))?.kind !== 'directory') refuse(`${path} is not a directory`);
  const isWhole = await isDataDirectory(disk, path);
  const dataPath = isWhole ? path : path.slice(0, path.lastIndexOf('/'));
  if (!(await isDataDirectory(disk, dataPath)))
    refuse(`${path} is neither a data directory of a broker (see log.dirs) nor a partition directory in one`);
  if (isWhole && topicId !== undefined)
    refuse('a topic id applies to one partition; specify the directory of that one');
  const lock = await disk.lock(dataPath).catch((error: unknown) => {
    if (isDiskError(error, 'locked')) refuse(`${dataPath} is in use; stop its broker first`);
    throw error;
  });
  try {
    const place = { disk, random, path: dataPath, manifest: await readSettled(disk, dataPath) };
    if (!isWhole) yield await rebuildLog(place, path.slice(dataPath.length + 1), topicId);
    for (const name of isWhole ? await namesWithoutState(place) : []) {
      yield await rebuildLog(place, name, undefined).catch((refusal: unknown) => {
        if (refusal instanceof RebuildRefusal) return { directory: `${path}/${name}`, refusal };
        throw refusal;
      });
    }
  } finally {
    await lock.release();
  }
}

async function isDataDirectory(disk: Disk, path: string): Promise<boolean> {
  if ((await disk.stat(`${path}/${metaPropertiesFile}`)) !== undefined) return true;
  return (await disk.stat(`${path}/${logManifestFile}`)) !== undefined;
}

/** Returns the manifest, unless the directory has work left that only the start of a broker does. */
async function readSettled(disk: Disk, path: string): Promise<LogManifest> {
  const identity = await readIntactIdentity(disk, path);
  const remedy = 'start the broker, stop it with SIGTERM, and repeat the command';
  if (await isUnconverted(disk, path))
    refuse(`${path} has the format of an earlier release; to convert it with this release, ${remedy}`);
  if ((await disk.stat(journalDirectoryIn(path))) !== undefined)
    refuse(
      `the broker did not stop cleanly, so the journal in ${path} may have records that the segments lack; ${remedy}`,
    );
  const manifest = await LogManifest.read(disk, path, silentLogger);
  if (identity !== undefined) manifest.setOwner(identity);
  return manifest;
}

async function namesWithoutState({ disk, path, manifest }: Place): Promise<string[]> {
  const names: string[] = [];
  for (const name of await disk.list(path)) {
    const kind = classifyName(name);
    if (kind.kind !== 'partition' || (await disk.stat(`${path}/${name}`))?.kind !== 'directory') continue;
    const state = await stateOf(disk, `${path}/${name}`, kind);
    const { topicId = state?.facts.topicId, sequence } = manifest.entries.get(name) ?? {};
    if (state === undefined || state.facts.topicId !== topicId || !isComplete(state, sequence)) names.push(name);
  }
  return names;
}

async function rebuildLog(place: Place, given: string, wantedId: string | undefined): Promise<RebuildResult> {
  const { disk, path, manifest } = place;
  const name = classifyName(given).kind === 'stray' ? given.slice(0, given.lastIndexOf('.')) : given;
  const [source, directory, kind] = [`${path}/${given}`, `${path}/${name}`, classifyName(name)];
  if (name !== given && given.length === 255)
    refuse(`the name of the partition was shortened in ${given}; rename the directory to TOPIC-PARTITION`);
  if (kind.kind !== 'partition') return refuse(`${source} is not the directory of a partition, such as orders-0`);
  const files = await disk.list(source);
  if (!baseOffsetsIn(files).some((each) => each > 0) && !(await hasRecords(disk, source)))
    await assertUnused(place, name);
  if (source !== directory && (await hasRecords(disk, directory)))
    refuse(`${directory} has records, which ${given} would replace; move it out of ${path} if they are not needed`);

  const own = await stateOf(disk, source, kind);
  const replaced = source === directory ? undefined : await stateOf(disk, directory, kind);
  const entry = manifest.entries.get(name);
  const topicId = chooseTopicId(kind, wantedId, [entry?.topicId, own?.facts.topicId, replaced?.facts.topicId]);
  const identity = { topic: kind.topic, partition: kind.partition, topicId };
  const listed = (entry?.topicId ?? topicId) === topicId ? entry : undefined;
  const { sequence = 0, recoveryPoint = 0, startOffset = 0 } = listed ?? {};
  const current = replaced?.facts.topicId === topicId ? replaced.facts : undefined;
  if (files.some(belongsToSwap)) await finishSwapsOf(disk, source, identity, own);
  const survey = await surveySegments(place, {
    ...identity,
    directory: source,
    sequence,
    recoveryPoint: Math.max(recoveryPoint, current?.recoveryPoint ?? 0),
    startOffset: Math.max(startOffset, unconvertedLogStart(files), current?.startOffset ?? 0),
  });
  if (current !== undefined && current.startOffset >= survey.endOffset)
    refuse(`${name} starts at offset ${current.startOffset} by now, so all records of ${given} count as deleted`);
  await adoptSegments(disk, source, survey);
  if (source !== directory) await moveIntoPlace(place, given, name);
  const flaws = survey.flaws.map((flaw) => ({ ...flaw, file: directory + flaw.file.slice(source.length) }));
  return { directory, survey: { ...survey, flaws } };
}

/** A broker removes the log of a topic that it does not know, so a mistyped id must not replace a stored one. */
function chooseTopicId({ topic }: PartitionName, wanted: string | undefined, stored: (string | undefined)[]): string {
  const known = [...new Set(stored.filter((id) => id !== undefined))];
  const source = `kafka-topics.sh --describe --topic ${topic} prints the id`;
  const topicId = wanted ?? (known.length === 1 ? known[0] : undefined);
  if (topicId !== undefined && (known.length === 0 || known.includes(topicId))) return topicId;
  if (known.length === 0) return refuse(`no file has the id of the topic ${topic}; specify --topic-id (${source})`);
  if (wanted !== undefined) return refuse(`the files give ${topic} the id ${known.join(' or ')}, not ${wanted}`);
  return refuse(
    `the files name several topics ${topic}, with the ids ${known.join(' and ')}, so the records may be those of a deleted topic; to use them anyway, specify --topic-id (${source})`,
  );
}

async function stateOf(disk: Disk, directory: string, name: PartitionName): Promise<StateFile | undefined> {
  const state = await StateFile.read(disk, directory);
  return state?.facts.topic === name.topic && state.facts.partition === name.partition ? state : undefined;
}

async function hasRecords(disk: Disk, directory: string): Promise<boolean> {
  for (const name of (await disk.stat(directory)) === undefined ? [] : await disk.list(directory)) {
    const isSegment = name.endsWith(logSuffix) || name.endsWith(swapSuffix);
    if (isSegment && (await disk.stat(`${directory}/${name}`))?.size) return true;
  }
  return false;
}

/** An empty directory may stand in for a lost or quarantined log. */
async function assertUnused({ disk, path, manifest }: Place, name: string): Promise<void> {
  const strays = (await disk.list(path)).filter(
    (each) => classifyName(each).kind === 'stray' && each.startsWith(`${name}.`),
  );
  if (strays.length > 0)
    refuse(`${name} has no records; specify the directory that has them, such as ${strays.join(' or ')}`);
  if (manifest.entries.get(name)?.recoveryPoint !== 0)
    refuse(`${name} has no records, and may have lost them; an unclean election continues without them`);
}

/** The only copy of a segment may still have its temporary name. */
async function finishSwapsOf(disk: Disk, path: string, log: LogIdentity, own: StateFile | undefined): Promise<void> {
  const state = own ?? StateFile.create(disk, path, emptyFacts(log, ''));
  await finishSwaps(state, await disk.list(path), silentLogger).finally(() => state.close());
}

/** Between the renames the log is missing, which a broker reports as damage. */
async function moveIntoPlace({ disk, random, path }: Place, stray: string, name: string): Promise<void> {
  const deleted = `${path}/${deletedName(name, Buffer.from(random.nextBytes(16)).toString('hex'))}`;
  if ((await disk.stat(`${path}/${name}`)) !== undefined) await disk.rename(`${path}/${name}`, deleted);
  await disk.syncDirectory(path);
  await disk.rename(`${path}/${stray}`, `${path}/${name}`);
  await disk.syncDirectory(path);
  await disk.remove(deleted);
}

function refuse(message: string): never {
  throw new RebuildRefusal(message);
}

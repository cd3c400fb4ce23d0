import type { Disk } from '@naru/runtime';
import { forEachConcurrently } from './concurrently.ts';
import { convertDirectory } from './earlier/convert-directory.ts';
import { classifyName, incomingMarkFile, type PartitionName } from './files/partition-directory.ts';
import { newLeaseId, stateRecordPosition } from './journal/journal-format.ts';
import { replayJournal } from './journal/journal-replay.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions } from './log-manager-options.ts';
import type { LogRegistry } from './log-registry.ts';
import { baseOffsetOf } from './segment/segment.ts';
import { emptyFacts } from './state/facts.ts';
import { describesNoSegment, noteIfLost } from './state/lost-state.ts';
import { StateFile } from './state/state-file.ts';

type LoaderOptions = Pick<LogManagerOptions, 'runtime' | 'logger' | 'defaultConfig'>;

/**
 * Opens all logs of a data directory at startup. Replays the journal, completes interrupted deletions, removes
 * interrupted creations, and quarantines partition directories whose topic id is unknown (rows 18, 58).
 */
export async function loadLogs(directory: LogDirectory, registry: LogRegistry, options: LoaderOptions): Promise<void> {
  const { runtime, logger } = options;
  const { disk } = runtime;
  const names = await disk.list(directory.path);
  const listings = new Map<string, string[]>();
  await forEachConcurrently(names, async (name) => {
    const { kind } = classifyName(name);
    if (kind === 'future') directory.futures.push(name);
    const files = kind === 'partition' ? await listIfDirectory(disk, `${directory.path}/${name}`) : undefined;
    if (files !== undefined) listings.set(name, files);
    if (files?.includes(incomingMarkFile)) directory.incoming.add(name);
  });
  await convertDirectory({ disk, random: runtime.random, logger }, directory, listings);
  // The conversion needs these names.
  const deleted = names.filter((name) => classifyName(name).kind === 'deleted');
  await forEachConcurrently(deleted, (name) => disk.remove(`${directory.path}/${name}`));
  const states = new Map<string, StateFile>();
  const unidentified: string[] = [];
  try {
    await forEachConcurrently(listings, async ([name, files]) => {
      const path = `${directory.path}/${name}`;
      const state = await stateOf(registry.diskOf(path), directory, name, options);
      if (state !== undefined) states.set(name, state);
      // A creation that was interrupted before its sync has left no batch.
      else if (!directory.expected.entryOf(name) && !(await hasBatches(disk, path, files))) await disk.remove(path);
      else {
        const quarantined = await directory.rename(name, 'stray');
        unidentified.push(name);
        logger.error({ path: quarantined }, 'quarantined a partition directory without a usable topic id');
      }
    });
    if (directory.cleanShutdown === undefined) await replay(directory, [...states.values()], options);
    await forEachConcurrently(
      names.filter((name) => states.has(name)),
      async (name) => {
        const [found, files] = [states.get(name) as StateFile, listings.get(name) as string[]];
        // A deleted topic must not take the segments of its successor with it.
        const isForeign =
          directory.expected.entryFor(found.facts) !== directory.expected.entryOf(name) &&
          (await describesNoSegment(found, files));
        const state = (isForeign && standIn(found.disk, directory, name, options)) || found;
        if (state !== found) await found.close();
        await noteIfLost(state, directory.expected.entryFor(state.facts), files);
        const wasCleanShutdown = directory.cleanShutdown !== undefined && !directory.incoming.has(name);
        await registry.open(directory, state, options.defaultConfig, { files, wasCleanShutdown });
        states.delete(name);
      },
    );
  } finally {
    for (const state of states.values()) await state.close();
  }
  await directory.journal.start();
  await directory.expected.compare(directory.logs, [...unidentified, ...directory.unlistedNames]);
}

async function stateOf(
  disk: Disk,
  directory: LogDirectory,
  name: string,
  options: LoaderOptions,
): Promise<StateFile | undefined> {
  const state = await StateFile.read(disk, `${directory.path}/${name}`);
  const { topic, partition } = classifyName(name) as PartitionName;
  if (state?.facts.topic !== topic || state.facts.partition !== partition)
    return standIn(disk, directory, name, options);
  state.assumeSynced(directory.expected.entryFor(state.facts)?.sequence ?? 0);
  return state;
}

/** An empty state for a log without its own. Undefined unless the manifest has the topic id. */
function standIn(disk: Disk, directory: LogDirectory, name: string, { runtime }: LoaderOptions): StateFile | undefined {
  const { topicId } = directory.expected.entryOf(name) ?? {};
  if (topicId === undefined) return undefined;
  const facts = emptyFacts({ ...(classifyName(name) as PartitionName), topicId }, newLeaseId(runtime.random));
  return StateFile.create(disk, `${directory.path}/${name}`, facts);
}

async function replay(directory: LogDirectory, states: readonly StateFile[], options: LoaderOptions): Promise<void> {
  const records = new Map(states.map((state): [StateFile, Uint8Array[]] => [state, []]));
  const otherHistories = new Map<StateFile, string>();
  await replayJournal(
    { disk: options.runtime.disk, logger: options.logger },
    directory.path,
    states.map((state) => ({
      directory: state.directory,
      lease: state.facts.lease,
      recoveryPoint: state.facts.recoveryPoint,
      onOtherHistory: (segment) => void otherHistories.set(state, segment),
      onOtherEntry: ({ position, bytes }) => {
        if (position === stateRecordPosition) records.get(state)?.push(Buffer.from(bytes));
      },
    })),
  );
  for (const [state, ofLog] of records) state.replay(ofLog);
  for (const [state, segment] of otherHistories) {
    // Such a log may look more recent than the others. Recovery keeps damage that lies beyond the end of a log.
    const reason = `${segment} has other batches than those that the journal continues`;
    if (!state.facts.damage?.isStateLost)
      await state.save({ damage: { offset: Number.MAX_SAFE_INTEGER, file: state.directory, position: 0, reason } });
  }
}

async function listIfDirectory(disk: Disk, path: string): Promise<string[] | undefined> {
  try {
    return await disk.list(path);
  } catch (error) {
    if ((await disk.stat(path))?.kind === 'directory') throw error;
    return undefined;
  }
}

async function hasBatches(disk: Disk, path: string, files: readonly string[]): Promise<boolean> {
  for (const name of files) {
    const baseOffset = baseOffsetOf(name);
    if (baseOffset !== undefined && (baseOffset > 0 || (await disk.stat(`${path}/${name}`))?.size)) return true;
  }
  return false;
}

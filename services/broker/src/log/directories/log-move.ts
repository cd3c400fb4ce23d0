import { createHash } from 'node:crypto';
import type { Disk } from '@naru/runtime';
import { futureName, incomingMarkFile, partitionDirectoryName } from '../files/partition-directory.ts';
import type { LogDirectory } from '../log-directory.ts';
import { keyOf, type LogRegistry } from '../log-registry.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isLeftover } from '../segment/segment.ts';
import { ignoreShortage } from '../shortage.ts';
import { type CopyPace, DirectoryCopy } from './directory-copy.ts';
import type { MovableDirectory } from './movable-directory.ts';

const unthrottled: CopyPace = { chunkBytes: 1_048_576, copied: async () => {} };

/** The name of the unfinished copy of a log. It identifies the log even if the topic name had to be shortened. */
export function futureNameOf({ topic, topicId, partition }: PartitionLog): string {
  const id = createHash('sha256').update(keyOf(topicId, partition)).digest('hex').slice(0, 32);
  return futureName(partitionDirectoryName(topic, partition), id);
}

export async function removeIncomingMark(disk: Disk, directory: string): Promise<void> {
  await disk.remove(`${directory}/${incomingMarkFile}`);
  await disk.syncDirectory(directory);
}

/**
 * The move of one log to another data directory. Exactly one copy is valid after a crash at any step:
 * 1. The files are copied to `…-future`, which is never opened as a log.
 * 2. Syncs of the log pause. The copy is completed and receives the name of the partition. It contains the marker file
 *    `incoming`, so the original still takes precedence.
 * 3. The log switches to the copy, and the original is renamed to `…-delete`. This commits the move.
 * 4. The marker is removed, and syncs continue. No record is durable in only one copy while the other could be used.
 */
export class LogMove {
  readonly log: PartitionLog;
  readonly source: LogDirectory;
  readonly target: LogDirectory;
  readonly copy: DirectoryCopy;
  passesCount = 0;
  /** From step 3 on, the move cannot be abandoned. */
  hasSwitched = false;
  readonly #disk: Disk;
  readonly #registry: LogRegistry;
  readonly #files: MovableDirectory;
  readonly #name: string;
  #original: string | undefined;

  constructor(disk: Disk, registry: LogRegistry, log: PartitionLog, target: LogDirectory) {
    this.#disk = disk;
    this.#registry = registry;
    this.log = log;
    this.source = registry.dataDirectoryOf(log) as LogDirectory;
    this.target = target;
    this.#files = log.disk as MovableDirectory;
    this.#name = partitionDirectoryName(log.topic, log.partition);
    this.copy = new DirectoryCopy(disk, log.directory, `${target.path}/${futureNameOf(log)}`);
  }

  /** After this call, a restarted broker repeats the move. */
  async begin(): Promise<void> {
    const { path, changed } = this.copy;
    await this.#disk.makeDirectory(path);
    for (const name of await this.#disk.list(path)) await this.#disk.remove(`${path}/${name}`);
    await (await this.#disk.open(`${path}/${incomingMarkFile}`, { create: true })).close();
    await this.target.forget(this.log.topic, this.log.partition);
    this.#files.onChange = changed;
    for (const name of await this.#disk.list(this.log.directory)) changed(name, 0);
  }

  /**
   * Performs steps 2 to 4, unless more than `bytesMax` remain to be copied. `onUndecided` is called after an error in
   * step 3 or 4, before syncs continue, and must take the log offline.
   */
  async complete(bytesMax: number, onUndecided: (error: unknown) => void): Promise<void> {
    const key = keyOf(this.log.topicId, this.log.partition);
    const finish = async (): Promise<void> => {
      if (this.log.state.kind !== 'open' || (await this.copy.remainingBytes()) > bytesMax) return;
      await this.#switch();
      await this.#commit().catch((error: unknown) => {
        onUndecided(error);
        throw error;
      });
    };
    this.target.arriving.add(key);
    await this.log.betweenSyncs(() => this.#files.paused(finish)).finally(() => this.target.arriving.delete(key));
  }

  /** Removes the original after a completed move, and the copy after an abandoned move. */
  async cleanUp(): Promise<void> {
    const { log, source, target, copy } = this;
    this.#files.onChange = undefined;
    copy.close();
    if (this.#original !== undefined) {
      await ignoreShortage(target.expected.update(target.logs));
      await ignoreShortage(target.checkpointHighWatermarks(() => undefined));
      await this.#disk.remove(this.#original);
      await source.expected.remove(this.#name);
      await ignoreShortage(source.forget(log.topic, log.partition));
    } else if (!this.hasSwitched && (await this.#disk.stat(copy.path)) !== undefined) {
      await this.#disk.remove(await target.rename(copy.path.slice(target.path.length + 1), 'deleted'));
    }
  }

  async #switch(): Promise<void> {
    const path = `${this.target.path}/${this.#name}`;
    await this.copy.pass(unthrottled);
    await this.#disk.rename(this.copy.path, path);
    this.copy.path = path;
    await this.#disk.syncDirectory(this.target.path);
    this.copy.passNow();
    this.#files.redirect(path, isLeftover);
    this.hasSwitched = true;
  }

  async #commit(): Promise<void> {
    await this.copy.sync();
    const original = await this.source.rename(this.#name, 'deleted');
    await removeIncomingMark(this.#disk, this.copy.path);
    // The log is no longer registered if its old directory has failed in the meantime.
    if (this.#registry.dataDirectoryOf(this.log) === undefined) return;
    this.target.takeHighWatermark(this.log, this.source);
    this.#registry.remove(this.log);
    this.#registry.add(this.log, this.target);
    this.#original = original;
  }
}

import type { Logger } from '@naru/observability';
import { crc32c } from '@naru/record';
import { type Disk, isDiskError } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import { classifyName } from './partition-directory.ts';

/** A file with more lines is not a checkpoint file. */
const linesMax = 10_000_000;

/**
 * Kafka's format of checkpoint files: a line with the version (0), a line with the number of entries, then one line per
 * entry with its fields, separated by spaces. The files are replaced atomically (temporary file, sync, rename, sync of
 * the directory; row 61).
 */
export function formatCheckpoint(entries: readonly (readonly (string | number)[])[]): Uint8Array {
  const lines = ['0', String(entries.length), ...entries.map((fields) => fields.join(' '))];
  return Buffer.from(`${lines.join('\n')}\n`);
}

/**
 * Returns the fields of every entry; undefined when the bytes are not a complete checkpoint with `fieldsPerEntry`
 * fields per entry.
 */
export function parseCheckpoint(bytes: Uint8Array, fieldsPerEntry: number): string[][] | undefined {
  const lines = Buffer.from(bytes).toString('utf8').split('\n');
  if (lines.pop() !== '' || lines[0] !== '0' || lines.length > linesMax) return undefined;
  const entries = lines.slice(2).map((line) => line.split(' '));
  if (lines[1] !== String(entries.length)) return undefined;
  return entries.every((fields) => fields.length === fieldsPerEntry) ? entries : undefined;
}

/** Parses an integer of a checkpoint file. */
export function parseWhole(text: string | undefined): number | undefined {
  if (text === undefined || !/^-?\d{1,16}$/.test(text)) return undefined;
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : undefined;
}

export async function readIfExists(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  try {
    return await disk.readFile(path);
  } catch (error) {
    if (isDiskError(error, 'not-found')) return undefined;
    throw new StorageError('failed', `could not read ${path}`, { cause: error });
  }
}

/**
 * Kafka's format has no field for a checksum. The last line therefore has this invalid topic name, partition 0, and the
 * CRC-32C of all other entry lines as its offset. Other readers of the format see an unknown partition.
 *
 * The format has no topic ids either. A line with this name and partition N > 0 has the CRC-32C of the topic id of
 * entry N, so that the offsets of a deleted topic do not apply to its successor (row 98).
 */
const checksumTopic = '.';

export interface Checkpointed {
  /** Keyed by `topic-partition`. Empty if the file is missing. */
  readonly offsets: Map<string, number>;
  /** `none`: a release without checksums wrote the file. `wrong`: the file is corrupt. */
  readonly checksum: 'right' | 'none' | 'wrong';
  /** The entries that were left out of `offsets`, because they were written for another topic id. */
  readonly foreign?: readonly string[];
}

/**
 * A file in a data directory that stores one offset per partition, as lines of `topic partition offset`. Only one write
 * runs at a time. Calls that arrive during a write share the next write.
 */
export class OffsetCheckpoint {
  readonly #disk: Disk;
  readonly path: string;
  readonly #topicIdOf: (name: string) => string | undefined;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(disk: Disk, path: string, topicIdOf: (name: string) => string | undefined = () => undefined) {
    this.#disk = disk;
    this.#topicIdOf = topicIdOf;
    this.path = path;
  }

  /** Throws `StorageError` `unreadable`. */
  async read(): Promise<Checkpointed> {
    const bytes = await readIfExists(this.#disk, this.path);
    const offsets = new Map<string, number>();
    if (bytes === undefined) return { offsets, checksum: 'right' };
    const unreadable = new StorageError('unreadable', `${this.path} is not a checkpoint file`);
    const entries = parseCheckpoint(bytes, 3);
    if (entries === undefined) throw unreadable;
    const last = entries.at(-1)?.[0] === checksumTopic ? entries.pop() : undefined;
    const isRight = last?.[2] === String(checksumOf(entries));
    for (const [topic, partition, offset] of entries) {
      const value = parseWhole(offset);
      if (value === undefined || value < 0) throw unreadable;
      // A checksum line that is not the last line was copied by a release that does not write checksums.
      if (topic !== checksumTopic) offsets.set(`${topic}-${partition}`, value);
    }
    if (!isRight) return { offsets, checksum: last === undefined ? 'none' : 'wrong' };
    const foreign = entries.flatMap(([topic, line, stored]) => {
      const name = topic === checksumTopic ? entries[Number(line) - 1]?.slice(0, 2).join('-') : undefined;
      return name === undefined || (this.#ownerOf(name) ?? Number(stored)) === Number(stored) ? [] : name;
    });
    for (const name of foreign) offsets.delete(name);
    return { offsets, checksum: 'right', ...(foreign.length > 0 && { foreign }) };
  }

  /** Like `read`, but a corrupt file is logged and counts as empty, so that it stops no broker (rows 58, 64). */
  async readUsable(logger: Logger): Promise<Map<string, number>> {
    const file = this.path;
    const found = await this.read().catch((error: unknown) => {
      if (!(error instanceof StorageError) || error.code !== 'unreadable') throw error;
    });
    if (found?.foreign !== undefined)
      logger.warn(
        { file, partitions: found.foreign },
        'ignored the checkpointed offsets of other topics with the same names',
      );
    const hasValidNames = [...(found?.offsets.keys() ?? [])].every((name) => classifyName(name).kind === 'partition');
    if (found !== undefined && found.checksum !== 'wrong' && hasValidNames) return found.offsets;
    logger.warn({ file }, 'ignored a corrupt checkpoint file');
    return new Map();
  }

  #ownerOf(name: string): number | undefined {
    const topicId = this.#topicIdOf(name);
    return topicId === undefined ? undefined : crc32c(Buffer.from(topicId));
  }

  /** An offset of 0 has no effect on any log. */
  #withOwners(entries: Entries): Entries {
    const owners = entries.flatMap(([topic, partition, offset], i) => {
      const owner = offset === 0 ? undefined : this.#ownerOf(`${topic}-${partition}`);
      return owner === undefined ? [] : [[checksumTopic, i + 1, owner]];
    });
    return [...entries, ...owners];
  }

  /**
   * Calls `collect` when the write starts, so that the values are not older than this call. Durable when it resolves.
   */
  write(collect: () => readonly (readonly [topic: string, partition: number, offset: number])[]): Promise<void> {
    if (this.#running === undefined) {
      const content = formatCheckpoint(withChecksum(this.#withOwners(collect())));
      this.#running = this.#disk.replaceFile(this.path, content).finally(() => {
        this.#running = undefined;
      });
      return this.#running;
    }
    this.#next ??= this.#running
      .catch(() => {})
      .then(() => {
        this.#next = undefined;
        return this.write(collect);
      });
    return this.#next;
  }
}

type Entries = readonly (readonly (string | number)[])[];

function withChecksum(entries: Entries): Entries {
  return [...entries, [checksumTopic, 0, checksumOf(entries)]];
}

function checksumOf(entries: Entries): number {
  return crc32c(Buffer.from(entries.map((fields) => `${fields.join(' ')}\n`).join('')));
}

import { crc32 } from 'node:zlib';
import { decodeConfiguration, encodeConfiguration, type SnapshotMeta } from '@naru/raft';
import { type Disk, type DiskFile, isDiskError, longWorkOf, type Runtime, type TurnScheduler } from '@naru/runtime';
import { QuorumError } from './errors.ts';

const magic = Buffer.from('NRSN0001');
const suffix = '.snapshot';
const unfinished = '.tmp';

export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly state: Uint8Array;
}

/**
 * Snapshots as files `<index, 16 digits>-<term>.snapshot`: magic (8 bytes), length of the header (4), header as JSON,
 * the state, CRC-32 of all that (4).
 *
 * Row 31: a snapshot is written under `.tmp`, synced and renamed, and the directory is synced; only then is it
 * reported. A crash leaves the older snapshot, or both, or an unfinished file that the next start removes.
 */
export class SnapshotStore {
  readonly #disk: Disk;
  readonly #scheduler: TurnScheduler;
  readonly #directory: string;
  #newest: SnapshotMeta | undefined;
  #isLost = false;
  /** Saves run one at a time: the node's own snapshot and one from the leader may overlap. */
  #queue: Promise<void> = Promise.resolve();

  private constructor(disk: Disk, scheduler: TurnScheduler, directory: string) {
    this.#disk = disk;
    this.#scheduler = scheduler;
    this.#directory = directory;
  }

  /** Opens the directory and reads the newest snapshot. Fails with `corrupt` if it is damaged. */
  static async open(
    { disk, clock, timers }: Pick<Runtime, 'disk' | 'clock' | 'timers'>,
    directory: string,
  ): Promise<{ store: SnapshotStore; newest: StoredSnapshot | undefined }> {
    await disk.makeDirectory(directory);
    const names = await disk.list(directory);
    for (const name of names.filter((found) => found.endsWith(unfinished))) await disk.remove(`${directory}/${name}`);
    const store = new SnapshotStore(disk, longWorkOf({ clock, timers }), directory);
    const name = names.filter((found) => found.endsWith(suffix)).at(-1);
    if (name === undefined) return { store, newest: undefined };
    const newest = decodeSnapshot(name, await disk.readFile(`${directory}/${name}`));
    store.#newest = newest.meta;
    // Removes older snapshots again, in case their removal was not durable. They are harmless but use space.
    await store.#removeOlder(newest.meta);
    return { store, newest };
  }

  get newest(): SnapshotMeta | undefined {
    return this.#newest;
  }

  /** The file of the newest snapshot was found damaged or missing, and no snapshot has been saved since. */
  get isLost(): boolean {
    return this.#isLost;
  }

  /**
   * Saves a snapshot. It is durable when the promise resolves; older snapshots are removed after that. A snapshot older
   * than the newest changes nothing (row 38).
   */
  save(meta: SnapshotMeta, state: Iterable<Uint8Array>): Promise<void> {
    const saved = this.#queue.then(() => this.#save(meta, state));
    this.#queue = saved.catch(() => {});
    return saved;
  }

  async #save(meta: SnapshotMeta, state: Iterable<Uint8Array>): Promise<void> {
    const newestIndex = this.#newest?.index ?? 0;
    if (meta.index < newestIndex || (meta.index === newestIndex && !this.#isLost)) return;
    if (this.#isLost) await this.#setAsideNewest();
    const path = `${this.#directory}/${fileName(meta)}`;
    const file = await this.#create(path + unfinished);
    try {
      await this.#append(file, meta, state);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#disk.rename(path + unfinished, path);
    await this.#disk.syncDirectory(this.#directory);
    this.#newest = meta;
    this.#isLost = false;
    await this.#removeOlder(meta);
  }

  /** Writes one piece of the state per turn, so that other events are handled in between. */
  async #append(file: DiskFile, meta: SnapshotMeta, state: Iterable<Uint8Array>): Promise<void> {
    const head = headerOf(meta);
    file.append(head);
    let crc = head.reduce((sum, part) => crc32(part, sum), 0);
    for (const piece of state) {
      await this.#scheduler.next();
      file.append([piece]);
      crc = crc32(piece, crc);
    }
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32BE(crc);
    file.append([checksum]);
  }

  /** Reads the newest snapshot, for a follower that needs it. */
  async read(): Promise<StoredSnapshot | undefined> {
    const newest = this.#newest;
    if (newest === undefined) return undefined;
    const name = fileName(newest);
    try {
      return decodeSnapshot(name, await this.#disk.readFile(`${this.#directory}/${name}`));
    } catch (error) {
      // A missing file is not damage if the snapshot was replaced during the read.
      if (newest === this.#newest && (error instanceof QuorumError || isDiskError(error, 'not-found')))
        this.#isLost = true;
      throw error;
    }
  }

  async #setAsideNewest(): Promise<void> {
    await this.#disk.makeDirectory(this.#directory);
    const path = `${this.#directory}/${fileName(this.#newest as SnapshotMeta)}`;
    if ((await this.#disk.stat(path)) !== undefined) await this.#disk.rename(path, `${path}.damaged`);
  }

  async #create(path: string): Promise<DiskFile> {
    await this.#disk.remove(path);
    return this.#disk.open(path, { create: true });
  }

  async #removeOlder(meta: SnapshotMeta): Promise<void> {
    const keep = fileName(meta);
    for (const name of await this.#disk.list(this.#directory)) {
      if (name.endsWith(suffix) && name < keep) await this.#disk.remove(`${this.#directory}/${name}`);
    }
  }
}

function fileName(meta: SnapshotMeta): string {
  return `${String(meta.index).padStart(16, '0')}-${meta.term}${suffix}`;
}

function headerOf(meta: SnapshotMeta): readonly Uint8Array[] {
  const configuration = JSON.parse(Buffer.from(encodeConfiguration(meta.configuration)).toString()) as unknown;
  const head = Buffer.from(JSON.stringify({ version: 1, index: meta.index, term: meta.term, configuration }));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(head.length);
  return [magic, length, head];
}

function decodeSnapshot(name: string, bytes: Uint8Array): StoredSnapshot {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = buffer.length - 4;
  const isIntact =
    end >= magic.length + 4 &&
    buffer.subarray(0, magic.length).equals(magic) &&
    buffer.readUInt32BE(end) === crc32(buffer.subarray(0, end));
  if (!isIntact) throw new QuorumError('corrupt', `the snapshot ${name} is damaged`);
  const headerEnd = magic.length + 4 + buffer.readUInt32BE(magic.length);
  const meta = headerEnd <= end ? parseHeader(buffer.toString('utf8', magic.length + 4, headerEnd)) : undefined;
  if (meta === undefined) throw new QuorumError('corrupt', `the snapshot ${name} has an unknown header`);
  // A file with another name would be mistaken for an older snapshot and removed.
  if (fileName(meta) !== name) throw new QuorumError('corrupt', `the snapshot ${name} must be named ${fileName(meta)}`);
  return { meta, state: buffer.subarray(headerEnd, end) };
}

function parseHeader(text: string): SnapshotMeta | undefined {
  try {
    const { index, term, configuration } = JSON.parse(text) as Record<string, unknown>;
    if (!Number.isSafeInteger(index) || !Number.isSafeInteger(term)) return undefined;
    return {
      index: index as number,
      term: term as number,
      configuration: decodeConfiguration(Buffer.from(JSON.stringify(configuration))),
    };
  } catch {
    return undefined;
  }
}

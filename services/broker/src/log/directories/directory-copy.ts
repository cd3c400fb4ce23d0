import { type Disk, type DiskFile, isDiskError } from '@naru/runtime';
import { ReadBuffer } from '../segment/read-buffer.ts';
import { isLeftover, logSuffix } from '../segment/segment.ts';

/** A large file is synced in steps, because one large sync would delay the syncs of other logs. */
const syncBytes = 8_388_608;

/** Limits the rate of a copy. */
export interface CopyPace {
  readonly chunkBytes: number;
  /** Called after each chunk. Throws to end the copy. */
  copied(bytes: number): Promise<void>;
}

/** A copy of a partition directory whose files keep changing. Each pass copies what has changed since the last one. */
export class DirectoryCopy {
  path: string;
  readonly #disk: Disk;
  readonly #source: string;
  /** The first position at which each file may differ from its copy. */
  readonly #changes = new Map<string, number>();
  readonly #sizes = new Map<string, number>();
  readonly #unsynced: DiskFile[] = [];

  constructor(disk: Disk, source: string, path: string) {
    this.#disk = disk;
    this.#source = source;
    this.path = path;
  }

  /** The size of the copied segments. */
  get sizeBytes(): number {
    return [...this.#sizes].reduce((sum, [name, size]) => (name.endsWith(logSuffix) ? sum + size : sum), 0);
  }

  readonly changed = (name: string, position: number): void => {
    if (!isLeftover(name)) this.#changes.set(name, Math.min(position, this.#changes.get(name) ?? position));
  };

  async remainingBytes(): Promise<number> {
    let bytes = 0;
    for (const [name, position] of [...this.#changes]) {
      bytes += Math.max(0, ((await this.#disk.stat(`${this.#source}/${name}`))?.size ?? 0) - position);
    }
    return bytes;
  }

  /** Durably copies all changes from before the call. */
  async pass(pace: CopyPace): Promise<void> {
    const buffer = new ReadBuffer();
    for (const name of [...this.#changes.keys()]) {
      const position = this.#changes.get(name) as number;
      this.#changes.delete(name);
      const source = await this.#disk.open(`${this.#source}/${name}`).catch((error: unknown) => {
        if (!isDiskError(error, 'not-found')) throw error;
      });
      if (source === undefined) {
        this.#sizes.delete(name);
        await this.#disk.remove(`${this.path}/${name}`);
      } else await this.#copy(name, source, position, buffer, pace).finally(() => source.close());
    }
    await this.#disk.syncDirectory(this.path);
  }

  /** Copies the last appends synchronously, so that both directories are equal when it returns. Call `sync` next. */
  passNow(): void {
    for (const [name, position] of this.#changes) {
      const target = this.#disk.openNow(`${this.path}/${name}`, { create: true });
      this.#unsynced.push(target);
      if (target.size > position) target.truncate(position);
      const source = this.#disk.openNow(`${this.#source}/${name}`);
      try {
        if (source.size > target.size) target.append([source.readNow(target.size, source.size - target.size)]);
      } finally {
        source.close().catch(() => {});
      }
    }
    this.#changes.clear();
  }

  async sync(): Promise<void> {
    for (const file of this.#unsynced) await file.sync();
    if (this.#unsynced.length > 0) await this.#disk.syncDirectory(this.path);
  }

  close(): void {
    for (const file of this.#unsynced.splice(0)) file.close().catch(() => {});
  }

  async #copy(name: string, source: DiskFile, position: number, buffer: ReadBuffer, pace: CopyPace): Promise<void> {
    const target = await this.#disk.open(`${this.path}/${name}`, { create: true });
    try {
      if (target.size > position) target.truncate(position);
      for (let synced = target.size, end = source.size; target.size < end; ) {
        const bytes = await buffer.read(source, target.size, Math.min(pace.chunkBytes, end - target.size));
        // The file was truncated, which the next pass handles.
        if (bytes.length === 0) break;
        target.append([bytes]);
        this.#sizes.set(name, target.size);
        await pace.copied(bytes.length);
        if (target.size - synced < syncBytes) continue;
        await target.sync();
        synced = target.size;
      }
      await target.sync();
    } finally {
      await target.close();
    }
  }
}

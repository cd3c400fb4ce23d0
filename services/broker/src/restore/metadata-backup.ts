import type { KnownQuorum, Zxid } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { crc32c } from '@naru/record';
import { isDiskError, longWorkOf, type Runtime, type Timer } from '@naru/runtime';
import { emptyImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type Catalog, catalogOf, prepareTopic, splitCatalog, withCatalog } from './catalog.ts';

const fileName = 'metadata-backup';
const checksumBytes = 4;

export interface MetadataBackupOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers'>;
  /** Empty if the backup is disabled. */
  readonly directories: readonly string[];
  readonly delayMs: number;
  readonly clusterId: string;
  readonly known: KnownQuorum;
  /** `coordinator.connect`. */
  readonly configured: readonly string[];
  readonly publisher: MetadataPublisher;
  /** See `writeAnchor`. It may wait for as long as the coordinators are unavailable. */
  readonly writeAnchor: () => Promise<Zxid | undefined>;
  readonly logger: Logger;
}

/**
 * Keeps the catalog, the anchor and the view of the quorum in every data directory. A broker works without the file, so
 * a file that cannot be read or written causes only a warning.
 */
export class MetadataBackup {
  readonly #options: MetadataBackupOptions;
  /** The write in progress in each directory. A directory that hangs must not delay the others. */
  readonly #writes = new Map<string, Promise<void>>();
  #stored = catalogOf(emptyImage);
  #anchor: Zxid = 0;
  /** The metadata has changed since the last write of the anchor began. */
  #isAnchorDue = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: MetadataBackupOptions) {
    this.#options = options;
  }

  /** The newest catalog that this broker knows. */
  get catalog(): Catalog {
    const { ready, image } = this.#options.publisher;
    return ready ? catalogOf(image) : this.#stored;
  }

  get anchor(): Zxid {
    return this.#anchor;
  }

  /** The last change that this broker has seen, in this process or an earlier one. */
  get zxid(): Zxid {
    return Math.max(this.#stored.zxid, this.#options.publisher.image.zxid);
  }

  /** Reads the newest copy, and from then on saves every change. */
  async open(): Promise<void> {
    const { directories, known, publisher } = this.#options;
    if (directories.length === 0) return;
    ({ catalog: this.#stored, anchor: this.#anchor } = await readBackup(this.#options));
    known.onChange = () => this.#saveLater();
    publisher.subscribe(() => {
      // The image now has the topics, and the stored ones would stay in memory after their deletion.
      if (publisher.ready) this.#stored = { ...this.#stored, topics: new Map() };
      this.#isAnchorDue = true;
      this.#saveLater();
    });
  }

  /** Resolves when the first directory has finished its write. */
  async save(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    const { directories, clusterId, known, configured } = this.#options;
    if (directories.length === 0) return;
    const content = withCatalog(
      { clusterId, configured, generation: known.generation, coordinators: known.addresses, anchor: this.#anchor },
      this.catalog,
    );
    const bytes = Buffer.concat([content, Buffer.alloc(checksumBytes)]);
    bytes.writeUInt32BE(crc32c(content), content.length);
    for (const directory of directories) {
      if (this.#writes.has(directory)) this.#saveLater();
      else
        this.#writes.set(
          directory,
          this.#write(directory, bytes).finally(() => this.#writes.delete(directory)),
        );
    }
    await Promise.race(this.#writes.values());
  }

  /** The catalog is saved independently, because it matters most when the coordinators have just been lost. */
  async moveAnchor(): Promise<void> {
    if (this.#options.directories.length === 0) return;
    this.#isAnchorDue = false;
    const anchor = await this.#options.writeAnchor();
    if (anchor === undefined) return;
    this.#anchor = anchor;
    if (this.#writes.size > 0) await Promise.race(this.#writes.values());
    if (!this.#isClosed) await this.save();
    if (this.#isAnchorDue) this.#saveLater();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== undefined) await this.save();
  }

  #saveLater(): void {
    if (this.#isClosed) return;
    const { runtime, delayMs, publisher } = this.#options;
    this.#timer ??= runtime.timers.after(delayMs, async () => {
      await longWorkOf(runtime).each(publisher.image.topics.values(), prepareTopic);
      if (this.#isClosed) return;
      void this.save();
      if (this.#isAnchorDue) void this.moveAnchor();
    });
  }

  async #write(directory: string, bytes: Uint8Array): Promise<void> {
    const { runtime, logger } = this.#options;
    try {
      // The mount point of an unmounted disk must stay empty.
      if ((await runtime.disk.stat(`${directory}/meta.properties`)) === undefined) return;
      await runtime.disk.replaceFile(`${directory}/${fileName}`, bytes);
    } catch (error) {
      logger.warn({ directory, reason: (error as Error).message }, 'could not write the backup of the metadata');
    }
  }
}

type ReadOptions = Omit<MetadataBackupOptions, 'delayMs' | 'publisher' | 'clusterId' | 'writeAnchor'> & {
  readonly clusterId?: string;
};

/** Returns the newest copy, and passes its view of the quorum to `known`. */
export async function readBackup({
  runtime,
  directories,
  clusterId,
  known,
  configured,
  logger,
}: ReadOptions): Promise<{ readonly catalog: Catalog; readonly anchor: Zxid }> {
  let newest = { catalog: catalogOf(emptyImage), anchor: 0 };
  for (const path of directories.map((directory) => `${directory}/${fileName}`)) {
    try {
      const bytes = Buffer.from(await runtime.disk.readFile(path));
      const content = bytes.subarray(0, -checksumBytes);
      if (content.length === 0 || bytes.readUInt32BE(content.length) !== crc32c(content)) {
        throw new Error('its checksum does not match');
      }
      const { header, catalog } = splitCatalog(path, content);
      if (clusterId && header.text('clusterId') !== clusterId) throw new Error('it belongs to another cluster');
      if (catalog.zxid < newest.catalog.zxid) continue;
      const generation = header.integer('generation', 0, Number.MAX_SAFE_INTEGER);
      // A changed setting takes precedence. Otherwise a copy of this directory would join the original cluster.
      const isCurrent = header.texts('configured').join() === configured.join();
      known.learn({ generation, addresses: isCurrent ? header.texts('coordinators') : [] });
      newest = { catalog, anchor: header.has('anchor') ? header.integer('anchor', 0, Number.MAX_SAFE_INTEGER) : 0 };
    } catch (error) {
      if (isDiskError(error, 'not-found')) continue;
      logger.warn({ path, reason: (error as Error).message }, 'ignored a backup of the metadata');
    }
  }
  return newest;
}

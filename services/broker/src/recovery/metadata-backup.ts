import type { KnownQuorum } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { crc32c } from '@naru/record';
import { isDiskError, type Runtime, type Timer } from '@naru/runtime';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import { emptyImage, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type Catalog, catalogOf, splitCatalog, withCatalog } from './catalog.ts';

const fileName = 'metadata-backup';
const checksumBytes = 4;

export interface MetadataBackupOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'timers'>;
  /** Empty if the backup is disabled. */
  readonly directories: readonly string[];
  readonly delayMs: number;
  readonly clusterId: string;
  readonly known: KnownQuorum;
  /** `coordinator.connect`. */
  readonly configured: readonly string[];
  readonly publisher: MetadataPublisher;
  readonly logger: Logger;
}

/**
 * Keeps the catalog and the view of the quorum in every data directory. A broker works without the file, so a file that
 * cannot be read or written causes only a warning.
 */
export class MetadataBackup {
  readonly #options: MetadataBackupOptions;
  /** The write in progress in each directory. A directory that hangs must not delay the others. */
  readonly #writes = new Map<string, Promise<void>>();
  #stored = catalogOf(emptyImage);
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

  /** Reads the newest copy, and from then on saves every change. */
  async open(): Promise<void> {
    const { directories, known, publisher } = this.#options;
    if (directories.length === 0) return;
    this.#stored = await readBackup(this.#options);
    known.onChange = () => this.#saveLater();
    let before = publisher.image;
    publisher.subscribe((image, delta) => {
      if (this.#timer === undefined && changesCatalog(before, image, delta)) this.#saveLater();
      before = image;
    });
  }

  /** Resolves when the first directory has finished its write. */
  async save(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    const { directories, clusterId, known, configured } = this.#options;
    if (directories.length === 0) return;
    const content = withCatalog(
      { clusterId, configured, generation: known.generation, coordinators: known.addresses },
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

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== undefined) await this.save();
  }

  #saveLater(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#options.runtime.timers.after(this.#options.delayMs, () => void this.save());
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

type ReadOptions = Omit<MetadataBackupOptions, 'delayMs' | 'publisher' | 'clusterId'> & { readonly clusterId?: string };

/** Returns the catalog of the newest copy, and passes its view of the quorum to `known`. */
export async function readBackup({
  runtime,
  directories,
  clusterId,
  known,
  configured,
  logger,
}: ReadOptions): Promise<Catalog> {
  let newest = catalogOf(emptyImage);
  for (const path of directories.map((directory) => `${directory}/${fileName}`)) {
    try {
      const bytes = Buffer.from(await runtime.disk.readFile(path));
      const content = bytes.subarray(0, -checksumBytes);
      if (content.length === 0 || bytes.readUInt32BE(content.length) !== crc32c(content)) {
        throw new Error('its checksum does not match');
      }
      const { header, catalog } = splitCatalog(path, content);
      if (clusterId && header.text('clusterId') !== clusterId) throw new Error('it belongs to another cluster');
      if (catalog.zxid < newest.zxid) continue;
      const generation = header.integer('generation', 0, Number.MAX_SAFE_INTEGER);
      // A changed setting takes precedence. Otherwise a copy of this directory would join the original cluster.
      const isCurrent = header.texts('configured').join() === configured.join();
      known.learn({ generation, addresses: isCurrent ? header.texts('coordinators') : [] });
      newest = catalog;
    } catch (error) {
      if (isDiskError(error, 'not-found')) continue;
      logger.warn({ path, reason: (error as Error).message }, 'ignored a backup of the metadata');
    }
  }
  return newest;
}

/** Changes of leaders and in-sync replicas are frequent, and are not part of the catalog. */
function changesCatalog(before: MetadataImage, after: MetadataImage, delta: MetadataDelta): boolean {
  const parts = ['directories', 'absences', 'brokerConfigs', 'topicNames'] as const;
  if (parts.some((part) => before[part] !== after[part])) return true;
  const isReassigned = ({ name, version }: TopicImage): boolean => before.topics.get(name)?.version !== version;
  return delta.topicConfigsChanged.length > 0 || delta.partitionsChanged.some(({ topic }) => isReassigned(topic));
}

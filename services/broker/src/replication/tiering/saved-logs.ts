import type { Logger } from '@naru/observability';
import { ObjectStoreError, RateLimit, type Runtime, Slots, within } from '@naru/runtime';
import type { BackupStore } from '../../backup-core/backup-store.ts';
import { BackupObjectError } from '../../backup-core/document.ts';
import type { Footer } from '../../backup-core/footer.ts';
import { entryKey, kindOf, parsePointName, partitionFolder } from '../../backup-core/keys.ts';
import {
  type DataObject,
  type Manifest,
  type Page,
  type PageContent,
  type PartitionId,
  partitionKey,
} from '../../backup-core/manifest.ts';
import { holding, type PageSource, unpack } from '../../backup-core/pages.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import type { Partitions } from '../../backup-core/point-partitions.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { type BackupState, isExcluded } from '../../metadata/backup-state.ts';
import { type LogStart, logStartOf } from '../../metadata/log-start.ts';
import { type MetadataImage, topicById } from '../../metadata/metadata-image.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import { DownloadCache, failureMs } from './download-cache.ts';
import { lossyEpochOf } from './tiering-rules.ts';

export interface SavedLogsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'hasTinyLimits'>;
  /** Aborts when the broker stops. */
  readonly signal: AbortSignal;
  readonly bytesPerSecond: () => number;
  readonly image: () => MetadataImage;
  readonly store: () => BackupStore;
  readonly upkeep: StoreUpkeep;
  readonly logger: Logger;
}

/** What the backup does about unusable objects. See `ObjectRepair` and `StoreScrubber`. */
export interface StoreUpkeep {
  repair(log: PartitionLog, manifest: Manifest, object: DataObject, mayQuarantine?: boolean): Promise<boolean>;
  suspect(key: string): void;
  /** The partitions of the committed point, which are rebuilt if it is lost. */
  committedPoint(state: BackupState): Promise<{ readonly partitions: Partitions; readonly isLost: boolean }>;
  partsWithout(store: BackupStore, lost: LostDocuments): Promise<Manifest[]>;
}

export interface LostDocuments {
  readonly log: PartitionLog;
  readonly saved: SavedPartition;
  readonly keys: readonly string[];
  readonly hasOneHistory: boolean;
  /** In place of a lost object, the store may have records that an unclean election has replaced. */
  readonly mayHaveDiverged: boolean;
}

interface Loaded<Content> {
  readonly key: string;
  readonly content: Promise<Content>;
  validUntilMs: number;
}

const warningIntervalMs = 10_000;
/** A rebuild makes many requests. */
const rebuildRetryMs = 30_000;
const downloadsMax = 24;
/** Points and manifests have their own slots, so that a full disk does not wait for consumers. */
const documentLoadsMax = 16;
const indexBytesMax = 8 * 1_048_576;
const tinyIndexBytesMax = 8_192;

/**
 * What the committed point holds of the logs, as this broker has read it from the store itself. The methods throw
 * `StorageError` with the code `remote`.
 */
export class SavedLogs implements PageSource {
  failuresCount = 0;
  downloadedBytes = 0;
  /** The one limit on the downloads of consumers and of the backup. */
  readonly rate: RateLimit;
  readonly upkeep: StoreUpkeep;
  readonly #downloads: Slots;
  readonly #documentLoads = new Slots(documentLoadsMax);
  /** Pages and footers, apart from the records, which would evict them all the time. */
  readonly #indexes: DownloadCache;
  readonly #options: SavedLogsOptions;
  readonly #manifests = new WeakMap<PartitionLog, Loaded<Manifest>>();
  readonly #rebuiltManifests = new WeakMap<PartitionLog, Loaded<Manifest[]>>();
  #point: Loaded<Partitions> | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: SavedLogsOptions) {
    const { runtime, bytesPerSecond } = options;
    this.#options = options;
    this.upkeep = options.upkeep;
    this.rate = new RateLimit(runtime, bytesPerSecond);
    this.#downloads = new Slots(runtime.hasTinyLimits ? 2 : downloadsMax);
    const bytesMax = runtime.hasTinyLimits ? tinyIndexBytesMax : indexBytesMax;
    this.#indexes = new DownloadCache({ ...options, bytesMax, patienceMs: failureMs });
  }

  stateOf({ topicId, partition }: PartitionId): PartitionState | undefined {
    return topicById(this.#options.image(), topicId)?.partitions[partition]?.state;
  }

  startOf(log: PartitionId): LogStart {
    return logStartOf(this.stateOf(log));
  }

  async summaryOf(log: PartitionLog): Promise<SavedPartition | undefined> {
    const { image, runtime } = this.#options;
    const state = image().backup;
    const name = state?.point;
    if (state === undefined || name === undefined) return undefined;
    this.#point = this.#loaded(this.#point, name, async () => {
      const { partitions, isLost } = await this.upkeep.committedPoint(state);
      // The point may come back.
      if (isLost && this.#point?.key === name) this.#point.validUntilMs = runtime.clock.monotonicMs() + failureMs;
      return partitions;
    });
    return (await this.#point.content).get(partitionKey(log));
  }

  /** Undefined if the point has no records of the log. */
  async manifestOf(log: PartitionLog): Promise<Manifest | undefined> {
    const id = (await this.summaryOf(log))?.manifest;
    if (id === undefined) return undefined;
    const loaded = this.#loaded(this.#manifests.get(log), id.hash, async (store) =>
      withOpenEpochs(store, await store.loadOutline(log, id)),
    );
    this.#manifests.set(log, loaded);
    return loaded.content;
  }

  /**
   * Like `manifestOf`, but does without the documents that `/backup` lists as lost. The result then has several parts
   * if data objects are lost too. It is no basis for a removal.
   */
  async readablePartsOf(log: PartitionLog): Promise<readonly Manifest[]> {
    const { image } = this.#options;
    const saved = await this.summaryOf(log);
    const { damage = [], held = [] } = image().backup ?? {};
    const lost = damage.flatMap(({ key }) =>
      key.startsWith(partitionFolder(log)) && kindOf(key) !== 'data' ? key : [],
    );
    const id = saved?.manifest;
    if (saved === undefined || id === undefined || lost.length === 0) {
      this.#rebuiltManifests.delete(log);
      const manifest = await this.manifestOf(log);
      return manifest === undefined ? [] : [manifest];
    }
    const rebuild = async (store: BackupStore): Promise<Manifest[]> => {
      const history = { hasOneHistory: held.length === 0, mayHaveDiverged: lossyEpochOf(this.stateOf(log)) >= 0 };
      const parts = await this.upkeep.partsWithout(store, { log, saved, keys: lost, ...history });
      return Promise.all(parts.map((part) => withOpenEpochs(store, part)));
    };
    const loaded = this.#loaded(this.#rebuiltManifests.get(log), [id.hash, ...lost].join(), rebuild, rebuildRetryMs);
    this.#rebuiltManifests.set(log, loaded);
    return loaded.content;
  }

  /**
   * The offset from which the next round continues the copy of a log. Undefined if there is no copy, or if the backup
   * or the store does not work, because nothing should then wait for that round.
   */
  async unsavedFrom(log: PartitionLog): Promise<number | undefined> {
    const { backup } = this.#options.image();
    if (!backup?.isEnabled || backup.suspension !== undefined || isExcluded(backup, log.topic)) return undefined;
    const saved = await this.within(failureMs, this.summaryOf(log)).catch(unlessUnreachable);
    const isCurrent = parsePointName(backup.point ?? '')?.round === backup.endedRound && !saved?.isBehind;
    return isCurrent && saved?.manifest !== undefined ? saved.endOffset : undefined;
  }

  loadPage(partition: PartitionId, page: Page): Promise<PageContent> {
    const key = `${entryKey(partition, page)}@${page.baseOffset}`;
    return this.#index(key, page.documentBytes, (store) => store.loadPage(partition, page));
  }

  loadFooter(partition: PartitionId, object: DataObject): Promise<Footer> {
    return this.#index(entryKey(partition, object), object.footerBytes, (store) => store.loadFooter(partition, object));
  }

  download<Content>(bytes: number, read: (store: BackupStore) => Promise<Content>): Promise<Content> {
    return this.#downloads.run(async () => {
      // The wait ends early only if the broker stops, and the request then fails.
      await this.rate.take(bytes, this.#options.signal).catch(() => {});
      const content = await this.request(read);
      this.downloadedBytes += bytes;
      return content;
    });
  }

  /** The location of the store and the cause of a failure go to the broker's log, and not to clients. */
  async request<Content>(read: (store: BackupStore) => Promise<Content>): Promise<Content> {
    const { store, runtime, logger } = this.#options;
    try {
      return await read(store());
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError || cause instanceof BackupObjectError)) throw cause;
      this.failuresCount++;
      if (cause instanceof BackupObjectError) this.upkeep.suspect(cause.key);
      if (runtime.clock.monotonicMs() - this.#warnedMs >= warningIntervalMs) {
        this.#warnedMs = runtime.clock.monotonicMs();
        logger.warn({ cause: cause.message }, 'could not read tiered records from the object store');
      }
      throw new StorageError('remote', `could not read from the object store (${cause.code})`, { cause });
    }
  }

  /** Stops waiting after the timeout. The downloads continue, so that a retry gets further. */
  async within<Result>(timeoutMs: number, work: Promise<Result>): Promise<Result> {
    const results = await within(this.#options, timeoutMs, Promise.all([work]));
    if (results !== undefined) return results[0];
    throw new StorageError('remote', `the object store has not responded within ${timeoutMs} ms`);
  }

  /** A decoded document takes up to twice its stored size. */
  #index<Content>(key: string, bytes: number, read: (store: BackupStore) => Promise<Content>): Promise<Content> {
    return this.#indexes.get({ key, sizeBytes: 2 * bytes }, () => this.download(bytes, read));
  }

  #loaded<Content>(
    known: Loaded<Content> | undefined,
    key: string,
    read: (store: BackupStore) => Promise<Content>,
    retryMs = failureMs,
  ): Loaded<Content> {
    const { clock } = this.#options.runtime;
    if (known?.key === key && clock.monotonicMs() < known.validUntilMs) return known;
    const content = this.#documentLoads.run(() => this.request(read));
    const loaded = { key, content, validUntilMs: Number.POSITIVE_INFINITY };
    loaded.content.catch(() => {
      loaded.validUntilMs = clock.monotonicMs() + retryMs;
    });
    return loaded;
  }
}

/** `decidedEnd` needs the leader epochs of the open transactions. */
function withOpenEpochs(store: BackupStore, manifest: Manifest): Promise<Manifest> {
  return unpack(store, manifest, holding(...manifest.open.map(({ firstOffset }) => firstOffset)));
}

/** For callers that can do without the store. */
export function unlessUnreachable(error: unknown): undefined {
  if (error instanceof StorageError && error.code === 'remote') return undefined;
  throw error;
}

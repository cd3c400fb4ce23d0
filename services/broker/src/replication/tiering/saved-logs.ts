import type { Logger } from '@naru/observability';
import { ObjectStoreError, type Runtime } from '@naru/runtime';
import type { BackupStore } from '../../backup/core/backup-store.ts';
import { BackupObjectError } from '../../backup/core/document.ts';
import { type Manifest, type PartitionId, partitionKey } from '../../backup/core/manifest.ts';
import type { SavedPartition } from '../../backup/core/point.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { type MetadataImage, topicById } from '../../metadata/metadata-image.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import { failureMs } from './download-cache.ts';

export interface SavedLogsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly image: () => MetadataImage;
  readonly store: () => BackupStore;
  readonly logger: Logger;
}

interface Loaded<Content> {
  readonly key: string;
  readonly content: Promise<Content>;
  validUntilMs: number;
}

const warningIntervalMs = 10_000;

/**
 * What the committed point holds of the logs, as this broker has read it from the store itself. The methods throw
 * `StorageError` with the code `remote`.
 */
export class SavedLogs {
  failuresCount = 0;
  readonly #options: SavedLogsOptions;
  readonly #manifests = new WeakMap<PartitionLog, Loaded<Manifest>>();
  #point: Loaded<ReadonlyMap<string, SavedPartition>> | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: SavedLogsOptions) {
    this.#options = options;
  }

  stateOf({ topicId, partition }: PartitionId): PartitionState | undefined {
    return topicById(this.#options.image(), topicId)?.partitions[partition]?.state;
  }

  async summaryOf(log: PartitionLog): Promise<SavedPartition | undefined> {
    const name = this.#options.image().backup?.point;
    if (name === undefined) return undefined;
    this.#point = this.#loaded(this.#point, name, async (store) => {
      const { partitions } = await store.loadPoint(name);
      return new Map(partitions.map((saved) => [partitionKey(saved), saved]));
    });
    return (await this.#point.content).get(partitionKey(log));
  }

  /** Undefined if the point has no records of the log. */
  async manifestOf(log: PartitionLog): Promise<Manifest | undefined> {
    const id = (await this.summaryOf(log))?.manifest;
    if (id === undefined) return undefined;
    const loaded = this.#loaded(this.#manifests.get(log), id.hash, (store) => store.loadManifest(log, id));
    this.#manifests.set(log, loaded);
    return loaded.content;
  }

  /** The location of the store and the cause of a failure go to the broker's log, and not to clients. */
  async request<Content>(read: (store: BackupStore) => Promise<Content>): Promise<Content> {
    const { store, runtime, logger } = this.#options;
    try {
      return await read(store());
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError || cause instanceof BackupObjectError)) throw cause;
      this.failuresCount++;
      if (runtime.clock.monotonicMs() - this.#warnedMs >= warningIntervalMs) {
        this.#warnedMs = runtime.clock.monotonicMs();
        logger.warn({ cause: cause.message }, 'could not read tiered records from the object store');
      }
      throw new StorageError('remote', `could not read from the object store (${cause.code})`, { cause });
    }
  }

  /** Stops waiting after the timeout. The downloads continue, so that a retry gets further. */
  within<Result>(timeoutMs: number, work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const timer = this.#options.runtime.timers.after(timeoutMs, () =>
        reject(new StorageError('remote', `the object store has not responded within ${timeoutMs} ms`)),
      );
      void work.then(resolve, reject).then(() => timer.cancel());
    });
  }

  #loaded<Content>(
    known: Loaded<Content> | undefined,
    key: string,
    read: (store: BackupStore) => Promise<Content>,
  ): Loaded<Content> {
    const { clock } = this.#options.runtime;
    if (known?.key === key && clock.monotonicMs() < known.validUntilMs) return known;
    const loaded = { key, content: this.request(read), validUntilMs: Number.POSITIVE_INFINITY };
    loaded.content.catch(() => {
      loaded.validUntilMs = clock.monotonicMs() + failureMs;
    });
    return loaded;
  }
}

/** For callers that can do without the store. */
export function unlessUnreachable(error: unknown): undefined {
  if (error instanceof StorageError && error.code === 'remote') return undefined;
  throw error;
}

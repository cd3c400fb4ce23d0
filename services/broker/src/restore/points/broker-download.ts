import type { Logger } from '@naru/observability';
import { backoffMs, isObjectStoreError, type ObjectStore, objectStoreOf, type Runtime, sleep } from '@naru/runtime';
import { type Entry, type PartitionId, partitionKey } from '../../backup-core/manifest.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import { forEachConcurrently } from '../../log/concurrently.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { isExcluded } from '../../metadata/backup-state.ts';
import { type ConfigOverrides, noConfig, topicById } from '../../metadata/metadata-image.ts';
import { subjectOf } from '../../metadata/znode-paths.ts';
import type { RemovalGate } from '../../replication/removal/removal-gate.ts';
import { transactionsTopic } from '../../transactions/coordinator/transactions-topic.ts';
import { Outcomes } from './outcomes.ts';
import { objectsOfEach, readAhead } from './read-ahead.ts';
import { ReplicaDownload } from './replica-download.ts';
import type { RestoreSource } from './restore-plan.ts';
import { openPoint, RestoreError, type SelectedPoint } from './selection.ts';
import { damageRemedy, describeDamage, skippingDamage } from './verification.ts';

export interface DownloadOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly logs: LogManager;
  readonly gate: RemovalGate;
  readonly logConfigOf: (overrides: ConfigOverrides) => LogConfig;
  readonly source: RestoreSource;
  /** The replicas of this broker. */
  readonly replicas: readonly PartitionId[];
}

const retryMinMs = 100;
const retryMaxMs = 5_000;

/** Downloads the replicas of a broker that has not registered yet. It starts at once, and only reads the store. */
export class BrokerDownload {
  readonly #options: DownloadOptions;
  readonly #store: ObjectStore;
  readonly #stopping = new AbortController();
  readonly #ended: Promise<void>;
  #result: 'complete' | RestoreError | undefined;
  #onEnded: (() => void) | undefined;
  #totalBytes = 0;
  #missingBytes = 0;
  /** The error of a request that is being repeated. */
  #outage: string | undefined;

  constructor(options: DownloadOptions) {
    this.#options = options;
    this.#store = objectStoreOf(options.runtime, options.source.url);
    this.#ended = this.#run().then(
      () => this.#end('complete'),
      (cause: Error) => this.#end(new RestoreError(`the restore has failed: ${cause.message}`, { cause })),
    );
  }

  /** Undefined while the download runs. */
  get result(): 'complete' | RestoreError | undefined {
    return this.#result;
  }

  get progress(): string {
    if (this.#result instanceof RestoreError) return this.#result.message;
    const [done, total] = [this.#totalBytes - this.#missingBytes, this.#totalBytes].map((n) => Math.ceil(n / 2 ** 20));
    const text = total === 0 && !this.#result ? 'reading the point' : `downloaded ${done} of ${total} MiB`;
    return this.#outage === undefined ? text : `${text}; retrying: ${this.#outage}`;
  }

  /** Resolves when the download has ended, or after `timeoutMs`. */
  async wait(timeoutMs: number): Promise<void> {
    if (this.#result !== undefined) return;
    const timer = this.#options.runtime.timers.after(timeoutMs, () => this.#onEnded?.());
    await new Promise<void>((resolve) => {
      this.#onEnded = resolve;
    });
    timer.cancel();
  }

  /** Resolves when the download no longer changes any log. */
  stop(): Promise<void> {
    this.#cancelRequests();
    return this.#ended;
  }

  #cancelRequests(): void {
    this.#stopping.abort();
    this.#store.close();
  }

  #end(result: 'complete' | RestoreError): void {
    this.#result = result;
    this.#cancelRequests();
    this.#onEnded?.();
  }

  async #run(): Promise<void> {
    const { source, logger } = this.#options;
    const selected = await openPoint(
      this.#patientStore(),
      source.backup,
      source.point,
      (path) => 'topic' in subjectOf(path),
    );
    const { backup, point } = selected;
    const assigned = new Set(this.#options.replicas.map(partitionKey));
    const replicas: ReplicaDownload[] = [];
    await forEachConcurrently(point.partitions, async (saved) => {
      if (assigned.has(partitionKey(saved))) replicas.push(await this.#open(selected, saved));
    });
    const missing = objectsOfEach(replicas, (replica) => replica.missingObjects());
    this.#totalBytes = replicas.reduce((sum, { totalBytes }) => sum + totalBytes, 0);
    this.#missingBytes = replicas.reduce((sum, { missingBytes }) => sum + missingBytes, 0);
    logger.info({ replicas: replicas.length, bytes: this.#missingBytes }, `downloading ${source.description}`);
    const downloads = readAhead(missing, ({ owner: { saved }, object }) =>
      backup.loadObject(saved, object).catch((error) => failForDamage(saved, error, object)),
    );
    for await (const [{ owner: replica, object }, loaded] of downloads) {
      await replica.append(loaded);
      this.#missingBytes -= object.sizeBytes;
    }
    // If the operator has excluded the states of the transactions, none counts as committed.
    const partitions = point.partitions.filter(({ topic }) => !isExcluded(source, topic));
    const outcomes = new Outcomes({ ...selected, point: { ...point, partitions } });
    await forEachConcurrently(replicas, (replica) => replica.finish(outcomes, point.timeMs));
    logger.info({ bytes: this.#totalBytes }, `downloaded ${source.description}`);
  }

  async #open({ backup, image }: SelectedPoint, saved: SavedPartition): Promise<ReplicaDownload> {
    const { logs, gate, source, logConfigOf } = this.#options;
    const { topic, topicId, partition } = saved;
    // Without its state, a transactional id has expired. A producer that has survived can therefore not commit the
    // rest of a transaction whose first records were lost with the cluster.
    const id = topic === transactionsTopic || isExcluded(source, topic) ? undefined : saved.manifest;
    const manifest = id && (await backup.loadOutline(saved, id).catch((error) => failForDamage(saved, error)));
    const known = topicById(image, topicId);
    const wanted = { topic, topicId, partition, config: logConfigOf(known?.config ?? noConfig) };
    if ((await logs.getOrCreate(wanted)).damage !== undefined) await gate.quarantine(wanted);
    const log = await logs.getOrCreate(wanted);
    log.updateConfig(wanted.config);
    const pages = skippingDamage(backup, (error, page) => failForDamage(saved, error, page));
    return ReplicaDownload.open({ saved, manifest, pages, state: known?.partitions[partition]?.state }, log, gate);
  }

  /** Returns a view of the store that cannot write, and whose reads wait for the end of an outage. */
  #patientStore(): ObjectStore {
    const store = this.#store;
    const refuse = (): never => {
      throw new Error('a download only reads objects');
    };
    const get: ObjectStore['get'] = async (key, range) => {
      for (let retry = 0; ; retry++) {
        try {
          const bytes = await store.get(key, range);
          this.#outage = undefined;
          return bytes;
        } catch (error) {
          if (!isObjectStoreError(error, 'unavailable') || this.#stopping.signal.aborted) throw error;
          this.#outage = error.message;
        }
        await sleep(this.#options.runtime.timers, backoffMs(retry, retryMinMs, retryMaxMs));
      }
    };
    return { url: store.url, get, prepare: refuse, put: refuse, list: refuse, delete: refuse, close: refuse };
  }
}

function failForDamage(saved: SavedPartition, error: unknown, object?: Entry): never {
  throw new RestoreError(`${describeDamage(saved, error, object)}; ${damageRemedy}`);
}

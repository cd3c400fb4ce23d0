import type { CoordinatorSession, WatchChange, WatchListener, Znode, Zxid } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { formatMs, type Timers } from '@naru/runtime';
import { hostsOf } from './hosts.ts';
import { applyChanges, applySnapshot } from './metadata-builder.ts';
import { diffImages, isEmptyDelta, type MetadataDelta } from './metadata-delta.ts';
import { emptyImage, type MetadataImage } from './metadata-image.ts';

/**
 * Called synchronously, once per zxid, in order. A listener must not throw, because a listener that misses a change
 * keeps an incorrect view of the cluster permanently.
 */
export type MetadataListener = (image: MetadataImage, delta: MetadataDelta) => void;

/** The maximum number of concurrent waiters. Each belongs to a request or a write in progress. */
const waitersMax = 100_000;

/** The awaited condition was not met in time. */
export class MetadataTimeoutError extends Error {
  override readonly name = 'MetadataTimeoutError';
  readonly code = 'metadata-timeout';
}

interface Waiter {
  readonly isDone: (image: MetadataImage) => boolean;
  readonly resolve: (image: MetadataImage) => void;
}

/**
 * The broker's view of the cluster. Watches the coordinator's whole tree and publishes every state as an image,
 * together with the differences from the previous image. All parts of the broker that depend on the cluster are called
 * in the order of their subscription. The log and replication precede the controller, so that the controller decides on
 * an image that this broker has already applied.
 *
 * `attach(newSession)` replaces an expired session. The new watch starts with a snapshot, which is compared with the
 * last image like any other change (row 25).
 */
export class MetadataPublisher {
  readonly #timers: Timers;
  readonly #logger: Logger;
  readonly #listeners: MetadataListener[] = [];
  readonly #waiters = new Set<Waiter>();
  readonly #lastHosts = new Map<number, string>();
  #image: MetadataImage = emptyImage;
  #watch: { cancel(): void } | undefined;
  #ready = false;
  /** Whether the last event of the current watch was applied. Changes are valid only on top of it. */
  #canApplyChanges = false;

  constructor(options: { readonly timers: Timers; readonly logger: Logger }) {
    this.#timers = options.timers;
    this.#logger = options.logger;
  }

  get image(): MetadataImage {
    return this.#image;
  }

  /** The host of each broker in the last image that had its registration. */
  get lastHosts(): ReadonlyMap<number, string> {
    return this.#lastHosts;
  }

  /** Whether a snapshot was received. */
  get ready(): boolean {
    return this.#ready;
  }

  /** Replaces the current watch with a new watch on this session. */
  attach(session: CoordinatorSession): void {
    this.#watch?.cancel();
    this.#canApplyChanges = false;
    let current = true;
    const listener: WatchListener = {
      onSnapshot: (nodes, zxid) => {
        if (current) this.#onSnapshot(nodes, zxid);
      },
      onChanges: (changes, zxid) => {
        if (current) this.#onChanges(changes, zxid);
      },
    };
    const watch = session.watch('/', { recursive: true }, listener);
    this.#watch = {
      cancel: () => {
        current = false;
        watch.cancel();
      },
    };
  }

  /**
   * Listeners are called in the order of their subscription, for the first time at the next change. Returns a function
   * that unsubscribes.
   */
  subscribe(listener: MetadataListener): () => void {
    this.#listeners.push(listener);
    return () => {
      const index = this.#listeners.indexOf(listener);
      if (index >= 0) this.#listeners.splice(index, 1);
    };
  }

  /**
   * Resolves when this broker has applied everything up to `zxid`, so that a writer sees its own write. Rejects with
   * `MetadataTimeoutError`.
   */
  waitFor(zxid: Zxid, timeoutMs?: number): Promise<MetadataImage> {
    return this.waitUntil((image) => image.zxid >= zxid, timeoutMs);
  }

  /**
   * Resolves with the first image that satisfies the condition, which may be the current image. Rejects with
   * `MetadataTimeoutError`.
   */
  waitUntil(isDone: (image: MetadataImage) => boolean, timeoutMs?: number): Promise<MetadataImage> {
    if (isDone(this.#image)) return Promise.resolve(this.#image);
    if (this.#waiters.size >= waitersMax) {
      return Promise.reject(new MetadataTimeoutError(`${waitersMax} requests are already waiting for metadata`));
    }
    return new Promise((resolve, reject) => {
      const waiter: Waiter = {
        isDone,
        resolve: (image) => {
          timer?.cancel();
          resolve(image);
        },
      };
      const timer =
        timeoutMs === undefined
          ? undefined
          : this.#timers.after(timeoutMs, () => {
              this.#waiters.delete(waiter);
              reject(new MetadataTimeoutError(`the metadata did not arrive within ${formatMs(timeoutMs)}`));
            });
      this.#waiters.add(waiter);
    });
  }

  close(): void {
    this.#watch?.cancel();
    this.#watch = undefined;
    this.#listeners.length = 0;
  }

  #onSnapshot(nodes: readonly Znode[], zxid: Zxid): void {
    const clusterId = this.#image.clusterId;
    const next = applySnapshot(this.#image, nodes, zxid, this.#reportUndecodable);
    if (clusterId !== undefined && next.clusterId !== clusterId) {
      // The coordinators have lost their data, or they belong to another cluster at the same address. Their metadata
      // does not describe this broker's logs (row 58).
      this.#canApplyChanges = false;
      this.#logger.error({ clusterId, found: next.clusterId, zxid }, 'ignored the metadata of another cluster');
      return;
    }
    this.#ready = true;
    this.#canApplyChanges = true;
    this.#publish(next);
  }

  #onChanges(changes: readonly WatchChange[], zxid: Zxid): void {
    if (!this.#canApplyChanges) return;
    this.#publish(applyChanges(this.#image, changes, zxid, this.#reportUndecodable));
  }

  #publish(next: MetadataImage): void {
    const before = this.#image;
    const delta = diffImages(before, next);
    this.#image = next;
    if (next.brokers !== before.brokers) for (const [id, host] of hostsOf(next.brokers)) this.#lastHosts.set(id, host);
    if (!isEmptyDelta(delta)) {
      for (const listener of [...this.#listeners]) listener(next, delta);
    }
    for (const waiter of this.#waiters) {
      if (!waiter.isDone(next)) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(next);
    }
  }

  readonly #reportUndecodable = (error: Error): void => {
    this.#logger.error({ err: error }, 'could not decode a znode; keeping its last known value');
  };
}

import type { Steps } from '@naru/runtime';
import type { MemoryBudget } from '../memory/budget.ts';
import { itemBytes } from '../memory/sizes.ts';
import type { LogConfig } from './log-config.ts';
import type { ProducerState } from './producers/producer-state.ts';
import type { ProducerAccount } from './producers/producer-table.ts';

/** The bytes of a cached batch are outside the heap, but the entries of small batches can take 30 MiB. */
const fewCachedBatches = 8_192;
/** This many aborted transactions take five times the memory of a segment. */
const fewAborts = 256;
/** While memory is tight, a log with more segments than this no longer rolls small ones. */
const segmentsMax = 16;
const largeSegments = {
  'segment.ms': 3_600_000,
  'max.compaction.lag.ms': 3_600_000,
  'segment.bytes': 256 * 1_048_576,
  'segment.index.bytes': 1_048_576,
};

export interface ProducerTimes {
  /** `producer.id.expiration.ms`. */
  expirationMs(): number;
  /** `producer.id.eviction.min.idle.ms`. */
  readonly retryMs: number;
}

/** What the logs of a broker do to stay within its budget of memory. */
export class LogMemory implements ProducerAccount {
  producersCount = 0;
  /** The first segment of a log is counted with its partition. */
  furtherSegmentsCount = 0;
  /** Producers that were removed before they had expired. */
  evictedCount = 0;
  readonly #budget: MemoryBudget;
  readonly #times: ProducerTimes;

  constructor(budget: MemoryBudget, times: ProducerTimes) {
    this.#budget = budget;
    this.#times = times;
    budget.count('producers', () => this.producersCount * itemBytes.producer);
    budget.count('partitions', () => this.furtherSegmentsCount * itemBytes.segment);
  }

  get retryMs(): number {
    return Math.min(this.#times.retryMs, this.#times.expirationMs());
  }

  get cachedBatchesMax(): number {
    return this.#budget.demands('shrink-caches') ? fewCachedBatches : Number.POSITIVE_INFINITY;
  }

  /** The aborted transactions of the active segment are only in memory. */
  get activeAbortsMax(): number {
    return this.#budget.demands('roll-aborts') ? fewAborts : Number.POSITIVE_INFINITY;
  }

  replayedIdleMsMax(): number {
    const budget = this.#budget.measure();
    if (!budget.demands('drop-expired-producers')) return Number.POSITIVE_INFINITY;
    if (!budget.demands('trim-replays')) return this.#times.expirationMs();
    // No broker has admitted this many, and the replay would otherwise end the process at every start.
    return budget.demands('drop-replayed-producers') ? Number.NEGATIVE_INFINITY : this.retryMs;
  }

  /** Drops expired producers and then, while memory is tight, those that have been idle for the longest time. */
  *evictProducers(logs: () => Iterable<{ readonly producers: ProducerState }>, nowMs: number): Steps {
    for (let idleMs = this.#times.expirationMs(); ; idleMs = Math.max(0.8 * idleMs, this.retryMs)) {
      let oldestMs = nowMs;
      for (const { producers } of logs()) {
        if (producers.size > 0) oldestMs = Math.min(oldestMs, yield* producers.table.evict(nowMs, idleMs));
        yield;
      }
      idleMs = Math.min(idleMs, nowMs - oldestMs);
      if (idleMs <= this.retryMs || !this.#budget.measure().demands('evict-idle-producers')) return;
    }
  }

  /** The settings by which a log rolls its segments. */
  rollingOf(config: LogConfig, segmentsCount: number): LogConfig {
    if (segmentsCount <= segmentsMax || !this.#budget.demands('roll-large-segments')) return config;
    const raised = Object.entries(largeSegments).map(([key, least]) => [
      key,
      Math.max(config[key as keyof typeof largeSegments], least),
    ]);
    return { ...config, ...Object.fromEntries(raised) };
  }
}

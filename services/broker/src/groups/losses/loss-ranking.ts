import { Alarm, type Clock, longWorkOf, type Steps, type Timers } from '@naru/runtime';
import { topicById } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { GroupShard } from '../coordinator/group-shard.ts';
import type { LossKind, TopicLosses } from './loss-table.ts';

interface LossRankingOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly publisher: MetadataPublisher;
  readonly activeShards: () => readonly GroupShard[];
}

interface Ranked {
  readonly shardIndex: number;
  readonly group: string;
  readonly topicId: string;
  readonly count: number;
}

export interface RecentLoss {
  readonly group: string;
  readonly topic: string;
  readonly count: number;
  readonly losses: TopicLosses;
}

/** A condition that nobody clears ends after this time without a further loss. */
const reportedMs = 24 * 60 * 60 * 1_000;
const rankedMax = 1_000;
/** While losses are omitted, they take the places of those that have ended at this interval. */
const refillMs = 60_000;
/** The pause after a walk, as a multiple of its duration. */
const pauseFactor = 20;

/** Finds the largest recent losses in the background, so that a report costs the same for any number of groups. */
export class LossRanking {
  /** The number of recent losses that `largest` leaves out. */
  readonly omitted = { lost: 0, discarded: 0 };
  readonly #options: LossRankingOptions;
  readonly #alarm: Alarm;
  readonly #ranked: Record<LossKind, readonly Ranked[]> = { lost: [], discarded: [] };
  #notBeforeMs = 0;
  #isOutdated = false;

  constructor(options: LossRankingOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, options.timers, (nowMs) => void this.#update(nowMs));
  }

  changed(): void {
    this.#isOutdated = true;
    this.#alarm.by(this.#notBeforeMs);
  }

  /** The current sums by group and topic, the largest first. */
  largest(kind: LossKind): RecentLoss[] {
    const { activeShards, clock, publisher } = this.#options;
    const tables = new Map(activeShards().map(({ partition, committed }) => [partition.index, committed.losses]));
    const sinceMs = clock.wallMs() - reportedMs;
    const current = this.#ranked[kind].flatMap(({ shardIndex, group, topicId }) => {
      const losses = tables.get(shardIndex)?.topics.get(topicId)?.get(group);
      const [topic, count] = [topicById(publisher.image, topicId)?.name, losses?.total(kind, sinceMs)];
      return losses && topic && count ? { group, topic, count, losses } : [];
    });
    return largestOf(current);
  }

  close(): void {
    this.#alarm.close();
  }

  async #update(startedMs: number): Promise<void> {
    this.#isOutdated = false;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    for (const kind of ['lost', 'discarded'] as const) await longWorkOf(this.#options).run(this.#rank(kind));
    const nowMs = this.#options.clock.monotonicMs();
    this.#notBeforeMs = nowMs + Math.min(refillMs, pauseFactor * (nowMs - startedMs));
    if (this.#isOutdated) this.changed();
    else if (this.omitted.lost + this.omitted.discarded > 0) this.#alarm.by(nowMs + refillMs);
  }

  *#rank(kind: LossKind): Steps {
    const sinceMs = this.#options.clock.wallMs() - reportedMs;
    let ranked: Ranked[] = [];
    let found = 0;
    for (const { partition, committed } of this.#options.activeShards()) {
      for (const [topicId, groups] of committed.losses.topics) {
        for (const [group, losses] of groups) {
          yield;
          const count = losses.total(kind, sinceMs);
          if (count === 0) continue;
          found++;
          ranked.push({ shardIndex: partition.index, group, topicId, count });
          if (ranked.length === 2 * rankedMax) ranked = largestOf(ranked);
        }
      }
    }
    this.#ranked[kind] = largestOf(ranked);
    this.omitted[kind] = Math.max(0, found - rankedMax);
  }
}

function largestOf<Item extends { readonly count: number }>(items: Item[]): Item[] {
  return items.sort((a, b) => b.count - a.count).slice(0, rankedMax);
}

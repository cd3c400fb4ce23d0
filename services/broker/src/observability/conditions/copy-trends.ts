import { groupBy } from '@naru/runtime';
import { shown } from './condition-text.ts';

/** An unfinished copy of a replica. The amounts of one receiver are all records or all bytes. */
export interface Copy {
  readonly partition: string;
  /** For example `broker 3`, or a data directory. */
  readonly receiver: string;
  readonly copied: number;
  readonly total: number;
}

interface Sample {
  readonly atMs: number;
  readonly copied: number;
  readonly backlog: number;
}

const growingMs = 10_000;
const stalledMs = 60_000;

/** Finds copies that do not catch up. The copies of one receiver take turns, so only their sum has a trend. */
export class CopyTrends {
  #trends = new Map<string, { readonly partitions: string; readonly samples: readonly Sample[] }>();

  sample(copies: readonly Copy[], atMs: number): void {
    if (copies.length + this.#trends.size === 0) return;
    const known = this.#trends;
    this.#trends = new Map();
    for (const [receiver, own] of groupBy(copies, (copy) => copy.receiver)) {
      const partitions = shown(own.map(({ partition }) => partition).sort());
      const copied = own.reduce((sum, copy) => sum + copy.copied, 0);
      const backlog = own.reduce((sum, copy) => sum + copy.total, 0) - copied;
      const trend = known.get(receiver);
      let samples = trend?.partitions === partitions ? trend.samples : [];
      // A throttled copy advances in bursts, between which the backlog grows. Only the ends of bursts are compared.
      if (samples.at(-1)?.copied !== copied) samples = [...samples, { atMs, copied, backlog }];
      const first = samples.findLastIndex((each) => (samples.at(-1) as Sample).atMs - each.atMs >= growingMs);
      this.#trends.set(receiver, { partitions, samples: samples.slice(Math.max(0, first)) });
    }
  }

  /** The texts have no figures, so that a progress display prints each of them once. */
  trouble(nowMs: number): string | undefined {
    const texts = [...this.#trends].flatMap(([receiver, { partitions, samples }]) => {
      const [first, last] = [samples[0], samples.at(-1)] as [Sample, Sample];
      const copy = `the copy of ${partitions} to ${receiver}`;
      if (last.backlog <= 0) return [];
      if (nowMs - last.atMs >= stalledMs) return `${copy} has made no progress for a minute`;
      return last.atMs - first.atMs >= growingMs && last.backlog >= first.backlog
        ? `${copy} is slower than the producers`
        : [];
    });
    return texts.length === 0 ? undefined : shown(texts);
  }
}

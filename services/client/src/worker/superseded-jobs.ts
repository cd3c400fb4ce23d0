import type { Clock } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';

/** While more rules are being skipped, the job of each further rule runs. */
export const skippedRulesMax = 10_000;
const skippingMsMin = 1_000;

/** Recognizes an occurrence of a repeating record whose successor is already due. */
export class SupersededJobs {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  /** Since when all jobs of a rule have been skipped, beginning with the oldest. */
  readonly #skippedSinceMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * In a queue that is always behind, or by a clock that is ahead, every job is superseded. A job therefore runs if
   * its rule has been skipped for a whole interval.
   */
  skips({ topic, headers }: Pick<ConsumerRecord, 'topic' | 'headers'>): boolean {
    const header = (wanted: string): string => String(headers.findLast(([name]) => name === wanted)?.[1]);
    const nextMs = Number(header('schedule.next'));
    const intervalMs = nextMs - Number(header('schedule.due'));
    if (!(intervalMs > 0)) return false;
    const [rule, nowMs] = [`${topic} ${header('schedule.id')}`, this.#clock.monotonicMs()];
    const sinceMs = this.#skippedSinceMs.get(rule) ?? nowMs;
    if (nextMs > this.#clock.wallMs() || nowMs - sinceMs >= Math.max(intervalMs, skippingMsMin)) {
      this.#skippedSinceMs.delete(rule);
      return false;
    }
    if (this.#skippedSinceMs.set(rule, sinceMs).size <= skippedRulesMax) return true;
    this.#skippedSinceMs.delete(this.#skippedSinceMs.keys().next().value as string);
    return false;
  }
}

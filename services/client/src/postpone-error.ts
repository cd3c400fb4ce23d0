import { identifyErrors } from '@naru/runtime';
import { KafkaError } from './errors.ts';
import { mustBe } from './usage.ts';

/** The longest delay that a leader accepts. */
export const delayMsMax = 12 * 3_600_000;

/** Thrown by the handler of a worker or of `run` to get its record again after a delay, without using an attempt. */
export class PostponeError extends KafkaError {
  /** The delay in milliseconds. */
  readonly delayMs: number;

  /** Throws `TypeError` unless `delayMs` is between 0 and 12 hours. */
  constructor(delayMs: number, options: { readonly cause?: unknown } = {}) {
    super(`the record is postponed by ${delayMs} ms`, options);
    const isValid = Number.isFinite(delayMs) && delayMs >= 0 && delayMs <= delayMsMax;
    const usage = 'PostponeError takes a delay of at most 12 hours, in milliseconds: new PostponeError(30_000)';
    mustBe(isValid, `${usage}. For a longer delay, call producer.schedule(record, { delayMs })`);
    this.delayMs = Math.ceil(delayMs);
  }
}

identifyErrors('client', { PostponeError });

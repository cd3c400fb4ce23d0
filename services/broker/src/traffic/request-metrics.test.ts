import { expect, test } from 'vitest';
import { type LaterWork, RequestMetrics, type RequestStats } from './request-metrics.ts';

class TimedRequest {
  nowMs = 0;
  readonly #requests = new RequestMetrics({ monotonicMs: () => this.nowMs });
  readonly #timer = this.#requests.started('Produce');

  /** The handler returns after 2 ms, and the response follows at 20 ms. */
  answer(work?: LaterWork): { readonly local: number; readonly remote: number; readonly busy: number } {
    this.nowMs = 2;
    this.#timer.handled();
    this.nowMs = 20;
    this.#timer.answered({}, work);
    this.#timer.sent();
    const [{ local, remote }] = [...this.#requests.all] as [RequestStats];
    return { local: local.sum, remote: remote.sum, busy: this.#timer.busyMs };
  }
}

test('waiting after the handler counts as remote time', () => {
  expect(new TimedRequest().answer()).toEqual({ local: 2, remote: 18, busy: 2 });
});

test('an append after the handler is local time; only the own part of a joint append keeps the broker busy', () => {
  const work = { fromMs: 1, endMs: 7, busyMs: 1.5 };
  expect(new TimedRequest().answer(work)).toEqual({ local: 7, remote: 13, busy: 3.5 });
});

test('the wait before a late append is remote time', () => {
  const work = { fromMs: 15, endMs: 18, busyMs: 3 };
  expect(new TimedRequest().answer(work)).toEqual({ local: 5, remote: 15, busy: 5 });
});

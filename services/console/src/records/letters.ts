// Finds the dead letters of jobs. A job does not store the place of its letter, but both have about the same time.
import { HttpError } from '@naru/http';
import type { LetterView } from '../api/groups.ts';
import { letterHeader } from '../api/records.ts';
import type { LogRecord } from './message.ts';

const jobsMax = 50;
const errorLengthMax = 500;
/** How far a letter is searched around the death of its job. The second distance allows for a worker's wrong clock. */
const distancesMs = [2_000, 300_000];

export class LetterSearch {
  readonly #group: string;
  /** By `TOPIC:PARTITION:OFFSET`. */
  readonly #jobs = new Map<string, { readonly diedMs: number; distanceMs: number; letter?: LetterView }>();

  /** `jobs` is a list of `TOPIC:PARTITION:OFFSET@TIME`. Fails with status 400. */
  constructor(group: string, jobs: string) {
    this.#group = group;
    for (const text of jobs.split(',')) {
      const [, job, time] = /^([\w.-]+:\d{1,9}:\d{1,15})@(\d{1,15})$/.exec(text) ?? [];
      if (job === undefined || this.#jobs.size === jobsMax)
        throw new HttpError(
          400,
          `jobs must be a list of up to ${jobsMax} items of the form TOPIC:PARTITION:OFFSET@TIME`,
        );
      // The time of a death is rounded down to a second.
      this.#jobs.set(job, { diedMs: Number(time) + 500, distanceMs: Number.POSITIVE_INFINITY });
    }
  }

  get letters(): LetterView[] {
    return [...this.#jobs.values()].flatMap(({ letter }) => letter ?? []);
  }

  /** Yields the periods to read, until each job has a letter that is near enough. */
  *periods(): Generator<readonly [fromMs: number, toMs: number]> {
    const jobs = [...this.#jobs.values()].sort((a, b) => a.diedMs - b.diedMs);
    for (const limitMs of distancesMs) {
      let readMs = 0;
      for (const { diedMs, distanceMs } of jobs) {
        if (distanceMs <= Math.min(...distancesMs) || diedMs + limitMs <= readMs) continue;
        yield [Math.max(readMs, diedMs - limitMs), diedMs + limitMs];
        readMs = diedMs + limitMs;
      }
    }
  }

  /** A job that has died several times has several letters, and the nearest one counts. */
  visit({ headers, partition, offset, timestampMs }: LogRecord): undefined {
    const header = (field: string): string | undefined => letterHeader(headers, field)?.toString();
    const job = ['topic', 'partition', 'offset'].map(header).join(':');
    const wanted = this.#jobs.get(job);
    if (wanted === undefined || (header('group') ?? this.#group) !== this.#group) return;
    if (Math.abs(timestampMs - wanted.diedMs) > wanted.distanceMs) return;
    const thrown = [header('error'), header('message')].filter(Boolean).join(': ');
    const text = header('cause') ? `${thrown} (caused by ${header('cause')})` : thrown;
    const error = text.length > errorLengthMax ? `${text.slice(0, errorLengthMax)}…` : text;
    wanted.distanceMs = Math.abs(timestampMs - wanted.diedMs);
    wanted.letter = { job, partition, offset, error };
  }
}

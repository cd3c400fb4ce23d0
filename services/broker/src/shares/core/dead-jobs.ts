import type { shareState } from '@naru/rpc';
import {
  type DeadJob,
  type DeadJobPage,
  deadJobPage,
  decodeDeadJobs,
  encodeDeadJobs,
  type JobSummary,
  jobsPerPage,
  summarizePages,
} from '../../groups/records/dead-job-page.ts';
import { assertTransition } from './job-states.ts';
import { deadJobsMax, unfinishedMax } from './share-rules.ts';

// A write must fit into one batch of `__consumer_offsets`. Work beyond these limits waits for the next write.
const changedPagesMax = 32;
const newJobsMax = 4_096;

/**
 * The dead and requeued jobs of a share partition, in numbered pages. New jobs fill the pages that are at most half
 * full, whatever their offsets. The size of a write therefore depends on the number of deaths, and not on how they are
 * scattered. A search uses the first and last offsets of the pages.
 */
export class DeadJobs {
  readonly counts: Record<DeadJob['state'], number> = { dead: 0, requeued: 0 };
  readonly #pages = new Map<number, DeadJobPage>();
  readonly #changed = new Set<number>();
  /** The jobs that have died since the last write. They can be listed and retried after the next one. */
  #new: DeadJob[] = [];
  /** No page has a job below this offset. */
  #startOffset = 0;

  constructor(pages: readonly shareState.ShareDeadJobPage[]) {
    for (const { index, jobs } of pages) this.#set(index, deadJobPage(jobs));
  }

  get hasChanges(): boolean {
    return this.#changed.size + this.#new.length > 0;
  }

  get retryableCount(): number {
    return Math.min(this.counts.dead + this.#new.length, deadJobsMax);
  }

  /** Whether further jobs should not start before the next write. */
  get isBehind(): boolean {
    return this.#new.length >= newJobsMax;
  }

  summary(state: DeadJob['state']): JobSummary {
    return summarizePages(this.#pages.values(), state);
  }

  add(job: DeadJob): void {
    this.#new.push(job);
  }

  /** Returns the first dead jobs from an offset on that match, in ascending order. */
  list(fromOffset: number, countMax: number, matches: (job: DeadJob) => boolean): DeadJob[] {
    let found: DeadJob[] = [];
    for (const [, page] of this.#pagesWith('dead')) {
      if (page.lastOffset < fromOffset) continue;
      if (page.dead.firstOffset > (found[countMax - 1]?.offset ?? Number.POSITIVE_INFINITY)) break;
      const jobs = decodeDeadJobs(page.bytes).filter((job) => job.state === 'dead' && job.offset >= fromOffset);
      found = [...found, ...jobs.filter(matches)].sort((a, b) => a.offset - b.offset).slice(0, countMax);
    }
    return found;
  }

  /** Requeues the dead jobs with these offsets. Unless `isComplete`, the others need a call after the next write. */
  retry(offsets: ReadonlySet<number>): { readonly retried: DeadJob[]; readonly isComplete: boolean } {
    const [firstOffset, lastOffset] = [Math.min(...offsets), Math.max(...offsets)];
    const isNamed = ({ state, offset }: DeadJob): boolean => state === 'dead' && offsets.has(offset);
    const retried: DeadJob[] = [];
    for (const [index, page] of this.#pagesWith('dead')) {
      if (page.lastOffset < firstOffset || page.dead.firstOffset > lastOffset) continue;
      if (this.#changed.size >= changedPagesMax) return { retried, isComplete: false };
      const jobs = this.#read(index);
      if (!jobs.some(isNamed)) continue;
      retried.push(...jobs.filter(isNamed));
      const marked = jobs.map((job) => (isNamed(job) ? requeued(job) : job));
      this.#write(index, marked);
    }
    return { retried, isComplete: true };
  }

  /** Removes requeued jobs from the pages that have not changed since the last write. */
  takeRequeued(countMax: number): DeadJob[] {
    const taken: DeadJob[] = [];
    for (const [index] of this.#pagesWith('requeued')) {
      // The other half of the write remains for retries.
      if (taken.length >= countMax || this.#changed.size >= changedPagesMax / 2) break;
      if (this.#changed.has(index)) continue;
      taken.push(...this.#remove(index, ({ state }) => state === 'requeued', countMax - taken.length));
    }
    return taken;
  }

  /** Removes jobs whose records have been deleted. Returns the number of the requeued ones among them. */
  expire(logStartOffset: number): number {
    if (logStartOffset <= this.#startOffset) return 0;
    const requeuedCount = this.counts.requeued;
    for (const [index, page] of this.#pages) {
      if (this.#changed.size >= changedPagesMax) return requeuedCount - this.counts.requeued;
      if (firstOffsetOf(page) < logStartOffset) this.#remove(index, ({ offset }) => offset < logStartOffset);
    }
    this.#startOffset = logStartOffset;
    return requeuedCount - this.counts.requeued;
  }

  /** Removes the jobs from `endOffset` on. */
  rewind(endOffset: number): void {
    this.#new = this.#new.filter(({ offset }) => offset < endOffset);
    for (const [index, page] of this.#pages) {
      if (page.lastOffset >= endOffset) this.#remove(index, ({ offset }) => offset >= endOffset);
    }
  }

  /** Returns the changed pages, which count as stored from now on, and the jobs that had to make room for new ones. */
  takeChanges(): { readonly pages: shareState.ShareDeadJobPage[]; readonly evicted: DeadJob[] } {
    if (!this.hasChanges) return { pages: [], evicted: [] };
    const jobs = this.#new.splice(0, newJobsMax + unfinishedMax).sort((a, b) => a.offset - b.offset);
    const evicted = this.#evict(this.counts.dead + jobs.length - deadJobsMax);
    for (let index = 0; jobs.length > 0; index++) {
      const page = this.#pages.get(index);
      const room = jobsPerPage - (page === undefined ? 0 : page.dead.count + page.requeued.count);
      if (room >= jobsPerPage / 2) this.#write(index, [...this.#read(index), ...jobs.splice(0, room)]);
    }
    const pages = [...this.#changed].map((index) => ({
      index,
      jobs: this.#pages.get(index)?.bytes ?? new Uint8Array(),
    }));
    this.#changed.clear();
    return { pages, evicted };
  }

  #evict(count: number): DeadJob[] {
    const evicted: DeadJob[] = [];
    for (const [index] of count > 0 ? this.#pagesWith('dead') : []) {
      if (evicted.length === count) break;
      evicted.push(...this.#remove(index, ({ state }) => state === 'dead', count - evicted.length));
    }
    return evicted;
  }

  /** In the order of their first offsets in that state. */
  #pagesWith(state: DeadJob['state']): [index: number, page: DeadJobPage][] {
    const pages = [...this.#pages].filter(([, page]) => page[state].count > 0);
    return pages.sort(([, a], [, b]) => a[state].firstOffset - b[state].firstOffset);
  }

  #remove(index: number, matches: (job: DeadJob) => boolean, countMax = jobsPerPage): DeadJob[] {
    const kept: DeadJob[] = [];
    const removed: DeadJob[] = [];
    for (const job of this.#read(index)) (removed.length < countMax && matches(job) ? removed : kept).push(job);
    if (removed.length > 0) this.#write(index, kept);
    return removed;
  }

  #read(index: number): DeadJob[] {
    const page = this.#pages.get(index);
    return page === undefined ? [] : decodeDeadJobs(page.bytes);
  }

  #write(index: number, jobs: readonly DeadJob[]): void {
    this.#set(index, jobs.length === 0 ? undefined : deadJobPage(encodeDeadJobs(jobs)));
    this.#changed.add(index);
  }

  #set(index: number, page: DeadJobPage | undefined): void {
    for (const state of ['dead', 'requeued'] as const) {
      this.counts[state] += (page?.[state].count ?? 0) - (this.#pages.get(index)?.[state].count ?? 0);
    }
    if (page === undefined) this.#pages.delete(index);
    else {
      this.#pages.set(index, page);
      this.#startOffset = Math.min(this.#startOffset, firstOffsetOf(page));
    }
  }
}

function firstOffsetOf({ dead, requeued }: DeadJobPage): number {
  return Math.min(dead.firstOffset, requeued.firstOffset);
}

function requeued(job: DeadJob): DeadJob {
  assertTransition('retry', job.state, 'requeued');
  return { ...job, state: 'requeued' };
}

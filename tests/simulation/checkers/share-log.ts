import { isDeepStrictEqual } from 'node:util';
import { decodeRecords } from '@naru/record';
import { type DeadJob, decodeDeadJobs } from '../../../services/broker/src/groups/records/dead-job-page.ts';
import { decodeRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import type { ShareValue, StoredRange } from '../../../services/broker/src/groups/records/share-group-records.ts';
import { offsetsOf, type Place } from '../queues/share-wire.ts';
import { require } from '../swarm/violation.ts';
import { isTransactional, type Truth } from './truth.ts';

/** A share partition, as the committed part of `__consumer_offsets` describes it. */
export type StoredShare = ShareValue<'share-head'> & {
  /** The delivery count of each unfinished offset, which includes the requeued jobs. */
  readonly counts: ReadonlyMap<number, number>;
  readonly deadOffsets: ReadonlySet<number>;
};

interface Known {
  readonly place: Place;
  readonly slots: Map<number, readonly StoredRange[]>;
  readonly pages: Map<number, { readonly stateEpoch: number; readonly jobs: readonly DeadJob[] }>;
  head: ShareValue<'share-head'> | null;
  /** Remains after a deletion, because a state epoch is never reused. */
  last: StoredShare | undefined;
  isDeleted: boolean;
}

export function isFinished(state: StoredShare | undefined, offset: number): boolean {
  return state !== undefined && offset < state.nextOffset && !state.counts.has(offset);
}

/**
 * Checks Q6 and reports each committed state, or undefined for a deletion. A write begins with its head and ends at the
 * next head or with its batch, because a new coordinator can start from the end of any batch.
 */
export function watchShareLog(truth: Truth, onState: (place: Place, state: StoredShare | undefined) => void): void {
  const partitions = new Map<string, Known>();
  truth.watch('__consumer_offsets', ({ bytes }) => {
    const open = new Set<Known>();
    for (const { key, value } of isTransactional(bytes) ? [] : decodeRecords(bytes)) {
      const record = key === null ? undefined : decodeRecord(key, value);
      if (record?.kind !== 'share-head' && record?.kind !== 'share-slot' && record?.kind !== 'share-dead-jobs')
        continue;
      const id = `${record.topicId}/${record.partition}`;
      const blank: Known = {
        place: record,
        slots: new Map(),
        pages: new Map(),
        head: null,
        last: undefined,
        isDeleted: false,
      };
      const known = partitions.get(id) ?? blank;
      partitions.set(id, known);
      if (record.kind === 'share-head' && open.has(known)) onState(known.place, completed(known));
      if (record.kind === 'share-head') known.head = record.value;
      else if (record.kind === 'share-slot') known.slots.set(record.slot, record.value?.ranges ?? []);
      else if (record.value === null) known.pages.delete(record.page);
      else known.pages.set(record.page, { ...record.value, jobs: decodeDeadJobs(record.value.jobs) });
      open.add(known);
    }
    for (const known of open) onState(known.place, completed(known));
  });
}

function offsetsIn({ unfinished, ...span }: StoredRange): number[] {
  const bits = unfinished && BigInt(`0x${Buffer.from(unfinished).reverse().toString('hex')}`);
  return offsetsOf(span).filter((_, i) => bits === null || (bits >> BigInt(i + (span.firstOffset % 8))) & 1n);
}

function completed(known: Known): StoredShare | undefined {
  const { head, slots, last, isDeleted } = known;
  known.isDeleted = head === null;
  if (head === null) return undefined;
  const ranges = [...slots.values()].flat();
  const entries = ranges.flatMap((range) => offsetsIn(range).map((at) => [at, range.deliveryCount] as const));
  const jobs = [...known.pages.values()].flatMap((page) => (page.stateEpoch === head.stateEpoch ? page.jobs : []));
  const dead = jobs.filter(({ state }) => state === 'dead').map(({ offset }) => offset);
  for (const { offset, state } of jobs) if (state === 'requeued') entries.push([offset, 0]);
  const next = { ...head, counts: new Map(entries), deadOffsets: new Set(dead) };
  require(next.deadOffsets.size === dead.length && dead.every((at) => isFinished(next, at)), 'Q8', () =>
    `one of the dead jobs ${dead} is stored twice, or is also unfinished`);
  require(next.counts.size === entries.length && entries.every(([at]) => at < head.nextOffset), 'Q1', () =>
    `the ranges ${JSON.stringify(ranges)} overlap or pass ${head.nextOffset}`);
  known.last = next;
  if (last === undefined || next.stateEpoch > last.stateEpoch) return next;
  const isWrite = next.leaderEpoch === last.leaderEpoch && next.sequence === last.sequence + 1;
  const isLoad = (): boolean =>
    next.leaderEpoch >= last.leaderEpoch && isDeepStrictEqual(next, { ...last, leaderEpoch: next.leaderEpoch });
  require(!isDeleted && next.stateEpoch === last.stateEpoch && (isWrite || isLoad()), 'Q6', () =>
    `${JSON.stringify(head)} follows ${isDeleted ? 'the deletion of ' : ''}${JSON.stringify(last)}`);
  return next;
}

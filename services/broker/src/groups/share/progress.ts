// The rules for the stored progress of share partitions (Q6). A `ShareDecision` has records for a single batch.

import { isDeepStrictEqual } from 'node:util';
import type { shareState, shares } from '@naru/rpc';
import { type DeadJob, decodeDeadJobs, encodeDeadJobs, jobsPerPage, summarizePages } from '../records/dead-job-page.ts';
import { unfinishedCount } from '../records/range-bitmap.ts';
import {
  awaitsDeadLetter,
  encodeShareValue,
  isWithinLimits,
  type ShareGroupRecord,
  type ShareValue,
  type StoredRange,
} from '../records/share-group-records.ts';
import { deadJobPagesOf, type ShareGroupState, type StoredPartition } from './group-state.ts';
import type { ShareDecision } from './share-group.ts';

type Key = shareState.SharePartitionKey;
type Head = ShareValue<'share-head'>;

export function storedOf(state: ShareGroupState | undefined, { topicId, partition }: Key): StoredPartition | undefined {
  return state?.topics.get(topicId)?.get(partition);
}

/** The partition count of a topic when the group began to consume it, or `current` if it begins now. */
export function initialPartitionsOf(state: ShareGroupState, topicId: string, current: number): number {
  for (const { head } of state.topics.get(topicId)?.values() ?? []) if (head !== null) return head.initialPartitions;
  return current;
}

/** Replaces any progress in a partition with a new state epoch. `kept` are the jobs that `copyDeadJobs` has copied. */
export function startProgress(
  state: ShareGroupState,
  key: Key,
  start: Pick<Head, 'stateEpoch' | 'leaderEpoch' | 'nextOffset' | 'initialPartitions'>,
  kept: readonly DeadJob[] = [],
): ShareDecision {
  const { stateEpoch, leaderEpoch, nextOffset, initialPartitions } = start;
  const discarded = kept.filter(({ hasLetter }) => !hasLetter).length;
  const deadLetterTopic = (kept.length > discarded && storedOf(state, key)?.head?.deadLetterTopic) || '';
  const totals = { dead: kept.length, discarded, evicted: 0, lost: 0, deadLetterTopic, isOrdered: false };
  const head = { stateEpoch, leaderEpoch, sequence: 0, initialPartitions, nextOffset, lastBatchEpoch: -1, ...totals };
  const slots = [...(storedOf(state, key)?.slots.keys() ?? [])];
  return checked([headRecord(key, head), ...slots.map((slot) => slotRecord(key, slot, []))]);
}

/** The dead jobs of a partition, without those that have been retried. */
export function deadJobsOf(stored: StoredPartition | undefined): DeadJob[] {
  const jobs = (stored ? deadJobPagesOf(stored) : []).flatMap(({ bytes }) => decodeDeadJobs(bytes));
  return jobs.filter(({ state }) => state === 'dead').sort((a, b) => a.offset - b.offset);
}

/**
 * Copies dead jobs into a state epoch whose head follows. The copies can span batches: they replace no page that is in
 * use, and count only from that head on.
 */
export function copyDeadJobs(
  state: ShareGroupState,
  key: Key,
  jobs: readonly DeadJob[],
  stateEpoch: number,
): ShareGroupRecord[] {
  const stored = storedOf(state, key);
  const used = new Set((stored ? deadJobPagesOf(stored) : []).map(({ index }) => index));
  const records: ShareGroupRecord[] = [];
  for (let index = 0; records.length * jobsPerPage < jobs.length; index++) {
    if (used.has(index)) continue;
    const from = records.length * jobsPerPage;
    records.push(pageRecord(key, index, { stateEpoch }, encodeDeadJobs(jobs.slice(from, from + jobsPerPage))));
  }
  return records;
}

/** Fences earlier leaders. */
export function claimProgress(key: Key, head: Head, leaderEpoch: number): ShareDecision {
  if (leaderEpoch < head.leaderEpoch) return { ok: false, error: 'FENCED_LEADER_EPOCH' };
  if (leaderEpoch === head.leaderEpoch) return { ok: true, records: [] };
  return { ok: true, records: [headRecord(key, { ...head, leaderEpoch })] };
}

/** An estimate of what `loadProgress` adds to a response. */
export function loadedBytesOf(stored: StoredPartition | undefined, wantsDeadJobs = false): number {
  let bytes = 300;
  for (const ranges of stored?.slots.values() ?? [])
    for (const { unfinished } of ranges) bytes += 40 + (unfinished?.length ?? 0);
  if (wantsDeadJobs) for (const page of stored?.pages.values() ?? []) bytes += page.bytes.length;
  return bytes;
}

/** The stored state in the form in which a leader loads it. */
export function loadProgress(
  stored: StoredPartition,
  { stateEpoch, sequence, leaderEpoch, initialPartitions, ...head }: Head,
  wantsDeadJobs = false,
): Omit<shareState.LoadShareStateResponse, 'errorCode'> {
  const slots = Array.from(stored.slots, ([index, ranges]) => ({
    index,
    ranges: ranges.map(({ failureCount, unfinished, ...range }) => ({
      ...range,
      ...(failureCount >= 0 && { failureCount }),
      ...(unfinished && { unfinished }),
    })),
  }));
  if (!wantsDeadJobs) return { stateEpoch, sequence, head, slots };
  const pages = deadJobPagesOf(stored).map(({ index, bytes }) => ({ index, jobs: bytes }));
  return { stateEpoch, sequence, head, slots, deadJobs: { pages } };
}

/** A repetition of the last write yields no records. A write never changes an epoch (KAFKA-19456). */
export function writeProgress(state: ShareGroupState, write: shareState.ShareStateWrite): ShareDecision {
  const { key, sequence } = write;
  if (key === undefined || write.head === undefined) return { ok: false, error: 'INVALID_REQUEST' };
  const stored = storedOf(state, key);
  if (!stored?.head) return { ok: false, error: 'FENCED_STATE_EPOCH' };
  const { head, slots } = stored;
  if (write.stateEpoch !== head.stateEpoch) return { ok: false, error: 'FENCED_STATE_EPOCH' };
  if (write.leaderEpoch !== head.leaderEpoch) return { ok: false, error: 'FENCED_LEADER_EPOCH' };
  const { nextOffset, lastBatchEpoch, dead, deadLetterTopic = head.deadLetterTopic } = write.head;
  const { discarded = head.discarded, evicted = head.evicted, lost = head.lost, isOrdered = false } = write.head;
  const totals = { dead, discarded, evicted, lost, deadLetterTopic };
  const pages = write.deadJobs?.pages ?? [];
  const records = [
    headRecord(key, { ...head, sequence, nextOffset, lastBatchEpoch, isOrdered, ...totals }),
    ...write.slots.map(({ index, ranges }) => slotRecord(key, index, ranges.map(storedRange))),
    ...pages.map(({ index, jobs }) => pageRecord(key, index, head, jobs)),
  ];
  if (sequence === head.sequence + 1) return checked(records);
  // A leader that has loaded the state again can reuse the number of a delayed write, so the contents are compared.
  const last = [
    headRecord(key, head),
    ...write.slots.map(({ index }) => slotRecord(key, index, slots.get(index) ?? [])),
    ...pages.map(({ index }) => pageRecord(key, index, head, stored.pages.get(index)?.bytes)),
  ];
  const isRepeated = isDeepStrictEqual(records.map(encodeShareValue), last.map(encodeShareValue));
  return isRepeated ? { ok: true, records: [] } : { ok: false, error: 'FENCED_STATE_EPOCH' };
}

/** The leader's counts if it has loaded this state epoch, and otherwise the counts of the stored state. */
export function describeProgress(
  stored: StoredPartition,
  ofLeader: shareState.DescribedSharePartition | undefined,
  nowWallMs: number,
): shares.ShareProgress | undefined {
  const { head, slots } = stored;
  if (head === null) return undefined;
  if (ofLeader?.progress !== undefined && ofLeader.stateEpoch === head.stateEpoch) return ofLeader.progress;
  const logStartOffset = ofLeader?.logStartOffset ?? 0;
  const nextOffset = Math.max(head.nextOffset, logStartOffset);
  const ranges = [...slots.values()].flat().filter(({ lastOffset }) => lastOffset >= logStartOffset);
  const firstOf = ({ firstOffset }: StoredRange): number => Math.max(firstOffset, logStartOffset);
  const count = (some: readonly StoredRange[]): number =>
    some.reduce((sum, range) => sum + unfinishedCount(range, logStartOffset), 0);
  const pages = deadJobPagesOf(stored);
  const requeued = summarizePages(pages, 'requeued', logStartOffset);
  return {
    startOffset: ranges.reduce(
      (offset, range) => Math.min(offset, firstOf(range)),
      Math.min(nextOffset, requeued.firstOffset),
    ),
    leaderEpoch: head.leaderEpoch,
    lag: ofLeader === undefined ? -1 : count(ranges) + requeued.count + Math.max(0, ofLeader.endOffset - nextOffset),
    locked: 0,
    delayed: count(ranges.filter((range) => !awaitsDeadLetter(range) && range.dueMs > nowWallMs)),
    awaitingDeadLetter: count(ranges.filter(awaitsDeadLetter)),
    dead: head.dead,
    discarded: head.discarded,
    evicted: head.evicted,
    retryable: summarizePages(pages, 'dead', logStartOffset).count,
    lost: head.lost,
    deadLetterTopic: head.deadLetterTopic,
  };
}

/** The offsets of the first unfinished and the first dead job from `fromOffset` on. The latter may be infinite. */
export function firstJobsOf(stored: StoredPartition, fromOffset: number): { unfinished: number; dead: number } {
  const pages = deadJobPagesOf(stored);
  let unfinished = Math.min(stored.head?.nextOffset ?? 0, summarizePages(pages, 'requeued', fromOffset).firstOffset);
  for (const ranges of stored.slots.values()) {
    for (const { firstOffset, lastOffset } of ranges) {
      if (lastOffset >= fromOffset) unfinished = Math.min(unfinished, firstOffset);
    }
  }
  return { unfinished: Math.max(unfinished, fromOffset), dead: summarizePages(pages, 'dead', fromOffset).firstOffset };
}

/** The retried jobs that are in no slot yet. They are a part of the lag. */
export function requeuedCountOf(stored: StoredPartition): number {
  return summarizePages(deadJobPagesOf(stored), 'requeued').count;
}

function checked(records: readonly ShareGroupRecord[]): ShareDecision {
  return records.every(isWithinLimits) ? { ok: true, records } : { ok: false, error: 'INVALID_REQUEST' };
}

function headRecord({ groupId: group, topicId, partition }: Key, value: Head): ShareGroupRecord {
  return { kind: 'share-head', group, topicId, partition, value };
}

function slotRecord(
  { groupId, topicId, partition }: Key,
  slot: number,
  ranges: readonly StoredRange[],
): ShareGroupRecord {
  return {
    kind: 'share-slot',
    group: groupId,
    topicId,
    partition,
    slot,
    value: ranges.length === 0 ? null : { ranges },
  };
}

function storedRange(range: shareState.ShareRange): StoredRange {
  const { firstOffset, lastOffset, deliveryCount, state, dueMs, failureCount = -1 } = range;
  const unfinished = range.unfinished ? new Uint8Array(range.unfinished) : null;
  return { firstOffset, lastOffset, deliveryCount, state, dueMs, failureCount, unfinished };
}

function pageRecord(
  key: Key,
  page: number,
  { stateEpoch }: Pick<Head, 'stateEpoch'>,
  jobs: Uint8Array | undefined,
): ShareGroupRecord {
  const { groupId: group, topicId, partition } = key;
  // The record outlives the buffer of its request.
  const value = jobs?.length ? { stateEpoch, jobs: new Uint8Array(jobs) } : null;
  return { kind: 'share-dead-jobs', group, topicId, partition, page, value };
}

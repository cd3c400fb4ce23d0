// What a change costs each group, in sentences for the console's previews and for the commands. No function fails: a
// sentence says what could not be counted.

import { groupBy } from '@naru/runtime';
import type { TopicPartition } from '../../topic-partition.ts';
import type { Admin } from '../admin.ts';
import type { GroupListing } from '../group-results.ts';
import { counted, extentsOf, keyOf, quickly, type Span, upTo } from './spans.ts';

type Group = Pick<GroupListing, 'groupId' | 'protocolType'>;

interface Position extends TopicPartition {
  /** The committed offset, or the first unfinished job. */
  readonly offset: number;
  /** The number of unfinished jobs, which may be far lower than the number of offsets. */
  readonly lag?: number | undefined;
  readonly deadJobs?: number | undefined;
}

/** What a group has not processed within the spans of one topic. */
interface Stake {
  readonly topic: string;
  readonly unread: number;
  readonly deadJobs: number;
}

const groupsAtOnce = 100;
/** Each batch with a failure can have waited for its timeout. */
const failedBatchesMax = 3;
const deadJobsPerPage = 10_000;

/** Names each group that loses something if the spans are deleted. Without `candidates`, it asks all groups. */
export async function deletionImpact(
  admin: Admin,
  all: readonly Span[],
  {
    verb = 'will',
    candidates,
  }: { readonly verb?: 'will' | 'can'; readonly candidates?: () => Promise<readonly Group[]> } = {},
): Promise<string[]> {
  const spans = all.filter(({ first, before }) => before > first);
  if (spans.length === 0) return [];
  const groups = await (candidates?.() ?? admin.listGroups(quickly)).catch(() => undefined);
  if (groups === undefined) return ['Could not determine the groups that lose unread records or jobs.'];
  const sorted = groups.toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1));
  const sentencesOf = async (group: Group): Promise<string[]> => {
    const positions = await positionsOf(admin, group);
    const topics = new Set(positions.map(({ topic }) => topic));
    const stakes = await stakesOf(
      admin,
      group,
      positions,
      spans.filter(({ topic }) => topics.has(topic)),
    );
    return stakes.map((stake) => `${subjectOf(group)} ${verb} lose ${textOf(group, stake)}.`);
  };
  const sentences: string[] = [];
  let [checked, failedBatches] = [0, 0];
  for (let from = 0; from < sorted.length && failedBatches < failedBatchesMax; from += groupsAtOnce) {
    const results = await Promise.allSettled(sorted.slice(from, from + groupsAtOnce).map(sentencesOf));
    const found = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    sentences.push(...found.flat());
    checked += found.length;
    if (found.length < results.length) failedBatches++;
  }
  if (checked === sorted.length) return sentences;
  return [
    ...sentences,
    `Could not check whether ${counted(sorted.length - checked, 'further group')} will lose anything.`,
  ];
}

/** Describes what a group skips if it is reset to the ends of the spans. */
export function resetImpact(admin: Admin, group: Group, spans: readonly Span[]): Promise<string[]> {
  return orUnknown(group, async () => {
    const stakes = await stakesOf(admin, group, await positionsOf(admin, group), spans);
    return stakes.flatMap((stake) => [
      ...(stake.unread > 0 ? [`${subjectOf(group)} will skip ${textOf(group, { ...stake, deadJobs: 0 })}.`] : []),
      ...(stake.deadJobs > 0 ? [`${subjectOf(group)} keeps ${textOf(group, { ...stake, unread: 0 })}.`] : []),
    ]);
  });
}

/** Describes what a group loses with its offsets in the selected partitions. */
export function removalImpact(
  admin: Admin,
  group: Group,
  isSelected: (place: TopicPartition) => boolean = () => true,
): Promise<string[]> {
  return orUnknown(group, async () => {
    const positions = (await positionsOf(admin, group)).filter(isSelected);
    const { spans, unknown } = await extentsOf(
      admin,
      positions.map(({ topic }) => topic),
    );
    const stakes = await stakesOf(admin, group, positions, spans.filter(isSelected));
    const loses = isShare(group) ? 'will lose' : 'will lose its position before';
    return [...unknown, ...stakes.map((stake) => `${subjectOf(group)} ${loses} ${textOf(group, stake)}.`)];
  });
}

function orUnknown({ groupId }: Group, count: () => Promise<string[]>): Promise<string[]> {
  return count().catch(() => [`Could not count what the group ${groupId} has not processed.`]);
}

async function positionsOf(admin: Admin, group: Group): Promise<Position[]> {
  if (!isShare(group)) {
    const committed = await admin.listGroupOffsets(group.groupId, quickly);
    return committed.flatMap(({ topic, partition, offset }) =>
      offset === undefined ? [] : { topic, partition, offset: Number(offset) },
    );
  }
  const progress = await admin.listShareGroupOffsets(group.groupId, quickly).settled();
  return progress.map(({ topic, partition, startOffset = 0n, lag, unprocessed }) => {
    const counts = { lag: lag === undefined ? undefined : Number(lag), deadJobs: unprocessed?.retryable };
    return { topic, partition, offset: Number(startOffset), ...counts };
  });
}

/** A partition without a position counts as unread. */
async function stakesOf(
  admin: Admin,
  group: Group,
  positions: readonly Position[],
  spans: readonly Span[],
): Promise<Stake[]> {
  const byKey = new Map(positions.map((position) => [keyOf(position), position]));
  const stakes: Stake[] = [];
  for (const [topic, own] of groupBy(spans, (span) => span.topic)) {
    let [unread, deadJobs] = [0, 0];
    for (const span of own) {
      const { offset = 0, lag = Number.POSITIVE_INFINITY, deadJobs: all = 0 } = byKey.get(keyOf(span)) ?? {};
      unread += Math.max(0, Math.min(lag, span.before - Math.max(offset, span.first)));
      deadJobs += all === 0 || span.before >= span.end ? all : await deadJobsIn(admin, group, span);
    }
    if (unread + deadJobs > 0) stakes.push({ topic, unread, deadJobs });
  }
  return stakes;
}

async function deadJobsIn(admin: Admin, { groupId }: Group, { topic, partition, before }: Span): Promise<number> {
  let after: (TopicPartition & { readonly offset: bigint }) | undefined;
  for (let count = 0; ; count += deadJobsPerPage) {
    const page = await admin.listDeadJobs(groupId, { ...quickly, topic, partition, after, limit: deadJobsPerPage });
    const within = page.filter(({ offset }) => offset < before).length;
    if (within < deadJobsPerPage) return count + within;
    after = page.at(-1);
  }
}

function isShare({ protocolType }: Group): boolean {
  return protocolType === 'share';
}

/** An id with a line break must not look like another line of the output. */
function subjectOf(group: Group): string {
  const id = /^[\p{L}\p{N}\p{P}\p{S}]+$/u.test(group.groupId) ? group.groupId : JSON.stringify(group.groupId);
  return `The ${isShare(group) ? 'share group' : 'group'} ${id}`;
}

function textOf(group: Group, { topic, unread, deadJobs }: Stake): string {
  const parts = [
    ...(deadJobs > 0 ? [counted(deadJobs, 'dead job')] : []),
    ...(unread > 0 ? [upTo(unread, isShare(group) ? 'unfinished job' : 'unread record')] : []),
  ];
  return `${parts.join(' and ')} of ${topic}`;
}

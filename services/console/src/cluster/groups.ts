import {
  type Admin,
  AuthorizationError,
  type GroupDescription,
  type GroupListing,
  type ShareGroupOffset,
  type TopicPartition,
} from '@naru/client';
import { HttpError } from '@naru/http';
import { lagOf } from '@naru/kafka-protocol';
import type { ApiRequest } from '../api-route.ts';
import type { GroupDetail, GroupHistory, GroupPage, GroupPosition, GroupSummary } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import { findGroups } from './find-ids.ts';
import { isShare, lossesOf, offsetsOf, type StoredOffset } from './group-offsets.ts';
import { lagHistory, seriesOf, trendOf } from './history.ts';
import { topicNamed } from './topics.ts';

const groupsMax = 200;

/** Returns one page of groups. With `lag`, it also fetches members and offsets, which takes longer. */
export async function groupPage(request: ApiRequest): Promise<GroupPage> {
  const { query } = request;
  const search = query.text('search').trim().toLowerCase();
  const from = query.count('from', { default: 0, max: Number.MAX_SAFE_INTEGER });
  const limit = query.count('limit', { default: 50, min: 1, max: groupsMax });
  const { items, omittedCount } = await findGroups(request, { search, limit: from + limit });
  const listed = items.slice(from, from + limit);
  const groups = query.flag('lag')
    ? await withLag(request, await describe(request, listed))
    : listed.map((group) => summaryOf(group));
  return { total: items.length + omittedCount, groups };
}

function summaryOf({ groupId, state, type }: GroupListing): GroupSummary {
  return { id: groupId, state, type, members: null, lag: null };
}

/** Returns the groups that have offsets or assignments in a topic, with their lag in that topic. */
export async function groupsOfTopic(request: ApiRequest): Promise<GroupPage> {
  const { name } = topicNamed(request.view, request.topic);
  const isOwn = ({ topic }: TopicPartition): boolean => topic === name;
  const { items: all, omittedCount } = await findGroups(request, { topic: name, pinsActive: true, limit: groupsMax });
  const readers: DescribedGroup[] = [];
  for (let from = 0; from < all.length; from += groupsMax) {
    for (const group of await describe(request, all.slice(from, from + groupsMax))) {
      const offsets = group.offsets.filter(isOwn);
      const members = group.members.map((member) => ({ ...member, assignment: member.assignment.filter(isOwn) }));
      if (offsets.length > 0 || members.some(({ assignment }) => assignment.length > 0))
        readers.push({ ...group, members, offsets });
    }
  }
  return { total: readers.length + omittedCount, groups: await withLag(request, readers.slice(0, groupsMax)) };
}

interface DescribedGroup extends GroupListing, Pick<GroupDescription, 'members'> {
  readonly offsets: readonly StoredOffset[];
}

type Reader = Pick<DescribedGroup, 'groupId' | 'protocolType' | 'members' | 'offsets'>;

async function describe({ access: { admin } }: ApiRequest, listed: readonly GroupListing[]): Promise<DescribedGroup[]> {
  if (listed.length === 0) return [];
  const ids = listed.map(({ groupId }) => groupId);
  const [described, committed] = await Promise.all([
    admin.describeGroups(ids).settled(),
    Promise.all(listed.map((group) => offsetsOf(admin, group))),
  ]);
  return listed.map((group, i) => ({ ...group, members: described[i]?.members ?? [], offsets: committed[i] ?? [] }));
}

async function withLag({ view, access }: ApiRequest, groups: readonly DescribedGroup[]): Promise<GroupSummary[]> {
  const [bounds, allLosses] = await Promise.all([
    boundsOf(view, access.admin, groups),
    Promise.all(groups.map(({ groupId }) => lossesOf(access.admin, groupId))),
  ]);
  return groups.map((group, i) => {
    const losses = (allLosses[i] ?? []).filter((loss) => group.offsets.some(({ topic }) => topic === loss.topic));
    const deadJobs = group.offsets.reduce((sum, { share }) => sum + (share?.unprocessed?.retryable ?? 0), 0);
    return {
      ...summaryOf(group),
      members: group.members.length,
      ...totalOf(view, group.groupId, positionsOf(view, group, bounds)),
      ...(losses.length > 0 && { losses }),
      ...(deadJobs > 0 && { deadJobs }),
    };
  });
}

/** A group that has committed nothing has not caught up: its lag is unknown. */
function totalOf(
  { history }: BrokerView,
  id: string,
  positions: readonly GroupPosition[],
): Pick<GroupSummary, 'lag' | 'isLagPartial' | 'trend'> {
  const committed = positions.filter((position) => position.committed !== null);
  if (committed.length === 0) return { lag: null };
  const lag = committed.reduce((sum, position) => sum + (position.lag ?? 0), 0);
  const isLagPartial = positions.some((position) => position.lag === null && position.endOffset !== 0);
  return {
    lag,
    ...(isLagPartial && { isLagPartial }),
    trend: trendOf(lagHistory(history, id, committed), history.intervalMs, lag),
  };
}

/** The broker returns only the offsets of topics that the user may describe, so the lag covers only those. */
export async function groupHistory({ view: { history }, access, query }: ApiRequest): Promise<GroupHistory> {
  const id = query.needed('id');
  const [group] = await access.admin.describeGroups([id]).settled();
  const offsets = await offsetsOf(access.admin, group as GroupDescription);
  return { timesMs: history.timesMs, series: { lag: seriesOf(lagHistory(history, id, offsets)) } };
}

export async function groupDetail(request: ApiRequest): Promise<GroupDetail> {
  const { view, access, query } = request;
  const { admin } = access;
  const id = query.needed('id');
  const [group] = await admin.describeGroups([id]).settled();
  if (group?.error instanceof AuthorizationError) throw group.error;
  const committed = await offsetsOf(admin, group as GroupDescription);
  if (group === undefined || group.error !== undefined || (group.state === 'Dead' && committed.length === 0)) {
    throw new HttpError(404, `there is no group ${id}${group?.error === undefined ? '' : `: ${group.error.message}`}`);
  }
  const reader = { ...group, offsets: committed };
  const offsets = positionsOf(view, reader, await boundsOf(view, admin, [reader]));
  return {
    id,
    state: group.state,
    assignor: group.protocol,
    coordinator: group.coordinator.id,
    ...totalOf(view, id, offsets),
    members: group.members.map((member) => ({
      id: member.memberId,
      instanceId: member.groupInstanceId ?? null,
      clientId: member.clientId,
      host: member.clientHost.replace(/^\//, ''),
      partitions: member.assignment.length,
    })),
    offsets,
    losses: await lossesOf(admin, id),
    ...(isShare(group) && { share: await shareDetail(request, id, committed) }),
  };
}

async function shareDetail(
  { user, view, access }: ApiRequest,
  id: string,
  offsets: readonly StoredOffset[],
): Promise<NonNullable<GroupDetail['share']>> {
  const reported = (field: 'deadLetterProblem' | 'deadLetterTopic'): string | undefined =>
    offsets.map(({ share }) => share?.[field]).find(Boolean);
  const deadLetterProblem = reported('deadLetterProblem');
  const problem = deadLetterProblem === undefined ? {} : { deadLetterProblem };
  const [settings] = user.may('describe-configs', 'group', id)
    ? await access.admin.describeConfigs([{ type: 'group', name: id }]).orThrow()
    : [];
  const configured = settings?.entries.find((entry) => entry.name === 'errors.deadletterqueue.topic.name')?.value;
  const name = configured || reported('deadLetterTopic');
  if (!name) return { ...problem, ...(settings && { deadLetterTopic: null }) };
  if (!user.may('describe', 'topic', name)) return problem;
  const workersLetterTopic = reported('deadLetterTopic') ?? name;
  const other = workersLetterTopic !== name && view.cluster.topics.has(workersLetterTopic) && { workersLetterTopic };
  return { ...problem, ...other, deadLetterTopic: { name, exists: view.cluster.topics.has(name) } };
}

/** Returns the positions of all partitions that are assigned or have a committed offset. */
function positionsOf(view: BrokerView, group: Reader, bounds: Bounds): GroupPosition[] {
  const owners = new Map<string, string>();
  for (const { memberId, assignment } of group.members) for (const tp of assignment) owners.set(keyOf(tp), memberId);
  const all = new Map(group.offsets.map((offset) => [keyOf(offset), offset]));
  for (const tp of group.members.flatMap(({ assignment }) => assignment)) {
    if (view.cluster.topics.has(tp.topic) && !all.has(keyOf(tp))) all.set(keyOf(tp), { ...tp, offset: undefined });
  }
  return [...all.values()]
    .map((position) => ({
      topic: position.topic,
      partition: position.partition,
      committed: position.offset === undefined ? null : Number(position.offset),
      endOffset: bounds.ends.get(keyOf(position)) ?? null,
      lag: lagAt(position, bounds),
      memberId: isShare(group) ? null : (owners.get(keyOf(position)) ?? null),
      ...(position.share && queueOf(position.share)),
    }))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

/** Records after the start offset may be finished, so only the leader knows the lag. */
function queueOf({ lag, counts, unprocessed }: ShareGroupOffset): Pick<GroupPosition, 'lag' | 'counts' | 'deadJobs'> {
  if (counts === undefined) return { lag: null };
  const { locked: running, dead, ...rest } = counts;
  const { discarded = 0, evicted = 0, retryable = 0 } = unprocessed ?? {};
  return {
    lag: Number(lag),
    counts: { ...rest, running, dead: dead + rest.awaitingDeadLetter },
    deadJobs: { discarded, evicted, retryable },
  };
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`;
}

/** The log start offsets and the high watermarks, by `keyOf`. */
type Bounds = Readonly<Record<'starts' | 'ends', ReadonlyMap<string, number>>>;

function lagAt(position: StoredOffset, { starts, ends }: Bounds): number | null {
  const [start = 0, end] = [starts.get(keyOf(position)), ends.get(keyOf(position))];
  return end === undefined ? null : (lagOf(Number(position.offset ?? -1), start, end) ?? null);
}

/** Skips partitions without a leader, because no broker would respond for them. */
async function boundsOf({ cluster }: BrokerView, admin: Admin, groups: readonly Reader[]): Promise<Bounds> {
  const partitions = groups.flatMap(({ offsets, members }) => [
    ...offsets,
    ...members.flatMap((one) => one.assignment),
  ]);
  const asked = new Map(partitions.map((tp) => [keyOf(tp), { topic: tp.topic, partition: tp.partition }]));
  const led = [...asked.values()].filter(({ topic, partition }) => {
    return (cluster.topics.get(topic)?.partitions[partition]?.state?.leader ?? -1) >= 0;
  });
  const list = async (spec: 'earliest' | 'latest'): Promise<Map<string, number>> => {
    const found = led.length === 0 ? [] : await admin.listOffsets(led.map((tp) => ({ ...tp, spec })));
    return new Map(found.map((one) => [keyOf(one), Number(one.offset ?? 0n)]));
  };
  const [starts, ends] = await Promise.all([list('earliest'), list('latest')]);
  return { starts, ends };
}

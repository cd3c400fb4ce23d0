import type { Admin, GroupDescription, GroupListing, GroupOffset, TopicPartition } from '@naru/client';
import { HttpError } from '@naru/http';
import type { GroupDetail, GroupPage, GroupPosition, GroupSummary } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import type { Query } from '../query.ts';

const groupsMax = 200;

/** Returns one page of groups. With `lag`, it also fetches members and offsets, which takes longer. */
export async function groupPage(view: BrokerView, admin: Admin, query: Query): Promise<GroupPage> {
  const search = query.text('search').trim().toLowerCase();
  const from = query.count('from', { default: 0, max: Number.MAX_SAFE_INTEGER });
  const limit = query.count('limit', { default: 50, min: 1, max: groupsMax });
  const found = (await admin.listGroups()).filter(({ groupId }) => groupId.toLowerCase().includes(search));
  const listed = found.slice(from, from + limit);
  const groups = query.flag('lag') ? await withLag(view, admin, listed) : listed.map((group) => summaryOf(group));
  return { total: found.length, groups };
}

function summaryOf({ groupId, state, type }: GroupListing): GroupSummary {
  return { id: groupId, state, type, members: null, lag: null };
}

async function withLag(view: BrokerView, admin: Admin, listed: readonly GroupListing[]): Promise<GroupSummary[]> {
  if (listed.length === 0) return [];
  const ids = listed.map(({ groupId }) => groupId);
  const [described, committed] = await Promise.all([
    admin.describeGroups(ids),
    Promise.all(ids.map((id) => admin.listGroupOffsets(id))),
  ]);
  const ends = await endsOf(view, admin, committed.flat());
  return listed.map((group, i) => ({
    ...summaryOf(group),
    members: described[i]?.members.length ?? null,
    lag: (committed[i] ?? []).reduce((sum, offset) => sum + (lagOf(offset, ends) ?? 0), 0),
  }));
}

export async function groupDetail(view: BrokerView, admin: Admin, id: string): Promise<GroupDetail> {
  const [[group], committed] = await Promise.all([admin.describeGroups([id]), admin.listGroupOffsets(id)]);
  if (group === undefined || group.error !== undefined || (group.state === 'Dead' && committed.length === 0)) {
    throw new HttpError(404, `there is no group ${id}${group?.error === undefined ? '' : `: ${group.error.message}`}`);
  }
  const offsets = await positionsOf(view, admin, group, committed);
  return {
    id,
    state: group.state,
    assignor: group.protocol,
    coordinator: group.coordinator.id,
    lag: offsets.reduce((sum, { lag }) => sum + (lag ?? 0), 0),
    members: group.members.map((member) => ({
      id: member.memberId,
      instanceId: member.groupInstanceId ?? null,
      clientId: member.clientId,
      host: member.clientHost.replace(/^\//, ''),
      partitions: member.assignment.length,
    })),
    offsets,
  };
}

/** Returns the positions of all partitions that are assigned or have a committed offset. */
async function positionsOf(
  view: BrokerView,
  admin: Admin,
  group: GroupDescription,
  committed: readonly GroupOffset[],
): Promise<GroupPosition[]> {
  const owners = new Map<string, string>();
  for (const { memberId, assignment } of group.members) for (const tp of assignment) owners.set(keyOf(tp), memberId);
  const known = new Set(committed.map(keyOf));
  const unread = group.members.flatMap(({ assignment }) => assignment).filter((tp) => !known.has(keyOf(tp)));
  const all = [...committed, ...unread.map((tp) => ({ ...tp, offset: undefined }))];
  const ends = await endsOf(view, admin, all);
  return all
    .map((position) => ({
      topic: position.topic,
      partition: position.partition,
      committed: position.offset === undefined ? null : Number(position.offset),
      endOffset: ends.get(keyOf(position)) ?? null,
      lag: lagOf(position, ends),
      memberId: owners.get(keyOf(position)) ?? null,
    }))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`;
}

function lagOf(
  position: TopicPartition & { offset: bigint | undefined },
  ends: ReadonlyMap<string, number>,
): number | null {
  const end = ends.get(keyOf(position));
  return end === undefined || position.offset === undefined ? null : Math.max(0, end - Number(position.offset));
}

/** Skips partitions without a leader, because no broker would respond for them. */
async function endsOf(
  { cluster }: BrokerView,
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, number>> {
  const asked = new Map(partitions.map((tp) => [keyOf(tp), { topic: tp.topic, partition: tp.partition }]));
  const led = [...asked.values()].filter(({ topic, partition }) => {
    return (cluster.topics.get(topic)?.partitions[partition]?.state?.leader ?? -1) >= 0;
  });
  if (led.length === 0) return new Map();
  const found = await admin.listOffsets(led.map((tp) => ({ ...tp, spec: 'latest' as const })));
  return new Map(found.map((end) => [keyOf(end), Number(end.offset ?? 0n)]));
}

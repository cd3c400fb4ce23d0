import type { GroupDescription } from '@naru/client';
import { removalImpact, resetImpact, upTo } from '@naru/client/internal';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import { isShare, offsetsOf, type StoredOffset } from '../cluster/group-offsets.ts';
import { counted, type Planner } from './plan.ts';
import { resolvePositions, spanOf } from './positions.ts';
import { topicIn } from './topic-changes.ts';

export const resetOffsets: Planner = async (input, request) => {
  const group = input.only('group', 'topic', 'partition', 'to').text('group');
  request.user.require('read', 'group', group);
  const image = topicIn(input, 'read', request);
  const { described, offsets, isQueue } = await stoppedGroup(group, request);
  const before = new Map(
    offsets.filter(({ topic }) => topic === image.name).map((one) => [one.partition, Number(one.offset)]),
  );
  const positions = await resolvePositions(input, 'to', image, request);
  const repeated = positions.reduce((sum, one) => sum + Math.max(0, (before.get(one.partition) ?? 0) - one.offset), 0);
  return {
    summary: `Reset the offsets of ${group} in ${counted(positions.length, 'partition')} of ${image.name}.`,
    columns: ['Partition', 'Before', 'After', 'New lag'],
    rows: positions.map(({ partition, offset, end }) => [
      partition,
      before.get(partition) ?? 'none',
      offset,
      end - offset,
    ]),
    warnings: [
      ...(await resetImpact(request.access.admin, described, positions.map(spanOf))),
      ...(repeated > 0 ? [`The group will read ${upTo(repeated, 'record')} again.`] : []),
      ...(isQueue
        ? ['All records from the new offsets onwards will be delivered, including finished and dead jobs.']
        : []),
    ],
    confirmation: group,
    note: { text: `reset the offsets of ${group} in ${image.name}`, topic: image.name, group },
    basis: [image.id, positions.map(({ partition }) => before.get(partition))],
    apply: async (admin) => {
      const targets = positions.map(({ topic, partition, offset }) => ({ topic, partition, offset: BigInt(offset) }));
      await admin[isQueue ? 'alterShareGroupOffsets' : 'alterGroupOffsets'](group, targets).orThrow();
      return `The offsets of ${group} were reset.`;
    },
  };
};

export const deleteGroup: Planner = async (input, request) => {
  const group = input.only('group').text('group');
  request.user.require('delete', 'group', group);
  const { described, exists, offsets, isQueue } = await stoppedGroup(group, request);
  if (!exists) throw new HttpError(404, `there is no group ${group}`);
  const rows = offsets.map(({ topic, partition, offset }) => [topic, partition, Number(offset)]);
  return {
    summary: `Delete the group ${group} with all its offsets.`,
    columns: ['Topic', 'Partition', 'Offset'],
    rows: rows.length === 0 ? [['none', '', '']] : rows,
    warnings: [
      ...(await removalImpact(request.access.admin, described)),
      isQueue
        ? 'The group will forget which records are finished. New members will start at the position of share.auto.offset.reset.'
        : 'Consumers that use this group id again will start at the position of their auto.offset.reset.',
    ],
    confirmation: group,
    apply: async (admin) => {
      await admin.deleteGroups([group]).orThrow();
      return `The group ${group} was deleted.`;
    },
  };
};

async function stoppedGroup(
  id: string,
  { access }: ApiRequest,
): Promise<{ described: GroupDescription; exists: boolean; isQueue: boolean; offsets: StoredOffset[] }> {
  const [group] = (await access.admin.describeGroups([id]).settled()) as [GroupDescription];
  // The members of a share group are hidden from a user who may not describe all of their topics.
  if (group.error !== undefined && isShare(group)) throw group.error;
  const all = await offsetsOf(access.admin, group);
  const members = group.members.length;
  if (members > 0)
    throw new HttpError(409, `the group ${id} has ${counted(members, 'member')}: stop its consumers first`);
  const offsets = all.filter(({ offset }) => offset !== undefined);
  const exists = offsets.length > 0 || (group.error === undefined && group.state !== 'Dead');
  return { described: group, exists, isQueue: isShare(group), offsets };
}

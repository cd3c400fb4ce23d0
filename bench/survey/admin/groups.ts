import { randomUUID } from 'node:crypto';
import type { Admin } from '@naru/client';
import { groupMethods } from '@naru/rpc';
import type { Case, Cases } from './case.ts';
import { atLeast, times } from './lists.ts';
import type { Site, WideTopic } from './site.ts';

type Results = PromiseLike<{ readonly length: number }>;
const offsetsIn = ({ partitions }: WideTopic, offset = 1n) => partitions.map((one) => ({ ...one, offset }));

async function createGroups(site: Site, groupIds: readonly string[]): Promise<void> {
  const offsets = offsetsIn(await site.wide(1));
  await Promise.all(groupIds.map((groupId) => site.admin.alterGroupOffsets(groupId, offsets)));
}

const ofGroups = (call: (admin: Admin, groupIds: string[]) => Results): Case => ({
  input: 'groups',
  async setUp(site, size) {
    const groupIds = await site.population('group', size, (added) => createGroups(site, added));
    return { execute: () => atLeast(size, call(site.admin, groupIds)) };
  },
});

/** A call for one group, which has committed offsets in all partitions of a topic. `usesUp` renews them each time. */
const ofOffsets = (call: (admin: Admin, groupId: string, wide: WideTopic) => Results, usesUp = false): Case => ({
  input: 'partitions',
  async setUp(site, size) {
    const [wide, groupId] = [await site.wide(size), site.name('reader')];
    const prepare = (): Promise<unknown> => site.admin.alterGroupOffsets(groupId, offsetsIn(wide));
    await prepare();
    return {
      ...(usesUp && { prepare }),
      execute: () => atLeast(size, call(site.admin, groupId, wide)),
      end: () => site.admin.deleteGroups([groupId]).settled(),
    };
  },
});

export const deletion = (
  method: 'deleteGroups' | 'deleteConsumerGroups' | 'deleteShareGroups',
  create = createGroups,
): Case => ({
  input: 'groups',
  setUp(site, size) {
    const groupIds = times(size, () => site.name('passing'));
    return { prepare: () => create(site, groupIds), execute: () => atLeast(size, site.admin[method](groupIds)) };
  },
});

/** The group's offsets are behind deleted records. `usesUp` renews the losses each time. */
const ofLosses = (method: 'listGroupLosses' | 'clearGroupLosses', usesUp: boolean): Case => ({
  input: 'partitions',
  isNaruOnly: true,
  async setUp(site, size) {
    const { admin } = site;
    const [{ partitions }, groupId] = [await site.wide(size), site.name('late')];
    const prepare = async (): Promise<void> => {
      await admin.alterGroupOffsets(groupId, await site.write(partitions, 1));
      const ends = await site.write(partitions, 2);
      await admin.deleteRecords(ends.map(({ offset, ...one }) => ({ ...one, beforeOffset: offset - 1n })));
      await site.eventually(() => atLeast(size, admin.listGroupLosses(groupId)));
    };
    await prepare();
    const execute = (): Promise<void> => atLeast(size, admin[method](groupId));
    // The brokers take a second to find new losses.
    return { execute, end: () => admin.deleteGroups([groupId]), ...(usesUp && { isSingle: true }) };
  },
});

const describeStreamsGroups: Case = {
  input: 'groups',
  async setUp(site, size) {
    const lists = { sourceTopicRegex: [], stateChangelogTopics: [], copartitionGroups: [] };
    const repartitions = { repartitionSinkTopics: [], repartitionSourceTopics: [] };
    const sourceTopics = [(await site.wide(1)).topic];
    const topology = { epoch: 0, subtopologies: [{ subtopologyId: '0', sourceTopics, ...lists, ...repartitions }] };
    const join = (groupId: string): Promise<void> => {
      const member = { memberId: randomUUID(), processId: randomUUID(), rebalanceTimeoutMs: 60_000 };
      return site.asMember(groupMethods.streamsGroupHeartbeat, { groupId, ...member, topology });
    };
    const groupIds = times(size, () => site.name('streams'));
    await Promise.all(groupIds.map(join));
    return { execute: () => atLeast(size, site.admin.describeStreamsGroups(groupIds).orThrow()) };
  },
};

const removeMembersFromConsumerGroup: Case = {
  input: 'members',
  async setUp(site, size) {
    const [subscribedTopics, groupId] = [[(await site.wide(size)).topic], site.name('static')];
    const members = times(size, () => ({ groupInstanceId: site.name('member') }));
    const join = ({ groupInstanceId: instanceId }: (typeof members)[0]): Promise<void> => {
      const member = { memberId: randomUUID(), instanceId, rebalanceTimeoutMs: 60_000 };
      return site.asMember(groupMethods.consumerGroupHeartbeat, { groupId, ...member, subscribedTopics });
    };
    return {
      prepare: () => Promise.all(members.map(join)),
      execute: () => atLeast(size, site.admin.removeMembersFromConsumerGroup(groupId, members)),
    };
  },
};

export const groupCases: Cases = {
  listGroups: ofGroups((admin) => admin.listGroups()),
  listConsumerGroups: ofGroups((admin) => admin.listConsumerGroups()),
  describeGroups: ofGroups((admin, groupIds) => admin.describeGroups(groupIds).orThrow()),
  describeConsumerGroups: ofGroups((admin, groupIds) => admin.describeConsumerGroups(groupIds).orThrow()),
  describeStreamsGroups,
  listGroupOffsets: ofOffsets((admin, groupId) => admin.listGroupOffsets(groupId)),
  listConsumerGroupOffsets: ofOffsets((admin, groupId) => admin.listConsumerGroupOffsets(groupId)),
  fetchOffsets: ofOffsets(async (admin, groupId, { topic }) =>
    (await admin.fetchOffsets({ groupId, topics: [topic] })).flatMap(({ partitions }) => partitions),
  ),
  alterGroupOffsets: ofOffsets((admin, groupId, wide) => admin.alterGroupOffsets(groupId, offsetsIn(wide))),
  alterConsumerGroupOffsets: ofOffsets((admin, id, wide) => admin.alterConsumerGroupOffsets(id, offsetsIn(wide))),
  setOffsets: ofOffsets((admin, groupId, wide) =>
    admin.setOffsets({ groupId, topic: wide.topic, partitions: offsetsIn(wide) }).then(() => wide.partitions),
  ),
  resetOffsets: ofOffsets((admin, groupId, { topic, partitions }) =>
    admin.resetOffsets({ groupId, topic }).then(() => partitions),
  ),
  deleteGroupOffsets: ofOffsets((admin, id, { partitions }) => admin.deleteGroupOffsets(id, partitions), true),
  deleteConsumerGroupOffsets: ofOffsets(
    (admin, groupId, { partitions }) => admin.deleteConsumerGroupOffsets(groupId, partitions),
    true,
  ),
  deleteGroups: deletion('deleteGroups'),
  deleteConsumerGroups: deletion('deleteConsumerGroups'),
  removeMembersFromConsumerGroup,
  listGroupLosses: ofLosses('listGroupLosses', false),
  clearGroupLosses: ofLosses('clearGroupLosses', true),
};

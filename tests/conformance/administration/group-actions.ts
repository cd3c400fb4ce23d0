import { apis, encodeAssignment, encodeSubscription, errorCodes } from '@naru/kafka-protocol';
import type { Action, Choices } from './choices.ts';
import { partitionsByTopic, partitionsWith } from './topic-actions.ts';

const rebalanceTimeoutMs = 600_000;

interface Claim {
  readonly groupId: string;
  readonly memberId: string;
  readonly generationId: number;
  readonly groupInstanceId: string | null;
}

/** A classic group has one member, because the join of a second one would wait for the first. */
function claimOf(choose: Choices, groupId: string): Claim {
  const name = groupId.startsWith('consumer') ? choose.pick(['1', '2']) : '';
  const { id, epoch } = choose.member(groupId, name);
  return {
    groupId,
    memberId: choose.mostly(id, 'stranger', ''),
    generationId: choose.mostly(epoch, epoch + 1, epoch - 1, -1),
    groupInstanceId: choose.mostly(choose.hasStaticMembers ? `instance${name || 0}` : null, null, 'instance9'),
  };
}

function classicClaim(choose: Choices): Claim {
  return claimOf(choose, choose.mostly(choose.group('classic'), '', choose.session.name('consumer')));
}

const joinGroup: Action = async (choose) => {
  const groupId = choose.mostly(choose.session.name('classic'), '');
  const member = choose.member(groupId, '');
  const topics = [choose.session.name(choose.mostly('orders', 'secret'))];
  const metadata = encodeSubscription({ topics, userData: null, ownedPartitions: [], generationId: -1, rackId: null });
  const request = {
    groupId,
    sessionTimeoutMs: choose.mostly(rebalanceTimeoutMs, 1),
    rebalanceTimeoutMs,
    groupInstanceId: choose.hasStaticMembers ? 'instance0' : null,
    protocolType: choose.mostly('consumer', '', 'connect'),
    protocols: choose.mostly([{ name: 'range', metadata }], []),
  };
  const sender = choose.sender(apis.joinGroup, choose.hasStaticMembers ? 5 : 0);
  // The first request may only obtain a member id.
  for (let i = 0; i < 2; i++) {
    const memberId = choose.mostly(member.id, 'stranger', choose.hasStaticMembers ? '' : member.id);
    const joined = await choose.session.send(apis.joinGroup, { ...request, memberId }, sender);
    if (joined?.errorCode === errorCodes.NONE) member.epoch = joined.generationId;
    if (joined?.errorCode === errorCodes.NONE || joined?.errorCode === errorCodes.MEMBER_ID_REQUIRED)
      member.id = joined.memberId;
    const isValid = memberId === member.id && request.protocolType !== '' && request.protocols.length > 0;
    if (joined?.errorCode === errorCodes.UNKNOWN_MEMBER_ID && isValid) member.id = '';
  }
  if (choose.chance(0.7)) await syncGroup(choose);
};

const syncGroup: Action = (choose) => {
  const claim = classicClaim(choose);
  const assignment = encodeAssignment({
    partitions: [{ topic: choose.session.name('orders'), partition: 0 }],
    userData: null,
  });
  return choose.send(apis.syncGroup, {
    ...claim,
    protocolType: choose.mostly('consumer', 'connect'),
    protocolName: choose.mostly('range', 'sticky'),
    assignments: choose.mostly([{ memberId: claim.memberId, assignment }], []),
  });
};

const leaveGroup: Action = (choose) => {
  const { groupId, memberId, groupInstanceId } = classicClaim(choose);
  return choose.send(apis.leaveGroup, { groupId, memberId, members: [{ memberId, groupInstanceId }] });
};

const consumerHeartbeat: Action = async (choose) => {
  const groupId = choose.group('consumer');
  const member = choose.member(groupId, choose.pick(['1', '1', '2']));
  const memberEpoch = choose.mostly(member.epoch, 0, -1, -1, -2, -3, member.epoch + 5);
  const subscribedTopicNames = choose.mostly(
    [choose.session.name('orders')],
    choose.list(() => choose.topic()),
  );
  const all = { rebalanceTimeoutMs, subscribedTopicNames, topicPartitions: memberEpoch === 0 ? [] : member.assignment };
  const fields = choose.pick([all, {}, { topicPartitions: member.assignment }]);
  const mistakes = [
    { groupId: '' },
    { serverAssignor: 'best' },
    { subscribedTopicRegex: '(' },
    { rebalanceTimeoutMs: -1 },
    { subscribedTopicNames: null },
    { topicPartitions: null },
  ];
  const response = await choose.session.send(
    apis.consumerGroupHeartbeat,
    {
      groupId,
      memberId: member.id,
      memberEpoch,
      instanceId: choose.hasStaticMembers ? `instance${member.id}` : null,
      ...(memberEpoch === 0 ? all : fields),
      ...choose.mostly<object>({}, ...mistakes),
    },
    choose.sender(apis.consumerGroupHeartbeat),
  );
  if (response?.errorCode === errorCodes.UNKNOWN_MEMBER_ID) member.epoch = 0;
  if (response?.errorCode !== errorCodes.NONE) return;
  member.epoch = Math.max(0, response.memberEpoch);
  member.assignment = response.assignment?.topicPartitions ?? member.assignment;
};

const commitOffsets: Action = (choose) => {
  const groupId = choose.group();
  const isMember = choose.chance(groupId.startsWith('manual') ? 0.1 : 0.7);
  const topics = partitionsWith(choose, () => ({
    committedOffset: choose.mostly(choose.nextInt(100), -1),
    committedLeaderEpoch: choose.pick([-1, 0]),
    committedMetadata: choose.mostly(choose.pick(['', 'note']), null, 'x'.repeat(4_097)),
  }));
  return choose.send(apis.offsetCommit, { groupId, ...(isMember && claimOf(choose, groupId)), topics });
};

const fetchOffsets: Action = (choose) => {
  const sender = choose.sender(apis.offsetFetch);
  const groups = Array.from(new Set([choose.group(), choose.group()]), (groupId) => {
    const { memberId, generationId: memberEpoch } = claimOf(choose, groupId);
    const topics = sender.version >= 2 && choose.chance(0.3) ? null : partitionsByTopic(choose);
    return { groupId, topics, ...(choose.chance(0.3) && { memberId, memberEpoch }) };
  });
  return choose.send(
    apis.offsetFetch,
    { ...(sender.version >= 8 ? { groups } : groups[0]), requireStable: choose.flag() },
    sender,
  );
};

function groupIds(choose: Choices): string[] {
  return choose.list(() => choose.mostly(choose.group(), ''));
}

const describeGroups: Action = (choose) => {
  const request = { groupIds: groupIds(choose), includeAuthorizedOperations: choose.flag() };
  const usual = choose.pick<() => Promise<unknown>>([
    () => choose.send(apis.describeGroups, { ...request, groups: request.groupIds }),
    () => choose.send(apis.consumerGroupDescribe, request),
  ]);
  return choose.mostly(
    usual,
    () => choose.send(apis.shareGroupDescribe, request),
    () => choose.send(apis.streamsGroupDescribe, request),
  )();
};

export const groupActions: readonly Action[] = [
  joinGroup,
  joinGroup,
  syncGroup,
  (choose) => choose.send(apis.heartbeat, classicClaim(choose)),
  leaveGroup,
  ...Array<Action>(5).fill(consumerHeartbeat),
  ...Array<Action>(3).fill(commitOffsets),
  fetchOffsets,
  fetchOffsets,
  describeGroups,
  describeGroups,
  (choose) =>
    choose.send(apis.offsetDelete, {
      groupId: choose.mostly(choose.group(), ''),
      topics: partitionsWith(choose, () => ({})),
    }),
  (choose) =>
    choose.chance(0.3)
      ? choose.race(apis.deleteGroups, { groupsNames: [choose.group()] })
      : choose.send(apis.deleteGroups, { groupsNames: groupIds(choose) }),
  (choose) =>
    choose.send(apis.listGroups, {
      statesFilter: choose.pick([[], [], ['Stable'], ['empty', 'Busy']]),
      typesFilter: choose.pick([[], [], ['Classic'], ['consumer', 'other']]),
    }),
  (choose) =>
    choose.send(apis.findCoordinator, {
      keyType: choose.nextInt(2),
      key: choose.group(),
      coordinatorKeys: groupIds(choose),
    }),
];

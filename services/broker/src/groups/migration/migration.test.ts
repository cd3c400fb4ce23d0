import { decodeAssignment, encodeAssignment, encodeSubscription } from '@naru/kafka-protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupContext, JoinRequest } from '../classic/group-types.ts';
import type { GroupMemberValue, GroupMetadataValue } from '../records/group-metadata-value.ts';
import { heartbeatClassic, joinClassic, syncClassic } from '../server-assigned/classic-members.ts';
import { awayEpoch } from '../server-assigned/group-state.ts';
import type { MemberHeartbeat, ServerAssignedGroupSettings } from '../server-assigned/group-types.ts';
import { noPartitions } from '../server-assigned/partition-set.ts';
import { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import { type TopicCatalog, wholeView } from '../server-assigned/topic-catalog.ts';
import { downgrade } from './downgrade.ts';
import { upgrade } from './upgrade.ts';

const settings: ServerAssignedGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5_000,
  membersMax: 10,
  assignors: ['uniform'],
  migrationPolicy: 'bidirectional',
};
const catalog: TopicCatalog = {
  version: 1,
  isRestricted: false,
  names: () => ['t'],
  find: (name) => (name === 't' ? { id: 'T', partitions: 4 } : undefined),
  nameOf: (id) => (id === 'T' ? 't' : undefined),
};
let ids = 0;
const context: GroupContext = {
  settings: {
    initialRebalanceDelayMs: 0,
    sessionTimeoutMsMin: 6_000,
    sessionTimeoutMsMax: 1_800_000,
    membersMax: 10,
  },
  newMemberId: (prefix) => `${prefix}-${++ids}`,
  wallMs: () => 77,
};
const generation = 5;
let nowMs: number;

beforeEach(() => {
  nowMs = 0;
});

const named = (numbers: readonly number[]) => numbers.map((partition) => ({ topic: 't', partition }));
const subscription = (owned: readonly number[] = [], generationId = generation) =>
  encodeSubscription({
    topics: ['t'],
    ownedPartitions: named(owned),
    generationId,
    userData: null,
    rackId: null,
  });

function member(memberId: string, assigned: readonly number[], owned = assigned, ownedIn = 4): GroupMemberValue {
  return {
    memberId,
    instanceId: null,
    clientId: 'c',
    clientHost: '/h',
    rebalanceTimeoutMs: 20_000,
    sessionTimeoutMs: 10_000,
    subscription: subscription(owned, ownedIn),
    assignment: encodeAssignment({ partitions: named(assigned), userData: null }),
  };
}

/** A stable group, restored from its record. */
function classic(members: readonly GroupMemberValue[], fields: Partial<GroupMetadataValue> = {}): ClassicGroup {
  const value = { protocolType: 'consumer', generation, protocol: 'cooperative-sticky', stateTimestampMs: 1 };
  const leader = members[0]?.memberId ?? null;
  return ClassicGroup.restore('g', { ...value, leader, members, ...fields }, context, nowMs);
}

function upgraded(members: readonly GroupMemberValue[]): ServerAssignedGroup {
  const records = upgrade(classic(members), settings, catalog);
  if (!records.ok) throw new Error(records.reason);
  return ServerAssignedGroup.restore('g', records.records, settings, catalog, nowMs);
}

const joining = { instanceId: '', rackId: undefined, rebalanceTimeoutMs: 20_000, topics: ['t'] };
const saidNothing = { topicPattern: undefined, assignor: undefined, sequence: 0 };
const client = { clientId: 'c', clientHost: '/h', view: wholeView };

/** Sends a heartbeat of the new protocol. Its records are applied immediately. */
function beat(
  group: ServerAssignedGroup,
  memberId: string,
  memberEpoch: number,
  fields: Partial<MemberHeartbeat> = {},
) {
  const owned = memberEpoch === 0 ? noPartitions : undefined;
  const request = { ...joining, ...saidNothing, ...client, memberId, memberEpoch, owned, ...fields };
  const decision = group.heartbeat(request, nowMs);
  if (!decision.ok) throw new Error(decision.error);
  group.apply(decision.records, nowMs);
  return decision.answer;
}

/** Returns the generation. */
function join(
  group: ServerAssignedGroup,
  memberId: string,
  owned: readonly number[],
  generationId: number,
): number | string {
  const request: JoinRequest = {
    memberId,
    instanceId: '',
    clientId: 'c',
    clientHost: '/h',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 20_000,
    protocolType: 'consumer',
    protocols: [{ name: 'cooperative-sticky', metadata: subscription(owned, generationId) }],
    admitWithoutMemberId: true,
  };
  const decision = joinClassic(group, request, context, nowMs);
  if (!decision.ok) return decision.error;
  group.apply(decision.records, nowMs);
  return decision.answer.generation;
}

function sync(group: ServerAssignedGroup, memberId: string, generationId: number): readonly number[] | string {
  const claim = { memberId, instanceId: '', generation: generationId };
  const decision = syncClassic(group, { ...claim, protocolType: '', protocol: '', assignments: new Map() }, nowMs);
  if (!decision.ok) return decision.error;
  return decodeAssignment(decision.answer.assignment).partitions.map(({ partition }) => partition);
}

const heartbeat = (group: ServerAssignedGroup, memberId: string, generationId: number) =>
  heartbeatClassic(group, { memberId, instanceId: '', generation: generationId }, nowMs);

describe('upgrade of a classic group to a server-assigned one (KIP-848)', () => {
  test('the generation becomes the epoch of all members: they keep their partitions, can commit, and keep their session timeouts', () => {
    const group = upgraded([member('a', [0, 1]), member('b', [2, 3])]);
    expect([group.state.epoch, group.state.targetEpoch]).toEqual([generation, generation]);
    expect(['T/0', 'T/3'].map((partition) => group.state.ownerOf(partition))).toEqual(['a', 'b']);
    expect(group.checkCommit({ memberId: 'a', instanceId: '', generation }, named([0]))).toBeUndefined();
    expect(group.checkCommit({ memberId: 'a', instanceId: '', generation: 4 }, named([0]))).toBe('ILLEGAL_GENERATION');
    expect(group.tick(9_999)).toEqual([]);
    expect(group.tick(10_000).map((record) => 'member' in record && record.member)).toContain('a');
  });

  test('the new member starts the next epoch, and is assigned partitions when the others have revoked them by rejoining (G1)', () => {
    const group = upgraded([member('a', [0, 1, 2, 3])]);
    expect(beat(group, 'c', 0)).toMatchObject({ memberEpoch: 6, assignment: noPartitions });
    expect(heartbeat(group, 'a', 5)).toBe('REBALANCE_IN_PROGRESS');
    expect(join(group, 'a', [0, 1, 2, 3], 5), 'it still holds all partitions').toBe(5);
    const kept = sync(group, 'a', 5);
    expect(kept).toHaveLength(2);
    expect(beat(group, 'c', 6).assignment).toBeUndefined();
    expect(join(group, 'a', kept as number[], 5)).toBe(6);
    expect(beat(group, 'c', 6).assignment?.size).toBe(2);
    expect(sync(group, 'a', 6)).toEqual(kept);
    expect(heartbeat(group, 'a', 6)).toBeUndefined();
  });

  test('G1: a partition that a cooperative member brought into the generation and was not assigned belongs to it until it rejoins', () => {
    const group = upgraded([member('a', [0], [0, 1]), member('b', [2, 3])]);
    expect(group.state.ownerOf('T/1')).toBe('a');
    expect(beat(group, 'c', 0).assignment).toEqual(noPartitions);
    expect(sync(group, 'a', 5), 'it learns that it has to revoke a partition').toEqual([0]);
    expect(heartbeat(group, 'a', 5)).toBe('REBALANCE_IN_PROGRESS');
    join(group, 'a', [0], 5);
    expect(beat(group, 'c', 6).assignment).toEqual(new Set(['T/1']));
  });

  test('a claimed partition that was assigned to another member belongs to that one; of two claims the one of the later generation wins', () => {
    const group = upgraded([member('a', [0], [0, 1, 3], 2), member('b', [1], [1, 3], 4)]);
    expect(['T/1', 'T/3'].map((partition) => group.state.ownerOf(partition))).toEqual(['b', 'b']);
  });

  test('a group that is rebalancing, or has only a reserved generation, is not upgraded: the new member retries', () => {
    const reserved = classic([member('a', [])], { leader: null });
    const again = { ok: false, error: 'COORDINATOR_LOAD_IN_PROGRESS' };
    expect(upgrade(reserved, settings, catalog)).toMatchObject(again);
    const stable = classic([member('a', [0])]);
    stable.leave('a', '', nowMs);
    stable.join(
      {
        ...{ memberId: '', instanceId: '', clientId: 'c', clientHost: '/h' },
        ...{ sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 20_000, protocolType: 'consumer' },
        ...{ protocols: [{ name: 'range', metadata: subscription() }], admitWithoutMemberId: true },
      },
      1,
      nowMs,
    );
    expect(upgrade(stable, settings, catalog)).toMatchObject(again);
  });

  const broken = { ...member('a', [0]), assignment: Buffer.from('mine') };
  const withUserData = encodeAssignment({ partitions: named([0]), userData: Buffer.from('x') });
  test.each<[string, ClassicGroup, Partial<ServerAssignedGroupSettings>]>([
    ['online upgrade is disabled', classic([member('a', [0])]), { migrationPolicy: 'downgrade' }],
    ['protocol type connect', classic([member('a', [0])], { protocolType: 'connect' }), {}],
    ['more than group.consumer.max.size', classic([member('a', [0]), member('b', [1])]), { membersMax: 1 }],
    ['is not in Kafka', classic([broken]), {}],
    ['sends members user data', classic([{ ...member('a', [0]), assignment: withUserData }]), {}],
    ['to several members', classic([member('a', [0]), member('b', [0])]), {}],
  ])('a group that cannot be upgraded is refused with the reason: %s', (reason, group, changed) => {
    const refusal = { ok: false, error: 'GROUP_ID_NOT_FOUND', reason: expect.stringContaining(reason) };
    expect(upgrade(group, { ...settings, ...changed }, catalog)).toEqual(refusal);
  });
});

describe('members of the classic protocol in a server-assigned group', () => {
  test('G1: the owned partitions in a JoinGroup of an older generation do not count as a revocation', () => {
    const group = upgraded([member('a', [0, 1, 2, 3])]);
    beat(group, 'c', 0);
    expect(join(group, 'a', [], 4), 'an eager member whose request was overtaken').toBe(5);
    expect(group.state.ownerOf('T/3')).toBe('a');
    expect(join(group, 'a', [], 5)).toBe(6);
  });

  test('a member that has to rejoin is removed after its rebalance timeout, even if it sends heartbeats', () => {
    const group = upgraded([member('a', [0, 1])]);
    beat(group, 'c', 0);
    for (; nowMs <= 20_000; nowMs += 5_000) {
      expect(heartbeat(group, 'a', 5)).toBe('REBALANCE_IN_PROGRESS');
      beat(group, 'c', 6);
      if (nowMs < 20_000) expect(group.tick(nowMs)).toEqual([]);
    }
    expect(group.tick(20_000)).toContainEqual({ kind: 'consumer-member', group: 'g', member: 'a', value: null });
  });

  test('a member that joins and never sends SyncGroup is removed after its rebalance timeout', () => {
    const group = upgraded([member('a', [0, 1])]);
    beat(group, 'c', 0);
    expect(join(group, 'a', [], 5)).toBe(6);
    for (; nowMs < 20_000; nowMs += 5_000) heartbeat(group, 'a', 6);
    beat(group, 'c', 6);
    expect(group.tick(20_000)).toContainEqual({ kind: 'consumer-member', group: 'g', member: 'a', value: null });
  });

  test('G4: a removed member cannot rejoin under its old id', () => {
    const group = upgraded([member('a', [0, 1])]);
    beat(group, 'c', 0);
    group.apply(group.tick(10_000), 10_000);
    expect(join(group, 'a', [0, 1], 5)).toBe('UNKNOWN_MEMBER_ID');
  });
});

describe('downgrade of a server-assigned group with only classic members to a classic one (KIP-848)', () => {
  /** Member a uses the classic protocol, member c the new one. Both are in epoch 6. */
  function mixed(): ServerAssignedGroup {
    const group = upgraded([member('a', [0, 1, 2, 3])]);
    beat(group, 'c', 0);
    join(group, 'a', [], 5);
    return group;
  }

  function leave(group: ServerAssignedGroup, epoch = -1): void {
    const decision = group.leave('c', '', epoch);
    if (decision.ok) group.apply(decision.records, nowMs);
  }

  test("the classic group starts with a reservation of its members' generation: they can commit, and join the next one", () => {
    const group = mixed();
    expect(downgrade(group, context.settings, settings, 77)).toBeUndefined();
    leave(group);
    const value = downgrade(group, context.settings, settings, 77) as GroupMetadataValue;
    expect(value).toMatchObject({ generation: 6, leader: null, protocol: 'cooperative-sticky', stateTimestampMs: 77 });
    const again = ClassicGroup.restore('g', value, context, nowMs);
    const claim = { memberId: 'a', instanceId: '', generation: 6 };
    expect(again.checkCommit(claim, nowMs)).toBeUndefined();
    expect(again.heartbeat(claim, nowMs)).toBe('REBALANCE_IN_PROGRESS');
    expect(again.heartbeat({ ...claim, generation: 5 }, nowMs), 'G4').toBe('ILLEGAL_GENERATION');
  });

  test('if the downgrade is not allowed, the next member that joins receives the partitions of the one that left', () => {
    const group = mixed();
    leave(group);
    const onlyUp = { migrationPolicy: 'upgrade' } as const;
    expect(downgrade(group, context.settings, onlyUp, 77)).toBeUndefined();
    sync(group, 'a', 6);
    expect(heartbeat(group, 'a', 6)).toBe('REBALANCE_IN_PROGRESS');
    expect(join(group, 'a', [], 6)).toBe(7);
    expect(sync(group, 'a', 7)).toEqual([0, 1, 2, 3]);
  });

  test('no downgrade for a member that has left temporarily, for a group without members, or for one that is too large', () => {
    const group = upgraded([member('a', [0, 1])]);
    beat(group, 'c', 0, { instanceId: 'i' });
    const away = group.leave('c', 'i', awayEpoch);
    if (away.ok) group.apply(away.records, nowMs);
    expect(downgrade(group, context.settings, settings, 77)).toBeUndefined();
    const small = { ...context.settings, membersMax: 1 };
    expect(downgrade(upgraded([member('a', [0]), member('b', [1])]), small, settings, 77)).toBeUndefined();
    expect(downgrade(new ServerAssignedGroup('g', settings, catalog), context.settings, settings, 77)).toBeUndefined();
  });
});

describe('commits with an earlier member epoch (KIP-1251)', () => {
  test('a member of the classic protocol needs its current generation, also for partitions that it has kept', () => {
    const group = upgraded([member('a', [0, 1]), member('b', [2, 3])]);
    beat(group, 'c', 0, { topics: [] });
    expect(join(group, 'a', [0, 1], generation)).toBe(generation + 1);
    expect(sync(group, 'a', generation + 1)).toEqual([0, 1]);
    expect(group.checkCommit({ memberId: 'a', instanceId: '', generation }, named([0]))).toBe('ILLEGAL_GENERATION');
  });

  test('partitions in a record of an earlier release count from the epoch of that record', () => {
    const group = new ServerAssignedGroup('g', settings, catalog);
    beat(group, 'a', 0);
    beat(group, 'b', 0, { topics: [] });
    expect(beat(group, 'a', 2).memberEpoch).toBe(3);
    const assignedPartitions = [{ topicId: 'T', partitions: [0, 1, 2, 3], assignmentEpochs: null }];
    const value = {
      memberEpoch: 3,
      previousMemberEpoch: 2,
      state: 0,
      assignedPartitions,
      partitionsPendingRevocation: [],
    };
    group.apply([{ kind: 'current-assignment', group: 'g', member: 'a', value }], nowMs);
    beat(group, 'c', 0, { topics: [] });
    expect(beat(group, 'a', 3).memberEpoch).toBe(4);
    const commit = (generation: number) => group.checkCommit({ memberId: 'a', instanceId: '', generation }, named([0]));
    expect([commit(2), commit(3)]).toEqual(['STALE_MEMBER_EPOCH', undefined]);
  });
});

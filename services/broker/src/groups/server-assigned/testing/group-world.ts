import { decodeAssignment, encodeSubscription } from '@naru/kafka-protocol';
import { assert, type Steps } from '@naru/runtime';
import type { GroupContext, Joined, JoinRequest, Synced } from '../../classic/group-types.ts';
import { CommittedState } from '../../coordinator/committed-state.ts';
import type { ConsumerGroupRecord } from '../../records/group-record.ts';
import { type ClassicDecision, heartbeatClassic, joinClassic, syncClassic } from '../classic-members.ts';
import type { Decision, HeartbeatResponse, MemberHeartbeat, ServerAssignedGroupSettings } from '../group-types.ts';
import { isSameSet, noPartitions, type PartitionSet, partitionsById, partitionsByName } from '../partition-set.ts';
import { ServerAssignedGroup } from '../server-assigned-group.ts';
import { type TopicCatalog, wholeView } from '../topic-catalog.ts';

export const sessionTimeoutMs = 10_000;
export const rebalanceTimeoutMs = 20_000;
const groupId = 'g';

const settings: ServerAssignedGroupSettings = {
  sessionTimeoutMs,
  heartbeatIntervalMs: 1_000,
  membersMax: 100,
  assignors: ['uniform', 'range'],
  migrationPolicy: 'bidirectional',
};

/** A client and its view of the group. */
export interface WorldMember {
  readonly instanceId: string;
  /** Set if the client uses the classic protocol, and undefined for the heartbeats of KIP-848. */
  readonly classic: 'eager' | 'cooperative' | undefined;
  /** The next step of a client of the classic protocol. */
  next: 'join' | 'sync' | 'stay';
  /** The topics that it joined with. */
  joinedTopics: readonly string[];
  memberId: string;
  /** 0 if the client is about to join. */
  epoch: number;
  topics: readonly string[];
  assignor: string;
  owned: PartitionSet;
  /** The assignment that the client has received but not adopted yet, if any. */
  newAssignment: PartitionSet | undefined;
  /** The client is waiting for the response to a heartbeat. */
  waiting: boolean;
  isGone: boolean;
}

interface PendingWrite {
  readonly records: readonly ConsumerGroupRecord[];
  readonly member: WorldMember | undefined;
  readonly answer: HeartbeatResponse | Joined | Synced | undefined;
}

const protocol = 'cooperative-sticky';

/**
 * One server-assigned group with its log, its topics and its clients, controlled step by step: responses wait until
 * their records are committed, responses get lost, and another coordinator can take over with any prefix of the writes.
 * The invariants are checked after each step.
 */
export class ServerAssignedGroupWorld {
  nowMs = 0;
  readonly members: WorldMember[] = [];
  readonly topics = new Map<string, { id: string; partitions: number }>([
    ['a', { id: 'idA', partitions: 4 }],
    ['b', { id: 'idB', partitions: 3 }],
  ]);
  /** Replicated records. */
  readonly #committed = new CommittedState();
  group: ServerAssignedGroup;
  /** The log rejects all writes. */
  isRefusing = false;
  readonly #catalog: TopicCatalog & { version: number };
  readonly #context: GroupContext;
  #writes: PendingWrite[] = [];
  #ids = 0;
  #sequence = 0;
  #delayed: MemberHeartbeat[] = [];
  #topicIds = 0;
  readonly #settings: ServerAssignedGroupSettings;
  #assignment: Steps<readonly ConsumerGroupRecord[]> | undefined;

  constructor(smallGroupMembersMax = 100) {
    this.#settings = { ...settings, smallGroupMembersMax };
    this.#catalog = {
      version: 0,
      isRestricted: false,
      names: () => this.topics.keys(),
      find: (name) => this.topics.get(name),
      nameOf: (id) => [...this.topics].find(([, topic]) => topic.id === id)?.[0],
    };
    this.#context = {
      settings: {
        initialRebalanceDelayMs: 0,
        sessionTimeoutMsMin: 1,
        sessionTimeoutMsMax: 1_000_000,
        membersMax: 100,
      },
      newMemberId: (prefix) => `${prefix}#${++this.#ids}`,
      wallMs: () => this.nowMs,
    };
    this.group = new ServerAssignedGroup(groupId, this.#settings, this.#catalog);
  }

  get writesCount(): number {
    return this.#writes.length;
  }

  addMember(instanceId: string, topics: readonly string[], classic?: 'eager' | 'cooperative'): WorldMember {
    const member: WorldMember = {
      instanceId,
      classic,
      next: 'join',
      joinedTopics: topics,
      memberId: classic === undefined ? `m${++this.#ids}` : '',
      epoch: 0,
      topics,
      assignor: '',
      owned: noPartitions,
      newAssignment: undefined,
      waiting: false,
      isGone: false,
    };
    this.members.push(member);
    return member;
  }

  heartbeat(member: WorldMember): void {
    if (member.isGone || member.waiting) return;
    if (member.classic !== undefined) this.#actClassic(member);
    else this.#execute(this.group.heartbeat(this.#request(member), this.nowMs), member);
  }

  /** Does what a client of the classic protocol does next. It adopts its assignment before it rejoins. */
  #actClassic(member: WorldMember): void {
    const { memberId, instanceId, epoch: generation } = member;
    const claim = { memberId, instanceId, generation };
    if (member.next === 'stay' && member.joinedTopics !== member.topics) member.next = 'join';
    if (member.next === 'join') {
      if (member.newAssignment === undefined) this.#joinClassic(member);
    } else if (member.next === 'sync') {
      const request = { ...claim, protocolType: '', protocol, assignments: new Map() };
      this.#execute(syncClassic(this.group, request, this.nowMs), member);
    } else {
      const error = heartbeatClassic(this.group, claim, this.nowMs);
      if (error !== undefined) this.#refused(member, error);
    }
  }

  #joinClassic(member: WorldMember): void {
    const { memberId, instanceId, topics, epoch: generationId } = member;
    if (member.classic === 'eager') member.owned = noPartitions;
    member.joinedTopics = topics;
    const ownedPartitions = partitionsByName(member.owned, this.#catalog);
    const metadata = encodeSubscription({ topics, ownedPartitions, generationId, userData: null, rackId: null });
    const request: JoinRequest = {
      memberId,
      instanceId,
      clientId: 'c',
      clientHost: '/h',
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      protocolType: 'consumer',
      protocols: [{ name: protocol, metadata }],
      admitWithoutMemberId: false,
    };
    this.#execute(joinClassic(this.group, request, this.#context, this.nowMs), member);
  }

  /** The client abandons a heartbeat that is still in flight. */
  delay(member: WorldMember): void {
    if (!member.isGone && !member.waiting && member.classic === undefined) this.#delayed.push(this.#request(member));
  }

  arrive(): void {
    const request = this.#delayed.shift();
    if (request !== undefined) this.#execute(this.group.heartbeat(request, this.nowMs), undefined);
  }

  #request({ memberId, epoch: memberEpoch, instanceId, topics, assignor, ...member }: WorldMember): MemberHeartbeat {
    // Includes the assignment that the client has not adopted yet, because the coordinator may reassign partitions that
    // the heartbeat omits.
    const owned = member.owned.union(member.newAssignment ?? noPartitions);
    const request = { memberId, memberEpoch, instanceId, topics, assignor, owned, sequence: ++this.#sequence };
    const client = { clientId: 'c', clientHost: '/h', view: wholeView };
    return { ...request, ...client, rackId: undefined, rebalanceTimeoutMs, topicPattern: '' };
  }

  /** Revokes partitions and adopts the new assignment. */
  adopt(member: WorldMember): void {
    const isMember = !member.isGone && this.group.state.members.has(member.memberId);
    if (isMember && member.newAssignment !== undefined) {
      // The partitions that it has revoked are assigned to others in the next rebalance (KIP-429).
      const isHandedOn = member.classic === 'cooperative' && !member.owned.isSubsetOf(member.newAssignment);
      if (isHandedOn) member.next = 'join';
      member.owned = member.newAssignment;
    }
    member.newAssignment = undefined;
    this.#checkOwners();
  }

  /** The client abandons its request and will ignore the response. */
  loseResponse(member: WorldMember): void {
    if (!member.waiting) return;
    member.waiting = false;
    this.#writes = this.#writes.map((write) => (write.member === member ? { ...write, member: undefined } : write));
  }

  leave(member: WorldMember, forAWhile: boolean): void {
    if (member.isGone || member.epoch === 0) return;
    this.loseResponse(member);
    const isAway = forAWhile && member.instanceId !== '' && member.classic === undefined;
    member.isGone = true;
    member.owned = noPartitions;
    this.#execute(this.group.leave(member.memberId, member.instanceId, isAway ? -2 : -1), undefined);
  }

  /** The client stops without leaving the group. */
  vanish(member: WorldMember): void {
    this.loseResponse(member);
    member.isGone = true;
    member.owned = noPartitions;
  }

  setTopic(name: string, partitions: number): void {
    this.#catalog.version++;
    if (partitions === 0) this.topics.delete(name);
    else this.topics.set(name, { id: this.topics.get(name)?.id ?? `id${++this.#topicIds}`, partitions });
  }

  advance(ms: number): void {
    this.nowMs += ms;
    const records = this.group.tick(this.nowMs);
    if (records.length > 0 && !this.isRefusing) this.#append({ records, member: undefined, answer: undefined });
  }

  /** Continues the assignment of a large group. */
  assign(steps: number): void {
    if (this.group.needsAssignment) this.#assignment ??= this.group.assign();
    for (let left = steps; left > 0 && this.#assignment !== undefined; left--) {
      const step = this.#assignment.next();
      if (!step.done) continue;
      this.#assignment = undefined;
      if (!this.isRefusing) this.#append({ records: step.value, member: undefined, answer: undefined });
    }
  }

  commitWrite(): void {
    const write = this.#writes.shift();
    if (write === undefined) return;
    this.#commit(write);
    if (write.member !== undefined && write.answer !== undefined) this.#answered(write.member, write.answer);
  }

  /** Another coordinator takes over, with the first `survivors` pending writes in its log. */
  failOver(survivors: number): void {
    for (const write of this.#writes.splice(0).slice(0, survivors)) this.#commit(write);
    for (const member of this.members) member.waiting = false;
    // The delayed heartbeats were sent to the former coordinator.
    this.#delayed = [];
    this.#assignment = undefined;
    this.group = this.replayed();
    this.#forgetRemoved();
  }

  /** The group as a new coordinator restores it from the log (G8). */
  replayed(): ServerAssignedGroup {
    const records = this.#committed.serverAssignedGroups.get(groupId)?.records(groupId) ?? [];
    return ServerAssignedGroup.restore(groupId, records, this.#settings, this.#catalog, this.nowMs);
  }

  #commit({ records }: PendingWrite): void {
    for (const record of records) this.#committed.apply(record);
  }

  #execute(
    decision: Decision<HeartbeatResponse> | ClassicDecision<Joined | Synced>,
    member: WorldMember | undefined,
  ): void {
    if (!decision.ok) {
      if (member !== undefined)
        this.#refused(member, decision.error, 'memberId' in decision ? decision.memberId : undefined);
      return;
    }
    if (this.isRefusing) return;
    if (member !== undefined) member.waiting = true;
    this.#append({ records: decision.records, member, answer: decision.answer });
  }

  #append(write: PendingWrite): void {
    this.group.apply(write.records, this.nowMs);
    this.#writes.push(write);
    this.#forgetRemoved();
    this.#checkOwners();
  }

  #answered(member: WorldMember, answer: HeartbeatResponse | Joined | Synced): void {
    member.waiting = false;
    if ('assignment' in answer && 'protocol' in answer) {
      const { partitions } = decodeAssignment(answer.assignment);
      const assignment = partitionsById(partitions, this.#catalog);
      const held = this.replayed().state.members.get(member.memberId)?.current.assigned ?? noPartitions;
      assert(assignment.isSubsetOf(held), 'the assignment in SyncGroup is in the log (G2, G8)');
      member.newAssignment = assignment;
      member.next = 'stay';
      return;
    }
    const isJoin = 'generation' in answer;
    const { memberId } = answer;
    const memberEpoch = isJoin ? answer.generation : answer.memberEpoch;
    const assignment = isJoin ? undefined : answer.assignment;
    member.memberId = memberId;
    if (isJoin) member.next = 'sync';
    const durable = this.replayed().state.members.get(memberId);
    assert(
      durable?.current.epoch === memberEpoch,
      `epoch ${memberEpoch} of ${memberId} is returned and not in the log (G2)`,
    );
    if (assignment !== undefined) {
      assert(isSameSet(durable.current.assigned, assignment), 'the assignment of a heartbeat is in the log (G8)');
      member.newAssignment = assignment;
    }
    member.epoch = memberEpoch;
  }

  #refused(member: WorldMember, error: string, newMemberId = ''): void {
    if (error === 'UNRELEASED_INSTANCE_ID') return;
    if (member.classic !== undefined) member.next = 'join';
    if (error === 'REBALANCE_IN_PROGRESS' && member.classic === 'eager') member.owned = noPartitions;
    if (error === 'MEMBER_ID_REQUIRED') member.memberId = newMemberId;
    if (error === 'REBALANCE_IN_PROGRESS' || error === 'MEMBER_ID_REQUIRED') return;
    member.owned = noPartitions;
    member.newAssignment = undefined;
    member.epoch = 0;
    if (error === 'FENCED_INSTANCE_ID') member.isGone = true;
    else member.memberId = member.classic === undefined ? `m${++this.#ids}` : '';
  }

  /**
   * A member whose session has expired on the coordinator has stopped reading earlier: its own timeout starts earlier.
   */
  #forgetRemoved(): void {
    for (const member of this.members) {
      if (member.epoch !== 0 && !this.group.state.members.has(member.memberId)) member.owned = noPartitions;
    }
  }

  /** G1: no partition is held by two members, and the coordinator knows the owner of each. */
  #checkOwners(): void {
    const instances = [...this.group.state.members.values()].flatMap(({ metadata }) => metadata.instanceId ?? []);
    assert(new Set(instances).size === instances.length, 'a static member has one id (row 52)');
    const owners = new Map<string, WorldMember>();
    for (const member of this.members) {
      for (const partition of member.owned) {
        // A deleted topic has no owner: the classic protocol cannot name its partitions.
        if (partitionsByName(new Set([partition]), this.#catalog).length === 0) continue;
        const other = owners.get(partition);
        assert(other === undefined, `${partition} is held by ${other?.memberId} and ${member.memberId} (G1)`);
        owners.set(partition, member);
        const owner = this.group.state.ownerOf(partition);
        assert(
          owner === member.memberId,
          `${partition} is held by ${member.memberId}, the coordinator's owner is ${owner} (G1)`,
        );
      }
    }
  }
}

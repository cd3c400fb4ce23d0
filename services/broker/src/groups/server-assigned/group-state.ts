import { unreachable } from '@naru/runtime';
import type { ConsumerMemberValue, CurrentAssignmentValue } from '../records/consumer-group-values.ts';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import { noPartitions, type PartitionSet, partitionKey, partitionSet, topicPartitions } from './partition-set.ts';

/** Kafka's numbers in the records. */
export const memberStates = {
  stable: 0,
  /** The member must revoke partitions before it is assigned new ones. */
  unrevoked: 1,
  /** The member has all of its target partitions that are free. Other members still hold the rest. */
  unreleased: 2,
} as const;
export type MemberState = (typeof memberStates)[keyof typeof memberStates];

/** The partitions that a member holds. */
export interface CurrentAssignment {
  /**
   * The epoch that the member's heartbeats must contain. It is 0 before the first response, and `awayEpoch` for a
   * static member that has left temporarily.
   */
  readonly epoch: number;
  /** Still accepted, as the member may not have learned of `epoch` yet. */
  readonly previousEpoch: number;
  readonly state: MemberState;
  readonly assigned: PartitionSet;
  /** Owned by the member until it confirms the revocation. */
  readonly pendingRevocation: PartitionSet;
  /**
   * The member epoch since which the member has held each partition, including partitions pending revocation. A
   * partition without an entry is treated as newly assigned.
   */
  readonly heldSince: ReadonlyMap<string, number>;
}

/** A static member has left temporarily (KIP-848). */
export const awayEpoch = -2;

export interface GroupMember {
  readonly id: string;
  readonly metadata: ConsumerMemberValue;
  /** Its target assignment. */
  readonly target: PartitionSet;
  readonly current: CurrentAssignment;
}

export const nothingAssigned: CurrentAssignment = {
  epoch: 0,
  previousEpoch: 0,
  state: memberStates.stable,
  assigned: noPartitions,
  pendingRevocation: noPartitions,
  heldSince: new Map(),
};

export const noMetadata: ConsumerMemberValue = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  subscribedTopicNames: [],
  subscribedTopicRegex: null,
  rebalanceTimeoutMs: -1,
  serverAssignor: null,
  classic: null,
};

/**
 * The state of one server-assigned group in the log. Only `apply` changes it, both when a coordinator loads the log and
 * when it writes (G8). In a compacted log, the records of a member can appear in any order.
 */
export class ServerAssignedGroupState {
  /** Incremented with every change of members, subscriptions or topics. */
  epoch = 0;
  /** Hash of the topics and partitions at the start of `epoch`. */
  metadataHash = 0;
  /** The epoch for which the target assignment was computed. */
  targetEpoch = 0;
  readonly #members = new Map<string, GroupMember>();
  readonly #instances = new Map<string, string>();
  readonly #owners = new Map<string, string>();

  get members(): ReadonlyMap<string, GroupMember> {
    return this.#members;
  }

  get isBlank(): boolean {
    return this.epoch === 0 && this.targetEpoch === 0 && this.#members.size === 0;
  }

  idOfInstance(instanceId: string): string | undefined {
    return this.#instances.get(instanceId);
  }

  /** The member that holds a partition, even if the partition is pending revocation. */
  ownerOf(partition: string): string | undefined {
    return this.#owners.get(partition);
  }

  apply(record: ConsumerGroupRecord): void {
    switch (record.kind) {
      case 'consumer-group':
        this.epoch = record.value?.epoch ?? 0;
        this.metadataHash = record.value?.metadataHash ?? 0;
        return;
      case 'target-epoch':
        this.targetEpoch = record.value?.assignmentEpoch ?? 0;
        return;
      case 'consumer-member':
        this.#applyMember(record.member, record.value);
        return;
      case 'target-assignment': {
        const target = record.value === null ? noPartitions : partitionSet(record.value.topicPartitions);
        this.#set(record.member, { target }, record.value === null);
        return;
      }
      case 'current-assignment':
        this.#applyCurrent(record.member, record.value === null ? nothingAssigned : currentOf(record.value));
        return;
      default:
        unreachable(record);
    }
  }

  /** The complete state as records. */
  records(group: string): readonly ConsumerGroupRecord[] {
    const records: ConsumerGroupRecord[] = [];
    for (const { id: member, metadata, target, current } of this.#members.values()) {
      records.push(memberRecord(group, { id: member, metadata }));
      records.push(targetRecord(group, member, target), currentRecord(group, member, current));
    }
    records.push({ kind: 'target-epoch', group, value: { assignmentEpoch: this.targetEpoch } });
    const { epoch, metadataHash } = this;
    records.push({ kind: 'consumer-group', group, value: { epoch, metadataHash } });
    return records;
  }

  #applyMember(id: string, value: ConsumerMemberValue | null): void {
    const former = this.#members.get(id)?.metadata.instanceId ?? null;
    if (former !== null && this.#instances.get(former) === id) this.#instances.delete(former);
    if (value === null) {
      this.#applyCurrent(id, nothingAssigned);
      this.#members.delete(id);
      return;
    }
    if (value.instanceId !== null) this.#instances.set(value.instanceId, id);
    this.#set(id, { metadata: value });
  }

  #applyCurrent(id: string, current: CurrentAssignment): void {
    const before = this.#members.get(id)?.current ?? nothingAssigned;
    for (const partition of [...before.assigned, ...before.pendingRevocation]) {
      if (this.#owners.get(partition) === id) this.#owners.delete(partition);
    }
    for (const partition of [...current.assigned, ...current.pendingRevocation]) this.#owners.set(partition, id);
    this.#set(id, { current }, current === nothingAssigned);
  }

  /** A tombstone does not restore a removed member. */
  #set(id: string, change: Partial<GroupMember>, isTombstone = false): void {
    const member = this.#members.get(id);
    if (member === undefined && isTombstone) return;
    const before = member ?? { id, metadata: noMetadata, target: noPartitions, current: nothingAssigned };
    this.#members.set(id, { ...before, ...change });
  }
}

export function memberRecord(group: string, member: Pick<GroupMember, 'id' | 'metadata'>): ConsumerGroupRecord {
  return { kind: 'consumer-member', group, member: member.id, value: member.metadata };
}

export function targetRecord(group: string, member: string, target: PartitionSet): ConsumerGroupRecord {
  return { kind: 'target-assignment', group, member, value: { topicPartitions: topicPartitions(target) } };
}

export function currentRecord(group: string, member: string, current: CurrentAssignment): ConsumerGroupRecord {
  const withEpochs = (held: PartitionSet): CurrentAssignmentValue['assignedPartitions'] =>
    topicPartitions(held).map(({ topicId, partitions }) => {
      const epochs = partitions.map((one) => current.heldSince.get(partitionKey(topicId, one)) ?? current.epoch);
      return { topicId, partitions, assignmentEpochs: epochs.map((epoch) => Math.max(0, epoch)) };
    });
  const value: CurrentAssignmentValue = {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    assignedPartitions: withEpochs(current.assigned),
    partitionsPendingRevocation: withEpochs(current.pendingRevocation),
  };
  return { kind: 'current-assignment', group, member, value };
}

function currentOf(value: CurrentAssignmentValue): CurrentAssignment {
  const { stable, unrevoked, unreleased } = memberStates;
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state === unrevoked || value.state === unreleased ? value.state : stable,
    assigned: partitionSet(value.assignedPartitions),
    pendingRevocation: partitionSet(value.partitionsPendingRevocation),
    heldSince: heldSinceOf(value),
  };
}

/**
 * Records of earlier releases contain only the member's epoch. An absent static member has no epoch, so its partitions
 * count as held since its return.
 */
function heldSinceOf(value: CurrentAssignmentValue): ReadonlyMap<string, number> {
  const held = [...value.assignedPartitions, ...value.partitionsPendingRevocation];
  const heldSince = new Map<string, number>();
  for (const { topicId, partitions, assignmentEpochs } of held) {
    for (const [i, partition] of partitions.entries()) {
      const epoch = assignmentEpochs?.[i] ?? value.memberEpoch;
      if (epoch > 0) heldSince.set(partitionKey(topicId, partition), epoch);
    }
  }
  return heldSince;
}

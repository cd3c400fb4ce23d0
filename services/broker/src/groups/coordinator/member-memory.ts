import type { Steps } from '@naru/runtime';
import type { Growth } from '../../memory/admission.ts';
import type { MemoryBudget } from '../../memory/budget.ts';
import { type Client, unknownClient } from '../../memory/owners.ts';
import { bytesOf, itemBytes, sumOf } from '../../memory/sizes.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import { StreamsGroup } from '../streams/streams-group.ts';
import type { CommittedState } from './committed-state.ts';
import { assignmentBytes, groupBytes } from './footprint.ts';

type Group = ClassicGroup | ServerAssignedGroup | StreamsGroup;

interface Shard {
  readonly committed: CommittedState;
  readonly partition: NonNullable<Growth['partition']>;
  find(groupId: string): Group | undefined;
}

interface Account {
  /** The member that was last admitted. It is charged for the assignment. */
  client: Client;
  unstoredBytes: number;
  /** Partitions move between members in several writes, so a rebalance keeps the size from before it. */
  assignedBytes: number;
}

/**
 * Admits what the members of a shard's groups add, and counts the part that is in no record, such as a member that has
 * not completed its first rebalance. `Footprint` counts the records.
 */
export class MemberMemory {
  unstoredBytes = 0;
  readonly #budget: MemoryBudget;
  readonly #shard: Shard;
  /** Only groups with members keep an account. */
  readonly #accounts = new Map<string, Account>();

  constructor(budget: MemoryBudget, shard: Shard) {
    this.#budget = budget;
    this.#shard = shard;
  }

  /** Returns the reason for a refusal. `assignedBytes` is the expected size of the group's whole assignment. */
  admit(client: Client, groupId: string, bytes: Growth['bytes'], assignedBytes = 0): string | undefined {
    const account = this.#accountOf(groupId);
    const members = (bytes.members ?? 0) + Math.max(0, assignedBytes - account.assignedBytes);
    const { partition } = this.#shard;
    const reason = this.#budget.admit(client, { resource: groupId, partition, bytes: { ...bytes, members } });
    if (reason !== undefined) return reason;
    account.client = client;
    account.assignedBytes = Math.max(account.assignedBytes, assignedBytes);
    this.#accounts.set(groupId, account);
    return undefined;
  }

  /** Like `admit`, for state that no record will have soon. */
  admitUnstored(client: Client, groupId: string, bytes: Growth['bytes']): string | undefined {
    const reason = this.admit(client, groupId, bytes);
    const account = this.#accountOf(groupId);
    if (reason === undefined) this.#count(account, account.unstoredBytes + (bytes.members ?? 0) + (bytes.groups ?? 0));
    return reason;
  }

  /** An assignment also grows without a request, when topics are created or extended. The records are of one group. */
  admitsAssignment(records: readonly GroupRecord[]): boolean {
    const { group: groupId } = records.find((record) => assignmentBytes(record) > 0) ?? {};
    if (groupId === undefined) return true;
    const isClassic = records.some(({ kind }) => kind === 'group');
    const sizes = assignmentsOf(isClassic ? undefined : this.#shard.find(groupId));
    for (const record of records) {
      if (record.kind === 'target-assignment' || record.kind === 'streams-target') sizes.delete(record.member);
    }
    const bytes = sumOf(sizes.values(), Number) + sumOf(records, assignmentBytes);
    return this.admit(this.#accountOf(groupId).client, groupId, {}, bytes) === undefined;
  }

  /** Replaces the sums of the admissions with the sizes of what the groups still have. */
  *recount(): Steps {
    for (const [groupId, account] of this.#accounts) {
      const group = this.#shard.find(groupId);
      this.#count(account, group === undefined ? 0 : this.#unstoredBytesOf(group));
      if (group?.name === 'Stable') account.assignedBytes = sumOf(assignmentsOf(group).values(), Number);
      if (!group?.membersCount && account.unstoredBytes === 0) this.#accounts.delete(groupId);
      yield;
    }
  }

  #accountOf(groupId: string): Account {
    const known = this.#accounts.get(groupId);
    if (known !== undefined) return known;
    const assignedBytes = sumOf(assignmentsOf(this.#shard.find(groupId)).values(), Number);
    return { client: unknownClient, unstoredBytes: 0, assignedBytes };
  }

  #count(account: Account, bytes: number): void {
    this.unstoredBytes += Math.max(0, bytes) - account.unstoredBytes;
    account.unstoredBytes = Math.max(0, bytes);
  }

  /** The session of a member that has left lasts until its timeout, so that a delayed heartbeat is recognized. */
  #unstoredBytesOf(group: Group): number {
    if (group instanceof StreamsGroup) return sumOf(group.sessions, bytesOf);
    const pendingBytes = group.pendingIds.size * itemBytes.memberId;
    if (!(group instanceof ClassicGroup))
      return pendingBytes + Math.max(0, group.deadlines.sessionsCount - group.membersCount) * itemBytes.memberId;
    const stored = this.#shard.committed.classicGroups.get(group.id);
    const sizeOf = (members: Iterable<object>): number => sumOf(members, (one) => itemBytes.member + bytesOf(one));
    return pendingBytes + sizeOf(group.members) + (stored ? -sizeOf(stored.members) : groupBytes(group.id));
  }
}

/** The size of each member's assignment. */
function assignmentsOf(group: Group | undefined): Map<string, number> {
  const sizes = new Map<string, number>();
  if (group instanceof ClassicGroup) for (const { id, assignment } of group.members) sizes.set(id, assignment.length);
  else for (const [id, { target }] of group?.state.members ?? []) sizes.set(id, target.size * itemBytes.assignment);
  return sizes;
}

import { type Admin, type GroupMember, KafkaError, type MemberAssignment, type TopicPartition } from '@naru/client';
import { groupBy, sleep } from '@naru/runtime';
import { taskGroups } from '../application/plan.ts';
import { TopologyError } from '../errors.ts';
import { assignTasks } from './assign-tasks.ts';
import { parseEndpoint } from './endpoint.ts';
import { type MembershipOptions, runningOffsetSum } from './member.ts';
import { settingsOf } from './settings.ts';
import { areSamePartitions, type PlannedTask, partitionName, planTasks, tasksOf } from './task-layout.ts';
import type { ThreadState, ThreadTasks } from './thread-state.ts';
import { prepareTopics } from './topics.ts';
import {
  assignorErrors,
  decodeSubscriptionInfo,
  emptyAssignmentInfo,
  encodeAssignmentInfo,
  type HostPartitions,
  type SubscriptionInfo,
} from './user-data.ts';

type Member = GroupMember & { readonly info: SubscriptionInfo };
type Assignments = Map<string, MemberAssignment>;

/** A broker's metadata may lag after topics change. The leader checks twice before it stops all instances. */
const secondLookMs = 1_000;
/** The maximum time that the group waits for the end offsets of the changelogs. */
const endOffsetsTimeoutMs = 5_000;

/** The leader's role in a classic group. It inspects the cluster and runs the assignor. */
export class GroupLeader {
  readonly #options: MembershipOptions;
  readonly #admin: Admin;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#admin = options.client.admin();
  }

  async assign(joined: readonly GroupMember[]): Promise<Assignments> {
    const { members, rejected } = readMembers(joined);
    if (members.some(({ info }) => info.errorCode === assignorErrors.shutdown))
      return failAll(joined, assignorErrors.shutdown, '');
    const tasks = await this.#tasksOrError();
    if (tasks instanceof TopologyError) return failAll(joined, assignorErrors.topics, tasks.message);
    // A single member receives all tasks, regardless of its lag.
    const ends = members.length > 1 ? await this.#endOffsetSums(tasks) : undefined;
    const threads = members.map((member) => this.#threadOf(member, ends));
    const held = joined.flatMap((member) => (rejected.has(member.memberId) ? member.ownedPartitions : []));
    const heldTasks = tasksOf(this.#options, held);
    const given = assignTasks(
      tasks.filter(({ id }) => !heldTasks.has(id)),
      threads,
      settingsOf(this.#options),
    );
    return new Map([...rejected, ...this.#encode(members, tasks, given)]);
  }

  /** Returns undefined unless the group is stable. */
  async assignedPartitions(): Promise<TopicPartition[] | undefined> {
    const [group] = await this.#admin.describeGroups([this.#options.applicationId]).settled();
    return group?.state === 'Stable' ? group.members.flatMap(({ assignment }) => assignment) : undefined;
  }

  /** Whether the members have exactly the partitions that exist. */
  async isAssignmentComplete(): Promise<boolean> {
    return areSamePartitions(
      (await this.assignedPartitions()) ?? [],
      (await this.#tasks()).flatMap(({ partitions }) => partitions),
    );
  }

  close(): Promise<void> {
    return this.#admin.close();
  }

  async #tasks(): Promise<PlannedTask[]> {
    const { topology, applicationId, replicationFactor } = this.#options;
    const counts = await prepareTopics(this.#admin, topology, applicationId, replicationFactor);
    return planTasks(taskGroups(topology, applicationId, counts.keys()), counts);
  }

  async #tasksOrError(isSecondLook = false): Promise<PlannedTask[] | TopologyError> {
    try {
      return await this.#tasks();
    } catch (error) {
      if (!(error instanceof TopologyError)) throw error;
      if (isSecondLook) return error;
      await sleep(this.#options.runtime.timers, secondLookMs);
      return this.#tasksOrError(true);
    }
  }

  /** Returns undefined if the end offset of a changelog is unavailable, which must not block the other tasks. */
  async #endOffsetSums(tasks: readonly PlannedTask[]): Promise<Map<string, number> | undefined> {
    const queries = tasks.flatMap(({ changelogs }) => changelogs.map((one) => ({ ...one, spec: 'latest' as const })));
    try {
      const found = await this.#admin.listOffsets(queries, { timeoutMs: endOffsetsTimeoutMs });
      const ends = new Map(found.map((one) => [partitionName(one), Number(one.offset ?? 0)]));
      const add = (sum: number, one: TopicPartition): number => sum + (ends.get(partitionName(one)) ?? 0);
      return new Map(tasks.map(({ id, changelogs }) => [id, changelogs.reduce(add, 0)]));
    } catch (error) {
      if (error instanceof KafkaError) return undefined;
      throw error;
    }
  }

  #threadOf({ memberId, ownedPartitions, info }: Member, ends: ReadonlyMap<string, number> | undefined): ThreadState {
    return {
      id: memberId,
      processId: info.processId,
      active: new Set(tasksOf(this.#options, ownedPartitions).keys()),
      standby: new Set(info.standby),
      incoming: new Set(info.incoming),
      // Without end offsets, only running tasks count as caught up. Other threads are still ranked by their offsets.
      lagOf: (id) => lagOf(info.offsetSums.get(id) ?? 0, ends?.get(id) ?? Number.MAX_SAFE_INTEGER),
    };
  }

  #encode(members: readonly Member[], tasks: readonly PlannedTask[], given: Map<string, ThreadTasks>): Assignments {
    const byId = new Map(tasks.map(({ id, partitions }) => [id, partitions]));
    const partitionsOf = (ids: Iterable<string>): TopicPartition[] => [...ids].flatMap((id) => byId.get(id) ?? []);
    const givenTo = ({ memberId }: Member): ThreadTasks => given.get(memberId) as ThreadTasks;
    const byHost = (role: 'active' | 'standby'): HostPartitions[] =>
      [...groupBy(members, ({ info }) => info.endpoint)].flatMap(([text, threads]) => {
        const endpoint = parseEndpoint(text);
        return endpoint
          ? [{ ...endpoint, partitions: threads.flatMap((one) => partitionsOf(givenTo(one)[role])) }]
          : [];
      });
    const merges = members.every(({ info }) => info.merges);
    const common = { ...emptyAssignmentInfo, merges, activeByHost: byHost('active'), standbyByHost: byHost('standby') };
    const probeAtMs = this.#options.runtime.clock.wallMs() + settingsOf(this.#options).probingRebalanceIntervalMs;
    return new Map(
      members.map((member) => {
        const { active, standby, incoming } = givenTo(member);
        const userData = encodeAssignmentInfo({
          ...common,
          active: [...active].flatMap((id) => partitionsOf([id]).map(() => id)),
          standby: new Map(Array.from(standby, (id) => [id, partitionsOf([id])])),
          incoming: [...incoming],
          nextRebalanceMs: incoming.size > 0 ? Math.floor(probeAtMs) : Number.POSITIVE_INFINITY,
        });
        return [member.memberId, { partitions: partitionsOf(active), userData }];
      }),
    );
  }
}

function lagOf(offsetSum: number, endSum: number): number {
  if (offsetSum === runningOffsetSum) return 0;
  // State beyond the end offset comes from a changelog that has since been deleted.
  return offsetSum < 0 || offsetSum > endSum ? endSum : endSum - offsetSum;
}

/** A member whose user data is unreadable receives an error, and does not block the other members. */
function readMembers(joined: readonly GroupMember[]): { members: Member[]; rejected: Assignments } {
  const members: Member[] = [];
  const rejected: Assignments = new Map();
  for (const member of joined) {
    try {
      members.push({ ...member, info: decodeSubscriptionInfo(member.userData) });
    } catch (error) {
      const errorMessage = `the leader cannot read the subscription of this instance: ${(error as Error).message}`;
      const info = { ...emptyAssignmentInfo, errorCode: assignorErrors.assignment, errorMessage };
      rejected.set(member.memberId, { partitions: [], userData: encodeAssignmentInfo(info) });
    }
  }
  return { members, rejected };
}

/**
 * Members keep their partitions. Revoking them would start another rebalance before all members have seen the error.
 */
function failAll(members: readonly GroupMember[], errorCode: number, errorMessage: string): Assignments {
  const userData = encodeAssignmentInfo({ ...emptyAssignmentInfo, errorCode, errorMessage });
  return new Map(members.map(({ memberId, ownedPartitions }) => [memberId, { partitions: ownedPartitions, userData }]));
}

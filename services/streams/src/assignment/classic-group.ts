import {
  type ClassicProtocol,
  type Consumer,
  murmur2,
  type ReceivedAssignment,
  type TopicPartition,
} from '@naru/client';
import type { Timer } from '@naru/runtime';
import { TopologyError } from '../errors.ts';
import { ApplicationStoppedError } from './errors.ts';
import { GroupLeader } from './group-leader.ts';
import type { GroupProtocol } from './group-protocol.ts';
import {
  type AssignmentDifference,
  type MembershipOptions,
  runningOffsetSum,
  type TaskAssignment,
  type TaskPartitions,
} from './member.ts';
import { settingsOf } from './settings.ts';
import type { TaskHandover } from './task-handover.ts';
import { tasksByHost, tasksOf, withoutPartitions } from './task-layout.ts';
import {
  type AssignmentInfo,
  assignorErrors,
  decodeAssignmentInfo,
  emptyAssignmentInfo,
  encodeSubscriptionInfo,
} from './user-data.ts';

/**
 * Differs from Java's `stream`. The same task id may mean different tasks in Java, so the two must not share a group.
 */
const assignorName = 'naru-streams-cooperative';
/**
 * A member misses an assignment if the next rebalance starts before the member requests it. The member that stops the
 * application therefore stays until the group has been stable for this long.
 */
const stopLingerMs = 1_000;

/** A thread in a classic group, where the leader assigns the tasks. */
export class ClassicGroup implements GroupProtocol {
  readonly joining: ClassicProtocol;
  readonly #options: MembershipOptions;
  readonly #consumer: Consumer;
  readonly #handover: TaskHandover;
  readonly #leader: GroupLeader;
  #received: Pick<ReceivedAssignment, 'userData' | 'isLeader'> = { userData: null, isLeader: false };
  #info: AssignmentInfo = emptyAssignmentInfo;
  #deliveredAtMs: number | undefined;
  /** Warm-up tasks that have reached the end of their changelogs. */
  #warm = new Set<string>();
  /** The initial assignment, or that of a previous run. Neither describes the present members. */
  #unconfirmed = this.#received;
  #joins = 0;
  #isStopping = false;
  #isClosed = false;
  #probe: Timer | undefined;

  constructor(options: MembershipOptions, consumer: Consumer, handover: TaskHandover) {
    this.#options = options;
    this.#consumer = consumer;
    this.#handover = handover;
    this.#leader = new GroupLeader(options);
    this.joining = {
      kind: 'classic',
      report: options.report,
      assignors: [
        {
          name: assignorName,
          protocols: ['cooperative'],
          userData: () => this.#subscription(),
          assign: (_, members) => this.#leader.assign(members),
          onAssignment: (received) => {
            this.#received = received;
          },
        },
      ],
    };
  }

  get isStopKnown(): boolean {
    if (this.#deliveredAtMs === undefined || this.#consumer.health().status !== 'stable') return false;
    const isTold = this.#info.errorCode === assignorErrors.shutdown;
    return isTold && this.#options.runtime.clock.monotonicMs() - this.#deliveredAtMs >= stopLingerMs;
  }

  async deliver(): Promise<void> {
    // A static member receives the assignment of its previous run without a rebalance, so it may be stale.
    const mayBeOld = this.#deliveredAtMs === undefined && this.#consumer.groupMetadata().groupInstanceId !== '';
    this.#deliveredAtMs = this.#options.runtime.clock.monotonicMs();
    if (mayBeOld) this.#unconfirmed = this.#received;
    const { userData } = this.#received;
    const info = userData === null ? emptyAssignmentInfo : decodeAssignmentInfo(userData);
    const active = tasksOf(this.#options, this.#consumer.assignment());
    const error = userData === null ? undefined : errorOf(info, active);
    this.#remember(info);
    if (error !== undefined) {
      if (mayBeOld) this.#rebalance('the previous run ended with an error');
      else this.#handover.fail(error);
      return;
    }
    // The leader may have a newer topology.
    const standby = [...info.standby].filter(([id, partitions]) => tasksOf(this.#options, partitions).has(id));
    const hosts = tasksByHost(this.#options, info.activeByHost, info.standbyByHost);
    const assignment = { active, standby: new Set(standby.map(([id]) => id)), hosts };
    await this.#handover.assign(assignment);
    if (mayBeOld) void this.#renewIfOld(assignment);
  }

  async isMixed(): Promise<boolean> {
    if (this.#received === this.#unconfirmed) return false;
    const info = this.#received.userData === null ? emptyAssignmentInfo : decodeAssignmentInfo(this.#received.userData);
    return info.errorCode === assignorErrors.none && info.merges !== true;
  }

  async compareAssignment(existing: readonly TopicPartition[]): Promise<AssignmentDifference | undefined> {
    const assigned = await this.#leader.assignedPartitions();
    if (assigned === undefined) return undefined;
    return { unassigned: withoutPartitions(existing, assigned), deleted: withoutPartitions(assigned, existing) };
  }

  caughtUp(taskId: string): void {
    if (this.#warm.has(taskId) || !this.#info.incoming.includes(taskId)) return;
    this.#warm.add(taskId);
    this.#rebalance(`task ${taskId} has warmed up`);
  }

  requestStop(): void {
    this.#isStopping = true;
    this.#rebalance('the application must stop');
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#probe?.cancel();
    return this.#leader.close();
  }

  #subscription(): Buffer {
    const { processId, endpoint = '', offsetSums } = this.#options;
    // A busy changelog grows by more than the acceptable lag during a join, so with real offsets the task would never
    // migrate.
    const warm = Array.from(this.#warm, (id) => [id, runningOffsetSum] as const);
    return encodeSubscriptionInfo({
      processId: fingerprint(processId),
      endpoint,
      offsetSums: new Map(this.#isStopping ? [] : [...offsetSums(), ...warm]),
      uniqueField: this.#joins++ % 128,
      errorCode: this.#isStopping ? assignorErrors.shutdown : assignorErrors.none,
      standby: [...this.#info.standby.keys()],
      incoming: this.#info.incoming,
      merges: this.#options.merges,
    });
  }

  #remember(info: AssignmentInfo): void {
    this.#info = info;
    this.#warm = new Set(info.incoming.filter((id) => this.#warm.has(id) && info.standby.has(id)));
    this.#probe?.cancel();
    if (this.#isClosed || !Number.isFinite(info.nextRebalanceMs)) return;
    // The delay is measured locally, because the leader's clock may differ.
    const delayMs = settingsOf(this.#options).probingRebalanceIntervalMs;
    this.#probe = this.#options.runtime.timers.after(delayMs, () => this.#rebalance('probing for warmed-up tasks'));
  }

  async #renewIfOld({ hosts }: TaskAssignment): Promise<void> {
    const { endpoint } = this.#options;
    const { userData, isLeader } = this.#received;
    if (userData === null) this.#rebalance('the previous run had no assignment');
    else if (Boolean(this.#options.merges) !== Boolean(this.#info.merges))
      this.#rebalance('the members may have started or stopped merging');
    else if (endpoint !== undefined && !hosts.has(endpoint)) this.#rebalance('the endpoint has changed');
    // If the check fails, the rebalance finds the cause and reports it.
    else if (isLeader && !(await this.#leader.isAssignmentComplete().catch(() => false)))
      this.#rebalance('topics changed while the leader was offline');
  }

  #rebalance(reason: string): void {
    if (!this.#isClosed) this.#consumer.enforceRebalance(reason);
  }
}

/** The format has 16 bytes for the id of a process. The leader only compares them. */
function fingerprint(processId: string): string {
  const words = [0, 1, 2, 3].map((salt) => murmur2(Buffer.from(`${salt}${processId}`)) >>> 0);
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}

function errorOf(info: AssignmentInfo, active: TaskPartitions): Error | undefined {
  if (info.errorCode === assignorErrors.shutdown) return new ApplicationStoppedError();
  if (info.errorCode !== assignorErrors.none) return new TopologyError(info.errorMessage);
  const own = [...active].flatMap(([id, partitions]) => partitions.map(() => id));
  if (own.sort().join() === [...info.active].sort().join()) return undefined;
  return new TopologyError(
    "the group's leader runs another topology: stop all instances before you change input topics or sub-topologies",
  );
}

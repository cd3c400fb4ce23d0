import type {
  Admin,
  Consumer,
  StreamsAssignment,
  StreamsProtocol,
  StreamsSubtopology,
  StreamsTopic,
  TopicPartition,
} from '@naru/client';
import type { Timer } from '@naru/runtime';
import { type RepartitionTopic, type TaskGroup, taskGroups } from '../application/plan.ts';
import { TopologyError } from '../errors.ts';
import { parseEndpoint } from './endpoint.ts';
import { ApplicationStoppedError } from './errors.ts';
import type { GroupProtocol } from './group-protocol.ts';
import type { AssignmentDifference, MembershipOptions } from './member.ts';
import type { TaskHandover } from './task-handover.ts';
import { tasksByHost, tasksOf, withoutPartitions } from './task-layout.ts';

/** The coordinator's metadata may lag after topics change. A topic problem that it reports is fatal after this time. */
const topicsGraceMs = 5_000;
/** Marks the process id of a member that merges, because every broker shows this id to the other members. */
const mergesSuffix = '+merges';
const describeTimeoutMs = 2_000;

/** A thread in a streams group (KIP-1071), where the coordinator assigns the tasks. */
export class StreamsGroup implements GroupProtocol {
  readonly joining: StreamsProtocol;
  readonly #options: MembershipOptions;
  readonly #consumer: Consumer;
  readonly #handover: TaskHandover;
  #admin: Admin | undefined;
  #received: StreamsAssignment | undefined;
  #hasStarted = false;
  #isStopping = false;
  #grace: Timer | undefined;
  #isGraceOver = false;

  constructor(options: MembershipOptions, consumer: Consumer, handover: TaskHandover) {
    this.#options = options;
    this.#consumer = consumer;
    this.#handover = handover;
    this.joining = {
      kind: 'streams',
      report: options.report,
      subtopologies: taskGroups(options.topology, options.applicationId).map((group) =>
        subtopologyOf(group, Math.max(0, options.replicationFactor ?? 0)),
      ),
      processId: options.processId + (options.merges ? mergesSuffix : ''),
      endpoint: parseEndpoint(options.endpoint ?? ''),
      offsetSums: () => (this.#isStopping ? new Map() : options.offsetSums()),
      isStopping: () => this.#isStopping,
      onAssignment: (received) => {
        this.#received = received;
      },
    };
  }

  get isStopKnown(): boolean {
    return this.#received?.status.SHUTDOWN_APPLICATION !== undefined;
  }

  async deliver(): Promise<void> {
    const { status, standby, activeByHost, standbyByHost } = this.#received as StreamsAssignment;
    const error = this.isStopKnown ? new ApplicationStoppedError() : this.#topicsError(status);
    if (error !== undefined) return this.#handover.fail(error);
    const active = tasksOf(this.#options, this.#consumer.assignment());
    // An empty assignment from a group that is not ready must not make the application appear to be running.
    this.#hasStarted ||= active.size + standby.length > 0 || Object.keys(status).length === 0;
    if (!this.#hasStarted) return;
    const hosts = tasksByHost(this.#options, activeByHost, standbyByHost);
    await this.#handover.assign({ active, standby: new Set(standby), hosts });
  }

  async isMixed(): Promise<boolean> {
    const { client, applicationId } = this.#options;
    this.#admin ??= client.admin();
    const groups = await this.#admin.describeStreamsGroups([applicationId], { timeoutMs: describeTimeoutMs }).orThrow();
    return groups.some(({ members }) => members.some(({ processId }) => !processId.endsWith(mergesSuffix)));
  }

  /** The coordinator finds new tasks itself, but each member looks up the partitions of its own tasks. */
  async compareAssignment(existing: readonly TopicPartition[]): Promise<AssignmentDifference> {
    const assigned = this.#consumer.assignment();
    const tasks = tasksOf(this.#options, existing);
    const wanted = [...tasksOf(this.#options, assigned).keys()].flatMap((id) => tasks.get(id) ?? []);
    return { unassigned: withoutPartitions(wanted, assigned), deleted: [] };
  }

  /** The coordinator assigns no warm-ups. */
  caughtUp(): void {}

  requestStop(): void {
    this.#isStopping = true;
    this.#consumer.enforceRebalance();
  }

  async close(): Promise<void> {
    this.#grace?.cancel();
    await this.#admin?.close();
  }

  #topicsError(status: StreamsAssignment['status']): Error | undefined {
    const complaint = status.MISSING_SOURCE_TOPICS ?? status.INCORRECTLY_PARTITIONED_TOPICS;
    if (complaint === undefined) {
      this.#grace?.cancel();
      this.#grace = undefined;
      this.#isGraceOver = false;
      return undefined;
    }
    this.#grace ??= this.#options.runtime.timers.after(topicsGraceMs, () => {
      this.#isGraceOver = true;
      this.#consumer.enforceRebalance();
    });
    return this.#isGraceOver ? new TopologyError(`the group cannot assign tasks: ${complaint}`) : undefined;
  }
}

function subtopologyOf(group: TaskGroup, replicationFactor: number): StreamsSubtopology {
  const repartition = group.repartitionSources.map(({ topic }) => topic);
  const sourceTopics = group.topics.filter((topic) => !repartition.includes(topic));
  const indexes = (all: readonly string[], some: readonly string[]): number[] =>
    all.flatMap((topic, index) => (some.includes(topic) ? [index] : []));
  return {
    subtopologyId: String(group.id),
    sourceTopics,
    sourceTopicRegex: [],
    stateChangelogTopics: group.changelogs.map((changelog) =>
      topicOf({ ...changelog, partitions: undefined }, replicationFactor),
    ),
    repartitionSinkTopics: [...group.repartitionSinks],
    repartitionSourceTopics: group.repartitionSources.map((topic) => topicOf(topic, replicationFactor)),
    copartitionGroups: group.copartitionGroups.map(({ topics }) => ({
      sourceTopics: indexes(sourceTopics, topics),
      sourceTopicRegex: [],
      repartitionSourceTopics: indexes(repartition, topics),
    })),
  };
}

function topicOf({ topic, partitions = 0, configs }: RepartitionTopic, replicationFactor: number): StreamsTopic {
  const topicConfigs = Object.entries(configs).map(([key, value]) => ({ key, value: String(value) }));
  return { name: topic, partitions, replicationFactor, topicConfigs };
}

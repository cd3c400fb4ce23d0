import { groupMethods, type groups } from '@naru/rpc';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ConsumerConfig } from '../../config.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import { type HeartbeatFields, type HeartbeatOptions, type Heartbeats, joinEpoch } from './heartbeats.ts';

/** A partition of a topic that is identified by its id. */
export interface MemberPartition extends TopicPartition {
  /** The topic id, 22 characters of base64url. */
  readonly topicId: string;
}

export interface ConsumerHeartbeatsParts {
  readonly link: CoordinatorLink;
  readonly topics: () => readonly string[];
  /** The partitions that the member owns. */
  readonly owned: () => readonly MemberPartition[];
}

/**
 * The heartbeats of KIP-848. They list both the partitions that the member owns and the partitions of its target
 * assignment, because the coordinator assigns all unlisted partitions to other members.
 */
export class ConsumerHeartbeats implements Heartbeats<groups.ConsumerGroupHeartbeatResponse> {
  readonly #config: ConsumerConfig;
  readonly #parts: ConsumerHeartbeatsParts;
  #targetAssignment: readonly MemberPartition[] | undefined;

  constructor(config: ConsumerConfig, parts: ConsumerHeartbeatsParts) {
    this.#config = config;
    this.#parts = parts;
  }

  /** The partitions that the coordinator has assigned to the member; undefined before the first assignment. */
  get targetAssignment(): readonly MemberPartition[] | undefined {
    return this.#targetAssignment;
  }

  send(fields: HeartbeatFields, options: HeartbeatOptions): Promise<groups.ConsumerGroupHeartbeatResponse> {
    const isMember = fields.memberEpoch > joinEpoch;
    const request = {
      ...fields,
      instanceId: this.#config['group.instance.id'],
      subscribedTopics: [...this.#parts.topics()],
      subscribedTopicRegex: '',
      serverAssignor: this.#config['group.remote.assignor'],
      owned: isMember ? byTopic([...this.#parts.owned(), ...(this.#targetAssignment ?? [])]) : [],
    };
    return this.#parts.link.call(groupMethods.consumerGroupHeartbeat, request, options);
  }

  accept({ hasAssignment, assignment }: groups.ConsumerGroupHeartbeatResponse): boolean {
    const before = this.#targetAssignment;
    if (hasAssignment) this.#targetAssignment = partitionsOf(assignment);
    return !isSame(before, this.#targetAssignment);
  }

  forget(): void {
    this.#targetAssignment = undefined;
  }
}

export function memberPartitionKey({ topicId, partition }: MemberPartition): string {
  return `${topicId}/${partition}`;
}

function partitionsOf(assignment: readonly groups.MemberPartitions[]): readonly MemberPartition[] {
  return assignment.flatMap(({ topicId, topic, partitions }) =>
    partitions.map((partition) => ({ topicId, topic, partition })),
  );
}

/** The result contains each partition once. */
function byTopic(partitions: readonly MemberPartition[]): groups.MemberPartitions[] {
  const topics = new Map<string, Set<number>>();
  for (const { topicId, partition } of partitions) {
    topics.set(topicId, (topics.get(topicId) ?? new Set()).add(partition));
  }
  return [...topics].map(([topicId, numbers]) => ({ topicId, topic: '', partitions: [...numbers] }));
}

function isSame(one: readonly MemberPartition[] | undefined, other: readonly MemberPartition[] | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  const keys = new Set(one.map(memberPartitionKey));
  return one.length === other.length && other.every((partition) => keys.has(memberPartitionKey(partition)));
}

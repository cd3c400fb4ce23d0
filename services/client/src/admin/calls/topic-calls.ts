import type { KafkaError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type {
  AdminCallOptions,
  CreateTopicsOptions,
  DeleteTopicsOptions,
  TopicChangeOptions,
} from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type {
  ListedOffset,
  NewPartitions,
  NewTopic,
  OffsetSpec,
  TopicDescription,
  TopicListing,
  TopicOutcome,
} from '../admin-results.ts';
import { applies, reads, validates } from '../declared-call.ts';
import type { Outcomes, OutcomesWithErrors } from '../outcomes.ts';
import { requestTopic } from '../request-topic.ts';
import { unwritableTopics } from '../unwritable-topics.ts';

/** The calls of `Admin` for topics and their offsets. */
export abstract class TopicCalls {
  /**
   * Creates topics. An existing topic is no failure, but its outcome has a `TopicExistsError`. Errors per topic:
   * `InvalidTopicError`, `InvalidPartitionsError`, `InvalidReplicationFactorError`, `InvalidConfigError`.
   */
  createTopics(topics: readonly NewTopic[], options: CreateTopicsOptions = {}): OutcomesWithErrors<TopicOutcome> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.each(validates('createTopics', 'ifNotExists', 'retryOnQuotaViolation'), options, (limit) =>
      topicAdmin.create(topics, options, limit),
    );
  }

  /** Deletes topics and their records. Errors per topic: `UnknownTopicOrPartitionError`, `TopicAuthorizationError`. */
  deleteTopics(names: readonly string[], options: DeleteTopicsOptions = {}): Outcomes<TopicOutcome> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.each(applies('deleteTopics', 'ifExists', 'retryOnQuotaViolation'), options, (limit) =>
      topicAdmin.delete(names, options, limit),
    );
  }

  /**
   * Adds partitions to topics. A key may then map to a different partition. Errors per topic: `InvalidPartitionsError`
   * if the topic already has that many partitions, `UnknownTopicOrPartitionError`.
   */
  createPartitions(topics: readonly NewPartitions[], options: TopicChangeOptions = {}): Outcomes<TopicOutcome> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.each(validates('createPartitions', 'retryOnQuotaViolation'), options, (limit) =>
      topicAdmin.addPartitions(topics, options, limit),
    );
  }

  /**
   * @internal Requests the metadata of a topic as Kafka's clients do, so that a broker with
   * `auto.create.topics.enable` creates the topic. Resolves with the error of the topic, if it has one.
   */
  requestTopic(name: string): Promise<KafkaError | undefined> {
    const { calls, cluster } = partsOf(this);
    return calls.run(applies('requestTopic'), {}, (limit) => requestTopic(cluster, name, limit));
  }

  /** @internal Returns those of the topics to which the brokers would not let this user write. */
  unwritableTopics(names: readonly string[]): Promise<string[]> {
    const { calls, cluster } = partsOf(this);
    return calls.run(reads('unwritableTopics'), {}, (limit) => unwritableTopics(cluster, names, limit));
  }

  /** Lists topics, sorted by name. Internal topics are included only with `includeInternal`. */
  listTopics(options: AdminCallOptions & { readonly includeInternal?: boolean } = {}): Promise<TopicListing[]> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.run(reads('listTopics', 'includeInternal'), options, (limit) => topicAdmin.list(options, limit));
  }

  /**
   * Describes topics in the order of `names`. A topic that does not exist has an `error`. Without `names`,
   * describes all topics, including internal topics, sorted by name.
   */
  describeTopics(
    names?: readonly string[],
    options: AdminCallOptions = {},
  ): OutcomesWithErrors<TopicDescription | { readonly name: string; readonly error: KafkaError }> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.each(reads('describeTopics'), options, (limit) => topicAdmin.describe(names, limit));
  }

  /** Looks up one offset for each query, in the order of the queries. */
  listOffsets(
    queries: readonly (TopicPartition & { readonly spec: OffsetSpec })[],
    options: AdminCallOptions & { readonly isolationLevel?: 'read_uncommitted' | 'read_committed' } = {},
  ): Promise<ListedOffset[]> {
    const { calls, topicAdmin } = partsOf(this);
    return calls.run(reads('listOffsets', 'isolationLevel'), options, (limit) =>
      topicAdmin.listOffsets(queries, options, limit),
    );
  }
}

import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { randomUuid } from '@naru/runtime';
import { toController } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { lookupOffsets } from '../consumer/offset-lookup.ts';
import { type KafkaError, TopicExistsError, UnknownTopicOrPartitionError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions } from '../usage.ts';
import type { AdminCallOptions, CreateTopicsOptions, DeleteTopicsOptions } from './admin-options.ts';
import type {
  ListedOffset,
  NewPartitions,
  NewTopic,
  OffsetSpec,
  TopicDescription,
  TopicListing,
  TopicOutcome,
} from './admin-results.ts';
import { checkNames, checkNewPartitions, checkNewTopics } from './admin-usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { controllerMoved, describeTopic, toOutcome, toTimestamp, toWireTopic, withoutError } from './conversions.ts';

/** Admin calls for topics and their offsets. Changes are sent to the controller. */
export class TopicAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async create(topics: readonly NewTopic[], options: CreateTopicsOptions, limit: TimeLimit): Promise<TopicOutcome[]> {
    checkNewTopics(topics);
    const request = {
      topics: topics.map((topic) => toWireTopic(topic, this.#newId())),
      timeoutMs: limit.timeoutMs(),
      validateOnly: options.validateOnly ?? false,
    };
    const check = (response: broker.CreateTopicsResponse): KafkaError | undefined => controllerMoved(response.topics);
    const response = await this.#cluster.calls.send(toController, brokerMethods.createTopics, request, {
      deadlineMs: limit.deadlineMs(),
      check,
    });
    const outcomes = response.topics.map(toOutcome);
    return options.ifNotExists ? outcomes.map((outcome) => withoutError(outcome, TopicExistsError)) : outcomes;
  }

  async delete(names: readonly string[], options: DeleteTopicsOptions, limit: TimeLimit): Promise<TopicOutcome[]> {
    checkNames("deleteTopics(['orders'])", names);
    const request = { names: [...names], timeoutMs: limit.timeoutMs(), requestId: this.#newId() };
    const check = (response: broker.DeleteTopicsResponse): KafkaError | undefined => controllerMoved(response.topics);
    const response = await this.#cluster.calls.send(toController, brokerMethods.deleteTopics, request, {
      deadlineMs: limit.deadlineMs(),
      check,
    });
    const outcomes = response.topics.map(toOutcome);
    if (!options.ifExists) return outcomes;
    return outcomes.map((outcome) => withoutError(outcome, UnknownTopicOrPartitionError));
  }

  async addPartitions(
    topics: readonly NewPartitions[],
    options: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<TopicOutcome[]> {
    checkNewPartitions(topics);
    const request = {
      topics: topics.map(({ topic, count, assignments }) => ({
        name: topic,
        count,
        assignments: (assignments ?? []).map((brokerIds) => ({ brokerIds: [...brokerIds] })),
      })),
      timeoutMs: limit.timeoutMs(),
      validateOnly: options.validateOnly ?? false,
      requestId: this.#newId(),
    };
    const check = (response: broker.CreatePartitionsResponse): KafkaError | undefined =>
      controllerMoved(response.topics);
    const response = await this.#cluster.calls.send(toController, brokerMethods.createPartitions, request, {
      deadlineMs: limit.deadlineMs(),
      check,
    });
    return response.topics.map(toOutcome);
  }

  async list(options: { readonly includeInternal?: boolean }, limit: TimeLimit): Promise<TopicListing[]> {
    const response = await this.#cluster.metadata.fetchWithRetries({ topics: [], allTopics: true }, limit.deadlineMs());
    return response.topics
      .filter((topic) => topic.errorCode === 0 && (options.includeInternal === true || !topic.internal))
      .map(({ name, topicId, internal }) => ({ name, topicId, internal }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async describe(
    names: readonly string[] | undefined,
    limit: TimeLimit,
  ): Promise<(TopicDescription | { readonly name: string; readonly error: KafkaError })[]> {
    if (names !== undefined) checkNames("describeTopics(['orders'])", names);
    const request = { topics: [...(names ?? [])], allTopics: names === undefined };
    const { topics } = await this.#cluster.metadata.fetchWithRetries(request, limit.deadlineMs());
    const byName = new Map(topics.map((topic) => [topic.name, topic]));
    return (names ?? [...byName.keys()].sort()).map((name) => {
      const topic = byName.get(name);
      const code = topic?.errorCode ?? errorCodes.UNKNOWN_TOPIC_OR_PARTITION;
      if (code === errorCodes.UNKNOWN_TOPIC_OR_PARTITION || topic === undefined) {
        return { name, error: new UnknownTopicOrPartitionError(`topic ${name} does not exist`, { topic: name }) };
      }
      if (code !== errorCodes.NONE) return { name, error: errorFromCode(code, '', { topic: name }) };
      return describeTopic(topic);
    });
  }

  async listOffsets(
    queries: readonly (TopicPartition & { readonly spec: OffsetSpec })[],
    options: AdminCallOptions & { readonly isolationLevel?: string },
    limit: TimeLimit,
  ): Promise<ListedOffset[]> {
    checkPartitions('listOffsets', queries, ", spec: 'latest'");
    const asked = queries.map(({ topic, partition, spec }) => ({ topic, partition, timestamp: toTimestamp(spec) }));
    const found = await lookupOffsets(this.#cluster, asked, {
      isolationLevel: options.isolationLevel === 'read_committed' ? 1 : 0,
      deadlineMs: limit.deadlineMs(),
      signal: options.signal,
    });
    return found.map((result) => ({ ...result, offset: result.offset < 0 ? undefined : BigInt(result.offset) }));
  }

  /** Returns an id for the request, by which the broker recognizes a retry. */
  #newId(): string {
    // Kafka's tools would parse a name with a leading dash as an option.
    for (;;) {
      const id = randomUuid(this.#cluster.runtime.random);
      if (!id.startsWith('-')) return id;
    }
  }
}

import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, type UnaryMethod } from '@naru/rpc';
import { randomUuid, sleep } from '@naru/runtime';
import { toController, withCause } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { lookupOffsets } from '../consumer/offset-lookup.ts';
import {
  type KafkaError,
  ThrottlingQuotaExceededError,
  TopicExistsError,
  UnknownTopicOrPartitionError,
} from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions, mustBe } from '../usage.ts';
import type {
  AdminCallOptions,
  CreateTopicsOptions,
  DeleteTopicsOptions,
  TopicChangeOptions,
} from './admin-options.ts';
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
    const validateOnly = options.validateOnly ?? false;
    const wanted = topics.map((topic) => toWireTopic(topic, this.#newId()));
    const outcomes = await this.#change(brokerMethods.createTopics, wanted, options, limit, (open) => {
      return { topics: open, timeoutMs: limit.timeoutMs(), validateOnly };
    });
    return options.ifNotExists ? outcomes.map((outcome) => withoutError(outcome, TopicExistsError)) : outcomes;
  }

  async delete(names: readonly string[], options: DeleteTopicsOptions, limit: TimeLimit): Promise<TopicOutcome[]> {
    checkNames("deleteTopics(['orders'])", names);
    const wanted = names.map((name) => ({ name }));
    const outcomes = await this.#change(brokerMethods.deleteTopics, wanted, options, limit, (open) => {
      return { names: open.map(({ name }) => name), timeoutMs: limit.timeoutMs(), requestId: this.#newId() };
    });
    if (!options.ifExists) return outcomes;
    return outcomes.map((outcome) => withoutError(outcome, UnknownTopicOrPartitionError));
  }

  async addPartitions(
    topics: readonly NewPartitions[],
    options: TopicChangeOptions,
    limit: TimeLimit,
  ): Promise<TopicOutcome[]> {
    checkNewPartitions(topics);
    const validateOnly = options.validateOnly ?? false;
    const wanted = topics.map(({ topic, count, assignments }) => ({
      name: topic,
      count,
      assignments: (assignments ?? []).map((brokerIds) => ({ brokerIds: [...brokerIds] })),
    }));
    return this.#change(brokerMethods.createPartitions, wanted, options, limit, (open) => {
      return { topics: open, timeoutMs: limit.timeoutMs(), validateOnly, requestId: this.#newId() };
    });
  }

  /** Sends a change to the controller, and retries the topics that the controller has throttled (KIP-599). */
  async #change<Topic extends { readonly name: string }, Request>(
    method: UnaryMethod<Request, { topics: broker.TopicResult[] }>,
    topics: readonly Topic[],
    { retryOnQuotaViolation = true, signal }: TopicChangeOptions,
    limit: TimeLimit,
    requestOf: (topics: Topic[]) => Request,
  ): Promise<TopicOutcome[]> {
    const cluster = this.#cluster;
    const deadlineMs = limit.deadlineMs();
    const send = async (open: Topic[]): Promise<TopicOutcome[]> => {
      const response = await cluster.calls.send(toController, method, requestOf(open), {
        deadlineMs,
        check: ({ topics: results }) => controllerMoved(results),
      });
      return response.topics.map(toOutcome);
    };
    let outcomes = await send([...topics]);
    for (let attempt = 1; retryOnQuotaViolation; attempt++) {
      const throttled = outcomes.filter(({ error }) => error instanceof ThrottlingQuotaExceededError);
      const pauseMs = throttled.length === 0 ? 0 : cluster.retryPauseMs(attempt);
      // The second pause leaves time for the response.
      if (throttled.length === 0 || cluster.nowMs() + 2 * pauseMs >= deadlineMs) break;
      await sleep(cluster.runtime.timers, pauseMs, cluster.closing);
      signal?.throwIfAborted();
      const names = new Set(throttled.map(({ name }) => name));
      const next = await send(topics.filter(({ name }) => names.has(name))).catch((error: KafkaError) =>
        // The outcomes of the other topics must still be returned.
        throttled.map((outcome) => ({ ...outcome, error: withCause(error, outcome.error) })),
      );
      const byName = new Map(next.map((outcome) => [outcome.name, outcome]));
      outcomes = outcomes.map((outcome) => byName.get(outcome.name) ?? outcome);
    }
    return outcomes;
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
    mustBe(
      ['read_committed', 'read_uncommitted', undefined].includes(options.isolationLevel),
      `listOffsets ignores the isolationLevel ${options.isolationLevel}; write 'read_committed' or 'read_uncommitted'`,
    );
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

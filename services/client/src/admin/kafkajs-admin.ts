import { groupBy } from '@naru/runtime';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkTopic, isCount, isListOf, isObject, isText, mustBe } from '../usage.ts';
import type { AdminCallOptions } from './admin-options.ts';
import type {
  ListedOffset,
  OffsetSpec,
  PartitionAt,
  PartitionRange,
  TopicDescription,
  TopicOffsets,
} from './admin-results.ts';
import type { GroupOffset, GroupOffsetChange, GroupOffsetOutcome } from './group-results.ts';
import type { Outcomes, OutcomesWithErrors } from './outcomes.ts';

/** The calls of `Admin` on which the KafkaJS calls are based. */
export interface BasicCalls {
  describeTopics(
    names: readonly string[] | undefined,
    options: AdminCallOptions,
  ): OutcomesWithErrors<TopicDescription | { readonly error: KafkaError }>;
  listOffsets(
    queries: readonly (TopicPartition & { readonly spec: OffsetSpec })[],
    options: AdminCallOptions,
  ): Promise<ListedOffset[]>;
  listGroupOffsets(
    groupId: string,
    options: AdminCallOptions & { readonly partitions?: readonly TopicPartition[] | undefined },
  ): Promise<GroupOffset[]>;
  alterGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome>;
}

/** Implements the calls of KafkaJS's admin client that have no direct equivalent in Java's. */
export class KafkaJsAdmin {
  readonly #admin: BasicCalls;

  constructor(admin: BasicCalls) {
    this.#admin = admin;
  }

  async fetchTopicMetadata(
    request: { readonly topics?: readonly string[] | undefined },
    options: AdminCallOptions,
  ): Promise<{ readonly topics: readonly TopicDescription[] }> {
    const { topics } = request;
    const isValid = isObject(request) && (topics === undefined || isListOf(isText, topics));
    mustBe(isValid, "fetchTopicMetadata takes { topics }: fetchTopicMetadata({ topics: ['orders'] })");
    if (topics === undefined) {
      const all = await this.#admin.describeTopics(undefined, options).settled();
      return { topics: all.flatMap((topic) => ('error' in topic || topic.internal ? [] : topic)) };
    }
    const described = topics.length === 0 ? [] : await this.#admin.describeTopics(topics, options);
    return { topics: described.map(foundOrThrow) };
  }

  async fetchTopicOffsets(topic: string, options: AdminCallOptions): Promise<PartitionRange[]> {
    checkTopic('fetchTopicOffsets', topic);
    const partitions = await this.#partitionsOf([topic], options);
    const [ends, beginnings] = await Promise.all([
      this.#at(partitions, 'latest', options),
      this.#at(partitions, 'earliest', options),
    ]);
    return ends.map(({ partition, offset }, i) => {
      const high = offset ?? 0n;
      return { partition, offset: high, high, low: beginnings[i]?.offset ?? 0n };
    });
  }

  async fetchTopicOffsetsByTimestamp(
    topic: string,
    timestamp: number,
    options: AdminCallOptions,
  ): Promise<PartitionAt[]> {
    checkTopic('fetchTopicOffsetsByTimestamp', topic);
    mustBe(Number.isSafeInteger(timestamp), `${timestamp} is not a time in milliseconds`);
    const found = await this.#at(await this.#partitionsOf([topic], options), { timestamp }, options);
    const older = found.filter(({ offset }) => offset === undefined);
    const ends = new Map(
      (await this.#at(older, 'latest', options)).map(({ partition, offset }) => [partition, offset]),
    );
    return found.map(({ partition, offset }) => ({ partition, offset: offset ?? ends.get(partition) ?? 0n }));
  }

  async fetchOffsets(
    request: { readonly groupId: string; readonly topics?: readonly string[] | undefined },
    options: AdminCallOptions,
  ): Promise<TopicOffsets[]> {
    const { groupId, topics } = Object(request) as typeof request;
    const isValid = isText(groupId) && (topics === undefined || isListOf(isText, topics));
    mustBe(isValid, "fetchOffsets takes { groupId, topics }: fetchOffsets({ groupId: 'billing', topics: ['orders'] })");
    const partitions = topics === undefined ? undefined : await this.#partitionsOf(topics, options);
    const listed = await this.#admin.listGroupOffsets(groupId, { ...options, partitions });
    const byTopic = groupBy(listed, ({ topic }) => topic);
    return [...byTopic].map(([topic, offsets]) => ({
      topic,
      partitions: offsets.map(({ partition, offset, metadata }) => ({ partition, offset: offset ?? -1n, metadata })),
    }));
  }

  async setOffsets(
    request: {
      readonly groupId: string;
      readonly topic: string;
      readonly partitions: readonly { readonly partition: number; readonly offset: bigint | number | string }[];
    },
    options: AdminCallOptions,
  ): Promise<void> {
    const form = "setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: 5n }] })";
    const isOffset = (one: unknown): boolean =>
      isObject(one) && isCount(one.partition) && /^\d+$/.test(`${one.offset}`);
    mustBe(
      isOfGroupAndTopic(request) && isListOf(isOffset, request.partitions),
      `setOffsets is called like this: ${form}`,
    );
    const { groupId, topic, partitions } = request;
    const changes = partitions.map(({ partition, offset }) => ({ topic, partition, offset: BigInt(offset) }));
    await this.#admin.alterGroupOffsets(groupId, changes, options).orThrow();
  }

  async resetOffsets(
    request: { readonly groupId: string; readonly topic: string; readonly earliest?: boolean | undefined },
    options: AdminCallOptions,
  ): Promise<void> {
    const form = "resetOffsets({ groupId: 'billing', topic: 'orders', earliest: true })";
    mustBe(isOfGroupAndTopic(request), `resetOffsets is called like this: ${form}`);
    const { groupId, topic, earliest = false } = request;
    const found = await this.#at(await this.#partitionsOf([topic], options), earliest ? 'earliest' : 'latest', options);
    const partitions = found.map(({ partition, offset }) => ({ partition, offset: offset ?? 0n }));
    await this.setOffsets({ groupId, topic, partitions }, options);
  }

  async #partitionsOf(topics: readonly string[], options: AdminCallOptions): Promise<TopicPartition[]> {
    const described = (await this.#admin.describeTopics(topics, options)).map(foundOrThrow);
    return described.flatMap(({ name, partitions }) => partitions.map(({ partition }) => ({ topic: name, partition })));
  }

  #at(partitions: readonly TopicPartition[], spec: OffsetSpec, options: AdminCallOptions): Promise<ListedOffset[]> {
    return this.#admin.listOffsets(
      partitions.map(({ topic, partition }) => ({ topic, partition, spec })),
      options,
    );
  }
}

function foundOrThrow(topic: TopicDescription | { readonly error: KafkaError }): TopicDescription {
  if ('error' in topic) throw topic.error;
  return topic;
}

function isOfGroupAndTopic(request: unknown): boolean {
  return isObject(request) && isText(request.groupId) && isText(request.topic);
}

import { apis, errorCodes, type KafkaErrorName, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { topicError } from '../../admin/admin-dependencies.ts';
import { createPartitionsRule } from '../../admin/create-partitions.ts';
import { createTopicsRule } from '../../admin/create-topics.ts';
import { deleteTopicsRule } from '../../admin/delete-topics.ts';
import { Access } from '../../authorization/access.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull, wireTopicId } from '../wire-values.ts';

const costBytes = 65_536;

/** CreateTopics 0–7. */
export function createTopicsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 7],
    costBytes,
    needs: createTopicsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.createTopics, options, async (request, version, caller) => {
    const invalid = new Map(request.topics.map((topic, i) => [i, newTopicError(topic)] as const));
    const accepted = request.topics.filter((_, i) => invalid.get(i) === undefined);
    const created = await deps.calls.createTopics(
      {
        topics: accepted.map(newTopic),
        timeoutMs: request.timeoutMs,
        validateOnly: request.validateOnly,
      },
      caller,
      version >= 6,
    );
    let next = 0;
    const results = request.topics.map((_, i) => invalid.get(i) ?? (created.topics[next++] as broker.TopicResult));
    return {
      topics: await deps.scheduler.map(results, (result) => createdTopic(deps, result, request.validateOnly, caller)),
    };
  });
}

/** For a client that may create a topic, but not describe its settings. */
const hiddenConfig = {
  topicConfigErrorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED,
  numPartitions: -1,
  replicationFactor: -1,
};

type NewTopic = RequestOf<typeof apis.createTopics>['topics'][number];

function newTopicError({ name, assignments, configs }: NewTopic): broker.TopicResult | undefined {
  const refuse = (error: KafkaErrorName, message: string) => topicError(name, error, message);
  const partitions = new Set(assignments.map(({ partitionIndex }) => partitionIndex));
  const isDense = assignments.every((_, partition) => partitions.has(partition));
  if (!isDense || partitions.size !== assignments.length) {
    return refuse('INVALID_REPLICA_ASSIGNMENT', 'Assigned partitions must be numbered from 0 without gaps.');
  }
  const valueless = configs.find(({ value }) => value === null);
  if (valueless !== undefined) return refuse('INVALID_CONFIG', `The value of '${valueless.name}' is null.`);
  return undefined;
}

function newTopic({ name, numPartitions, replicationFactor, assignments, configs }: NewTopic): broker.NewTopic {
  const sorted = [...assignments].sort((a, b) => a.partitionIndex - b.partitionIndex);
  return {
    name,
    topicId: '',
    numPartitions,
    replicationFactor,
    assignments: sorted.map(({ brokerIds }) => ({ brokerIds: [...brokerIds] })),
    configs: Object.fromEntries(configs.map(({ name: key, value }) => [key, value ?? ''])),
  };
}

async function createdTopic(
  deps: KafkaDependencies,
  result: broker.TopicResult,
  validateOnly: boolean,
  caller: KafkaCaller,
): Promise<ResponseOf<typeof apis.createTopics>['topics'][number]> {
  const { name, errorCode, errorMessage, numPartitions, replicationFactor, topicId } = result;
  const isThere = errorCode === errorCodes.NONE && !validateOnly;
  const resources = isThere ? [{ type: 'topic', name }] : [];
  const [described] = (await deps.calls.describeConfigs({ resources }, caller)).results;
  const isHidden = described?.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED;
  return {
    name,
    topicId: wireTopicId(isThere ? topicId : ''),
    errorCode,
    errorMessage: orNull(errorMessage),
    ...(isHidden ? hiddenConfig : { numPartitions, replicationFactor }),
    configs: isHidden
      ? null
      : (described?.entries ?? []).map((entry) => ({
          name: entry.name,
          value: orNull(entry.value),
          readOnly: entry.readOnly,
          configSource: entry.source,
          isSensitive: entry.sensitive,
        })),
  };
}

/** DeleteTopics 0–6, by name or id. */
export function deleteTopicsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 6],
    costBytes,
    needs: deleteTopicsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.deleteTopics, options, async ({ topics, topicNames, timeoutMs }, version, caller) => {
    const { image } = deps.admin.publisher;
    const requested =
      version >= 6
        ? topics.map(({ name, topicId }) => ({ name: name ?? image.topicNames.get(topicId), topicId }))
        : topicNames.map((name) => ({ name, topicId: '' }));
    const names = requested.flatMap(({ name }) => name ?? []);
    const access = new Access(deps.authorizer, caller);
    const deleted = await deps.calls.deleteTopics({ names, timeoutMs }, caller, version >= 5);
    const results = new Map(deleted.topics.map((result) => [result.name, result]));
    return {
      topics: requested.map(({ name, topicId }) => {
        const result = name === undefined ? undefined : results.get(name);
        if (name === undefined || result === undefined) {
          return { name: null, topicId, errorCode: errorCodes.UNKNOWN_TOPIC_ID };
        }
        const { errorCode, errorMessage } = result;
        // A client that knows only the id does not learn the name of a topic that it may not describe.
        const isHidden = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED && topicId !== '' && topicId !== zeroUuid;
        if (isHidden && !access.allows('describe', 'topic', name)) return { name: null, topicId, errorCode };
        return { name, topicId: wireTopicId(result.topicId), errorCode, errorMessage: orNull(errorMessage) };
      }),
    };
  });
}

/** CreatePartitions 0–3. */
export function createPartitionsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 3],
    costBytes,
    needs: createPartitionsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.createPartitions, options, async ({ topics, timeoutMs, validateOnly }, version, caller) => {
    const requested = topics.map(({ name, count, assignments }) => ({
      name,
      count,
      assignments: (assignments ?? []).map(({ brokerIds }) => ({ brokerIds: [...brokerIds] })),
    }));
    const added = await deps.calls.createPartitions(
      { topics: requested, timeoutMs, validateOnly },
      caller,
      version >= 3,
    );
    return {
      results: added.topics.map(({ name, errorCode, errorMessage }) => ({
        name,
        errorCode,
        errorMessage: orNull(errorMessage),
      })),
    };
  });
}

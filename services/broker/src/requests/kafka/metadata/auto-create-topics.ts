import { errorCodes } from '@naru/kafka-protocol';
import { isInternalTopic } from '../../../controller/core/topic-name.ts';
import { offsetsTopic } from '../../../groups/coordinator/offsets-topic.ts';
import { createTopicsApi } from '../../admin/create-topics.ts';
import { Access } from '../../authorization/access.ts';
import type { KafkaCaller } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';

/** Shorter than the request timeouts of clients, which retry. */
const autoCreateTimeoutMs = 5_000;

const brokerDefault = -1;

/**
 * Creates missing topics (`auto.create.topics.enable`) that the client may describe, and returns the topics that it may
 * not create. If creation fails for another reason, the client receives UNKNOWN_TOPIC_OR_PARTITION, and the reason is
 * logged at debug level.
 */
export async function createMissing(
  deps: KafkaDependencies,
  names: readonly string[],
  caller: KafkaCaller,
): Promise<ReadonlySet<string>> {
  const { topics } = deps.admin.publisher.image;
  const access = new Access(deps.authorizer, caller);
  const absent = [...new Set(names)].filter((name) => !topics.has(name) && access.allows('describe', 'topic', name));
  // Looking up a group's coordinator creates this topic, with the settings that it needs.
  if (absent.includes(offsetsTopic)) await deps.groups.lookup.find(offsetsTopic, caller.listener);
  const missing = absent.filter((name) => !isInternalTopic(name));
  if (missing.length === 0) return new Set();
  const request = {
    topics: missing.map((name) => ({
      name,
      topicId: '',
      numPartitions: brokerDefault,
      replicationFactor: brokerDefault,
      assignments: [],
      configs: {},
    })),
    timeoutMs: autoCreateTimeoutMs,
    validateOnly: false,
  };
  const created = await createTopicsApi.call(deps, request, caller);
  for (const { name, errorCode, errorMessage } of created.topics) {
    if (errorCode === errorCodes.NONE) deps.logger.info({ topic: name }, 'created a topic that a client requested');
    else
      deps.logger.debug({ topic: name, errorCode, errorMessage }, 'could not create a topic that a client requested');
  }
  const refused = created.topics.filter(({ errorCode }) => errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED);
  return new Set(refused.map(({ name }) => name));
}

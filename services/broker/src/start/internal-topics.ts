import { absentBrokers } from '../controller/core/absent-brokers.ts';
import { createInternalTopics } from '../requests/admin/create-topics.ts';
import { CoordinatorLookup } from '../state-topics/coordinator-lookup.ts';
import { type InternalTopic, internalTopicError, internalTopicRequest } from '../state-topics/internal-topic.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Control } from './controller.ts';

/** Finds the coordinators that store their state in `topic`. The first lookup creates the topic. */
export function lookUpCoordinators(
  { runtime, logger }: BrokerContext,
  { publisher }: Cluster,
  { forwarder }: Control,
  topic: InternalTopic,
): CoordinatorLookup {
  const { clock, random } = runtime;
  const create = async (): Promise<string | undefined> => {
    const { image } = publisher;
    const away = absentBrokers(image, clock.wallMs());
    const request = internalTopicRequest(topic, image.brokers.size + away.length);
    const created = await createInternalTopics({ publisher, forwarder, clock, random }, request);
    const problem = internalTopicError(created);
    const replicationFactor = created.topics[0]?.replicationFactor ?? -1;
    if (problem === undefined && replicationFactor >= 0 && replicationFactor < topic.replicationFactor) {
      const fields = { topic: topic.name, replicationFactor, wanted: topic.replicationFactor };
      logger.warn(
        fields,
        'created an internal topic with fewer replicas than configured; more are added as brokers join',
      );
    }
    return problem;
  };
  return new CoordinatorLookup({ publisher, topic: topic.name, createTopic: create, logger });
}

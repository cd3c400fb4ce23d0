import { apis, errorCodes } from '@naru/kafka-protocol';
import { toAnyBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TimeLimit } from './call-runner.ts';

/** Sends the only kind of metadata request that may create a topic. Naru's own protocol has no such request. */
export async function requestTopic(cluster: Cluster, name: string, limit: TimeLimit): Promise<KafkaError | undefined> {
  const request = { topics: [{ name }], allowAutoTopicCreation: true };
  const options = { deadlineMs: limit.deadlineMs() };
  const { topics } = await cluster.calls.sendKafka(toAnyBroker, apis.metadata, request, options);
  const code = topics[0]?.errorCode ?? errorCodes.UNKNOWN_TOPIC_OR_PARTITION;
  return code === errorCodes.NONE ? undefined : errorFromCode(code, '', { topic: name });
}

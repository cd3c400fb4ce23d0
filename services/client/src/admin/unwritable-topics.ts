import { apis, errorCodes, noAuthorizedOperations } from '@naru/kafka-protocol';
import { toAnyBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TimeLimit } from './call-runner.ts';

/** The operation Write among the authorized operations of KIP-430. */
const writeBit = 1 << 4;

/** Naru's own protocol does not report authorized operations. */
export async function unwritableTopics(
  cluster: Cluster,
  names: readonly string[],
  limit: TimeLimit,
): Promise<string[]> {
  const request = {
    topics: names.map((name) => ({ name })),
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  };
  const options = { deadlineMs: limit.deadlineMs() };
  const { topics } = await cluster.calls.sendKafka(toAnyBroker, apis.metadata, request, options);
  return topics.flatMap(({ name, errorCode, topicAuthorizedOperations: allowed }) => {
    const isDenied = errorCode === errorCodes.NONE && allowed !== noAuthorizedOperations && (allowed & writeBit) === 0;
    return name !== null && (isDenied || errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) ? [name] : [];
  });
}

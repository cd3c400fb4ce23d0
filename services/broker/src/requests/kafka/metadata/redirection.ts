import { type apis, errorCodes, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { IsolatedError } from '../../response-source.ts';
import { type KafkaCaller, lastResponse } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';

type Request = RequestOf<typeof apis.metadata>;
type Response = ResponseOf<typeof apis.metadata>;

/** The highest versions that KafkaJS knows. */
const kafkaJs = { apiVersions: 2, metadata: 6 } as const;

/**
 * The response of an isolated broker to Metadata. It names only the other brokers, gives each topic a retriable error
 * and closes the connection, so that a client with a single bootstrap server moves on too. A request for all topics
 * has no place for an error, and only closes the connection.
 */
export function redirection(
  deps: KafkaDependencies,
  { clusterId, brokers }: broker.MetadataResponse,
  { topics }: Request,
  version: number,
  caller: KafkaCaller,
): Response {
  const error = new IsolatedError(deps);
  const others = brokers
    .filter(({ id }) => id !== deps.groups.brokerId)
    .map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack: rack || null }));
  const response = { brokers: others, clusterId, controllerId: -1, topics: [], isIsolated: true };
  if (others.length === 0) throw error;
  // KafkaJS discards a response with an error, and stays with its bootstrap server. It uses its first response only to
  // find the brokers, and asks them for the topics that it lacks.
  const isKafkaJs = version === kafkaJs.metadata && caller.handshakeVersion === kafkaJs.apiVersions;
  if (isKafkaJs) return lastResponse(response, error.message);
  const isAll = topics === null || (version === 0 && topics.length === 0);
  if (isAll || topics.some(({ name, topicId }) => name === null || topicId !== zeroUuid)) throw error;
  const errorCode = errorCodes.LEADER_NOT_AVAILABLE;
  const refused = topics.map(({ name }) => ({ errorCode, name, topicId: zeroUuid, partitions: [] }));
  return lastResponse({ ...response, topics: refused }, error.message);
}

import { type apis, errorCodes, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { IsolatedError } from '../../response-source.ts';
import { type KafkaCaller, lastResponse } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';

type Request = RequestOf<typeof apis.metadata>;
type Response = ResponseOf<typeof apis.metadata>;

/** The highest versions that KafkaJS knows. */
const kafkaJs = { apiVersions: 2, metadata: 6 } as const;

/**
 * The response of an isolated broker to Metadata. It names only the other brokers and gives each topic a retriable
 * error, so that a client with a single bootstrap server moves on too. A client that asks again loses its connection.
 * So does a request for all topics, which has no place for an error.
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
  const redirected = { ...response, topics: refused };
  // librdkafka would notice the closed connection before it reads the brokers, and report that all of them are down.
  return caller.handshakeVersion === undefined ? lastResponse(redirected, error.message) : redirected;
}

const librdkafka = /rdkafka|^confluent-kafka/;
const handshakeDelayMs = 2_500;

/**
 * librdkafka repeats an application's Metadata request at the broker to which it has connected first, but tries another
 * bootstrap server each second until then. An isolated broker therefore lets the others win.
 */
export function delayHandshake(deps: KafkaDependencies, softwareName: string): Promise<void> | undefined {
  if (!librdkafka.test(softwareName) || !deps.leaders.mayMissElections) return undefined;
  return Promise.resolve(deps.currency.check()).then((currency) =>
    currency === 'isolated' ? sleep(deps.logs.runtime.timers, handshakeDelayMs) : undefined,
  );
}

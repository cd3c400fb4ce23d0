import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { toAnyBroker, toBroker, toController } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { isCount, isText, mustBe } from '../usage.ts';
import type { ClusterDescription, QuorumInfo, QuorumReplicaState } from './admin-results.ts';
import type { TimeLimit } from './call-runner.ts';
import type { ConditionsDescription, ConditionsQuery } from './condition-results.ts';
import { toError } from './conversions.ts';

/** Kafka's protocol identifies the metadata quorum by this topic. */
const quorumTopic = '__cluster_metadata';

/** Admin calls for the cluster as a whole. */
export class ClusterAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async describe(limit: TimeLimit): Promise<ClusterDescription> {
    const response = await this.#cluster.metadata.fetchWithRetries(
      { topics: [], allTopics: false },
      limit.deadlineMs(),
    );
    return {
      clusterId: response.clusterId,
      controller: response.controllerId < 0 ? undefined : response.controllerId,
      brokers: response.brokers
        .map(({ id, host, port, rack, hostId }) => ({
          id,
          host,
          port,
          rack: rack || undefined,
          ...(hostId && { hostId }),
        }))
        .sort((a, b) => a.id - b.id),
    };
  }

  async describeWithFenced(limit: TimeLimit): Promise<ClusterDescription> {
    const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true };
    const response = await this.#cluster.calls.sendKafka(toAnyBroker, apis.describeCluster, request, {
      deadlineMs: limit.deadlineMs(),
      versions: { min: 2, feature: "the option 'includeFencedBrokers'" },
      check: ({ errorCode, errorMessage }) => toError(errorCode, errorMessage ?? ''),
    });
    return {
      clusterId: response.clusterId,
      controller: response.controllerId < 0 ? undefined : response.controllerId,
      brokers: response.brokers
        .map(({ brokerId, host, port, rack, isFenced }) => ({
          id: brokerId,
          host,
          port,
          rack: rack ?? undefined,
          isFenced,
        }))
        .sort((a, b) => a.id - b.id),
    };
  }

  async describeConditions(query: ConditionsQuery, limit: TimeLimit): Promise<ConditionsDescription> {
    const at = query?.broker;
    mustBe(
      typeof at === 'number' ? isCount(at) : isText(at?.host) && isCount(at.port),
      'describeConditions takes the id or the address of a broker: describeConditions({ broker: 1 })',
    );
    const { nodes, timeMs, timeZoneData } = await this.#cluster.calls.send(
      typeof at === 'number' ? toBroker(at) : () => ({ id: -1, rack: undefined, ...at }),
      brokerMethods.describeConditions,
      { movesOnly: query.movesOnly === true },
      { deadlineMs: limit.deadlineMs(), check: ({ errorCode, errorMessage }) => toError(errorCode, errorMessage) },
    );
    return { nodes, timeMs, timeZoneData };
  }

  async unregisterBroker(brokerId: number, limit: TimeLimit): Promise<void> {
    mustBe(isCount(brokerId), 'unregisterBroker takes the id of a broker, which is a number: unregisterBroker(3)');
    const request = { brokerId, timeoutMs: limit.timeoutMs() };
    const check = ({ errorCode, errorMessage }: broker.UnregisterBrokerResponse): KafkaError | undefined => {
      const error = toError(errorCode, errorMessage);
      return error?.retriable ? error : undefined;
    };
    const response = await this.#cluster.calls.send(toController, brokerMethods.unregisterBroker, request, {
      deadlineMs: limit.deadlineMs(),
      check,
    });
    const error = toError(response.errorCode, response.errorMessage);
    if (error !== undefined) throw error;
  }

  async describeQuorum(limit: TimeLimit): Promise<QuorumInfo> {
    const request = { topics: [{ topicName: quorumTopic, partitions: [{ partitionIndex: 0 }] }] };
    const { topics, nodes } = await this.#cluster.calls.sendKafka(toAnyBroker, apis.describeQuorum, request, {
      deadlineMs: limit.deadlineMs(),
      check: (response) => {
        const result = response.errorCode === errorCodes.NONE ? response.topics[0]?.partitions[0] : response;
        return toError(result?.errorCode ?? errorCodes.NONE, result?.errorMessage ?? '');
      },
    });
    const quorum = topics[0]?.partitions[0];
    if (quorum === undefined) throw errorFromCode(errorCodes.UNKNOWN_SERVER_ERROR, 'the response contains no quorum');
    return {
      leaderId: quorum.leaderId,
      leaderEpoch: quorum.leaderEpoch,
      highWatermark: BigInt(quorum.highWatermark),
      voters: quorum.currentVoters.map(toReplicaState),
      observers: quorum.observers.map(toReplicaState),
      nodes: nodes.map(({ nodeId, listeners }) => ({ nodeId, endpoints: listeners })),
    };
  }
}

/** Returns the ids of the live brokers in ascending order, from fresh metadata. */
export async function liveBrokerIds(cluster: Cluster, limit: TimeLimit): Promise<number[]> {
  const { brokers } = await cluster.metadata.fetchWithRetries({ topics: [], allTopics: false }, limit.deadlineMs());
  return brokers.map(({ id }) => id).sort((a, b) => a - b);
}

type WireQuorum = Decoded<typeof apis.describeQuorum.response.fields>;
type WireReplica = WireQuorum['topics'][number]['partitions'][number]['observers'][number];

function toReplicaState(replica: WireReplica): QuorumReplicaState {
  const known = (timeMs: number): number | undefined => (timeMs < 0 ? undefined : timeMs);
  return {
    replicaId: replica.replicaId,
    logEndOffset: replica.logEndOffset < 0 ? undefined : BigInt(replica.logEndOffset),
    lastFetchTimestamp: known(replica.lastFetchTimestamp),
    lastCaughtUpTimestamp: known(replica.lastCaughtUpTimestamp),
  };
}

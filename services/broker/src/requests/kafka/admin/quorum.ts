import { apis, errorCodes, type KafkaErrorName, type ResponseOf } from '@naru/kafka-protocol';
import type { coordinator } from '@naru/rpc';
import { clusterRefusal } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { need } from '../../authorization/required-acls.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { CoordinatorAccess, KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

/** Tools request the log of Kafka's own quorum. The coordinators' log is described under that name. */
const quorumTopic = '__cluster_metadata';
/** The name that tools show for the coordinators' listener. */
const listenerName = 'COORDINATOR';
const describeCluster = [need('describe', 'cluster')];

type Quorum = ResponseOf<typeof apis.describeQuorum>;
type QuorumPartition = Quorum['topics'][number]['partitions'][number];
type QuorumReplica = QuorumPartition['currentVoters'][number];
type Status = coordinator.StatusResponse;

/** What the coordinators and brokers reported, and when. */
interface Survey {
  readonly statuses: readonly Status[];
  readonly brokers: ReadonlyMap<number, number | undefined>;
  readonly nowMs: number;
}

/**
 * DescribeQuorum 0–2: describes the coordinators, and the brokers as observers. Nodes do not fetch the log as in
 * Kafka, so the broker asks each of them for its position. The offset and the times of a silent node are -1.
 */
export function describeQuorumApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 2], needs: describeCluster, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.describeQuorum, options, async ({ topics }, _, caller) => {
    const refusal = clusterRefusal(deps, describeCluster, caller);
    if (refusal !== undefined) return { ...errorFields(refusal), topics: [], nodes: [] };
    const isRequested = topics.some(({ topicName }) => topicName === quorumTopic);
    const [statuses, brokers] = isRequested
      ? await Promise.all([statusesOf(deps.coordinators), deps.propagation.positions()])
      : [[], new Map()];
    const leader = statuses.find(({ role }) => role === 'leader');
    return {
      errorCode: errorCodes.NONE,
      topics: topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) => {
          if (topicName !== quorumTopic || partitionIndex !== 0) {
            return refused(partitionIndex, 'UNKNOWN_TOPIC_OR_PARTITION', `Only ${quorumTopic}-0 has a quorum.`);
          }
          if (leader === undefined) {
            return refused(partitionIndex, 'LEADER_NOT_AVAILABLE', 'No coordinator reports that it is the leader.');
          }
          return described(leader, { statuses, brokers, nowMs: deps.admin.clock.wallMs() });
        }),
      })),
      nodes: (leader?.members ?? []).map(({ id, clientAddress }) => ({
        nodeId: id,
        listeners: listenersOf(clientAddress),
      })),
    };
  });
}

/** The status of all coordinators that respond: first the configured coordinators, then any others that they know. */
async function statusesOf({ servers, status }: CoordinatorAccess): Promise<readonly Status[]> {
  const ask = async (addresses: Iterable<string>): Promise<Status[]> => {
    const requested = [...new Set(addresses)].map((address) => status(address).catch(() => undefined));
    return (await Promise.all(requested)).filter((one) => one !== undefined);
  };
  const first = await ask(servers);
  const known = new Set(first.map(({ nodeId }) => nodeId));
  const others = first.flatMap(({ members }) => members).filter(({ id }) => !known.has(id));
  const all = [...first, ...(await ask(others.map(({ clientAddress }) => clientAddress)))];
  // Two nodes may briefly both consider themselves the leader. The node with the higher term is the real leader.
  return all.sort((a, b) => b.term - a.term);
}

function described(leader: Status, { statuses, brokers, nowMs }: Survey): QuorumPartition {
  const highWatermark = endOf(leader);
  const replica = (replicaId: number, logEndOffset: number, isFollowing: boolean): QuorumReplica => ({
    replicaId,
    logEndOffset,
    lastFetchTimestamp: isFollowing ? nowMs : -1,
    lastCaughtUpTimestamp: isFollowing && logEndOffset >= highWatermark ? nowMs : -1,
  });
  const replicaOf = ({ id }: coordinator.Member): QuorumReplica => {
    const found = statuses.find(({ nodeId }) => nodeId === id);
    if (found === undefined) return replica(id, -1, false);
    return replica(
      id,
      endOf(found),
      found === leader || (found.term === leader.term && found.leaderId === leader.nodeId),
    );
  };
  // Brokers receive only the entries that change the metadata, so a broker with the latest change lacks nothing.
  const latest = Math.max(...[...brokers.values()].map((zxid) => zxid ?? 0));
  const ofBrokers = [...brokers].map(([id, zxid]) => {
    if (zxid === undefined) return replica(id, -1, false);
    return replica(id, zxid === latest ? highWatermark : Math.min(zxid + 1, highWatermark), true);
  });
  return {
    partitionIndex: 0,
    errorCode: errorCodes.NONE,
    leaderId: leader.nodeId,
    leaderEpoch: leader.term,
    highWatermark,
    currentVoters: leader.members.filter(({ voter }) => voter).map(replicaOf),
    observers: [...leader.members.filter(({ voter }) => !voter).map(replicaOf), ...ofBrokers],
  };
}

/** The offset after the last entry that the node knows to be committed. */
function endOf({ commitIndex }: Status): number {
  return commitIndex + 1;
}

function refused(partitionIndex: number, error: KafkaErrorName, errorMessage: string): QuorumPartition {
  const nothing = { leaderId: -1, leaderEpoch: -1, highWatermark: -1, currentVoters: [], observers: [] };
  return { partitionIndex, errorCode: errorCodes[error], errorMessage, ...nothing };
}

function listenersOf(address: string): { readonly name: string; readonly host: string; readonly port: number }[] {
  const at = address.lastIndexOf(':');
  return [{ name: listenerName, host: address.slice(0, at), port: Number(address.slice(at + 1)) }];
}

import type { RequestOf, ResponseOf } from '@naru/kafka-protocol';
import { type apis, errorCodes } from '@naru/kafka-protocol';
import type { coordinator } from '@naru/rpc';
import { expect, test } from 'vitest';
import { everythingAllowed } from '../../../security/authorizer.ts';
import type { KafkaCall } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { describeQuorumApi } from './quorum.ts';

type Request = RequestOf<typeof apis.describeQuorum>;
type Response = ResponseOf<typeof apis.describeQuorum>;

const member = (id: number, voter = true): coordinator.Member => {
  return { id, voter, peerAddress: `c${id}:2888`, clientAddress: `c${id}:2181` };
};
const members = [member(1), member(2), member(3), member(4, false)];

function node(nodeId: number, role: string, term: number, commitIndex: number): coordinator.StatusResponse {
  const rest = { clusterId: '', leaderId: 2, leaderAddress: '', appliedZxid: 0, sessions: 0, znodes: 0, watches: 0 };
  return { ...rest, nodeId, role, term, commitIndex, members, version: '', isChanging: false, isUnconfirmed: false };
}

/** DescribeQuorum of a broker that has only coordinator 1 configured. */
async function quorum(
  nodes: readonly coordinator.StatusResponse[],
  topicName = '__cluster_metadata',
  brokers = new Map(),
) {
  const status = async (address: string): Promise<coordinator.StatusResponse> => {
    const found = nodes.find(({ nodeId }) => address === `c${nodeId}:2181`);
    if (found === undefined) throw new Error('no answer');
    return found;
  };
  const coordinators = { servers: ['c1:2181'], status };
  const others = { propagation: { positions: async () => brokers }, admin: { clock: { wallMs: () => 1_234 } } };
  const api = describeQuorumApi({
    authorizer: everythingAllowed,
    coordinators,
    ...others,
  } as unknown as KafkaDependencies);
  const request: Request = { topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }] };
  const response = await new Promise<Response>((resolve) => {
    const call = { request, version: 2, respond: (respond: { response: Response }) => resolve(respond.response) };
    (api.serve as unknown as (call: KafkaCall<Request, Response>) => void)(call as never);
  });
  return { partition: response.topics[0]?.partitions[0], nodes: response.nodes };
}

test('describes leader, voters and learners, with the log end offset of each node that responds', async () => {
  const all = [node(1, 'follower', 7, 98), node(2, 'leader', 7, 99), node(4, 'learner', 7, 50)];
  const { partition, nodes } = await quorum(all);
  expect(partition).toMatchObject({ errorCode: 0, leaderId: 2, leaderEpoch: 7, highWatermark: 100 });
  expect(partition?.currentVoters.map(({ replicaId, logEndOffset }) => [replicaId, logEndOffset])).toEqual([
    [1, 99],
    [2, 100],
    [3, -1],
  ]);
  expect(partition?.observers).toMatchObject([{ replicaId: 4, logEndOffset: 51 }]);
  expect(nodes?.[0]).toEqual({ nodeId: 1, listeners: [{ name: 'COORDINATOR', host: 'c1', port: 2181 }] });
});

test('a node has a fetch time if it follows the leader, and brokers are observers', async () => {
  const all = [node(1, 'follower', 7, 98), node(2, 'leader', 7, 99), node(3, 'candidate', 6, 99)];
  const { partition } = await quorum(
    all,
    undefined,
    new Map([
      [11, 90],
      [12, 80],
      [13, undefined],
    ]),
  );
  const rows = [...(partition?.currentVoters ?? []), ...(partition?.observers ?? [])];
  expect(
    rows.map((one) => [one.replicaId, one.logEndOffset, one.lastFetchTimestamp, one.lastCaughtUpTimestamp]),
  ).toEqual([
    [1, 99, 1_234, -1],
    [2, 100, 1_234, 1_234],
    [3, 100, -1, -1],
    [4, -1, -1, -1],
    [11, 100, 1_234, 1_234],
    [12, 81, 1_234, -1],
    [13, -1, -1, -1],
  ]);
});

test('of two nodes that consider themselves leader, the one with the higher term is', async () => {
  expect((await quorum([node(1, 'leader', 7, 1), node(2, 'leader', 8, 1)])).partition?.leaderId).toBe(2);
});

test('without a leader the error can be retried; other topics have no quorum', async () => {
  expect((await quorum([node(1, 'candidate', 7, 1)])).partition?.errorCode).toBe(errorCodes.LEADER_NOT_AVAILABLE);
  expect((await quorum([], 'events')).partition?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION);
});

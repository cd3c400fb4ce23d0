import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, groupMethods, rebalancerMethods, transactionMethods, unary } from '@naru/rpc';
import { expect, test, vi } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { partsOf } from './admin-parts.ts';

const partitions = Array.from({ length: 30 }, (_, partition) => ({ topic: 't', partition }));

/** Three brokers. The transactional id `N` is coordinated by broker `N % 3 + 1`, like the partition of that number. */
async function setUp() {
  const requests: string[] = [];
  const cluster: ScriptedCluster = await ScriptedCluster.start(3, 1, (brokerId) => {
    const resultsOf = <Item extends TopicPartition>(name: string, asked: readonly Item[]) => {
      requests.push(name);
      return asked.map((one) => {
        const isLeader = cluster.log(one.topic, one.partition).leaderId === brokerId;
        return { ...one, errorCode: isLeader ? 0 : errorCodes.NOT_LEADER_OR_FOLLOWER, errorMessage: '' };
      });
    };
    const described = {
      state: 'Empty',
      timeoutMs: 1,
      startedMs: -1,
      lastStartedMs: -1,
      topics: [],
      producer: undefined,
    };
    return [
      unary(brokerMethods.deleteRecords, (request) => ({
        partitions: resultsOf('delete', request.partitions).map((one) => ({ ...one, lowWatermark: one.beforeOffset })),
      })),
      unary(brokerMethods.describeProducers, (request) => ({
        partitions: resultsOf('producers', request.partitions).map((one) => ({ ...one, producers: [] })),
      })),
      unary(groupMethods.findCoordinator, ({ keys }) => {
        requests.push('find');
        const coordinators = keys.map((key) => {
          const nodeId = (Number(key) % 3 || 0) + 1;
          const errorCode = errorCodes[key as keyof typeof errorCodes] ?? 0;
          return { key, nodeId, host: `b${nodeId}`, port: 9092, errorCode, errorMessage: '' };
        });
        return { coordinators };
      }),
      unary(transactionMethods.describeTransactions, ({ transactionalIds: ids }) => {
        requests.push('transactions');
        return {
          transactions: ids.map((transactionalId) => ({
            transactionalId,
            errorCode: 0,
            errorMessage: '',
            ...described,
          })),
        };
      }),
      unary(rebalancerMethods.describeRebalance, () => {
        const empty = rebalancerMethods.describeRebalance.response.decode(Uint8Array.of());
        const state = requests.push('rebalance') < 3 ? 'running' : 'completed';
        const counts = {
          startedAt: 0,
          throttle: 0,
          movesTotal: 0,
          movesDone: 0,
          movesSkipped: 0,
          bytesTotal: 0,
          bytesDone: 0,
        };
        const lists = { active: [], obstacles: [], drainedBrokers: [], backlogs: [] };
        return { ...empty, status: { id: 'r', description: '', state, ...counts, ...lists } };
      }),
    ];
  });
  cluster.addTopic('t', partitions.length);
  return { cluster, requests, admin: cluster.client({ logger: false }).admin({ defaultApiTimeoutMs: 3_000 }) };
}

test('a call for many partitions sends one request to each leader', async () => {
  const { cluster, requests, admin } = await setUp();
  const deleted = await cluster.run(
    admin.deleteRecords(partitions.map((one) => ({ ...one, beforeOffset: one.partition }))),
  );
  expect(deleted.map(({ lowWatermark }) => Number(lowWatermark))).toEqual(partitions.map(({ partition }) => partition));
  expect(await cluster.run(admin.describeProducers(partitions))).toMatchObject(partitions);
  expect(requests).toEqual([...Array(3).fill('delete'), ...Array(3).fill('producers')]);
});

test('a partition that is unavailable, unknown, repeated or moved has an outcome of its own', async () => {
  const { cluster, admin } = await setUp();
  await cluster.run(admin.describeTopics(['t']));
  Object.assign(cluster.log('t', 0), { leaderId: -1, leaderEpoch: 1 });
  Object.assign(cluster.log('t', 3), { leaderId: 2, leaderEpoch: 1 });
  const targets = [0, 3, 6, 6, 99].map((partition, i) => ({ topic: 't', partition, beforeOffset: i }));
  const outcomes = await cluster.run(admin.deleteRecords(targets).settled());
  expect(outcomes.map(({ error, lowWatermark }) => error?.code ?? lowWatermark)).toEqual([
    ...[errorCodes.LEADER_NOT_AVAILABLE, 1n, 2n, 3n],
    errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  ]);
});

test('look-ups of different times share their requests', async () => {
  const { cluster, admin } = await setUp();
  await cluster.run(admin.describeTopics(['t']));
  const queries = partitions.map((one) => ({ ...one, spec: { timestamp: one.partition } }));
  const { calls } = partsOf(admin).cluster;
  const sent = vi.spyOn(calls, 'sendOnce');
  expect(await cluster.run(admin.listOffsets(queries))).toMatchObject(partitions);
  expect(sent).toHaveBeenCalledTimes(3);
});

test('a call for many transactional ids sends one request to each coordinator', async () => {
  const { cluster, requests, admin } = await setUp();
  await cluster.run(admin.describeCluster());
  const ids = partitions.map(({ partition }) => String(partition));
  const described = await cluster.run(admin.describeTransactions(ids));
  expect(described).toMatchObject(ids.map((id) => ({ transactionalId: id, coordinator: (Number(id) % 3) + 1 })));
  expect(requests).toEqual(['find', ...Array(3).fill('transactions')]);
  const failing = ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'COORDINATOR_NOT_AVAILABLE'] as const;
  const outcomes = await cluster.run(admin.describeTransactions(['1', ...failing]).settled());
  expect(outcomes.map(({ error }) => error?.code)).toEqual([undefined, ...failing.map((name) => errorCodes[name])]);
});

test('the wait for a short rebalance is short', async () => {
  const { cluster, admin } = await setUp();
  const { clock } = cluster.clientNode.runtime;
  const startMs = clock.monotonicMs();
  expect(await cluster.run(admin.rebalancer.wait())).toMatchObject({ state: 'completed' });
  expect(clock.monotonicMs() - startMs).toBeLessThan(200);
});

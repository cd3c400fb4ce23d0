import { brokerMethods, unary } from '@naru/rpc';
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

test('a call to a frozen controller is repeated at its successor, with the same content', async () => {
  const asked: { brokerId: number; topicId: string | undefined }[] = [];
  const cluster = await ScriptedCluster.start(2, 1, (brokerId) => [
    unary(brokerMethods.createTopics, ({ topics: [topic] }) => {
      asked.push({ brokerId, topicId: topic?.topicId });
      if (brokerId === 1) return new Promise<never>(() => {});
      const result = {
        name: 't',
        topicId: 'id',
        errorCode: 0,
        errorMessage: '',
        numPartitions: 1,
        replicationFactor: 1,
      };
      return { topics: [result] };
    }),
  ]);
  cluster.simulation.at(8_000, () => {
    cluster.controllerId = 2;
  });
  const [outcome] = await cluster.run(
    cluster
      .client()
      .admin()
      .createTopics([{ name: 't' }]),
    10_000,
  );
  expect(outcome?.error).toBeUndefined();
  expect(asked.map(({ brokerId }) => brokerId)).toEqual([1, 2]);
  expect(asked[1]?.topicId).toBe(asked[0]?.topicId);
});

test('a slow controller that stays the controller gets the call only once', async () => {
  let asked = 0;
  const cluster = await ScriptedCluster.start(2, 1, () => [
    unary(brokerMethods.deleteTopics, async () => {
      asked += 1;
      await new Promise<void>((resolve) => cluster.simulation.at(cluster.simulation.nowMs + 20_000, resolve));
      return { topics: [] };
    }),
  ]);
  expect(await cluster.run(cluster.client().admin().deleteTopics(['t']), 25_000)).toEqual([]);
  expect(asked).toBe(1);
});

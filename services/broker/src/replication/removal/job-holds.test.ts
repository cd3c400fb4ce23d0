import { expect, test } from 'vitest';
import type { PartitionLog } from '../../log/partition-log.ts';
import { ClusterModel, topicIdOf } from '../../metadata/testing/cluster-model.ts';
import { GateContext } from './gate-context.ts';
import { JobHolds } from './job-holds.ts';

const retentionMs = 7 * 86_400_000;

test('groups without a coordinator count as abandoned after the retention time', async () => {
  const cluster = await ClusterModel.create([1]);
  for (const name of ['t', 'offsets']) await cluster.createTopic(name, [[1]]);
  await cluster.setState('offsets', 0, { leader: -1, leaderEpoch: 1, isr: [], elr: [], controllerEpoch: 1 });
  const [budget, time] = [{ isShort: true }, { ms: 0 }];
  const runtime = { clock: { monotonicMs: () => time.ms } };
  const holds = new JobHolds(
    new GateContext({ brokerId: 1, runtime, image: () => cluster.image, offsetsTopic: 'offsets' } as never),
  );
  const log = { topicId: topicIdOf('t'), partition: 0, config: {}, disk: { budgetAt: () => budget } };
  const endAt = async (ms: number, isShort: boolean): Promise<number> => {
    [time.ms, budget.isShort] = [ms, isShort];
    return (await holds.limit(log as unknown as PartitionLog, 5, { nowMs: ms, retentionMs })).end;
  };
  expect([await endAt(0, true), await endAt(retentionMs, true)]).toEqual([0, 0]);
  expect([await endAt(retentionMs + 1, false), await endAt(retentionMs + 2, true)]).toEqual([0, 5]);
});

import { Client } from '@naru/client';
import { runAtOnce } from '@naru/runtime';
import { expect, test } from 'vitest';
import { lagsOf } from '../../../services/broker/src/observability/history/cluster-history.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

test('a share group is reported while it is at its limit of locks, and while its lag rises', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  const { sim } = cluster;
  await cluster.createTopic('jobs', 1, 1);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime });
  const [admin, producer] = [client.admin(), client.producer()];
  const set = { 'share.partition.max.record.locks': 100 };
  await sim.complete(admin.incrementalAlterConfigs([{ resource: { type: 'group', name: 'g' }, set }]).orThrow());
  const { conditions, history, sampler } = cluster.broker(1).consoleParts;
  const reported = () => conditions.report().map(({ text }) => text);
  const addJobs = async (rounds: number): Promise<void> => {
    for (let i = 0; i < rounds; i++) {
      await sim.complete(producer.sendMany(Array.from({ length: 120 }, () => ({ topic: 'jobs', value: 'x' }))));
      await sim.runFor(9_400);
      // Only a broker with a console collects the history.
      const { positions } = await sim.complete(sampler.sample({ positionsVersion: '' }));
      history.record(cluster.client.runtime.clock.wallMs(), new Map(), runAtOnce(lagsOf(positions ? [positions] : [])));
      await sim.runFor(600);
    }
  };
  const hanging = Promise.withResolvers<void>();
  client.worker({ groupId: 'g', topics: ['jobs'], concurrency: 200 }, () => hanging.promise);
  await addJobs(2);
  expect(reported()).toEqual([]);
  await addJobs(3);
  expect(reported()).toEqual([expect.stringMatching(/jobs-0.*raise share.partition.max.record.locks/)]);
  await addJobs(9);
  expect(reported()).toContain('a share group does not keep up with jobs');
  hanging.resolve();
  await addJobs(1);
  expect(reported()).toEqual([]);
});

test('a share group is reported while its coordinator cannot store its progress', async () => {
  const brokerConfig = { 'offsets.topic.num.partitions': 1, 'min.insync.replicas': 2 };
  const cluster = await SimulatedCluster.start({ seed: 2, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  await cluster.createTopic('jobs', 1, 1);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime });
  await sim.complete(client.producer().send({ topic: 'jobs', value: 'x' }));
  const hanging = Promise.withResolvers<void>();
  const worker = client.worker({ groupId: 'g', topics: ['jobs'] }, () => hanging.promise);
  await sim.runUntil(() => worker.health().runningJobs === 1);
  const leader = cluster.broker(cluster.leaderOf('jobs', 0) as number);
  const reported = () => leader.consoleParts.conditions.report((name) => name === 'share-progress-blocked');
  const others = cluster.brokerIds.filter((id) => id !== leader.id);
  // Without a second replica, the coordinator cannot store the group, and a new one cannot load it.
  const wasCoordinator = cluster.leaderOf('__consumer_offsets', 0) === leader.id;
  const code = wasCoordinator ? 'COORDINATOR_NOT_AVAILABLE' : 'COORDINATOR_LOAD_IN_PROGRESS';
  for (const id of others) cluster.crashBroker(id);
  hanging.resolve();
  await sim.runFor(60_000);
  expect(reported()).toMatchObject([{ text: expect.stringContaining(`jobs-0 (${code})`) }]);
  // The condition must also cover state that could not even be loaded.
  for (const shared of leader.shares.partitions) shared.close(undefined);
  await sim.runFor(20_000);
  expect(reported()).toMatchObject([{ text: expect.stringContaining('jobs-0') }]);
  for (const id of others) await cluster.restartBroker(id);
  await sim.runUntil(() => reported().length === 0, 60_000);
});

import { Client } from '@naru/client';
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
      await sim.runFor(10_000);
      // Only a broker with a console collects the history.
      const { positions } = sampler.sample({ positionsVersion: '' });
      history.record(cluster.client.runtime.clock.wallMs(), new Map(), lagsOf(positions ? [positions] : []));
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

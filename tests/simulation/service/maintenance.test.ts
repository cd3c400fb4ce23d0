// Row 111: maintenance and the restart check succeed, or name the obstacle, while another broker is bad.
import type { HttpRequest } from '@naru/http';
import { expect, test } from 'vitest';
import { DisksStage, topic } from '../storage/disks-stage.ts';

/** Broker 1 leads `pair`, whose only other replica is on broker 2. All brokers have writes to compare. */
async function start() {
  const { cluster, client } = await DisksStage.start({ config: { 'log.dirs': '/a', 'min.insync.replicas': 1 } });
  const { sim } = cluster;
  await sim.complete(
    client
      .admin()
      .createTopics([{ name: 'pair', assignments: [[1, 2]] }])
      .orThrow(),
  );
  const producer = client.producer();
  const write = () => {
    producer.send({ topic, partition: 0, value: 'x' }).catch(() => {});
    cluster.client.runtime.timers.after(100, write);
  };
  write();
  await sim.runFor(2_000);
  const durationOf = async (work: Promise<void>) => -sim.nowMs + (await sim.complete(work.then(() => sim.nowMs)));
  return { cluster, durationOf, maintenance: cluster.broker(1).maintenance };
}

test('a slow broker leads during the maintenance of the only other replica', async () => {
  const { cluster, durationOf, maintenance } = await start();
  const { disk } = cluster.node('b2');
  disk.times = { ...disk.times, sync: { minMs: 300, meanMs: 310 } };
  await cluster.sim.runFor(5_000);
  expect(cluster.isrOf(topic, 0)).not.toContain(2);
  expect(await durationOf(maintenance.begin())).toBeLessThan(2_000);
  expect([maintenance.leaderships, cluster.leaderOf('pair', 0)]).toEqual([[], 2]);
  expect(await durationOf(maintenance.end())).toBeLessThan(2_000);
  expect(cluster.leaderOf('pair', 0)).toBe(1);
});

test('a broker whose disk hangs is named as the obstacle, until it has recovered', async () => {
  const { cluster, durationOf, maintenance } = await start();
  const request = { query: new URLSearchParams(), mayReadNames: () => true } as HttpRequest;
  const check = () => cluster.sim.complete(Promise.resolve(cluster.broker(1).restartCheck.handle(request)));
  const volume = cluster.node('b2').disk.volume('/a');
  volume.hang();
  await cluster.sim.runFor(2_500);
  expect(cluster.isrOf('pair', 0)).toContain(2);
  expect(await check()).toMatchObject({ status: 503, body: expect.stringMatching(/pair-0: .*broker 2 is silent/) });
  await durationOf(maintenance.begin());
  expect(maintenance.leaderships).toMatchObject([{ text: expect.stringContaining('broker 2 is silent') }]);
  volume.heal();
  await cluster.sim.runFor(20_000);
  expect([(await check()).status, maintenance.leaderships]).toEqual([200, []]);
});

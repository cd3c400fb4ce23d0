// Row 111: maintenance and the restart check succeed, or name the obstacle, while another broker is bad.
import type { HttpRequest } from '@naru/http';
import { expect, test } from 'vitest';
import { underReplicated } from '../../../services/broker/src/observability/conditions/placement.ts';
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
  const request = { query: new URLSearchParams(), mayReadNames: () => true } as HttpRequest;
  const check = () => sim.complete(Promise.resolve(cluster.broker(1).restartCheck.handle(request)));
  return { cluster, check, durationOf, maintenance: cluster.broker(1).maintenance };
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
  const { cluster, durationOf, maintenance, check } = await start();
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

test('the restart check counts neither an unreachable broker nor, beside it, one whose disk hangs', async () => {
  const { cluster, check } = await start();
  cluster.node('b2').disk.volume('/a').hang();
  await cluster.sim.runFor(2_500);
  cluster.sim.network.cut('b1', 'b3');
  const { body } = await check();
  expect(body).toMatch(/pair-0: [^"]*broker 2 is silent/);
  expect(body).toContain('waiting for broker 3 to start');
});

test('a slow broker leaves maintenance mode at once, and the conditions say why it is not in sync', async () => {
  const { cluster, durationOf, maintenance } = await start();
  await durationOf(maintenance.begin());
  const { disk } = cluster.node('b1');
  disk.times = { ...disk.times, sync: { minMs: 300, meanMs: 310 } };
  await cluster.sim.runFor(5_000);
  expect(await durationOf(maintenance.end())).toBeLessThan(2_000);
  expect([maintenance.isOn, cluster.leaderOf('pair', 0)]).toEqual([false, 2]);
  expect(underReplicated(cluster.broker(2).publisher.image)).toMatch(/are not in sync; broker 1 is slow$/);
});

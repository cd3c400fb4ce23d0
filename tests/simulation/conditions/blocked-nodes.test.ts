import { openSession } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, SequentialProducer } from '../workload.ts';

const soonMs = 2_000;

/** Texts of the condition `name` on all brokers that report it. */
function textsOf(cluster: SimulatedCluster, name: string): readonly string[] {
  return cluster.brokers
    .flatMap((broker) => broker.conditions)
    .filter((condition) => condition.name === name)
    .map(({ text }) => text);
}

/** Collects the log lines of conditions, also those of brokers that are still starting. */
function listenTo(lines: string[]): (name: string) => Logger {
  return (name) => {
    const keep = ({ condition }: Readonly<Record<string, unknown>>, message: string): void => {
      if (condition !== undefined) lines.push(`${name} ${String(condition)}: ${message}`);
    };
    const logger: Logger = { debug: keep, info: keep, warn: keep, error: keep, child: () => logger };
    return logger;
  };
}

test('log-damaged is reported until the log has been fetched again from an intact leader', async () => {
  const cluster = await SimulatedCluster.start({ seed: 11, brokerConfig: { 'log.memory.bytes': 0 } });
  await cluster.createTopic('t', 1, 2, { 'min.insync.replicas': '2' });
  const leader = await cluster.untilLed('t', 0);
  const producer = new SequentialProducer(cluster, 't', 0);
  producer.start();
  await cluster.sim.runUntil(() => producer.acked.length >= 30);
  await cluster.sim.complete(producer.stop());
  const other = cluster
    .broker(leader)
    .publisher.image.topics.get('t')
    ?.partitions[0]?.replicas.find((id) => id !== leader);
  if (other === undefined) throw new Error('there is one replica only');
  // The ISR is too small, so this replica stays eligible and may become leader when it restarts.
  await cluster.sim.complete(cluster.closeBroker(other));
  cluster.crashBroker(other);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === 1, 20_000);
  const { disk } = cluster.node(`b${leader}`);
  const [file] = [...disk.files()]
    .map(([path]) => path)
    .filter((path) => path.endsWith('t-0/00000000000000000000.log'));
  disk.flipBit(file as string, 8 * 200);
  await cluster.sim.complete(readAll(cluster, 't', 0).catch(() => {}));
  await cluster.sim.runUntil(() => textsOf(cluster, 'log-damaged').length > 0, soonMs);
  expect(textsOf(cluster, 'log-damaged')).toEqual([expect.stringContaining('the log of t-0 is damaged')]);
  await cluster.restartBroker(other);
  await cluster.sim.runUntil(() => textsOf(cluster, 'log-damaged').length === 0, 30_000);
});

test('controller-missing is reported by all brokers until a controller is elected', async () => {
  const cluster = await SimulatedCluster.start({ seed: 12 });
  const servers = cluster.coordinatorIds.map((id) => `c${id}:2181`);
  const stranger = await cluster.sim.complete(openSession(cluster.client.runtime, { servers }));
  const data = (await cluster.sim.complete(stranger.getData('/controller')))?.data;
  const ofNobody = Buffer.from(String(Buffer.from(data ?? [])).replace(/"brokerid":\d+/, '"brokerid":99'));
  await cluster.sim.complete(
    stranger.write([
      { kind: 'delete', path: '/controller' },
      { kind: 'create', path: '/controller', data: ofNobody, ephemeral: true },
    ]),
  );
  await cluster.sim.runUntil(() => textsOf(cluster, 'controller-missing').length === 3, 2 * soonMs);
  expect(textsOf(cluster, 'controller-missing')[0]).toContain('no topic is created and no leader replaced');
  await cluster.sim.complete(stranger.close());
  await cluster.sim.runUntil(() => textsOf(cluster, 'controller-missing').length === 0, 10_000);
  await cluster.createTopic('t', 1, 3);
});

test('a slow start reports its current step and its end', async () => {
  const lines: string[] = [];
  const cluster = await SimulatedCluster.start({ seed: 13, logger: listenTo(lines) });
  await cluster.createTopic('t', 6, 3);
  await cluster.untilLed('t', 0);
  cluster.crashBroker(1);
  const { disk } = cluster.node('b1');
  const { times } = disk;
  disk.times = { ...times, operation: { minMs: 300, meanMs: 301 } };
  lines.length = 0;
  await cluster.restartBroker(1);
  disk.times = times;
  await cluster.sim.runFor(soonMs);
  const own = lines.filter((line) => line.startsWith('b1 start-slow'));
  expect(own[0]).toMatch(/recovering the logs in \/data, for \d+ s so far/);
  expect(own.at(-1)).toContain('this broker has started');
});

// Brokers before release 0.9.0. `tests/processes/old-brokers.slow.test.ts` runs their code.
import { type CoordinatorSession, openSession, type WriteOperation } from '@naru/coordinator-client';
import { beforeEach, expect, test } from 'vitest';
import { encodeController, encodeLocation } from '../../../services/broker/src/metadata/znode-codecs.ts';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

let cluster: SimulatedCluster;
let session: CoordinatorSession;
/** Registers broker 3, which is down. Without a step for its directory, the coordinator accepts this as 0.9.1 does. */
let registration: readonly WriteOperation[];

beforeEach(async () => {
  cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
  await cluster.createTopic('t', 3, 1);
  await cluster.sim.runFor(1_000);
  session = await cluster.sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
  const { path, data } = (await cluster.sim.complete(session.getData(paths.broker(3)))) ?? expect.unreachable();
  const location = encodeLocation({ endpoints: cluster.broker(3).endpoints, rack: undefined });
  registration = [
    { kind: 'create', path, data, ephemeral: true },
    { kind: 'set-data', path: paths.brokerLocation(3), data: location },
  ];
  await cluster.sim.complete(cluster.closeBroker(3));
  cluster.node('b3').crash();
});

const registered = (): number[] => [...cluster.broker(1).publisher.image.brokers.keys()].sort();
const files = (): unknown[] => [...cluster.node('b1').disk.image()];

// Releases before 0.6.0 write no location.
const forms = [
  ['a location', 2],
  ['no location', 1],
] as const;

test.each(forms)('a coordinator rejects a registration with %s, and names the upgrade step', async (_, count) => {
  const directory = { kind: 'check', path: paths.brokerDirectory(3), version: 0 } as const;
  const write = session.write([...registration.slice(0, count), directory]);
  await expect(cluster.sim.complete(write)).rejects.toThrow('upgrade every broker to 0.9.1 first, or stop the whole');
});

test.each(forms)('a running cluster removes a registration with %s before it leads', async (_, count) => {
  const leaders = new Set<number | undefined>();
  cluster.broker(1).publisher.subscribe(({ topics }) => {
    for (const { state } of topics.get('t')?.partitions ?? []) leaders.add(state?.leader);
  });
  await cluster.sim.complete(session.write(registration.slice(0, count)));
  await cluster.sim.runFor(30_000);
  expect([...leaders].sort()).toEqual([-1, 1, 2]);
  expect(registered()).toEqual([1, 2]);
  await cluster.restartBroker(3);
  await cluster.sim.runFor(1_000);
  expect(leaders).toContain(3);
});

test('a running cluster replaces it as the controller', async () => {
  const epoch = Buffer.from(`${cluster.broker(1).publisher.image.controllerEpoch + 1}`);
  await cluster.sim.runFor(1_000);
  const election: WriteOperation[] = [
    { kind: 'set-data', path: paths.controllerEpoch, data: epoch },
    { kind: 'delete', path: paths.controller },
    { kind: 'create', path: paths.controller, data: encodeController(3, 0), ephemeral: true },
  ];
  await cluster.sim.complete(session.write([...registration, ...election]));
  await cluster.sim.runFor(1_000);
  expect(registered()).toEqual([1, 2]);
  await cluster.createTopic('later', 1, 2);
});

test.each(forms)('a starting broker changes no file until a registration with %s has ended', async (_, count) => {
  for (const id of [1, 2]) cluster.crashBroker(id);
  await cluster.sim.complete(session.write(registration.slice(0, count)));
  const before = files();
  for (const id of [1, 2]) cluster.restartLater(id);
  await cluster.sim.runFor(120_000);
  expect(cluster.brokers).toEqual([]);
  expect(cluster.notices.join()).toContain('is registered as broker 3; upgrade every broker to 0.9.1 first');
  expect(files()).toEqual(before);
  await cluster.sim.complete(session.close());
  await cluster.sim.runFor(5_000);
  expect([registered(), cluster.failures]).toEqual([[1, 2], []]);
});

test('a refused broker changes no file while the coordinators are stopped for their upgrade', async () => {
  for (const id of [1, 2]) cluster.crashBroker(id);
  await cluster.sim.complete(session.write(registration));
  const before = files();
  cluster.restartLater(1);
  await cluster.sim.runFor(30_000);
  cluster.crashCoordinator(1);
  await cluster.sim.runFor(30_000);
  expect(files()).toEqual(before);
  await cluster.sim.complete(session.close());
  await cluster.restartCoordinator(1);
  await cluster.sim.runFor(60_000);
  expect(registered()).toEqual([1]);
});

test('without a quorum, a broker recovers its logs, and later waits before it registers', async () => {
  for (const id of [1, 2]) cluster.crashBroker(id);
  await cluster.sim.complete(session.write(registration));
  cluster.crashCoordinator(1);
  const before = files();
  cluster.restartLater(1);
  await cluster.sim.runFor(30_000);
  expect(files()).not.toEqual(before);
  await cluster.restartCoordinator(1);
  await cluster.sim.runFor(30_000);
  expect(cluster.brokers).toEqual([]);
  await cluster.sim.complete(session.close());
  await cluster.sim.runFor(5_000);
  expect(registered()).toEqual([1]);
});

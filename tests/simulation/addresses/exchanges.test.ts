// Nodes exchange their addresses.
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { sdkProtocols } from '../sdk/sdk-stage.ts';
import { pick } from '../swarm/parameters.ts';
import { AddressStage, brokerNames, coordinatorNames, partitions, readFromAll, sendToAll } from './stage.ts';

const nodeNames = [...brokerNames, ...coordinatorNames];
const next = (name: string): string => `b${(Number(name[1]) % 3) + 1}`;

describe.each(sdkProtocols)('with the protocol %s', (protocol) => {
  test.each([
    { isOld: false, withinMs: 1_500 },
    { isOld: true, withinMs: 5_000 },
  ])('clients recover after the names have led to other brokers for a second: %o', async ({ isOld, withinMs }) => {
    const stage = new AddressStage({ protocol, isOld });
    const { sim } = stage;
    await stage.start();
    const client = stage.client();
    const [producer, admin] = [client.producer(), client.admin()];
    const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest', enableAutoCommit: false });
    consumer.assign(partitions);
    const jobs: string[] = [];
    client.worker({ groupId: 'w', topics: ['t'] }, async ({ value }) => void jobs.push(String(value)));
    await sim.runFor(6_000);
    const work = (value: string): Promise<unknown> =>
      Promise.all([
        sendToAll(producer, value),
        readFromAll(consumer, value),
        consumer.committed(partitions),
        admin.listOffsets(partitions.map((place) => ({ ...place, spec: 'latest' }))),
        // The connection of a new producer is older than its metadata.
        sendToAll(client.producer()),
      ]);
    await sim.complete(work('before'));
    stage.point(brokerNames, next);
    sim.at(1_000, () => sim.network.dns.aliases.clear());
    await sim.complete(work('after'), 1_000 + withinMs);
    await sim.runUntil(() => jobs.filter((value) => value === 'after').length >= 3, 5_000);
  });

  test.each([false, true])('acks=0 loses records at a wrong broker only if that is old: %s', async (isOld) => {
    const stage = new AddressStage({ protocol, isOld });
    const { sim } = stage;
    const site = await stage.start();
    stage.point(brokerNames, next);
    sim.at(1_000, () => sim.network.dns.aliases.clear());
    const producer = stage.client().producer({ acks: 0 });
    for (let count = 0; count < 20; count++) {
      await sim.complete(sendToAll(producer));
      await sim.runFor(250);
    }
    expect(Math.min(...site.ends())).toBeGreaterThanOrEqual(isOld ? 5 : 20);
  });

  test.each([false, true])(
    'a new producer ignores the new owner of a remembered address; SASL: %s',
    async (hasSasl) => {
      const stage = new AddressStage({ protocol, hasSasl });
      const { sim } = stage;
      const [own, other] = [await stage.start(), await stage.start('x')];
      const client = stage.client({ bootstrapServers: 'b1:9092' });
      await sim.complete(client.admin().listTopics());
      sim.network.rotateAddresses(['b1', 'xb1']);
      sim.network.publishAddresses();
      sim.network.dns.delayMs = 400;
      await sim.complete(sendToAll(client.producer()), 5_000);
      expect([...own.ends(), ...other.ends()]).toEqual([1, 1, 1, 0, 0, 0]);
    },
  );

  test.each([{}, { isOld: true }, { hasSasl: true }])(
    'a client waits while all names lead to the brokers of an unrelated cluster: %o',
    async (options) => {
      const stage = new AddressStage({ protocol, ...options });
      const { sim } = stage;
      const [own, other] = [await stage.start(), await stage.start('x')];
      const client = stage.client();
      const producer = client.producer();
      await sim.complete(sendToAll(producer));
      stage.point(brokerNames, (name) => `x${name}`);
      sim.at(8_000, () => sim.network.dns.aliases.clear());
      await sim.complete(sendToAll(producer), 10_000);
      expect([...own.ends(), ...other.ends()]).toEqual([2, 2, 2, 0, 0, 0]);
      expect(stage.warnings.join()).toMatch(/the address leads to .*another/);
    },
  );
});

test.each([
  { isOld: false, withinMs: 3_000 },
  { isOld: true, withinMs: 9_000 },
])('replication resumes after the brokers have reached wrong peers: %o', async ({ isOld, withinMs }) => {
  const stage = new AddressStage({ isOld });
  const { sim } = stage;
  const site = await stage.start();
  sim.network.rotateAddresses(brokerNames);
  await sim.runFor(500);
  sim.network.publishAddresses();
  await sim.complete(sendToAll(stage.client().producer()), withinMs);
  expect(site.isInSync()).toBe(true);
});

test('brokers outlast the time in which all names of their coordinators lead to another cluster', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  const [own] = [await stage.start(), await stage.start('x')];
  for (const name of coordinatorNames) sim.network.rotateAddresses([name, `x${name}`]);
  // Otherwise, neither quorum would have a leader that could respond.
  sim.network.publishAddresses();
  await sim.runFor(3_000);
  stage.point(coordinatorNames, (name) => name);
  await sim.complete(
    stage
      .client({ bootstrapServers: 'xb1:9092' })
      .admin()
      .createTopics([{ name: 'u', partitions: 9 }])
      .settled(),
  );
  for (const name of brokerNames) sim.network.resetConnections(name);
  await sim.runFor(8_000);
  expect(stage.failures).toEqual([]);
  expect(JSON.stringify(own.brokers[0]?.conditions)).toContain('a coordinator of another cluster');
  sim.network.publishAddresses();
  await sim.complete(sendToAll(stage.client().producer()), 10_000);
});

test('brokers that have watched only the leader for elections return to the other coordinators', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  const { coordinators } = await stage.start();
  const leader = `c${coordinators[0]?.status().leaderId}`;
  stage.point(coordinatorNames, () => leader);
  for (const name of brokerNames) sim.network.resetConnections(name);
  sim.at(1_000, () => sim.network.dns.aliases.clear());
  await sim.runFor(13_000);
  sim.network.isolate(leader);
  await sim.runFor(10);
  await sim.complete(
    stage
      .client()
      .admin()
      .createTopics([{ name: 'u' }])
      .settled(),
    2_500,
  );
});

test('coordinators that reach each other under wrong names say so', async () => {
  const stage = new AddressStage({});
  const { coordinators } = await stage.start();
  stage.sim.network.rotateAddresses(coordinatorNames);
  await stage.sim.runFor(8_000);
  expect(coordinators[0]?.status().trouble).toContain('leads to coordinator 2 instead of coordinator 3');
});

const seeds = testSeeds([1, 2]);

test.each(seeds)('two clusters stay apart and recover from random exchanges, seed %i', async (seed) => {
  const random = new SeededRandom(`exchanges ${seed}`);
  const stage = new AddressStage({ seed, protocol: pick(sdkProtocols, random), hasSasl: random.chance(0.3) });
  const { sim } = stage;
  const { network } = sim;
  const [own, other] = [await stage.start(), await stage.start('x')];
  const producer = stage.client().producer();
  const consumer = stage.client().consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
  consumer.subscribe(['t']);
  const work = (value: string): Promise<unknown> =>
    Promise.all([sendToAll(producer, value), readFromAll(consumer, value)]);
  await sim.complete(work('first'));
  for (const value of ['second', 'third']) {
    const all = [...nodeNames, ...nodeNames.map((name) => `x${name}`)];
    const twin = pick(nodeNames, random);
    const group = [...pick([brokerNames, coordinatorNames, nodeNames, all, [twin, `x${twin}`]], random)];
    const length = 2 + random.nextInt(group.length - 1);
    network.rotateAddresses(Array.from({ length }, () => group.splice(random.nextInt(group.length), 1)).flat());
    network.dns.delayMs = pick([0, 20, 80, 100, 400, 1_500], random);
    const outdatedMs = pick([0, 0, 1_000, 8_000], random);
    sim.at(outdatedMs, () => network.publishAddresses());
    await sim.complete(work(value), outdatedMs + 6_000 + 6 * network.dns.delayMs);
    await sim.runFor(outdatedMs + 1_000);
    await sim.runUntil(() => own.isInSync() && other.isInSync(), 60_000);
  }
  expect([...own.ends(), ...other.ends()]).toEqual([3, 3, 3, 0, 0, 0]);
  expect(stage.failures).toEqual([]);
});

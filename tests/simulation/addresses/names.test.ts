// Names that move to another cluster, lead to proxies, or are not resolved.
import { describe, expect, test } from 'vitest';
import { sdkProtocols } from '../sdk/sdk-stage.ts';
import { AddressStage, brokerNames, partitions, readFromAll, sendToAll } from './stage.ts';

const sameNames = (id: number): string => `b${id}`;
const moved = (name: string): string => `x${name}`;

describe.each(sdkProtocols)('with the protocol %s', (protocol) => {
  test.each([{ delayMs: 2_000 }, { loss: 1 }])('a new client writes nothing to a former cluster: %o', async (dns) => {
    const stage = new AddressStage({ protocol });
    const { sim } = stage;
    const [former, current] = [await stage.start(), await stage.start('x', sameNames)];
    await sim.complete(sendToAll(stage.client().producer()));
    stage.point(brokerNames, moved);
    Object.assign(sim.network.dns, dns);
    sim.at(12_000, () => Object.assign(sim.network.dns, { loss: 0 }));
    await sim.complete(sendToAll(stage.client().producer()));
    expect([...former.ends(), ...current.ends()]).toEqual([1, 1, 1, 1, 1, 1]);
  });

  test.each([false, true])(
    'running clients follow a cluster that is recreated under its names; old: %s',
    async (isOld) => {
      const stage = new AddressStage({ protocol, isOld });
      const { sim } = stage;
      const [former, current] = [await stage.start(), await stage.start('x', sameNames)];
      const client = stage.client();
      const [producer, admin] = [client.producer(), client.admin()];
      const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
      consumer.subscribe(['t']);
      await sim.complete(Promise.all([sendToAll(producer), readFromAll(consumer), admin.listTopics()]));
      sim.network.dns.delayMs = 100;
      stage.point(brokerNames, moved);
      await sim.runFor(10);
      await sim.complete(
        Promise.all([sendToAll(producer, 'new'), admin.createTopics([{ name: 'u' }]).settled()]),
        3_000,
      );
      await sim.complete(readFromAll(consumer, 'new'), 10_000);
      expect([...former.ends(), ...current.ends()]).toEqual([1, 1, 1, 1, 1, 1]);
      expect(stage.warnings.join()).toContain('now lead to another cluster');
    },
  );

  test('a load balancer serves for the bootstrap, and is followed only when the cluster is gone', async () => {
    const stage = new AddressStage({ protocol });
    const { sim } = stage;
    const [former, current] = [await stage.start(), await stage.start('x')];
    const client = stage.client({ bootstrapServers: 'balancer:9092' });
    const producer = client.producer();
    for (const target of [...brokerNames, 'xb1']) {
      stage.point(['balancer'], () => target);
      stage.point(['b2'], () => 'b3');
      sim.at(1_000, () => sim.network.dns.aliases.delete('b2'));
      await sim.complete(sendToAll(producer), 3_000);
    }
    // A new producer has only the bootstrap address.
    await sim.complete(sendToAll(client.producer()), 1_000);
    stage.point(brokerNames, () => 'nowhere');
    await sim.runFor(10);
    await sim.complete(sendToAll(producer), 6_000);
    expect([...former.ends(), ...current.ends()]).toEqual([4, 4, 4, 2, 2, 2]);
  });

  test.each([sameNames, () => 'b1'])(
    'a tunnel to one broker serves administration and its partitions (%#)',
    async (nameOf) => {
      const stage = new AddressStage({ protocol });
      await stage.start('', nameOf);
      for (const [partition, name] of brokerNames.entries()) {
        stage.point(brokerNames, () => name);
        const client = stage.client();
        await stage.sim.complete(client.admin().createTopics([{ name }]).settled(), 1_000);
        await stage.sim.complete(
          client
            .admin()
            .describeConfigs([{ type: 'topic', name: 't' }])
            .settled(),
          1_000,
        );
        await stage.sim.complete(client.producer().send({ topic: 't', partition, value: 'v' }), 1_000);
      }
    },
  );
});

test('a client that follows another cluster closes its idle connections to the former one', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  await stage.start();
  await stage.start('x', sameNames);
  const producer = stage.client().producer();
  await sim.complete(sendToAll(producer));
  for (const name of brokerNames) sim.network.dns.aliases.set(name, moved(name));
  sim.network.resetConnections('client', 'b1');
  await sim.runFor(10);
  void producer.send({ topic: 't', partition: 0, value: 'v' });
  await sim.runUntil(() => stage.warnings.some((text) => text.includes('lead to another cluster')));
  // The next use of a connection would also close it, because its broker is verified again.
  await sim.runFor(10);
  expect(brokerNames.map((name) => sim.network.resetConnections('client', name))).toEqual([0, 0, 0]);
});

test('connections that are still open do not tie a client to a former cluster', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  const [, current] = [await stage.start(), await stage.start('x', sameNames)];
  const producer = stage.client().producer();
  await sim.complete(sendToAll(producer));
  for (const name of brokerNames) sim.network.dns.aliases.set(name, moved(name));
  sim.network.resetConnections('client', 'b1');
  await sim.runFor(10);
  await sim.complete(producer.send({ topic: 't', partition: 0, value: 'v' }), 3_000);
  await sim.complete(sendToAll(producer), 3_000);
  expect(current.ends()).toEqual([2, 1, 1]);
});

test.each([
  { metadataClusterCheckEnable: true, withinMs: 40_000 },
  { metadataClusterCheckEnable: false, withinMs: 1_000 },
])('names that keep leading to a cluster with other names are followed: %o', async ({ withinMs, ...options }) => {
  const stage = new AddressStage({});
  const [, current] = [await stage.start(), await stage.start('x')];
  const admin = stage.client(options).admin();
  await stage.sim.complete(admin.describeCluster());
  stage.point(brokerNames, moved);
  const { clusterId } = await stage.sim.complete(admin.describeCluster({ timeoutMs: withinMs }));
  expect(clusterId).toBe(current.brokers[0]?.publisher.image.clusterId);
});

test('a cluster that is recreated at an IP address is followed at once, whatever it advertises', async () => {
  const stage = new AddressStage({});
  const [, current] = [await stage.start('', (id) => `192.0.2.${id}`), await stage.start('x')];
  const addresses = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
  stage.point(addresses, (address) => `b${address.at(-1)}`);
  const producer = stage.client({ bootstrapServers: '192.0.2.1:9092' }).producer();
  await stage.sim.complete(sendToAll(producer));
  stage.point(addresses, (address) => `xb${address.at(-1)}`);
  await stage.sim.complete(sendToAll(producer), 2_000);
  expect(current.ends()).toEqual([1, 1, 1]);
});

test('a running client returns to its former cluster only until a slow lookup ends', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  const [former, current] = [await stage.start(), await stage.start('x', sameNames)];
  const producer = stage.client().producer();
  await sim.complete(sendToAll(producer));
  sim.network.dns.delayMs = 1_000;
  stage.point(brokerNames, moved);
  await sim.complete(sendToAll(producer));
  await sim.runFor(2_000);
  await sim.complete(sendToAll(producer), 10_000);
  expect([...former.ends(), ...current.ends()]).toEqual([2, 2, 2, 1, 1, 1]);
});

test('a short program looks up only the names that it uses, and a longer one those of all brokers', async () => {
  const stage = new AddressStage({});
  const { sim } = stage;
  const { dns } = sim.network;
  await stage.start();
  await sim.runFor(2_000);
  const client = stage.client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092,unused:9092' });
  const before = dns.lookupsCount;
  await sim.complete(client.producer().send({ ...partitions[0], topic: 't', value: 'v' }));
  await sim.runFor(500);
  expect(dns.lookupsCount - before).toBe(1);
  await sim.runFor(1_000);
  expect(dns.lookupsCount - before).toBe(3);
  dns.loss = 1;
  await sim.complete(sendToAll(client.producer()), 1_000);
});

test.each(sdkProtocols)(
  'without the DNS, %s leaves a silent leader for a broker that it has never used',
  async (protocol) => {
    const stage = new AddressStage({ protocol });
    const { sim } = stage;
    await stage.start();
    const producer = stage.client({ bootstrapServers: 'b1:9092' }).producer();
    const record = { topic: 't', partition: 0, value: 'v' };
    for (let count = 0; count < 20; count++) {
      await sim.complete(producer.send(record));
      await sim.runFor(100);
    }
    sim.network.dns.loss = 1;
    sim.network.isolate('b1');
    await sim.complete(producer.send(record), 3_000);
  },
);

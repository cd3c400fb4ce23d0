// Row 65: clients leave an isolated broker, and continue with brokers that only lack their coordinators.
import { type Admin, type Client, type ClientOptions, NetworkError, partitionForKey } from '@naru/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { allBrokers, IsolationStage } from './isolation-stage.ts';

const topic = 'orders';
const resource = { type: 'topic', name: topic } as const;
const offsetOf = (partition: number) => ({ topic, partition, offset: 1n });

let stage: IsolationStage;

async function retentionOf(admin: Admin): Promise<string | null | undefined> {
  const [described] = await admin.describeConfigs([resource]).orThrow();
  return described?.entries.find(({ name }) => name === 'retention.ms')?.value;
}

async function firstValue(client: Client, name: string): Promise<string> {
  const consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
  await consumer.assign([{ topic: name, partition: 0 }]);
  for (let i = 0; i < 15; i++) for (const { value } of await consumer.poll(1_000)) return String(value);
  return 'nothing';
}

describe('with an isolated broker', () => {
  /** Has used only broker 1 before the fault. */
  let earlier: Admin;

  beforeAll(async () => {
    stage = await IsolationStage.start(topic, 3);
    const { admin, healthy } = stage;
    await stage.run(admin.alterGroupOffsets('old', [offsetOf(0)]).orThrow());
    earlier = stage.client('b1:9092').admin();
    await stage.run(retentionOf(earlier));
    await stage.isolate();
    const change = async (): Promise<void> => {
      const producer = healthy.producer();
      await producer.schedule({ topic, value: 'b' }, { id: 'waiting', delayMs: 3_600_000 });
      await producer.cancelScheduled(topic, 'cancelled');
      await admin.createTopics([{ name: 'new', partitions: 1, replicationFactor: 2 }]).orThrow();
      await producer.send({ topic: 'new', value: 'first' });
      await admin.createPartitions([{ topic, count: 7 }]).orThrow();
      await admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': 1_234_567 } }]).orThrow();
    };
    await stage.run(change());
  });

  const clients: [string, string, Partial<ClientOptions>][] = [
    ['first among the bootstrap servers', allBrokers, {}],
    ['the only bootstrap server', 'b1:9092', {}],
    ["first, in Kafka's protocol", allBrokers, { protocol: 'kafka' }],
    ["the only one, in Kafka's protocol", 'b1:9092', { protocol: 'kafka' }],
    ['first, for a tool that inspects', allBrokers, { inspects: true }],
  ];

  describe.each(clients)('that is %s', (name, servers, options) => {
    const client = (): Client => stage.client(servers, options);

    test('the offset of a group is deleted', async () => {
      await stage.run(stage.admin.alterGroupOffsets('old', [offsetOf(1)]).orThrow());
      await stage.run(
        client()
          .admin()
          .deleteGroupOffsets('old', [{ topic, partition: 1 }])
          .orThrow(),
      );
      expect(await stage.run(stage.admin.listGroupOffsets('old'))).toMatchObject([{ partition: 0 }]);
    });

    if (options.protocol !== 'kafka')
      test('the waiting scheduled record is listed', async () => {
        expect(await stage.run(client().admin().listScheduled(topic))).toMatchObject([{ id: 'waiting' }]);
      });

    test('a new topic is read', async () => {
      expect(await stage.run(firstValue(client(), 'new'))).toBe('first');
    });

    test('keys are spread over the added partitions', async () => {
      const keys = Array.from({ length: 20 }, (_, i) => `key-${i}`);
      const producer = client().producer();
      const sent = await stage.run(Promise.all(keys.map((key) => producer.send({ topic, key, value: 'a' }))));
      expect(sent.map(({ partition }) => partition)).toEqual(keys.map((key) => partitionForKey(Buffer.from(key), 7)));
    });

    test('a new group is listed, described and deleted', async () => {
      await stage.run(stage.admin.alterGroupOffsets(name, [offsetOf(0)]).orThrow());
      expect(await stage.run(client().admin().listGroups())).toContainEqual(expect.objectContaining({ groupId: name }));
      expect(await stage.run(client().admin().describeGroups([name]).orThrow())).toMatchObject([{ state: 'Empty' }]);
      await stage.run(client().admin().deleteGroups([name]).orThrow());
      expect(await stage.run(stage.admin.listGroupOffsets(name))).toEqual([]);
    });

    test('topics and settings are current', async () => {
      expect(JSON.stringify(await stage.run(client().admin().listTopics()))).toContain('new');
      expect(await stage.run(retentionOf(client().admin()))).toBe('1234567');
    });

    test('a transaction is committed', async () => {
      const producer = client().producer({ transactionalId: name });
      await stage.run(producer.transaction((transaction) => transaction.send({ topic, value: 'a' })));
      const described = await stage.run(client().admin().describeTransactions([name]).orThrow());
      expect(described[0]?.state).toMatch(/Commit$/);
    });
  });

  test('an admin with one open connection moves on', async () => {
    expect(await stage.run(retentionOf(earlier))).toBe('1234567');
  });

  describe('that is all that a client reaches', () => {
    beforeAll(() => {
      for (const node of ['b2', 'b3']) stage.cluster.sim.network.cut('client', node);
    });

    test('an admin fails with the cause', async () => {
      const listed = stage.run(stage.client(allBrokers).admin().listTopics({ timeoutMs: 10_000 }));
      await expect(listed).rejects.toThrow(NetworkError);
      await expect(listed).rejects.toThrow(/b1:9092 \(it may have missed changes/);
    });

    test('a tool still inspects it', async () => {
      const admin = stage.client(allBrokers, { inspects: true, 'default.api.timeout.ms': 8_000 }).admin();
      expect((await stage.run(admin.describeCluster())).brokers).toHaveLength(3);
      expect(await stage.run(admin.describeTopics([topic]).orThrow())).toMatchObject([{ name: topic }]);
      expect(await stage.run(retentionOf(admin))).toMatch(/^-?\d+$/);
    });

    test('it serves again when the network has healed', async () => {
      for (const own of ['b1', 'c1'])
        for (const other of ['b2', 'b3', 'c2', 'c3']) stage.cluster.sim.network.heal(own, other);
      expect(JSON.stringify(await stage.run(stage.client('b1:9092').admin().listTopics()))).toContain('new');
    });
  });
});

test.each([9_000, 120_000])('clients leave a broker whose peers a firewall has rejected for %i ms', async (waitMs) => {
  stage = await IsolationStage.start(topic, 3);
  const admins = (['naru', 'kafka'] as const).map((protocol) => stage.client('b1:9092', { protocol }).admin());
  for (const admin of admins) await stage.run(retentionOf(admin));
  await stage.cluster.sim.runFor(30_000);
  await stage.isolate('reject', waitMs);
  await stage.run(stage.admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': 1_234_567 } }]).orThrow());
  for (const admin of admins) expect(await stage.run(retentionOf(admin))).toBe('1234567');
});

describe('without any coordinator', () => {
  const protocols = ['naru', 'kafka'] as const;

  beforeAll(async () => {
    stage = await IsolationStage.start(topic, 1);
    await stage.run(stage.healthy.producer().send({ topic, value: 'first' }));
    for (const id of stage.cluster.coordinatorIds) stage.cluster.crashCoordinator(id);
    await stage.cluster.sim.runFor(20_000);
  });

  async function expectReads(protocol: 'naru' | 'kafka'): Promise<void> {
    const client = stage.client(allBrokers, { protocol });
    expect(JSON.stringify(await stage.run(client.admin().listTopics()))).toContain(topic);
    expect(await stage.run(retentionOf(client.admin()))).toMatch(/^-?\d+$/);
    expect(await stage.run(firstValue(client, topic))).toBe('first');
  }

  test.each(protocols)('a new client of the protocol %s writes, reads and manages groups', async (protocol) => {
    await expectReads(protocol);
    const client = stage.client(allBrokers, { protocol });
    const admin = client.admin();
    await stage.run(client.producer().send({ topic, value: 'a' }));
    await stage.run(admin.alterGroupOffsets(protocol, [offsetOf(0)]).orThrow());
    expect(await stage.run(admin.listGroups())).toMatchObject([{ groupId: protocol }]);
    await stage.run(admin.deleteGroups([protocol]).orThrow());
  });

  test.each(protocols)('one of the protocol %s reads while one of three brokers is silent too', async (protocol) => {
    stage.cluster.sim.network.isolate('b3');
    await expectReads(protocol);
  });

  test.each(protocols)(
    'one of the protocol %s reads from the last broker when the others have stopped',
    async (protocol) => {
      stage.cluster.sim.network.healAll();
      for (const id of stage.cluster.brokers.length > 1 ? [2, 3] : []) stage.cluster.crashBroker(id);
      await expectReads(protocol);
    },
  );

  test('a consumer reads from the last broker when the others are silent', async () => {
    for (const node of ['b2', 'b3']) stage.cluster.sim.network.isolate(node);
    await stage.cluster.sim.runFor(1_000);
    expect(await stage.run(firstValue(stage.client(allBrokers), topic))).toBe('first');
  });
});

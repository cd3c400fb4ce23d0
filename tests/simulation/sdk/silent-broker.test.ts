import { Client } from '@naru/client';
import { expect, test, vi } from 'vitest';
import { BrokerConnections } from '../../../services/client/src/cluster/broker-connections.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols } from './sdk-stage.ts';
import { play } from './worker-stage.ts';

const brokerConfig = {
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
};
const partitions = [0, 1, 2].map((partition) => ({ topic: 't', partition }));
const records = partitions.map((place) => ({ ...place, value: 'v' }));
const offsets = partitions.map((place) => ({ ...place, offset: 1 }));
/** Consecutive keys have different coordinators. */
const keys = ['a', 'b', 'c'];

/** Returns an operation that needs every broker's role, and can be repeated. `id` is unique. */
type Operation = (client: Client, id: string) => () => Promise<unknown>;

function ofAdmin(call: (admin: ReturnType<Client['admin']>, name: string) => Promise<unknown>): Operation {
  return (client, id) => {
    const admin = client.admin();
    let count = 0;
    return () => call(admin, `${id}-${count++}`);
  };
}

const forAnyBroker: Record<string, Operation> = {
  listTopics: ofAdmin((admin) => admin.listTopics()),
  describeConfigs: ofAdmin((admin) => admin.describeConfigs([{ type: 'topic', name: 't' }]).settled()),
};

const forRoles: Record<string, Operation> = {
  send: (client) => {
    const producer = client.producer();
    return () => producer.sendMany(records);
  },
  poll: (client) => {
    const consumer = client.consumer();
    consumer.assign(partitions);
    return async () => {
      for (const place of partitions) consumer.seek(place, 0);
      const seen = new Set<number>();
      while (seen.size < 3) for (const { partition } of await consumer.poll(100)) seen.add(partition);
    };
  },
  endOffsets: (client) => {
    const consumer = client.consumer();
    return () => consumer.endOffsets(partitions);
  },
  commit: (client) => {
    const consumers = keys.map((groupId) => client.consumer({ groupId, enableAutoCommit: false }));
    return () => Promise.all(consumers.map((consumer) => consumer.commitSync(offsets)));
  },
  transaction: (client, id) => {
    const producers = keys.map((key) => client.producer({ transactionalId: id + key }));
    return () => Promise.all(producers.map((one) => one.transaction((open) => open.sendMany(records))));
  },
  createTopics: ofAdmin((admin, name) => admin.createTopics([{ name }], { validateOnly: true }).orThrow()),
  describeGroups: ofAdmin((admin) => admin.describeGroups(keys)),
  listGroups: ofAdmin(async (admin) => expect((await admin.listGroups()).map((one) => one.groupId)).toEqual(keys)),
  listTransactions: ofAdmin((admin) => admin.listTransactions()),
};

const cases = sdkProtocols.flatMap((protocol) => (['pause', 'crash'] as const).map((fault) => ({ protocol, fault })));

test.each(cases)('old and new $protocol clients follow the roles of a broker after a $fault', async (given) => {
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  await cluster.createTopic('t', 3, 3);
  const common = { protocol: given.protocol, runtime: cluster.client.runtime, logger: false } as const;
  const observer = new Client({ ...common, protocol: 'naru', bootstrapServers: 'b1:9092' }).admin();
  const victim = (await sim.complete(observer.describeCluster())).controller as number;
  const others = cluster.brokerIds.filter((id) => id !== victim);
  const client = new Client({ ...common, bootstrapServers: [victim, ...others].map((id) => `b${id}:9092`) });
  const runs = Object.entries({ ...forAnyBroker, ...forRoles }).flatMap(([name, prepare]) =>
    ['old', 'new'].map((age) => ({ name, age, run: prepare(client, age) })),
  );
  for (const { age, run } of runs) if (age === 'old') await sim.complete(run());

  cluster.node(`b${victim}`)[given.fault]();
  const faultMs = sim.nowMs;
  const ended = Promise.all(runs.map(({ run, ...which }) => run().then(() => ({ ...which, endMs: sim.nowMs }))));
  const hasMoved = (id: number): boolean =>
    [...cluster.broker(id).publisher.image.topics.values()].every((topic) =>
      topic.partitions.every(({ state }) => state?.isr.every(({ brokerId }) => brokerId !== victim)),
    );
  await sim.runUntil(() => others.every(hasMoved));
  const movedMs = sim.nowMs;
  if (given.fault === 'pause')
    expect(cluster.broker(others[0] as number).publisher.image.brokers.has(victim)).toBe(true);
  const deadlineOf = (name: string): number => {
    if (name in forAnyBroker) return faultMs + 1_000;
    // A transaction needs several requests in sequence, each with its own backoff.
    if (name === 'transaction') return movedMs + 750;
    // Kafka's protocol does not reveal the election of a controller.
    return name === 'createTopics' && given.protocol === 'kafka' ? faultMs + 2_700 : movedMs + 600;
  };
  expect((await sim.complete(ended)).filter(({ name, endMs }) => endMs > deadlineOf(name))).toEqual([]);
});

test.each(sdkProtocols)('idle %s clients do not take requests that a broker holds for overdue', (protocol) =>
  play(
    1,
    async ({ client, pause }) => {
      await client
        .admin()
        .createTopics([{ name: 't' }])
        .orThrow();
      for (const groupProtocol of ['classic', 'consumer'] as const) {
        const consumer = client.consumer({ groupId: groupProtocol, groupProtocol });
        consumer.subscribe(['t']);
        void consumer.poll(60_000);
      }
      client.worker({ groupId: 'jobs', topics: ['t'] }, () => {});
      await pause(8_000);
      using asked = vi.spyOn(BrokerConnections.prototype, 'askAny');
      await pause(15_000);
      expect(asked.mock.calls.map(([method]) => method.path)).toEqual([]);
    },
    protocol,
  ),
);

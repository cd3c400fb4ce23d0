// Simulated clusters in which the calls of the admin client have something to read or to change.

import { type Admin, Client, UnrecoverableError } from '@naru/client';
import { sleep } from '@naru/runtime';
import { SimulatedCluster } from '../../simulated-cluster.ts';

export interface World {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  readonly admin: Admin;
  pause(ms: number): Promise<void>;
}

interface Scene {
  readonly brokers?: number;
  setUp(world: World): Promise<unknown>;
  /** Reads what the calls of the scene can change. */
  state(admin: Admin): Readonly<Record<string, Promise<unknown>>>;
}

export const topic = 'orders';
export const first = { topic, partition: 0 };
export const acl = {
  pattern: { type: 'topic', name: 'other' },
  entry: { principal: 'User:ada', operation: 'read' },
} as const;
export const credential = { user: 'ada', mechanism: 'SCRAM-SHA-256', password: 'secret' } as const;
export const moreReplicas = { kind: 'replication-factor', topics: [topic], replicationFactor: 2 } as const;
const dayMs = 86_400_000;

const brokerConfig = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'log.dirs': '/a,/b',
  'log.retention.ms': -1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'auto.leader.rebalance.enable': false,
};

const placement: Scene['state'] = (admin) => ({
  topics: admin.describeTopics(),
  reassignments: admin.listPartitionReassignments(),
  rebalance: admin.rebalancer.progress(),
  directory: directoryOf(admin),
});

export const scenes = {
  topics: {
    setUp: ({ admin }) =>
      admin
        .incrementalAlterConfigs([{ resource: { type: 'topic', name: topic }, set: { 'segment.ms': dayMs } }])
        .orThrow(),
    state: (admin) => ({
      topics: admin.describeTopics(),
      offsets: admin.fetchTopicOffsets(topic).catch(({ name }) => name),
      settings: admin.describeConfigs([topic, 'new'].map((name) => ({ type: 'topic', name }))),
      directory: directoryOf(admin),
    }),
  },
  users: {
    async setUp({ admin }) {
      await admin.createAcls([acl]).orThrow();
      await admin.alterUserScramCredentials([credential]).orThrow();
      await admin.alterClientQuotas([{ entity: { user: 'ada' }, set: { producer_byte_rate: 1_000 } }]).orThrow();
    },
    state: (admin) => ({
      acls: admin.describeAcls(),
      users: admin.describeUserScramCredentials(),
      quotas: admin.describeClientQuotas(),
    }),
  },
  groups: {
    async setUp({ admin, client }) {
      await admin.alterGroupOffsets('idle', [{ ...first, offset: 1n }]).orThrow();
      // A static member stays in its group after it has closed.
      await using member = client.consumer({
        groupId: 'busy',
        groupInstanceId: 'one',
        groupProtocol: 'classic',
        sessionTimeoutMs: 1_800_000,
      });
      member.subscribe([topic]);
      await member.poll(1_000);
    },
    state: (admin) => ({ groups: admin.listGroups(), offsets: admin.listGroupOffsets('idle') }),
  },
  queue: {
    async setUp({ admin, client, pause }) {
      await admin.alterShareGroupOffsets('jobs', [{ ...first, offset: 0n }]).orThrow();
      await using _ = client.worker({ groupId: 'jobs', topics: [topic] }, () => {
        throw new UnrecoverableError('invalid');
      });
      await pause(10_000);
    },
    state: (admin) => ({
      groups: admin.listGroups(),
      offsets: admin.listShareGroupOffsets('jobs').catch(({ name }) => name),
      losses: admin.listGroupLosses('jobs'),
    }),
  },
  transaction: {
    async setUp({ client }) {
      const producer = client.producer({ transactionalId: 'open', transactionTimeoutMs: 900_000 });
      await producer.initTransactions();
      await producer.beginTransaction();
      await producer.send({ topic, value: 'open' });
    },
    state: (admin) => ({ transactions: admin.listTransactions(), producers: admin.describeProducers([first]) }),
  },
  schedules: {
    async setUp({ admin, client, pause }) {
      const producer = client.producer();
      for (const id of ['a', 'b']) await producer.schedule({ topic, value: id }, { id, delayMs: dayMs });
      await admin.createTopics([{ name: 'gone' }]).orThrow();
      await producer.schedule({ topic: 'gone', value: 'lost' }, { delayMs: 1_000 });
      await admin.deleteTopics(['gone']).orThrow();
      await pause(5_000);
    },
    state: (admin) => ({ scheduled: admin.listScheduledTopics(), offsets: admin.fetchTopicOffsets(topic) }),
  },
  backup: {
    async setUp({ admin, pause }) {
      await admin.enableBackup({ url: 's3://first', intervalMs: dayMs });
      await pause(3_000);
      await admin.holdBackupPoint(1);
      await admin.requestBackupPoint();
      await pause(3_000);
    },
    state: (admin) => ({ backup: admin.describeBackup() }),
  },
  replicas: {
    brokers: 2,
    async setUp({ admin }) {
      await admin.createTopics([{ name: 'reordered', assignments: [[1, 2]] }]).orThrow();
      await admin.alterPartitionReassignments([{ topic: 'reordered', partition: 0, replicas: [2, 1] }]).orThrow();
    },
    state: placement,
  },
  rebalance: {
    brokers: 2,
    async setUp({ admin, cluster }) {
      await admin.rebalancer.start(await admin.rebalancer.plan(moreReplicas), { throttle: 1 });
      // Without its receiver, the move never ends.
      await cluster.closeBroker(2);
    },
    state: placement,
  },
  stoppedBroker: {
    brokers: 2,
    setUp: ({ cluster }) => cluster.closeBroker(2),
    state: (admin) => ({
      twoReplicas: admin.createTopics([{ name: 'new', replicationFactor: 2 }], { validateOnly: true }),
    }),
  },
} satisfies Record<string, Scene>;

export async function directoryOf(admin: Admin): Promise<string | undefined> {
  const directories = (await admin.describeLogDirs([1])).get(1);
  return directories?.find(({ replicas }) => replicas.some((replica) => replica.topic === topic))?.path;
}

export function clientOf({ client: { runtime } }: SimulatedCluster, protocol: 'naru' | 'kafka'): Client {
  return new Client({ bootstrapServers: 'b1:9092', protocol, runtime, logger: false });
}

/** Every scene has a topic with three records on broker 1. */
export async function startScene({ brokers = 1, setUp }: Scene): Promise<World> {
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokers, brokerConfig });
  const client = clientOf(cluster, 'naru');
  const world: World = {
    cluster,
    client,
    admin: client.admin(),
    pause: (ms) => sleep(cluster.client.runtime.timers, ms),
  };
  const { sim } = cluster;
  await sim.complete(world.admin.createTopics([{ name: topic, assignments: [[1]] }]).orThrow());
  await sim.complete(client.producer().sendMany([1, 2, 3].map((timestamp) => ({ topic, value: 'x', timestamp }))));
  await sim.complete(setUp(world));
  await sim.runFor(1_000);
  return world;
}

import { rmSync } from 'node:fs';
import { createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { silentLogger } from '@naru/observability';
import { brokerMethods } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { SimulatedNode } from '@naru/runtime/simulated';
import type { Properties } from '../../../services/connect/src/index.ts';
import type { StoredWarning } from '../../../services/connect/src/repairs/notes.ts';
import {
  type ObservedTask,
  startTestWorker,
  type TestWorker,
} from '../../../services/connect/src/testing/test-worker.ts';
import { compareBeforeMove } from '../../../services/connect/src/verify/index.ts';
import { SimulatedCluster } from '../../simulation/simulated-cluster.ts';
import { observed } from '../verify/options.ts';

const brokerConfig = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'auto.create.topics.enable': false,
  'log.cleaner.backoff.ms': 2_000,
  'log.retention.check.interval.ms': 2_000,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

type Name = 'records' | 'groups';

/** Two clusters and a worker with the connectors of the manual, in simulated time. */
export class SimulatedMirror {
  readonly source: Client;
  readonly target: Client;
  readonly tasks = new Map<Name, ObservedTask>();
  worker!: TestWorker;
  readonly #cluster: SimulatedCluster;
  readonly #node: SimulatedNode;
  readonly #isExactlyOnce: boolean;

  private constructor(cluster: SimulatedCluster, isExactlyOnce: boolean) {
    const { runtime } = cluster.client;
    this.#cluster = cluster;
    this.#node = cluster.sim.addNode('worker');
    this.#isExactlyOnce = isExactlyOnce;
    this.source = new Client({ bootstrapServers: 'old:9092', runtime, logger: false });
    this.target = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false });
  }

  static async run(
    seed: number,
    isExactlyOnce: boolean,
    body: (mirror: SimulatedMirror) => Promise<void>,
  ): Promise<void> {
    const cluster = await SimulatedCluster.start({ seed, brokers: 1, coordinators: 1, brokerConfig });
    const mirror = new SimulatedMirror(cluster, isExactlyOnce);
    await cluster.sim.complete(mirror.#startSource());
    await mirror.#startWorker();
    try {
      await cluster.sim.complete(body(mirror), 3_600_000);
    } finally {
      rmSync(mirror.worker.directory, { recursive: true, force: true });
    }
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.#cluster.client.runtime.timers, delayMs);
  }

  async addSourceBroker(id: number, node = this.#cluster.sim.addNode(`old${id}`)): Promise<SimulatedNode> {
    const own = { 'broker.id': id, 'log.dirs': '/data', listeners: `PLAINTEXT://${node.name}:9092` };
    const config = parseBrokerConfig({
      ...own,
      ...brokerConfig,
      'network.trusted': true,
      'coordinator.connect': ['oc:2181'],
    });
    await createBroker(node.runtime, config, { logger: silentLogger });
    return node;
  }

  /** Appends a batch that no producer of the SDK would make to the first partition of a source topic. */
  async append(topic: string, records: Uint8Array): Promise<void> {
    const channel = await this.#cluster.rpc.connect({ host: 'old', port: 9092 });
    const stream = channel.open(brokerMethods.produce);
    const partitions = [{ topic, topicId: '', partition: 0, records }];
    await new Promise((resolve) => {
      stream.handle({ onMessage: resolve, onClose: resolve });
      stream.send({ correlationId: 1, acks: -1, timeoutMs: 1_000, transactionalId: '', partitions });
    });
    await channel.close();
  }

  /** Starts a connector, or restarts it with other settings. */
  async start(name: Name, settings: Properties = {}): Promise<void> {
    await this.stop(name);
    this.tasks.set(name, await this.worker.start({ ...configOf(name), ...settings }));
  }

  async stop(name: Name): Promise<void> {
    await this.tasks.get(name)?.stop();
    this.tasks.delete(name);
  }

  /** Replaces the worker by one without connectors. */
  async crash(): Promise<void> {
    this.#node.crash();
    this.#node.restart();
    this.tasks.clear();
    rmSync(this.worker.directory, { recursive: true, force: true });
    await this.#startWorker();
  }

  async warnings(name: Name): Promise<StoredWarning[]> {
    return (await this.worker.worker.notes(name).read()).warnings;
  }

  async checkpoints(): Promise<Record<string, unknown>[]> {
    const offsets = await this.worker.worker.offsets(configOf('groups'));
    return offsets.map(({ partition, offset }) => ({ ...partition, ...offset }));
  }

  /** Returns why `naru verify --before-move` fails. */
  async check(group: string): Promise<string[]> {
    const options = observed();
    const selection = { isTopic: () => true, isGroup: () => true, prefix: '', keysMax: 10_000 };
    const all = { ...options, ...selection, isMoved: false, allowsExtra: false };
    await compareBeforeMove(this.source, this.target, group, all).catch((error) => {
      if (!error.message.includes('has no offsets')) throw error;
      options.differences.push(error.message);
    });
    return [...options.differences, ...options.omissions];
  }

  async #startWorker(): Promise<void> {
    const properties = {
      'bootstrap.servers': 'b1:9092',
      'offset.storage.topic': 'offsets',
      'offset.storage.partitions': '1',
      'offset.flush.interval.ms': '1000',
      ...(this.#isExactlyOnce && { 'exactly.once.source.support': 'enabled' }),
    };
    this.worker = await startTestWorker({ runtime: this.#node.runtime, properties, groupId: 'workers' });
  }

  async #startSource(): Promise<void> {
    const { sim } = this.#cluster;
    const coordinator = { 'node.id': 1, 'data.dir': '/c', 'listen.host': 'oc', members: ['1@oc:2888:2181'] };
    const ports = { 'client.port': 2181, 'peer.port': 2888 };
    const options = { logger: silentLogger };
    await createCoordinator(sim.addNode('oc').runtime, parseCoordinatorConfig({ ...coordinator, ...ports }), options);
    await this.addSourceBroker(1, sim.addNode('old'));
  }
}

function configOf(name: Name): Properties {
  const own =
    name === 'records'
      ? { 'connector.class': 'MirrorSource', 'refresh.topics.interval.seconds': '5' }
      : { 'connector.class': 'MirrorCheckpoint', 'sync.group.offsets.interval.seconds': '2' };
  return {
    ...own,
    ...(name === 'groups' ? { 'sync.group.offsets.enabled': 'true' } : { 'emit.offset-syncs.interval.seconds': '1' }),
    name,
    'source.cluster.alias': 'old',
    'source.cluster.bootstrap.servers': 'old:9092',
    'replication.policy.class': 'IdentityReplicationPolicy',
  };
}

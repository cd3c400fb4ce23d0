import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { type Logger, silentLogger } from '@naru/observability';
import { formatAddress } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { ContainedNode } from './contained-node.ts';

const host = '127.0.0.1';

/** Options of `startCluster`. */
export interface ClusterOptions {
  /** Number of brokers, default 3. Their ids are 1, 2, … */
  readonly brokers?: number;
  /**
   * Settings of every broker, with Kafka's names. By default topics have up to 3 replicas, 2 of which must be in sync,
   * and the first rebalance of a group does not wait for more members.
   */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Not deleted if set. The default is a temporary directory that is deleted with the cluster. */
  readonly dataDirectory?: string;
  readonly logger?: Logger;
}

/** A cluster in the calling process: one coordinator and some brokers, on free ports of the loopback interface. */
export interface TestCluster extends AsyncDisposable {
  /** Addresses of all brokers, including killed ones, which keep their ports. */
  readonly bootstrapServers: string;
  readonly brokerIds: readonly number[];
  /** Stops a broker like kill -9: without a clean shutdown or a flush, and connections are reset. */
  kill(brokerId: number): Promise<void>;
  /** Restarts a broker with its directory and ports. A running one is shut down cleanly first. */
  restart(brokerId: number): Promise<void>;
  /** Isolates these brokers from each other, the coordinator and all clients. */
  isolate(brokerIds: readonly number[]): void;
  /** Ends all isolations. */
  heal(): void;
  /** Stops all nodes and deletes the temporary directory. */
  stop(): Promise<void>;
}

interface Member {
  readonly id: number;
  node: ContainedNode;
  broker: Broker | undefined;
  /** Assigned at the first start and kept across restarts. */
  port: number;
}

/**
 * Starts a cluster. Resolves when every broker accepts requests and knows all others. Fails with the error of the first
 * broker that cannot start.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const directory = options.dataDirectory ?? (await mkdtemp(join(tmpdir(), 'naru-test-')));
  const cluster = new Cluster(options, directory);
  try {
    await cluster.start();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

class Cluster implements TestCluster {
  readonly #options: ClusterOptions;
  readonly #directory: string;
  readonly #members: Member[];
  #coordinator: Coordinator | undefined;

  constructor(options: ClusterOptions, directory: string) {
    this.#options = options;
    this.#directory = directory;
    this.#members = Array.from({ length: options.brokers ?? 3 }, (_, i) => ({
      id: i + 1,
      node: new ContainedNode(),
      broker: undefined,
      port: 0,
    }));
  }

  get bootstrapServers(): string {
    return this.#members.map(({ port }) => formatAddress({ host, port })).join(',');
  }

  get brokerIds(): readonly number[] {
    return this.#members.map(({ id }) => id);
  }

  async start(): Promise<void> {
    const config = parseCoordinatorConfig({
      'node.id': 1,
      'data.dir': join(this.#directory, 'coordinator-1'),
      'client.port': 0,
      'peer.port': 0,
      'coordinator.transport': 'built-in',
      // Connections never break by accident here: a broker that loses its connection is down or isolated.
      'session.disconnect.grace.ms': 100,
    });
    const runtime = createNodeRuntime();
    await runtime.disk.makeDirectory(config['data.dir']);
    this.#coordinator = await createCoordinator(runtime, config, { logger: this.#logger('coordinator-1') });
    await Promise.all(this.#members.map((member) => this.#startBroker(member)));
    await Promise.all(this.#members.map(({ broker }) => this.#untilComplete(broker as Broker)));
  }

  async kill(brokerId: number): Promise<void> {
    const member = this.#member(brokerId);
    member.broker = undefined;
    await member.node.kill();
  }

  async restart(brokerId: number): Promise<void> {
    const member = this.#member(brokerId);
    await member.broker?.close({ controlled: true });
    member.node = new ContainedNode();
    await this.#startBroker(member);
  }

  isolate(brokerIds: readonly number[]): void {
    for (const id of brokerIds) this.#member(id).node.network.isolate();
  }

  heal(): void {
    for (const { node } of this.#members) node.network.heal();
  }

  async stop(): Promise<void> {
    const keeps = this.#options.dataDirectory !== undefined;
    // If the directory is deleted, no clean shutdown is needed.
    await Promise.all(this.#members.map(({ node, broker }) => (keeps ? broker?.close() : node.kill())));
    await this.#coordinator?.close();
    if (!keeps) await rm(this.#directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #startBroker(member: Member): Promise<void> {
    const { id, node, port } = member;
    const config = parseBrokerConfig({
      'log.segment.delete.delay.ms': 0,
      // The first member of a group starts reading immediately.
      'group.initial.rebalance.delay.ms': 0,
      'group.streams.initial.rebalance.delay.ms': 0,
      'coordinator.transport': 'built-in',
      ...this.#options.settings,
      'broker.id': id,
      'log.dirs': join(this.#directory, `broker-${id}`),
      listeners: `PLAINTEXT://${host}:${port}`,
      'coordinator.connect': formatAddress((this.#coordinator as Coordinator).clientAddress),
    });
    await node.runtime.disk.makeDirectory(config.nodeDirectory);
    const broker = await createBroker(node.runtime, config, { logger: this.#logger(`broker-${id}`) });
    member.broker = broker;
    member.port = broker.endpoints[0]?.address.port ?? 0;
  }

  /** After this, topics can be created through any broker. */
  async #untilComplete({ publisher }: Broker): Promise<void> {
    await publisher.waitUntil(
      ({ brokers, controllerId }) => brokers.size === this.#members.length && brokers.has(controllerId),
    );
  }

  #member(brokerId: number): Member {
    const member = this.#members.find(({ id }) => id === brokerId);
    if (member === undefined)
      throw new RangeError(`there is no broker ${brokerId}; the broker ids are ${this.brokerIds.join(', ')}`);
    return member;
  }

  #logger(name: string): Logger {
    return (this.#options.logger ?? silentLogger).child({ name });
  }
}

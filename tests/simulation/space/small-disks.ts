import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import type { Logger } from '@naru/observability';
import { createSimulation, type SimulatedNode, SimulatedSpace, type Simulation } from '@naru/runtime/simulated';
import { RunLog } from '../swarm/run-log.ts';

export interface SmallDisksOptions {
  readonly seed: number;
  /** The size of the disk of each host. */
  readonly diskBytes: readonly number[];
  readonly brokersPerHost?: number;
  readonly brokerConfig?: Readonly<Record<string, unknown>>;
}

const restartMs = 2_000;

/**
 * The layout of the playbook on small disks: on each host, a coordinator and the brokers share one file system, and a
 * node that exits is started again. `NARU_SPACE_TRACE=1` prints the logs of the nodes.
 */
export class SmallDisks {
  readonly sim: Simulation;
  readonly client: Client;
  readonly spaces: readonly SimulatedSpace[];
  readonly servers: readonly string[];
  /** The errors with which nodes have exited. */
  readonly exits: string[] = [];
  /** The messages that brokers have logged as errors. */
  readonly errors: string[] = [];
  readonly log = new RunLog(process.env.NARU_SPACE_TRACE ? (line) => process.stdout.write(`${line}\n`) : undefined);
  readonly #options: SmallDisksOptions;
  readonly #brokers = new Map<string, Broker>();

  private constructor(options: SmallDisksOptions) {
    const { seed, diskBytes, brokersPerHost = 1 } = options;
    this.#options = options;
    this.sim = createSimulation({ seed });
    this.log.clock = () => this.sim.nowMs;
    this.spaces = diskBytes.map((bytes) => new SimulatedSpace(bytes));
    const brokers = Array.from({ length: diskBytes.length * brokersPerHost }, (_, i) => `b${i + 1}`);
    this.servers = [...diskBytes.map((_, i) => `c${i + 1}`), ...brokers];
    for (const name of this.servers) this.sim.addNode(name).disk.share(this.spaceOf(name));
    const { runtime } = this.sim.addNode('client');
    this.client = new Client({ 'bootstrap.servers': brokers.map((name) => `${name}:9092`).join(), runtime });
  }

  static async start(options: SmallDisksOptions): Promise<SmallDisks> {
    const cluster = new SmallDisks(options);
    for (const name of cluster.servers) cluster.start(name);
    await cluster.untilStarted();
    await cluster.sim.runFor(1_000);
    return cluster;
  }

  readonly brokers = (): Broker[] => [...this.#brokers.values()];

  untilStarted(): Promise<unknown> {
    return this.sim.runUntil(() => this.#brokers.size === this.servers.length - this.spaces.length, 90_000);
  }

  node(name: string): SimulatedNode {
    return this.sim.nodes.find((node) => node.name === name) as SimulatedNode;
  }

  spaceOf(name: string): SimulatedSpace {
    return this.spaces[(Number(name.slice(1)) - 1) % this.spaces.length] as SimulatedSpace;
  }

  kill(name: string): void {
    this.log.write('FAULT', `kill ${name}`);
    this.node(name).crash();
    this.#brokers.delete(name);
  }

  /** Starts the node in the background. */
  start(name: string): void {
    const node = this.node(name);
    if (!node.alive) node.restart();
    const exit = (error: Error): void => {
      this.exits.push(`${name}: ${error.message}`);
      this.sim.at(0, () => this.kill(name));
      this.sim.at(restartMs, () => node.alive || this.start(name));
    };
    const starting = name.startsWith('b') ? this.#startBroker(node) : this.#startCoordinator(node);
    starting.then((started) => started.onFailure(exit), exit);
  }

  #hostOf(name: string): string {
    return `host-${this.spaces.indexOf(this.spaceOf(name))}`;
  }

  #startCoordinator({ name, runtime }: SimulatedNode): ReturnType<typeof createCoordinator> {
    const config = parseCoordinatorConfig({
      'node.id': name.slice(1),
      'host.id': this.#hostOf(name),
      'data.dir': '/coordinator',
      'listen.host': name,
      'client.port': 2181,
      'peer.port': 2888,
      // Snapshots must also be taken while the disks are full.
      'snapshot.threshold.entries': 50,
      members: this.spaces.map((_, i) => `${i + 1}@c${i + 1}:2888:2181`),
    });
    return createCoordinator(runtime, config, { logger: this.log.loggerOf(name) });
  }

  async #startBroker({ name, runtime }: SimulatedNode): Promise<Broker> {
    const config = parseBrokerConfig({
      'broker.id': name.slice(1),
      'host.id': this.#hostOf(name),
      'log.dirs': '/data',
      listeners: `PLAINTEXT://${name}:9092`,
      'coordinator.connect': this.spaces.map((_, i) => `c${i + 1}:2181`),
      'offsets.topic.num.partitions': 2,
      'offsets.topic.replication.factor': this.spaces.length,
      'transaction.state.log.num.partitions': 1,
      ...this.#options.brokerConfig,
    });
    const trace = this.log.loggerOf(name);
    const logger: Logger = {
      ...trace,
      error: (fields, message) => {
        this.errors.push(message);
        trace.error(fields, message);
      },
      child: () => logger,
    };
    const broker = await createBroker(runtime, config, { logger });
    this.#brokers.set(name, broker);
    return broker;
  }
}

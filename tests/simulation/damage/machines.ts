import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { type Coordinator, type CoordinatorConfig, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { createSimulation, type DiskImage, type SimulatedNode, type Simulation } from '@naru/runtime/simulated';
import { storeUrl } from '../backup/parameters.ts';
import { replaceObjects, withWatchedStore } from '../backup/watched-store.ts';
import type { Replica } from '../checkers/truth.ts';
import { HostSpaces, hostOfNode, type Layout, layouts, onHost, rackSetting } from '../layouts.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { Violation } from '../swarm/violation.ts';
import { dataDirectories } from './cases.ts';

export const ids = [1, 2, 3] as const;
export const brokerHosts: readonly string[] = ids.map((id) => `b${id}`);
export const coordinatorHosts: readonly string[] = ids.map((id) => `c${id}`);
export const hosts: readonly string[] = [...coordinatorHosts, ...brokerHosts];
export const clientPort = 9092;
export const coordinatorPort = 2181;

/** Virtual time within which each step of a case must succeed. */
const stepMsMax = 40_000;

/** Events cost CPU time, so waits are short and periodic work is rare. No setting changes a safety rule. */
const brokerSettings = {
  'min.insync.replicas': 2,
  'session.timeout.ms': 2_000,
  'replica.fetch.wait.max.ms': 2_000,
  'log.cleaner.backoff.ms': 1_000,
  'auto.leader.rebalance.enable': false,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
};
const coordinatorSettings = { 'heartbeat.interval.ms': 250, 'snapshot.threshold.entries': 32 };

/** The disks of all nodes, and the time at which they were copied. */
export interface SavedDisks {
  readonly disks: ReadonlyMap<string, DiskImage>;
  readonly elapsedMs: number;
  readonly directories: number;
  /** The default is one broker on each host. */
  readonly layout?: Layout;
  /** The content of the backup's store. */
  readonly objects?: ReadonlyMap<string, Buffer>;
}

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** Three hosts, each with a coordinator and its brokers, and a client machine. No node may exit unexpectedly. */
export class Machines {
  readonly sim: Simulation;
  readonly clientNode: SimulatedNode;
  readonly brokers = new Map<number, Broker>();
  readonly coordinators = new Map<number, Coordinator>();
  readonly runLog: RunLog;
  /** The number of data directories of each broker. */
  readonly directories: number;
  readonly layout: Layout;
  readonly spaces: HostSpaces;
  /** The names of all coordinators and brokers. */
  readonly nodes: readonly string[];
  /** The coordinators in the settings of the nodes that start from now on. */
  memberIds: readonly number[] = ids;
  /** Further settings of these brokers. */
  settings: Record<string, unknown> = {};
  /** The brokers that reach a wrong store. */
  readonly misdirected = new Set<string>();
  /** A node that exits with such an error stays down, and does not fail the case. */
  expectedExit: RegExp | undefined;
  /** What an operator does after such an exit. */
  onExpectedExit: ((host: string) => void) | undefined;
  readonly #nodes = new Map<string, SimulatedNode>();
  readonly #startMs: number;
  #client: Client | undefined;

  /** All nodes are down at first. */
  constructor(seed: string, runLog: RunLog, saved?: SavedDisks) {
    this.sim = createSimulation({ seed });
    this.runLog = runLog;
    this.directories = saved?.directories ?? 1;
    this.layout = saved?.layout ?? layouts.server;
    this.spaces = new HostSpaces(this.layout);
    this.nodes = [...coordinatorHosts, ...Array.from({ length: this.layout.brokers }, (_, index) => `b${index + 1}`)];
    runLog.clock = () => this.sim.nowMs;
    this.#startMs = saved?.elapsedMs ?? 0;
    this.clientNode = this.sim.addNode('client');
    for (const host of this.nodes) {
      const node = this.sim.addNode(host);
      node.crash();
      node.disk.restore(saved?.disks.get(host) ?? new Map());
      node.disk.share(this.spaces.of(host));
      this.#nodes.set(host, node);
    }
    for (const node of this.sim.nodes) node.setWallOffset(this.#startMs);
    replaceObjects(this.sim.bucket(storeUrl).objects, saved?.objects ?? []);
  }

  node(host: string): SimulatedNode {
    return this.#nodes.get(host) as SimulatedNode;
  }

  nodesOn(host: number): readonly string[] {
    return this.nodes.filter((node) => hostOfNode(this.layout, node) === host);
  }

  get client(): Client {
    const bootstrapServers = this.nodes.flatMap((node) => (node.startsWith('b') ? `${node}:${clientPort}` : []));
    this.#client ??= new Client({ bootstrapServers, runtime: this.clientNode.runtime, logger: false });
    return this.#client;
  }

  restartClient(): void {
    this.clientNode.crash();
    this.clientNode.restart();
    this.#client = undefined;
  }

  save(): SavedDisks {
    const disks = new Map(this.nodes.map((host) => [host, this.node(host).disk.image()]));
    const { directories, layout } = this;
    const objects = new Map(this.sim.bucket(storeUrl).objects);
    return { disks, directories, layout, objects, elapsedMs: Math.ceil(this.#startMs + this.sim.nowMs) };
  }

  /** Starts any of the given nodes that are down, without waiting for them. */
  start(some: readonly string[]): void {
    for (const host of some.filter((each) => !this.node(each).alive)) {
      this.runLog.write('CASE', `${host} starts`);
      const node = this.node(host);
      const runtime = node.restart();
      const ended = (error: unknown): void => {
        if (!node.alive || node.runtime !== runtime) return;
        if (this.expectedExit?.test(`${error}`)) {
          this.kill([host]);
          this.onExpectedExit?.(host);
        } else this.fail(new Violation('node ended', `${host}: ${error}`));
      };
      const opened = host.startsWith('b') ? this.#openBroker(host) : this.#openCoordinator(host);
      opened.then((part) => part.onFailure(ended), ended);
    }
  }

  kill(some: readonly string[]): void {
    for (const host of some) {
      this.runLog.write('CASE', `${host} is down`);
      this.node(host).crash();
      (host.startsWith('b') ? this.brokers : this.coordinators).delete(Number(host.slice(1)));
    }
  }

  /** Shuts down all brokers concurrently and then all coordinators, as `naru cluster stop` does. */
  async stopAll(): Promise<void> {
    const brokers = [...this.brokers.values()].map((broker) => broker.close({ controlled: true }));
    await this.complete('the brokers stop', Promise.all(brokers));
    this.kill(this.nodes.filter((node) => node.startsWith('b')));
    await this.complete('the coordinators stop', Promise.all([...this.coordinators.values()].map((c) => c.close())));
    this.kill(coordinatorHosts);
  }

  /** Ends the current step of the simulation with this error. */
  fail(error: unknown): void {
    this.sim.at(0, () => {
      throw error;
    });
  }

  /** Runs the simulation until the condition holds. `goal` describes the condition for the report of a failure. */
  until(goal: string, condition: () => boolean): Promise<void> {
    return this.#step(goal, this.sim.runUntil(condition, stepMsMax));
  }

  complete<Value>(goal: string, work: Promise<Value>): Promise<Value> {
    return this.#step(goal, this.sim.complete(work, stepMsMax));
  }

  async #step<Value>(goal: string, running: Promise<Value>): Promise<Value> {
    this.runLog.write('CASE', `waits until ${goal}`);
    try {
      return await running;
    } catch (error) {
      if (error instanceof Violation || !(error instanceof Error)) throw error;
      if (error.name !== 'SimulationTimeout' && !('code' in error)) throw error;
      throw new Violation(
        `never: ${goal}`,
        `${error.name === 'SimulationTimeout' ? '' : `${error}; `}${this.#state()}`,
      );
    }
  }

  /** The newest metadata that any running broker has. */
  get metadata(): Broker['publisher']['image'] | undefined {
    let newest: Broker['publisher']['image'] | undefined;
    for (const { publisher } of this.brokers.values()) {
      if (newest === undefined || publisher.image.zxid > newest.zxid) newest = publisher.image;
    }
    return newest;
  }

  get partitions(): PartitionName[] {
    const topics = [...(this.metadata?.topics.values() ?? [])];
    return topics.flatMap(({ name, partitions }) => partitions.map((_, partition) => ({ topic: name, partition })));
  }

  stateOf({ topic, partition }: PartitionName) {
    return this.metadata?.topics.get(topic)?.partitions[partition]?.state;
  }

  replica(brokerId: number, { topic, partition }: PartitionName): Replica | undefined {
    const found = this.brokers.get(brokerId)?.replicas.find(topic, '', partition);
    return found?.kind === 'partition' ? found.partition : undefined;
  }

  /** Whether every partition has an active leader, and the current incarnations of these brokers as its ISR. */
  areInSync(brokerIds: readonly number[] = ids): boolean {
    if (!brokerIds.every((id) => this.brokers.get(id)?.self !== undefined)) return false;
    for (const { name, partitions } of this.metadata?.topics.values() ?? []) {
      for (const [partition, { state }] of partitions.entries()) {
        if (state?.isr.length !== brokerIds.length) return false;
        if (!state.isr.every((m) => this.brokers.get(m.brokerId)?.self?.brokerEpoch === m.brokerEpoch)) return false;
        if (this.replica(state.leader, { topic: name, partition })?.isLeader !== true) return false;
      }
    }
    return true;
  }

  #state(): string {
    const partitions = this.partitions.map((name) => {
      const { leader, isr = [], elr = [] } = this.stateOf(name) ?? {};
      const [inSync, eligible] = [isr, elr].map((members) => members.map(({ brokerId }) => brokerId));
      return `${name.topic}-${name.partition} leader ${leader} ISR [${inSync}] ELR [${eligible}]`;
    });
    const running = `brokers [${[...this.brokers.keys()]}] and coordinators [${[...this.coordinators.keys()]}] run`;
    return [running, ...partitions].join('; ');
  }

  async #openBroker(host: string): Promise<Broker> {
    const config = parseBrokerConfig({
      'broker.id': Number(host.slice(1)),
      'log.dirs': dataDirectories.slice(0, this.directories).join(),
      listeners: `PLAINTEXT://${host}:${clientPort}`,
      'coordinator.connect': this.memberIds.map((each) => `c${each}:${coordinatorPort}`),
      ...rackSetting(this.layout, host),
      ...brokerSettings,
      ...this.settings,
    });
    const watcher = { isMisdirected: () => this.misdirected.has(host) };
    const runtime = withWatchedStore(onHost(this.layout, host, this.node(host).runtime), watcher);
    const broker = await createBroker(runtime, config, { logger: this.runLog.loggerOf(host) });
    this.brokers.set(broker.id, broker);
    return broker;
  }

  coordinatorConfig(id: number): CoordinatorConfig {
    return parseCoordinatorConfig({
      'node.id': id,
      'data.dir': '/coordinator',
      'listen.host': `c${id}`,
      members: this.memberIds.map((each) => `${each}@c${each}:2888:${coordinatorPort}`),
      ...coordinatorSettings,
    });
  }

  async #openCoordinator(host: string): Promise<Coordinator> {
    const id = Number(host.slice(1));
    const config = this.coordinatorConfig(id);
    const logger = this.runLog.loggerOf(host);
    const coordinator = await createCoordinator(onHost(this.layout, host, this.node(host).runtime), config, { logger });
    this.coordinators.set(id, coordinator);
    return coordinator;
  }
}

import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { type Coordinator, type CoordinatorConfig, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { type Runtime, withDescriptorBudget } from '@naru/runtime';
import { createSimulation, type Delay, type SimulatedNode, type Simulation } from '@naru/runtime/simulated';
import type { ProcessLoad } from '@naru/service-process';
import { remindersTopic } from '../../harness/schedules/workload.ts';
import { Control } from '../checkers/control.ts';
import { copiesTopic } from '../checkers/copies.ts';
import { HostSpaces, hostOfNode, type Layout, layouts, onHost, rackSetting } from '../layouts.ts';
import { Ballots } from './ballots.ts';
import { CrashPoints, type Death } from './crash-points.ts';
import { Identities } from './identities.ts';
import { dataDirectories, type Parameters, type TopicParameters } from './parameters.ts';
import type { RunLog } from './run-log.ts';

export const clientPort = 9092;
const internalPort = 9093;
export const coordinatorPort = 2181;
export const peerPort = 2888;

/**
 * A node that exited on its own (after a disk failure, or a start without coordinators) is restarted after this time,
 * as a supervisor would do.
 */
const restartAfterMs = 300;

/** The topic with which `lasting-fault.ts` checks that writes resume. */
export const probesTopic = 'probes';

/** Topics with `min.insync.replicas=2` in every run. */
const alwaysReplicated: ReadonlySet<string> = new Set([
  copiesTopic,
  probesTopic,
  '__transaction_state',
  '__naru_schedules',
  remindersTopic.name,
]);

/** Is notified when brokers start and exit. */
export interface ProcessObserver {
  brokerStarted(broker: Broker): void;
  /** `broker` has the state in which it died, possibly in the middle of an event. */
  brokerEnded(broker: Broker): void;
}

/** Undefined if the process was killed while it started. */
type Process = Broker | Coordinator | undefined;

/** What is installed on the machine of a node. */
interface Installation {
  /** The node, such as `b1`. The machine has this name unless it was replaced. */
  readonly host: string;
  /** The name that a broker advertises. */
  readonly address: string;
  broker?: Broker | undefined;
  coordinator?: Coordinator | undefined;
}

/**
 * Coordinators `c1`… and brokers `b1`…, started through their composition roots, and the machines of clients: producers
 * `p1`…, consumers `k1`…, group members `g1`… and `admin`. The machines `x1`… were replaced, but may still run a node.
 */
export class World {
  readonly sim: Simulation;
  readonly parameters: Parameters;
  /** The current nodes, whether or not they run. */
  coordinatorIds: readonly number[];
  brokerIds: readonly number[];
  readonly clientHosts: readonly string[];
  /** Machines of the group's members. They are also in `clientHosts`. */
  readonly memberHosts: readonly string[];
  /** Two machines for each transactional producer. They are also in `clientHosts`. */
  readonly copierHosts: readonly string[];
  /** Machines of the share group's workers. They are also in `clientHosts`. */
  readonly workerHosts: readonly string[];
  /** These wrap the runtime of each broker that starts. */
  readonly wrappers: ((brokerId: number, runtime: Runtime) => Runtime)[] = [];
  /** Gives the brokers that start from now on the measurements of a process. */
  loadOf: ((node: SimulatedNode) => ProcessLoad) | undefined;
  readonly crashPoints: CrashPoints;
  /** The committed metadata, regardless of what any broker knows. */
  readonly control = new Control();
  readonly ballots = new Ballots();
  /** Undefined in a run whose brokers do not authenticate clients. */
  readonly identities: Identities | undefined;
  /** Undefined without a layout, where disks have no limit. */
  readonly spaces: HostSpaces | undefined;
  readonly #layout: Layout | undefined;
  readonly #runLog: RunLog;
  readonly #observers: ProcessObserver[] = [];
  readonly #nodes = new Map<string, SimulatedNode>();
  readonly #installations = new Map<SimulatedNode, Installation>();
  readonly #machines = new WeakMap<Broker, SimulatedNode>();
  /** The names of the replaced machines that the operator has not turned off yet. */
  readonly #formerHosts = new Set<string>();
  readonly #brokers = new Map<number, Broker>();
  readonly #coordinators = new Map<number, Coordinator>();
  /** The reasons why nodes exited on their own, for error messages. */
  readonly endings: string[] = [];
  /** Called when such a node is down, before it is restarted. */
  onEnding: ((node: SimulatedNode, text: string) => void) | undefined;
  /** Coordinators whose disks have failed a sync. The missing entries may be noticed at any start. */
  readonly forgetful = new Set<string>();
  /** Machines on which the supervisor must not restart the node, because the run decides when it starts. */
  readonly #heldDown = new Set<SimulatedNode>();
  readonly #stopping = new Set<SimulatedNode>();

  constructor(parameters: Parameters, runLog: RunLog) {
    this.parameters = parameters;
    this.identities = parameters.hasAccess ? new Identities() : undefined;
    this.#layout = parameters.layout && layouts[parameters.layout];
    this.spaces = this.#layout && new HostSpaces(this.#layout);
    this.#runLog = runLog;
    this.sim = createSimulation({
      seed: parameters.seed,
      networkDelay: parameters.networkDelay,
      diskTimes: { operation: { minMs: 0.02, meanMs: 0.05 }, sync: parameters.diskSyncDelay },
    });
    runLog.clock = () => this.sim.nowMs;
    const idsTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
    this.coordinatorIds = idsTo(parameters.coordinators);
    this.brokerIds = idsTo(parameters.brokers);
    this.memberHosts = idsTo(parameters.group?.styles.length ?? 0).map((id) => `g${id}`);
    this.copierHosts = idsTo(2 * (parameters.transactions?.protocols.length ?? 0)).map((id) => `t${id}`);
    this.workerHosts = idsTo(parameters.queue?.workers.length ?? 0).map((id) => `w${id}`);
    this.clientHosts = [
      ...idsTo(parameters.producers.length).map((id) => `p${id}`),
      ...idsTo(parameters.consumers).map((id) => `k${id}`),
      ...this.memberHosts,
      'admin',
      ...(parameters.hasAccess ? ['writer'] : []),
      ...this.copierHosts,
      ...(parameters.transactions === undefined ? [] : ['reader']),
      ...this.workerHosts,
    ];
    for (const host of [...this.serverHosts, ...this.clientHosts]) this.#nodes.set(host, this.sim.addNode(host));
    const drift = this.sim.random.fork('wall drift');
    for (const node of this.sim.nodes) node.setWallDrift(parameters.wallDriftMax * (2 * drift.nextFloat() - 1));
    this.restoreDisks();
    this.crashPoints = new CrashPoints((host, how) => this.kill(host, how));
  }

  observe(observer: ProcessObserver): void {
    this.#observers.push(observer);
  }

  node(host: string): SimulatedNode {
    const node = this.#nodes.get(host);
    if (node === undefined) throw new Error(`there is no node ${host}`);
    return node;
  }

  /** Resets all disks to the speed that was drawn for the run. */
  restoreDisks(): void {
    for (const { name, disk } of this.sim.nodes) disk.times = { ...disk.times, sync: this.syncDelayOf(name) };
  }

  get sessionTimeoutMs(): number {
    return Number(this.parameters.brokerSettings['session.timeout.ms'] ?? 6_000);
  }

  syncDelayOf(host: string): Delay {
    return host.startsWith('c') ? this.parameters.coordinatorSyncDelay : this.parameters.diskSyncDelay;
  }

  /** The guarantees of a topic. `minInSync` is never larger than the number of its replicas. */
  topicParameters(name: string): Pick<TopicParameters, 'minInSync' | 'flushBeforeAck'> {
    const topic = this.parameters.topics.find((each) => each.name === name);
    const ofOthers = alwaysReplicated.has(name) ? 2 : Number(this.parameters.brokerSettings['min.insync.replicas']);
    const minInSync = topic?.minInSync ?? ofOthers;
    const replicas = this.control.replicasOf(name).length;
    return { minInSync: Math.min(minInSync, replicas), flushBeforeAck: topic?.flushBeforeAck ?? true };
  }

  /** The running brokers, by id. */
  get brokers(): ReadonlyMap<number, Broker> {
    return this.#brokers;
  }

  get coordinators(): ReadonlyMap<number, Coordinator> {
    return this.#coordinators;
  }

  /** The running brokers of replaced machines. */
  get formerBrokers(): readonly Broker[] {
    return [...this.#formerHosts].flatMap((name) => this.installedOn(name)?.broker ?? []);
  }

  get formerHosts(): readonly string[] {
    return [...this.#formerHosts];
  }

  installedOn(name: string): Readonly<Installation> | undefined {
    return this.#installations.get(this.node(name));
  }

  machineOf(broker: Broker): SimulatedNode {
    return this.#machines.get(broker) as SimulatedNode;
  }

  /** The current machine of a node, and all that it has had. */
  machinesOf(host: string): readonly SimulatedNode[] {
    return [...this.#installations].flatMap(([node, installation]) => (installation.host === host ? node : []));
  }

  get serverHosts(): readonly string[] {
    return [...this.coordinatorIds.map((id) => `c${id}`), ...this.brokerIds.map((id) => `b${id}`)];
  }

  /** The deployed nodes that share a machine with this node, including itself. */
  nodesBeside(node: string): readonly string[] {
    const layout = this.#layout;
    return this.serverHosts.filter((other) =>
      layout ? hostOfNode(layout, other) === hostOfNode(layout, node) : other === node,
    );
  }

  get bootstrapServers(): readonly string[] {
    return this.brokerIds.map((id) => `b${id}:${clientPort}`);
  }

  startAll(): void {
    for (const host of this.serverHosts) this.#open(this.node(host));
  }

  /** Creates a machine that is not part of the cluster yet. */
  addMachine(host: string): SimulatedNode {
    const node = this.sim.addNode(host);
    node.disk.times = { ...node.disk.times, sync: this.syncDelayOf(host) };
    this.#nodes.set(host, node);
    return node;
  }

  /** Ends the host's process. A deployed host then starts its node and is subject to faults, and others stay down. */
  setDeployed(host: string, isDeployed: boolean): void {
    this.setListed(host, isDeployed);
    if (this.node(host).alive) this.kill(host);
    this.start(host);
  }

  /** Like `setDeployed`, but leaves the process as it is. */
  setListed(host: string, isListed: boolean): void {
    const key = host.startsWith('b') ? 'brokerIds' : 'coordinatorIds';
    this[key] = [...this[key].filter((id) => id !== idOf(host)), ...(isListed ? [idOf(host)] : [])];
  }

  /**
   * Gives the name of a node to a new machine with an empty disk, on which the node is not started yet. Returns the
   * name that the former machine has from now on. Its process and its supervisor continue.
   */
  replaceMachine(host: string): string {
    const former = `x${this.sim.nodes.length}`;
    const node = this.addMachine(former);
    node.disk.times = { ...node.disk.times, sync: this.syncDelayOf(host) };
    this.#install(node, host);
    this.kill(former);
    this.#formerHosts.add(former);
    this.exchangeMachines(former);
    return former;
  }

  /** Gives a replaced machine the name of its node again. `former` is then the name of its replacement. */
  exchangeMachines(former: string): void {
    const { host } = this.installedOn(former) as Installation;
    const [a, b] = [this.node(host), this.node(former)];
    this.sim.exchangeNames(a, b);
    this.#nodes.set(a.name, a).set(b.name, b);
    this.#listProcess(b);
  }

  /** Turns off a replaced machine for good. */
  retire(former: string): void {
    if (this.#formerHosts.delete(former)) this.kill(former);
  }

  /** Kills the process, or cuts the power of its machine. */
  kill(host: string, how: Death = 'crash'): void {
    const node = this.node(host);
    if (node.paused) node.resume();
    // The checkers read the segments, from which a power loss removes the records that only the journal has synced.
    this.#ended(node);
    if (how === 'crash') node.crash();
    else if (how === 'power-lost') node.losePower({ unsynced: 'lost' });
    else node.losePower({ silent: how === 'power-silent' });
    this.#heldDown.add(node);
  }

  /** Does nothing if it is running. */
  start(host: string): void {
    const node = this.node(host);
    this.#heldDown.delete(node);
    if (node.alive || !(this.serverHosts.includes(host) || this.#formerHosts.has(host))) return;
    node.restart();
    this.#open(node);
  }

  /** Shuts the node down gracefully, as after SIGTERM, and then terminates the process. */
  async stop(host: string): Promise<void> {
    const node = this.node(host);
    const { runtime } = node;
    const id = idOf(host);
    if (node.alive) this.#stopping.add(node);
    if (host.startsWith('b')) await this.#brokers.get(id)?.close({ controlled: true });
    else await this.#coordinators.get(id)?.close();
    if (node.runtime !== runtime || !node.alive) return;
    this.kill(node.name);
  }

  /** Whether a graceful shutdown has begun and its process is still running. */
  isStopping(host: string): boolean {
    return this.#stopping.has(this.node(host));
  }

  #ended(node: SimulatedNode): void {
    this.#stopping.delete(node);
    const installation = this.#installations.get(node);
    if (installation === undefined) return;
    const { broker } = installation;
    Object.assign(installation, { broker: undefined, coordinator: undefined });
    this.#listProcess(node);
    if (broker !== undefined) for (const observer of this.#observers) observer.brokerEnded(broker);
  }

  /** `brokers` and `coordinators` have the processes of the machines that have the names of their nodes. */
  #listProcess(node: SimulatedNode): void {
    const { host, broker, coordinator } = this.#installations.get(node) as Installation;
    if (node.name !== host) return;
    if (broker !== undefined) this.#brokers.set(idOf(host), broker);
    else if (coordinator !== undefined) this.#coordinators.set(idOf(host), coordinator);
    else (host.startsWith('b') ? this.#brokers : this.#coordinators).delete(idOf(host));
  }

  #install(node: SimulatedNode, host: string): Installation {
    const address = this.parameters.hasMachineAddresses ? `machine-${this.#installations.size + 1}` : host;
    if (address !== host) this.sim.network.addAddress(node.name, address);
    const installation = { host, address };
    this.#installations.set(node, installation);
    return installation;
  }

  #runtimeOf(node: SimulatedNode, host: string): Runtime {
    const { runtime } = node;
    return this.crashPoints.guard(host, this.#layout === undefined ? runtime : onHost(this.#layout, host, runtime));
  }

  #open(node: SimulatedNode): void {
    const installation = this.#installations.get(node) ?? this.#install(node, node.name);
    const { host } = installation;
    if (this.spaces !== undefined) node.disk.share(this.spaces.of(host));
    const { runtime } = node;
    const isCurrent = (): boolean => node.alive && node.runtime === runtime;
    const failed = (error: unknown): void => {
      if (!isCurrent()) return;
      const text = error instanceof Error ? error.message : String(error);
      this.endings.push(`${node.name}: ${text}`);
      this.#runLog.write(node.name, `ended by itself: ${text}`);
      node.crash();
      this.#ended(node);
      this.onEnding?.(node, text);
      this.sim.at(restartAfterMs, () => {
        if (!this.#heldDown.has(node)) this.start(node.name);
      });
    };
    const open = host.startsWith('b') ? this.#openBroker : this.#openCoordinator;
    open.call(this, node, installation, isCurrent).then((part) => part?.onFailure(failed), failed);
  }

  async #openBroker(node: SimulatedNode, installation: Installation, isCurrent: () => boolean): Promise<Process> {
    const { host, address } = installation;
    const id = idOf(host);
    const config = parseBrokerConfig({
      'broker.id': id,
      'log.dirs': '/data',
      listeners: `PLAINTEXT://${address}:${clientPort},INTERNAL://${address}:${internalPort}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT',
      'inter.broker.listener.name': 'INTERNAL',
      'coordinator.connect': this.coordinatorIds.map((n) => `c${n}:${coordinatorPort}`),
      ...(this.parameters.hasOperations && {
        'log.dirs': dataDirectories.join(','),
        'broker.rack': `rack-${id}`,
        'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
      }),
      ...(this.#layout && rackSetting(this.#layout, host)),
      ...this.parameters.brokerSettings,
      ...this.identities?.settingsOf(host),
    });
    const guarded = this.#runtimeOf(node, host);
    const { descriptorsMax } = this.parameters;
    const disk = descriptorsMax === undefined ? guarded.disk : withDescriptorBudget(guarded, descriptorsMax).disk;
    const runtime = this.wrappers.reduce<Runtime>((inner, wrap) => wrap(id, inner), { ...guarded, disk });
    const load = this.loadOf?.(node);
    const broker = await createBroker(runtime, config, { logger: this.#runLog.loggerOf(node), ...(load && { load }) });
    if (!isCurrent()) return undefined;
    installation.broker = broker;
    this.#machines.set(broker, node);
    this.#listProcess(node);
    for (const observer of this.#observers) observer.brokerStarted(broker);
    return broker;
  }

  coordinatorConfig(id: number): CoordinatorConfig {
    return parseCoordinatorConfig({
      'node.id': id,
      'data.dir': '/coordinator',
      'listen.host': `c${id}`,
      'client.port': coordinatorPort,
      'peer.port': peerPort,
      members: [...new Set([...this.coordinatorIds, id])].map((n) => `${n}@c${n}:${peerPort}:${coordinatorPort}`),
      ...this.parameters.coordinatorSettings,
    });
  }

  async #openCoordinator(node: SimulatedNode, installation: Installation, isCurrent: () => boolean): Promise<Process> {
    const id = idOf(installation.host);
    const config = this.coordinatorConfig(id);
    const guarded = this.#runtimeOf(node, installation.host);
    const runtime = this.parameters.weather === 'duels' ? this.ballots.guard(id, guarded) : guarded;
    const coordinator = await createCoordinator(runtime, config, { logger: this.#runLog.loggerOf(node) });
    if (!isCurrent()) return undefined;
    installation.coordinator = coordinator;
    this.#listProcess(node);
    return coordinator;
  }
}

export function idOf(host: string): number {
  return Number(host.slice(1));
}

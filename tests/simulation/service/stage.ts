import type { ClientOptions } from '@naru/client';
import type { SimulatedNode, Simulation } from '@naru/runtime/simulated';
import { type ProcessLoad, ProcessorMeter } from '@naru/service-process';
import { ClientChecker } from '../checkers/client.ts';
import { CompactionChecker } from '../checkers/compaction.ts';
import { CoordinatorChecker } from '../checkers/coordinator.ts';
import { MembershipChecker } from '../checkers/membership.ts';
import { ReplicaChecker } from '../checkers/replica.ts';
import { compareReplicas } from '../checkers/replicas-equal.ts';
import type { Figures } from '../checkers/service.ts';
import { Truth } from '../checkers/truth.ts';
import { FaultAtlas } from '../swarm/fault-atlas.ts';
import { History } from '../swarm/history.ts';
import { type Parameters, pick } from '../swarm/parameters.ts';
import { RunLog } from '../swarm/run-log.ts';
import { controller, coordinatorLeader } from '../swarm/scene.ts';
import { require } from '../swarm/violation.ts';
import { idOf, World } from '../swarm/world.ts';
import { type HostFault, type ServiceFault, serviceFaults } from './faults.ts';
import { recordsTopic, ServiceLoad, type WorkloadName, workloads } from './load.ts';

/** `coordinator` stands for the coordinators of groups, transactions, share groups and schedules. */
export const roles = ['leader', 'coordinator', 'controller', 'raft'] as const;
export type Role = (typeof roles)[number];

export interface StageOptions {
  readonly seed: number;
  /** The roles of the victim; default: all. It is always a follower of every partition that it does not lead. */
  readonly roles?: readonly Role[];
  /** Default: all. A run with only `records` is much cheaper. */
  readonly workloads?: readonly WorkloadName[];
  /** Multiplies the time between two operations of the load. */
  readonly slowdown?: number;
  /** How long the load runs before the first fault. The default is long enough to compare latencies. */
  readonly healthyMs?: number;
  /** The share of a core that each broker uses while its host lets it run. */
  readonly cpuShare?: number;
  readonly brokerSettings?: Parameters['brokerSettings'];
  readonly coordinatorSettings?: Parameters['coordinatorSettings'];
  readonly client?: ClientOptions;
}

const syncDelay = { minMs: 1, meanMs: 2 };

function parametersOf({ seed, brokerSettings = {}, coordinatorSettings = {} }: StageOptions): Parameters {
  const minInSync = Number(brokerSettings['min.insync.replicas'] ?? 1);
  return {
    seed,
    coordinators: 3,
    brokers: 3,
    layout: 'server',
    topics: [{ name: recordsTopic, partitions: 6, replicas: 3, minInSync, flushBeforeAck: true }],
    producers: [{ isIdempotent: true, meanIntervalMs: 25, burst: 1, recordBytesMax: 0, settings: {} }],
    consumers: 0,
    group: undefined,
    hasTable: false,
    hasAccess: false,
    hasOperations: false,
    descriptorsMax: undefined,
    transactions: undefined,
    brokerSettings: { 'min.insync.replicas': minInSync, ...brokerSettings },
    coordinatorSettings,
    networkDelay: { minMs: 0.1, meanMs: 0.3 },
    diskSyncDelay: syncDelay,
    coordinatorSyncDelay: syncDelay,
    wallDriftMax: 0,
    weather: 'mixed',
    faultsMs: 0,
    faults: [],
    lastingFault: undefined,
  };
}

function loadOf(node: SimulatedNode, limitCores: () => number | undefined, share = 0.05): ProcessLoad {
  const { runtime } = node;
  const cpuMs = (): number => share * (runtime.clock.monotonicMs() - node.pausedMs);
  const read = (path: string): string => {
    if (path.endsWith('cpu.max')) return `${1e5 * (limitCores() ?? 1)} 100000`;
    // As for the pauses of a virtual machine, the kernel reports no wait.
    return path.endsWith('schedstat') ? `${1e6 * cpuMs()} 0` : '';
  };
  return { idleShare: () => 1 - share, processor: new ProcessorMeter(runtime, cpuMs, read) };
}

/** Three hosts under a timed load and the safety checkers. Host N has the nodes `bN` and `cN`. */
export class ServiceStage {
  readonly world: World;
  readonly sim: Simulation;
  readonly history = new History();
  /** The host with the requested roles. */
  victim = 0;
  /** The CPU limits that the brokers read, in cores. Only an injected fault slows a broker down. */
  readonly cpuLimits = new Map<number, number>();
  load!: ServiceLoad;
  readonly #options: StageOptions;
  readonly #log: RunLog;
  readonly #truth = new Truth();
  readonly #compaction = new CompactionChecker(this.#truth);
  readonly #atlas = new FaultAtlas(0);
  readonly #clients: ClientChecker;
  readonly #membership: MembershipChecker;
  readonly #coordinators: CoordinatorChecker;
  readonly #faultTimesMs: number[] = [];

  constructor(options: StageOptions, log = new RunLog()) {
    const world = new World(parametersOf(options), log);
    world.loadOf = (node) => loadOf(node, () => this.cpuLimits.get(idOf(node.name)), options.cpuShare);
    this.world = world;
    this.sim = world.sim;
    this.#options = options;
    this.#log = log;
    this.#clients = new ClientChecker(world, this.history, this.#truth);
    this.#membership = new MembershipChecker(world, this.#truth);
    this.#coordinators = new CoordinatorChecker(world);
    this.#checkEvents();
    world.control.listen((topic, partition, { leader, isr }) =>
      log.write('STATE', `${topic}-${partition}: leader ${leader}, ISR ${isr.map(({ brokerId }) => brokerId)}`),
    );
  }

  /** Starts the cluster and the load, and measures the healthy latencies. */
  async start(): Promise<this> {
    const { sim, world } = this;
    const { slowdown = 1, healthyMs = 4_000 * slowdown, client = {} } = this.#options;
    await this.#startNodes();
    const hostsWith = (role: Role): number[] => world.brokerIds.filter((id) => id !== this.victim || this.#has(role));
    this.load = new ServiceLoad(world, this.history, this.#log, {
      workloads: this.#options.workloads ?? workloads,
      leaders: hostsWith('leader'),
      coordinators: hostsWith('coordinator'),
      client,
      slowdown,
    });
    await sim.complete(this.load.start());
    await sim.runFor(500);
    const warmMs = sim.nowMs;
    await this.until(() => this.load.timings.haveEnded(warmMs));
    this.load.timings.clear();
    await sim.runFor(healthyMs + sim.random.fork('phase').nextInt(1_000));
    return this;
  }

  /** Returns the function that ends the fault. */
  inject(fault: ServiceFault | HostFault, host = this.victim): () => void {
    const isNamed = typeof fault === 'string';
    this.#log.write('FAULT', `${isNamed ? fault : 'a fault'} of host ${host}`);
    this.#faultTimesMs.push(this.sim.nowMs);
    const heal = (isNamed ? serviceFaults[fault] : fault)(this.world, this.world.nodesBeside(`b${host}`));
    return () => {
      this.#log.write('FAULT', `the fault of host ${host} ends`);
      heal();
    };
  }

  /** Compares the operations since the last fault with those before the first. */
  figures(): Figures[] {
    return this.load.timings.figures(this.#faultTimesMs.at(-1) ?? this.sim.nowMs, this.#faultTimesMs[0]);
  }

  /** Like `sim.runUntil`, for a condition that is too expensive to evaluate after every event. */
  async until(condition: () => boolean, limitMs = 60_000): Promise<void> {
    const endMs = this.sim.nowMs + limitMs;
    while (!condition()) {
      require(this.sim.nowMs < endMs, 'liveness', () => `not within ${limitMs} ms: ${condition}`);
      await this.sim.runFor(100);
    }
  }

  /** After all faults have ended: every operation completes, every ISR fills, and no record is lost. */
  async finish(): Promise<void> {
    const { world } = this;
    this.load.stop();
    await this.until(() => this.load.timings.haveEnded());
    await this.until(() => [...world.control.states.values()].every(({ isr }) => isr.length === 3), 180_000);
    this.#clients.atEnd('reader');
    this.#membership.checkAll();
    this.#coordinators.checkpoint();
    compareReplicas(world, this.#truth, this.#atlas, this.#compaction, { onlyCommitted: true });
  }

  #has(role: Role): boolean {
    return this.#options.roles?.includes(role) ?? true;
  }

  /** The Raft election determines the victim, and the first broker that starts becomes the controller. */
  async #startNodes(): Promise<void> {
    const { sim, world } = this;
    const random = sim.random.fork('roles');
    const otherThan = (host: number): number =>
      pick(
        world.brokerIds.filter((id) => id !== host),
        random,
      );
    for (const node of world.serverHosts) world.kill(node);
    for (const id of world.coordinatorIds) world.start(`c${id}`);
    await this.until(() => coordinatorLeader(world).length > 0);
    const raftLeader = idOf(coordinatorLeader(world)[0] as string);
    this.victim = this.#has('raft') ? raftLeader : otherThan(raftLeader);
    world.start(`b${this.#has('controller') ? this.victim : otherThan(this.victim)}`);
    await this.until(() => controller(world).length > 0);
    for (const id of world.brokerIds) world.start(`b${id}`);
    await this.until(() => world.brokerIds.every((id) => world.brokers.get(id)?.publisher.image.brokers.size === 3));
  }

  #checkEvents(): void {
    const { world } = this;
    const replicas = new ReplicaChecker(world, this.#truth, this.#atlas);
    world.sim.afterEvent((node = '') => {
      const id = idOf(node);
      const coordinator = node.startsWith('c') ? world.coordinators.get(id) : undefined;
      if (coordinator !== undefined) this.#coordinators.afterEvent(id, coordinator);
      const broker = node.startsWith('b') ? world.brokers.get(id) : undefined;
      if (broker === undefined) return;
      this.#coordinators.brokerSees(broker);
      replicas.afterEvent(broker);
    });
  }
}

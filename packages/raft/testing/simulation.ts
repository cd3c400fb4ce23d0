import type { Configuration, NodeId } from '../src/types.ts';
import { Checkers } from './checkers.ts';
import { type ClusterOptions, type Disk, type Envelope, SimulatedNode } from './cluster.ts';
import { Prng } from './prng.ts';
import type { Rules } from './rules.ts';

export interface SimulationOptions {
  readonly seed: number;
  readonly size: 3 | 5;
  readonly steps: number;
  readonly rules: Rules;
  readonly changesMembers: boolean;
  /** One node at a time restarts with an older copy of its disk. With `trusted`, nodes still rely on their disks. */
  readonly olderDisks?: 'recovered' | 'trusted';
  /** Node 1 is replaced on other machines while its old processes run on. Each peer reaches any one of them. */
  readonly replacesNode?: boolean;
}

/** Counts of events in a run. A run without events proves nothing. */
export interface SimulationReport {
  readonly committed: number;
  readonly terms: number;
  readonly reads: number;
  readonly snapshotsInstalled: number;
  readonly crashes: number;
  readonly configurations: number;
  readonly rollbacks: number;
  readonly replacements: number;
}

interface Transit extends Envelope {
  readonly source: SimulatedNode;
  readonly target: SimulatedNode;
}

/** Messages in flight; above this the oldest are lost. */
const networkMessagesMax = 200;
const healRoundsMax = 3_000;
const replacementsMax = 2;

/**
 * A cluster with every kind of fault: messages are lost, duplicated and reordered, links fail in one direction, nodes
 * crash and lose unsynced writes, disks are slow, members change. Every choice comes from the seed.
 */
export class Simulation {
  readonly #options: SimulationOptions;
  readonly #random: Prng;
  /** One machine for each id, in the order of the ids, and then the replacements. */
  readonly #nodes: SimulatedNode[] = [];
  readonly #ids: readonly NodeId[];
  readonly #clusterOptions: ClusterOptions;
  /** The machine that a peer reaches as node 1, if that is not the first one. */
  readonly #routes = new Map<NodeId, SimulatedNode>();
  readonly #checkers = new Checkers();
  #network: Transit[] = [];
  #cut = new Set<string>();
  #proposals = 0;
  #crashes = 0;
  #configurations = 0;
  #rollbacks = 0;
  /** Copies of the disks, oldest first. */
  readonly #copies: Disk[][];
  /** The node that was rolled back last. */
  #victim: SimulatedNode | undefined;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#random = new Prng(options.seed);
    const members = Array.from({ length: options.size }, (_, at) => at + 1);
    const spare = options.changesMembers ? [options.size + 1, options.size + 2] : [];
    const configuration: Configuration = { voters: members, outgoing: [], learners: [] };
    const nodes = [...members, ...spare];
    this.#ids = nodes;
    this.#clusterOptions = {
      nodes,
      configuration,
      rules: options.rules,
      random: this.#random,
      checkers: this.#checkers,
      ordersCampaigns: options.seed % 5 !== 0,
      recovers: options.olderDisks === 'recovered' || options.replacesNode === true,
      limits: { appendBytesMax: 24, inflightAppendsMax: 4, applyEntriesMax: 3 },
    };
    for (const id of nodes) this.#addMachine(id, 0);
    this.#copies = this.#nodes.map((node) => [node.copyDisk()]);
    for (const node of this.#nodes) node.start();
  }

  run(): SimulationReport {
    for (let step = 0; step < this.#options.steps; step += 1) {
      if (this.#options.replacesNode) this.#eventWithReplacements();
      else this.#event();
    }
    this.#heal();
    return {
      committed: this.#checkers.committedMax,
      terms: this.#checkers.terms,
      reads: this.#nodes.reduce((sum, node) => sum + node.reads, 0),
      snapshotsInstalled: this.#nodes.reduce((sum, node) => sum + node.snapshotsInstalled, 0),
      crashes: this.#crashes,
      configurations: this.#configurations,
      rollbacks: this.#rollbacks,
      replacements: this.#replacements,
    };
  }

  get #replacements(): number {
    return this.#nodes.length - this.#ids.length;
  }

  #addMachine(id: NodeId, machine: number): SimulatedNode {
    const node = new SimulatedNode(id, this.#clusterOptions, (envelope) => this.#send(node, envelope), machine);
    this.#nodes.push(node);
    return node;
  }

  #send(source: SimulatedNode, envelope: Envelope): void {
    if (this.#network.length >= networkMessagesMax) this.#lose(this.#network.shift() as Transit);
    this.#network.push({ ...envelope, source, target: this.#reachedBy(source.id, envelope.message.to) });
  }

  #lose({ source, message }: Transit): void {
    if (message.kind === 'snapshot') source.raft?.reportSnapshot(message.to, false);
  }

  #reachedBy(from: NodeId, to: NodeId): SimulatedNode {
    return (to === 1 ? this.#routes.get(from) : undefined) ?? (this.#nodes[to - 1] as SimulatedNode);
  }

  #event(): void {
    const random = this.#random;
    const dice = random.int(1000);
    const node = random.pick(this.#nodes);
    if (dice < 450) this.#deliver();
    else if (dice < 650) this.#tick(node);
    else if (dice < 800) node.finishWrite();
    else if (dice < 900) this.#propose();
    else if (dice < 940) node.read();
    else if (dice < 950) node.compact(random.int(6));
    else if (dice < 965) this.#crash(node);
    else if (dice < 985) this.#restartOne();
    else if (dice < 991) this.#cutOrJoin();
    else if (dice < 994) this.#transferOrSuspect(node);
    else this.#changeMembers(node);
  }

  /** Other faults are rarer, because an old process that restarts no longer claims to be confirmed. */
  #eventWithReplacements(): void {
    const dice = this.#random.int(1000);
    const node = this.#random.pick(this.#nodes);
    if (dice < 2) this.#replaceOrReroute();
    else if (dice < 550) this.#deliver();
    else if (dice < 770) this.#tick(node);
    else if (dice < 920) node.finishWrite();
    else this.#event();
  }

  #tick(node: SimulatedNode): void {
    node.raft?.tick();
    node.work();
  }

  #deliver(): void {
    if (this.#network.length === 0) return;
    const random = this.#random;
    // Usually the oldest message, sometimes a random one.
    const at = random.chance(0.7) ? 0 : random.int(this.#network.length);
    const envelope = this.#network[at] as Transit;
    if (!random.chance(0.05)) this.#network.splice(at, 1);
    const { from, to } = envelope.message;
    if (random.chance(0.05) || this.#cut.has(`${from}→${to}`) || !envelope.target.raft) this.#lose(envelope);
    else envelope.target.receive(envelope);
  }

  #propose(): void {
    for (const node of this.#nodes) {
      if (node.raft?.status().role !== 'leader') continue;
      this.#proposals += 1;
      node.raft.propose(Buffer.from(`p${this.#proposals}`));
      node.work();
    }
  }

  #crash(node: SimulatedNode): void {
    if (node.raft === undefined) return;
    this.#crashes += 1;
    node.crash();
    if (this.#options.olderDisks !== undefined) this.#rollBack(node);
  }

  #rollBack(node: SimulatedNode): void {
    const copies = this.#copies[node.id - 1] as Disk[];
    copies.push(node.copyDisk());
    const victim = this.#victim;
    const isOnlyVictim = victim === undefined || victim === node || victim.raft?.standing === 'confirmed';
    if (!isOnlyVictim || !this.#hasBegun) return;
    this.#victim = node;
    this.#rollbacks += 1;
    node.rollBack(this.#random.pick(copies));
  }

  /** Until every node has entries, a majority with empty logs may start a new cluster. */
  get #hasBegun(): boolean {
    return this.#nodes.slice(0, this.#options.size).every(({ disk }) => disk.hardState.commit > 0);
  }

  /** Alternates between one machine for all peers, and a partition in which each side reaches its own machine. */
  #replaceOrReroute(): void {
    if (!this.#hasBegun) return;
    const random = this.#random;
    const peers = this.#ids.slice(1);
    const reached = new Set(peers.map((id) => this.#reachedBy(id, 1)));
    const others = this.#nodes.filter((node) => node.id === 1 && !reached.has(node));
    const isNew = this.#replacements < replacementsMax && (others.length === 0 || random.chance(0.2));
    const target = isNew ? this.#replace() : random.pick(others);
    const isSplit = reached.size === 1 && random.chance(0.8);
    const moved = peers.filter(() => !isSplit || random.chance(0.5));
    for (const id of moved) this.#routes.set(id, target);
    this.#cut.clear();
    if (random.chance(0.2)) return;
    for (const from of peers) {
      for (const to of peers) if (moved.includes(from) !== moved.includes(to)) this.#cut.add(`${from}→${to}`);
    }
  }

  /** Starts node 1 on a new machine, with an empty disk or a copy. */
  #replace(): SimulatedNode {
    const machines = this.#nodes.filter(({ id }) => id === 1);
    const replacement = this.#addMachine(1, machines.length);
    if (this.#random.chance(0.5)) replacement.rollBack(this.#random.pick(machines).copyDisk());
    replacement.start();
    return replacement;
  }

  #restartOne(): void {
    this.#nodes.find((node) => node.raft === undefined)?.start();
  }

  #cutOrJoin(): void {
    if (this.#cut.size > 0 && this.#random.chance(0.6)) {
      this.#cut.clear();
      return;
    }
    const lonely = this.#random.pick(this.#nodes).id;
    const bothWays = this.#random.chance(0.7);
    for (const { id } of this.#nodes) {
      if (id === lonely) continue;
      this.#cut.add(`${lonely}→${id}`);
      if (bothWays) this.#cut.add(`${id}→${lonely}`);
    }
  }

  #transferOrSuspect(node: SimulatedNode): void {
    if (this.#random.chance(0.5)) node.raft?.suspectLeader();
    else node.raft?.transferLeadership(this.#random.pick(this.#nodes).id);
    node.work();
  }

  #changeMembers(node: SimulatedNode): void {
    if (!this.#options.changesMembers || node.raft === undefined) return;
    const ids = this.#ids.filter(() => this.#random.chance(0.7));
    const learners = ids.filter(() => this.#random.chance(0.2));
    const voters = ids.filter((id) => !learners.includes(id));
    if (voters.length < 3) return;
    if (node.raft.proposeConfiguration({ voters, learners }).ok) this.#configurations += 1;
    node.work();
  }

  /** Liveness: after the faults stop, a leader is elected and every member receives the whole log. */
  #heal(): void {
    this.#cut.clear();
    if (this.#options.replacesNode) {
      // Any of the machines can be the member, while the others keep sending.
      const member = this.#random.pick(this.#nodes.filter(({ id }) => id === 1));
      for (const id of this.#ids) this.#routes.set(id, member);
    }
    for (const node of this.#nodes) if (node.raft === undefined) node.start();
    for (let round = 0; round < healRoundsMax; round += 1) {
      for (const node of this.#nodes) this.#tick(node);
      for (const envelope of this.#network.splice(0)) envelope.target.receive(envelope);
      for (const node of this.#nodes) node.finishWrite();
      if (round % 50 === 0) this.#propose();
      if (round % 50 === 49 && this.#converged()) return;
    }
    const states = this.#nodes.map((node) => describeStatus(node));
    throw new Error(`no convergence after the faults stopped\n${states.join('\n')}`);
  }

  #converged(): boolean {
    const leader = this.#nodes.find((node) => node.raft?.status().role === 'leader');
    const status = leader?.raft?.status();
    if (status === undefined || status.commitIndex < this.#checkers.committedMax) return false;
    if (status.configuration.outgoing.length > 0 || status.commitIndex !== status.lastIndex) return false;
    const { voters, learners } = status.configuration;
    return [...voters, ...learners].every((id) => this.#reachedBy(1, id).applied === status.commitIndex);
  }
}

function describeStatus(node: SimulatedNode): string {
  const status = node.raft?.status();
  const { progress, configuration, ...rest } = status ?? {};
  return JSON.stringify({ ...rest, configuration, progress: [...(progress ?? [])] });
}

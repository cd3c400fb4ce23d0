import { Distribution, type Logger } from '@naru/observability';
import {
  DivergedLogError,
  decodeConfiguration,
  type Entry,
  isVoter,
  type NodeId,
  type Proposal,
  Raft,
  type RaftStatus,
  type Term,
} from '@naru/raft';
import { createRpc, type Rpc, type ServiceBinding } from '@naru/rpc';
import {
  type Address,
  assert,
  type NetworkListenOptions,
  type Runtime,
  type Timer,
  untilNextTick,
} from '@naru/runtime';
import { QuorumError } from './errors.ts';
import type { Lineage } from './generation-fence.ts';
import { promotionLagMax, proposalBytesMax, proposalsPendingMax } from './limits.ts';
import { type MemberConfig, Membership } from './membership.ts';
import type { NodeDirectory } from './node-directory.ts';
import type { RefusePeer } from './peer-server.ts';
import { Peers } from './peers.ts';
import { PendingRequests } from './pending-requests.ts';
import { RaftDriver, type SnapshotPolicy } from './raft-driver.ts';
import type { RaftStorage } from './raft-storage.ts';
import { SlowVoters } from './slow-voters.ts';
import type {
  Duplicates,
  MembershipChange,
  MembershipOutcome,
  ProposalOutcome,
  QuorumMember,
  QuorumStatus,
  RaftState,
  ReadOutcome,
  ReplicatedLog,
  StateMachine,
  UnreachablePeer,
} from './state-machine.ts';
import { openStoredState, type StoredState } from './stored-state.ts';

export interface QuorumOptions {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly dataDirectory: string;
  /**
   * The coordinators. On the first start of a cluster all of them are its voters. A node that is not in its own list
   * joins a running cluster as a learner, added there by `changeMembership`.
   */
  readonly members: readonly MemberConfig[];
  /** Address to listen on for peers; default: this node's `peerAddress`. */
  readonly listenAddress?: Address;
  /** A follower campaigns after one to two times this interval without a leader. Default 600. */
  readonly electionTimeoutMs?: number;
  /** Default 100. */
  readonly heartbeatMs?: number;
  /** `fast.failover.enable`. Default true. */
  readonly fastFailover?: boolean;
  /** The CPU time of this process. */
  readonly cpuMs?: (() => number) | undefined;
  readonly snapshots?: Partial<SnapshotPolicy>;
  readonly rpc?: Rpc;
  /** The TLS options of the peer port. By default the port is not encrypted. */
  readonly listening?: NetworkListenOptions;
  readonly refusePeer?: RefusePeer;
  readonly lineage?: Lineage;
  /** See `RaftOptions`. */
  readonly trustsVoters?: () => boolean;
  /** Additional services of the peer port. */
  readonly peerServices?: readonly ServiceBinding[];
}

export const defaultSnapshotPolicy: SnapshotPolicy = {
  thresholdEntries: 20_000,
  thresholdBytes: 64 * 1024 * 1024,
  tailEntries: 5_000,
  tailBytes: 16 * 1024 * 1024,
};
const electionTimeoutMsDefault = 600;
/** How long a stopping leader waits for its successor. */
const resignTimeoutMs = 300;

/**
 * One member of the quorum. Performs the disk and network I/O for Raft, and passes committed commands to the state
 * machine. Everything runs on one event loop and waits only for the disk and the network.
 */
export class Quorum implements ReplicatedLog {
  /** Time until the proposals of this node were committed, milliseconds. */
  readonly commitMs = new Distribution();
  readonly #runtime: Runtime;
  readonly #options: QuorumOptions;
  readonly #logger: Logger;
  readonly #membership: Membership;
  readonly #directory: NodeDirectory;
  readonly #raft: Raft;
  readonly #storage: RaftStorage;
  readonly #driver: RaftDriver;
  readonly #pending = new PendingRequests();
  readonly #peers: Peers;
  readonly #slowVoters: SlowVoters | undefined;
  readonly #tickMs: number;
  #tick: Timer | undefined;
  #reported: QuorumStatus | undefined;
  #roleListeners: ((status: QuorumStatus) => void)[] = [];
  #failureListeners: ((error: Error) => void)[] = [];
  #failure: Error | undefined;
  /** The failure, set when the process may exit. */
  #announced: Error | undefined;
  #pendingChange: { readonly index: number; readonly settle: (outcome: MembershipOutcome) => void } | undefined;
  /** The write that records the first confirmation since the start. */
  #recordingConfirmation: Promise<void> | undefined;
  #closed = false;
  #closing: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /**
   * Reads the disk, restores `machine`, listens and joins the quorum. Fails with `QuorumError` if the directory belongs
   * to another node, or is damaged and has no other copy. Fails with `NetworkError` if the port is in use, and with
   * `StoreError` `locked` if the directory is in use.
   */
  static async open(runtime: Runtime, options: QuorumOptions, machine: StateMachine, logger: Logger): Promise<Quorum> {
    const opened = await openStoredState(runtime, options, machine, logger);
    try {
      const quorum = new Quorum(runtime, options, machine, logger, opened);
      await quorum.#peers.start();
      quorum.#driver.schedule();
      quorum.#scheduleTick();
      return quorum;
    } catch (error) {
      await opened.storage.close();
      throw error;
    }
  }

  private constructor(
    runtime: Runtime,
    options: QuorumOptions,
    machine: StateMachine,
    logger: Logger,
    opened: StoredState,
  ) {
    this.#runtime = runtime;
    this.#options = options;
    this.#logger = logger;
    this.#membership = new Membership(options.members);
    this.#directory = opened.directory;
    this.#storage = opened.storage;
    const { electionTimeoutMs = electionTimeoutMsDefault, heartbeatMs = 100 } = options;
    this.#tickMs = heartbeatMs / 2;
    const electionTicks = Math.max(3, Math.round(electionTimeoutMs / this.#tickMs));
    this.#raft = new Raft({
      id: options.nodeId,
      configuration: this.#membership.bootstrap(opened.directory.bootstrapVoters),
      stored: opened.stored,
      start: {
        incarnation: 1 + Math.floor(runtime.random.nextFloat() * 2 ** 48),
        standing: opened.directory.state === 'damaged' ? 'damaged' : 'unconfirmed',
      },
      trustsVoters: options.trustsVoters,
      ordersCampaigns: options.fastFailover ?? true,
      electionTicks,
      heartbeatTicks: 2,
      random: () => runtime.random.nextFloat(),
    });
    this.#driver = new RaftDriver({
      raft: this.#raft,
      storage: opened.storage,
      snapshots: opened.snapshots,
      machine,
      pending: this.#pending,
      policy: { ...defaultSnapshotPolicy, ...options.snapshots },
      timers: runtime.timers,
      clock: runtime.clock,
      logger,
      applied: opened.stored.snapshot?.index ?? 0,
      send: (message) => this.#peers.send(message),
      onConfigurationApplied: (entry) => this.#configurationApplied(entry),
      onTurn: () => this.#report(),
      onFailure: (error) => this.#fail(error),
    });
    this.#slowVoters = options.fastFailover === false ? undefined : this.#createSlowVoters(heartbeatMs);
    this.#peers = this.#createPeers(runtime, options, logger);
  }

  #createSlowVoters(heartbeatMs: number): SlowVoters {
    return new SlowVoters({
      nodeId: this.#options.nodeId,
      raft: this.#raft,
      clock: this.#runtime.clock,
      logger: this.#logger,
      heartbeatMs,
      syncMs: () => this.#driver.syncMs,
      cpuMs: this.#options.cpuMs ?? (() => 0),
      send: (message) => this.#peers.send(message),
    });
  }

  #createPeers(runtime: Runtime, options: QuorumOptions, logger: Logger): Peers {
    return new Peers({
      slowVoters: this.#slowVoters,
      runtime,
      rpc: options.rpc ?? createRpc(runtime),
      nodeId: options.nodeId,
      clusterId: options.clusterId,
      listenAddress: options.listenAddress,
      listening: options.listening ?? {},
      refusePeer: options.refusePeer ?? (() => undefined),
      services: options.peerServices ?? [],
      membership: this.#membership,
      lineage: options.lineage,
      isApplied: () => this.#driver.applied >= this.#raft.commitIndex,
      raft: this.#raft,
      logger,
      guard: (event) => this.#driver.guard(event),
      receiveSnapshot: (received) => this.#driver.receiveSnapshot(received),
      readSnapshot: () => this.#driver.readSnapshot(),
    });
  }

  async propose(data: Uint8Array, options: { readonly term?: Term } = {}): Promise<ProposalOutcome> {
    const { leader, term } = this.#raft;
    if (this.#isStopped) return { ok: false, reason: 'closed', leader };
    if (data.length > proposalBytesMax) return { ok: false, reason: 'too-large', leader };
    if (this.#pending.proposals >= proposalsPendingMax) return { ok: false, reason: 'overloaded', leader };
    if (options.term !== undefined && options.term !== term) return { ok: false, reason: 'not-leader', leader };
    const proposal = this.#raft.propose(data);
    if (!proposal.ok) return { ok: false, reason: refusalOf(proposal), leader };
    this.#driver.schedule();
    const { clock } = this.#runtime;
    const proposedMs = clock.monotonicMs();
    const decided = this.#pending.addProposal(proposal.index, proposal.term);
    void decided.then(({ ok }) => {
      if (ok) this.commitMs.observe(clock.monotonicMs() - proposedMs);
    });
    return decided;
  }

  async read(): Promise<ReadOutcome> {
    if (this.#isStopped) return { ok: false, reason: 'closed', leader: this.#raft.leader };
    this.#driver.schedule();
    return this.#pending.addRead((context) => {
      const request = this.#raft.requestRead(context);
      return request.ok ? undefined : request;
    });
  }

  raftState(): RaftState {
    const { role, term, commitIndex, configuration } = this.#raft;
    const learner = !isVoter(configuration, this.#options.nodeId);
    return { role: learner && role === 'follower' ? 'learner' : role, term, commitIndex };
  }

  status(): QuorumStatus {
    const { role, leader, termStart, commitIndex, configuration, configurationIndex } = this.#raft;
    const { nodeId, clusterId } = this.#options;
    return {
      nodeId,
      clusterId,
      ...this.raftState(),
      leader,
      leaderAddress: leader === 0 ? '' : this.#membership.addressesOf(configuration, leader).clientAddress,
      serving: !this.#isStopped && role === 'leader' && this.#driver.applied >= termStart,
      appliedIndex: this.#driver.applied,
      members: this.#members(),
      isChanging: configuration.outgoing.length > 0 || configurationIndex > commitIndex,
      standing: this.#raft.standing,
      logEnd: this.#raft.logEnd,
    };
  }

  /** This node was added to a running quorum instead of being one of its initial voters. */
  get hasJoinedLater(): boolean {
    return !this.#directory.bootstrapVoters.includes(this.#options.nodeId);
  }

  get slowness(): string | undefined {
    return this.#slowVoters?.trouble;
  }

  get duplicates(): Duplicates {
    return this.#peers.duplicates();
  }

  get isTransferring(): boolean {
    return this.#raft.isTransferring;
  }

  get hasStartedAlone(): boolean {
    return this.#directory.bootstrapVoters.length === 1 && !this.hasJoinedLater;
  }

  /** Called while the log is empty, before this node is added to the running quorum of `voters`. */
  prepareToJoin(voters: readonly NodeId[]): Promise<void> {
    return this.#directory.setBootstrapVoters(voters);
  }

  logState(): Pick<RaftStatus, 'vote' | 'lastIndex'> {
    return this.#raft.status();
  }

  unreachablePeers(): readonly UnreachablePeer[] {
    return this.#peers.unreachable();
  }

  onRoleChange(callback: (status: QuorumStatus) => void): void {
    this.#roleListeners.push(callback);
  }

  onFailure(callback: (error: Error) => void): void {
    this.#failureListeners.push(callback);
    if (this.#announced) callback(this.#announced);
  }

  /**
   * Transfers leadership to a voter. Resolves when the voter is the leader, or without `ok` after two election
   * timeouts.
   */
  async transferLeadership(to: NodeId): Promise<{ readonly ok: boolean; readonly leader: NodeId }> {
    const { leader } = this.#raft;
    if (this.#isStopped || leader === to) return { ok: !this.#isStopped && leader === to, leader };
    return this.#transfer(to, 2 * (this.#options.electionTimeoutMs ?? electionTimeoutMsDefault));
  }

  #transfer(to: NodeId, timeoutMs: number): Promise<{ readonly ok: boolean; readonly leader: NodeId }> {
    if (!this.#raft.transferLeadership(to)) return Promise.resolve({ ok: false, leader: this.#raft.leader });
    this.#driver.schedule();
    return new Promise((resolve) => {
      const settle = (): void => {
        timer.cancel();
        this.#roleListeners = this.#roleListeners.filter((listener) => listener !== watch);
        resolve({ ok: this.#raft.leader === to, leader: this.#raft.leader });
      };
      const watch = (status: QuorumStatus): void => {
        if (status.leader !== 0 && status.leader !== this.#options.nodeId) settle();
      };
      const timer = this.#runtime.timers.after(timeoutMs, settle);
      this.#roleListeners.push(watch);
    });
  }

  async changeMembership(change: MembershipChange): Promise<MembershipOutcome> {
    const { leader } = this.#raft;
    if (this.#isStopped) return { ok: false, reason: 'closed', leader };
    const target = this.#membership.target(this.#raft.configuration, change);
    if (this.#raft.role !== 'leader') return { ok: false, reason: 'not-leader', leader };
    if (target === undefined) return { ok: false, reason: 'invalid', leader };
    if (change.kind === 'promote' && !this.#isCaughtUp(change.id)) {
      return { ok: false, reason: 'not-caught-up', leader };
    }
    const proposal = this.#raft.proposeConfiguration(target);
    if (!proposal.ok) return { ok: false, reason: changeRefusalOf(proposal), leader };
    this.#driver.schedule();
    return new Promise((settle) => {
      this.#pendingChange = { index: proposal.index, settle };
    });
  }

  forceElection(reason: string, { countsReplaced } = { countsReplaced: false }): void {
    if (this.#raft.leader !== 0) return;
    this.#logger.warn({ reason, lastIndex: this.#raft.logEnd.index }, 'campaigning without the missing coordinators');
    this.#driver.guard(() => this.#raft.forceElection(countsReplaced));
  }

  /**
   * A new voter that lacks most of the log would count towards the majority. If another voter failed, nothing could be
   * committed until it had caught up.
   */
  #isCaughtUp(id: NodeId): boolean {
    const { progress, lastIndex } = this.#raft.status();
    const learner = progress.get(id);
    return learner?.state === 'replicate' && lastIndex - learner.match <= promotionLagMax;
  }

  async resignLeadership(): Promise<void> {
    if (this.#raft.role !== 'leader' || this.#failure) return;
    const { progress } = this.#raft.status();
    const successors = this.#raft.configuration.voters
      .filter((id) => this.#peers.connected(id))
      .sort((left, right) => (progress.get(right)?.match ?? 0) - (progress.get(left)?.match ?? 0));
    const successor = successors.find((id) => !this.#slowVoters?.isSlow(id)) ?? successors[0];
    if (successor !== undefined) await this.#transfer(successor, resignTimeoutMs);
  }

  async close(): Promise<void> {
    this.#closing ??= this.resignLeadership().then(() => {
      this.#closed = true;
      return this.#shutDown();
    });
    await this.#closing;
  }

  get #isStopped(): boolean {
    return this.#closed || this.#failure !== undefined;
  }

  #scheduleTick(): void {
    const { clock, timers } = this.#runtime;
    // Waking up is much of the cost of an idle node, so a follower takes two ticks at once while nothing is suspected.
    const ticks = this.#slowVoters?.isCalmFollower ? 2 : 1;
    const delayMs = untilNextTick(clock, this.#tickMs) + (ticks - 1) * this.#tickMs;
    const dueMs = clock.monotonicMs() + delayMs;
    this.#tick = timers.after(delayMs, () => {
      this.#scheduleTick();
      this.#driver.guard(() => {
        for (let tick = 0; tick < ticks; tick++) this.#raft.tick();
        this.#slowVoters?.tick(dueMs);
      });
    });
  }

  /** Called after each turn of the driver: reports changes of role, term or leader. */
  #report(): void {
    this.#peers.updateLinks();
    this.#recordConfirmation();
    const { role, term, leader } = this.#raft;
    const before = this.#reported;
    const serving = role === 'leader' && this.#driver.applied >= this.#raft.termStart;
    if (before?.role === role && before.term === term && before.leader === leader && before.serving === serving) return;
    if (role !== 'leader' || before?.term !== term) this.#leadershipLost();
    const status = this.status();
    this.#reported = { ...status, role };
    if (before?.leader !== leader || before.serving !== serving) {
      this.#logger.info({ role, term, leader, serving }, 'role or leader changed');
    }
    for (const listener of [...this.#roleListeners]) listener(status);
  }

  #recordConfirmation(): void {
    const { standing, stableIndex, leader } = this.#raft;
    if (this.#recordingConfirmation !== undefined || standing !== 'confirmed' || leader === 0 || stableIndex === 0)
      return;
    const wasDamaged = this.#directory.state === 'damaged';
    this.#logger.info({ index: stableIndex }, wasDamaged ? 'the log is repaired' : 'the log is confirmed');
    this.#recordingConfirmation = this.#directory.markJoined().catch((error: Error) => {
      this.#fail(new QuorumError('storage-failed', error.message, { cause: error }));
    });
  }

  /**
   * Fails the requests of a term that has ended. If this node is already the leader again, its requests are not
   * touched.
   */
  #leadershipLost(): void {
    const { leader, role, termStart, commitIndex } = this.#raft;
    if (role === 'leader') return;
    assert(termStart === 0, 'only a leader has a term start');
    this.#pending.leadershipLost(commitIndex, leader);
    this.#pendingChange?.settle({ ok: false, reason: 'leadership-lost', leader });
    this.#pendingChange = undefined;
  }

  #members(): QuorumMember[] {
    return this.#membership.membersOf(this.#raft.configuration);
  }

  #configurationApplied(entry: Entry): void {
    const change = this.#pendingChange;
    // The joint configuration is only the first half of the change.
    const final = decodeConfiguration(entry.data).outgoing.length === 0;
    if (change === undefined || entry.index < change.index || !final) return;
    this.#pendingChange = undefined;
    change.settle({ ok: true, members: this.#members() });
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined || this.#closed) return;
    this.#failure = error;
    this.#logger.error({ err: error }, 'the quorum stopped after an error');
    // Further errors during the shutdown are consequences of this one.
    const stopped = this.#shutDown().catch(() => {});
    if (error instanceof DivergedLogError) void stopped.then(() => this.#announce(error));
    else this.#announce(error);
  }

  #announce(error: Error): void {
    this.#announced = error;
    for (const listener of this.#failureListeners) listener(error);
  }

  #shutDown(): Promise<void> {
    this.#stopping ??= this.#closeParts();
    return this.#stopping;
  }

  async #closeParts(): Promise<void> {
    this.#tick?.cancel();
    this.#pending.closed();
    this.#pendingChange?.settle({ ok: false, reason: 'closed', leader: 0 });
    this.#pendingChange = undefined;
    await this.#driver.stop();
    await this.#recordingConfirmation;
    await this.#peers.close();
    await this.#storage.close();
    if (!(this.#failure instanceof DivergedLogError)) return;
    // The state in memory contains changes that the cluster has lost, so the node must restart before it can follow the
    // leader.
    const quarantine = await this.#directory.quarantine();
    this.#failure.message += `; the files were moved to ${quarantine}, and the next start copies the leader's state`;
  }
}

function refusalOf(refused: Proposal & { readonly ok: false }): 'not-leader' | 'overloaded' {
  return refused.reason === 'overloaded' ? 'overloaded' : 'not-leader';
}

function changeRefusalOf(refused: Proposal & { readonly ok: false }): 'not-leader' | 'change-pending' | 'invalid' {
  if (refused.reason === 'change-pending' || refused.reason === 'invalid') return refused.reason;
  return 'not-leader';
}

import { assert, unreachable } from '@naru/runtime';
import type { ConfigurationChange } from './configuration-change.ts';
import { RaftCore } from './core.ts';
import {
  campaign,
  handleVoteRequest,
  handleVoteResponse,
  mayCampaign,
  ownVoteDurable,
  refusesByLease,
  tickElection,
} from './election.ts';
import { handleAppend, handleHeartbeat, handleSnapshot } from './follower.ts';
import { appendOwn } from './leader.ts';
import { RaftLog } from './log.ts';
import { appendChange } from './membership.ts';
import {
  broadcastHeartbeat,
  confirmReads,
  continueTransfer,
  handleAppendResponse,
  handleHeartbeatResponse,
  ownEntriesDurable,
  replicate,
  replicationDue,
  tickLeader,
} from './replication.ts';
import type { Proposal, RaftOptions, RaftStatus, ReadRequest } from './requests.ts';
import {
  type Configuration,
  defaultRaftLimits,
  type LogIndex,
  type Message,
  type NodeId,
  type Ready,
  type Role,
  type SnapshotMeta,
  type Standing,
  type Term,
  type View,
} from './types.ts';

/**
 * One node of a Raft cluster as a pure state machine: events in (`step`, `tick`, `propose` …), effects out (`ready`).
 * It has no clock, disk or network. `Ready` documents the order in which the driver must perform the effects.
 */
export class Raft {
  readonly #core: RaftCore;
  /** Term and vote that are on the disk or being written. */
  #writtenTerm: Term;
  #writtenVote: NodeId;
  /** The round that is being written. */
  #writing: Ready | undefined;
  #isSyncRequested = false;

  constructor(options: RaftOptions) {
    const { id, electionTicks, heartbeatTicks, random, stored, start, trustsVoters, ordersCampaigns } = options;
    assert(id > 0, 'a node id is positive');
    assert(
      heartbeatTicks > 0 && electionTicks > heartbeatTicks,
      'the election timeout is longer than the heartbeat interval',
    );
    const hardState = stored?.hardState ?? { term: 0, vote: 0, commit: 0 };
    const log = new RaftLog(
      { snapshot: stored?.snapshot, entries: stored?.entries ?? [], commit: hardState.commit },
      options.configuration,
    );
    assert(log.lastTerm <= hardState.term, 'the stored term is not older than the log');
    const limits = { ...defaultRaftLimits, ...options.limits };
    this.#core = new RaftCore(
      { id, electionTicks, heartbeatTicks, random, limits, start, trustsVoters, ordersCampaigns },
      log,
      hardState.term,
      hardState.vote,
    );
    this.#writtenTerm = hardState.term;
    this.#writtenVote = hardState.vote;
  }

  get role(): Role {
    return this.#core.role;
  }
  get term(): Term {
    return this.#core.term;
  }
  get leader(): NodeId {
    return this.#core.leader;
  }
  get isReluctant(): boolean {
    return this.#core.isReluctant;
  }
  get isTransferring(): boolean {
    return this.#core.transferee !== 0;
  }
  get standing(): Standing {
    return this.#core.standing;
  }
  get view(): View {
    return this.#core.view;
  }
  /** On a leader, the index of the empty entry that starts its term; 0 on other nodes. */
  get termStart(): LogIndex {
    return this.#core.termStart;
  }
  get commitIndex(): LogIndex {
    return this.#core.log.commit;
  }
  /** The last index that was returned to the driver to be applied. */
  get appliedIndex(): LogIndex {
    return this.#core.log.applied;
  }
  /** Last index that is durable on this node. */
  get stableIndex(): LogIndex {
    return this.#core.log.stable;
  }
  /** Index and term of the last entry. */
  get logEnd(): { readonly index: LogIndex; readonly term: Term } {
    return { index: this.#core.log.lastIndex, term: this.#core.log.lastTerm };
  }
  /** The configuration in force, committed or not. The same object until it changes. */
  get configuration(): Configuration {
    return this.#core.log.configuration;
  }

  /** Index of the entry that holds `configuration`. */
  get configurationIndex(): LogIndex {
    return this.#core.log.configurationIndex;
  }

  /**
   * Internal state, for this package's own tests. Their harness breaks rules on purpose to check that the violation is
   * detected.
   */
  static coreOf(raft: Raft): RaftCore {
    return raft.#core;
  }

  /** Advances the clock by one tick. The driver defines its length. */
  tick(): void {
    if (this.#core.role === 'leader') tickLeader(this.#core);
    else tickElection(this.#core);
  }

  /**
   * Starts an election immediately if no leader is known. Called when another voter has become reachable. A candidate
   * that is already past the pre-vote waits for the responses instead.
   */
  campaign(): void {
    const core = this.#core;
    if (core.leader === 0 && core.role !== 'candidate' && mayCampaign(core)) campaign(core, 'pre-vote');
  }

  /**
   * Called when the leader has probably failed, for example after a broken connection. Drops the leader's lease and
   * campaigns. If the other voters still hear from the leader, they do not respond, and this node resumes following at
   * the next heartbeat.
   */
  suspectLeader(): void {
    if (this.#core.role !== 'follower') return;
    this.#core.leader = 0;
    if (!this.#core.isReluctant) this.campaign();
  }

  /** A reluctant node campaigns after the other followers when the leader is lost. */
  setReluctant(isReluctant: boolean): void {
    if (isReluctant === this.#core.isReluctant) return;
    this.#core.isReluctant = isReluctant;
    this.#core.takeTurn();
  }

  /** Writes the hard state even if unchanged, which lets the driver time a sync. A write in flight suffices. */
  requestSync(): void {
    if (this.#writing === undefined) this.#isSyncRequested = true;
  }

  /** Gives up leadership or a campaign without naming a successor. */
  stepDown(): void {
    this.#core.becomeFollower(this.#core.term, 0);
  }

  /**
   * Campaigns with a simple majority, whether or not its members are confirmed. The caller must either have other
   * evidence that this log is complete, or accept the loss of committed entries that no member of the majority holds.
   * A replaced process counts only with `countsReplaced`, because its replacement may be part of another majority.
   */
  forceElection(countsReplaced: boolean): void {
    const core = this.#core;
    const isRepeated = core.forcedTicks > 0;
    // A candidate that was not forced has not skipped the terms of the missing voters.
    if (core.leader !== 0 || (core.role === 'candidate' && !isRepeated)) return;
    core.countsReplaced = countsReplaced || (core.countsReplaced && isRepeated);
    core.forcedTicks = 2 * core.options.electionTicks;
    // The election timeout starts the further campaigns. An earlier one would interrupt a rival whose syncs are slow.
    if (!isRepeated) this.campaign();
  }

  /** Throws `DivergedLogError` if the leader lacks an entry that this node has committed. */
  step(message: Message): void {
    const core = this.#core;
    assert(message.to === core.id && message.from !== core.id, 'a message is stepped by the node it is addressed to');
    if (message.term < core.term) {
      this.#answerStale(message);
      return;
    }
    if (message.term > core.term && !this.#adoptLaterTerm(message)) return;
    this.#dispatch(message);
  }

  /**
   * Appends a command to the leader's log. `ok` does not guarantee a commit: the command is committed only when it
   * appears in `committedEntries`.
   */
  propose(data: Uint8Array): Proposal {
    const core = this.#core;
    const { leader } = core;
    if (core.role !== 'leader') return { ok: false, reason: 'not-leader', leader };
    if (core.transferee !== 0) return { ok: false, reason: 'transferring', leader };
    const size = core.uncommittedBytes + data.length;
    // A single proposal is accepted regardless of its size. Otherwise a large proposal could never succeed.
    if (size > core.limits.uncommittedBytesMax && core.uncommittedBytes > 0)
      return { ok: false, reason: 'overloaded', leader };
    return { ok: true, index: appendOwn(core, 'command', data), term: core.term };
  }

  /** Changes the membership. A change of voters uses joint consensus, which the leader completes automatically. */
  proposeConfiguration(change: ConfigurationChange): Proposal {
    const core = this.#core;
    const { leader } = core;
    if (core.role !== 'leader') return { ok: false, reason: 'not-leader', leader };
    if (core.transferee !== 0) return { ok: false, reason: 'transferring', leader };
    const index = appendChange(core, change);
    return typeof index === 'number' ? { ok: true, index, term: core.term } : { ok: false, reason: index, leader };
  }

  /** Requests a linearizable read. `context` is returned in `readStates`, or never if leadership is lost. */
  requestRead(context: number): ReadRequest {
    const core = this.#core;
    const { leader } = core;
    if (core.role !== 'leader') return { ok: false, reason: 'not-leader', leader };
    if (core.reads.size + core.earlyReads.length >= core.limits.pendingReadsMax)
      return { ok: false, reason: 'overloaded', leader };
    core.addRead(context);
    return { ok: true };
  }

  /**
   * Starts a leadership transfer to a voter. Proposals are rejected during the transfer, which lasts at most one
   * election timeout.
   */
  transferLeadership(to: NodeId): boolean {
    const core = this.#core;
    if (core.role !== 'leader' || to === core.id || !core.log.configuration.voters.includes(to)) return false;
    core.transferee = to;
    core.electionElapsed = 0;
    continueTransfer(core);
    return true;
  }

  /** A message to `to` was dropped. Pipelined appends may be lost, so the leader probes. */
  reportUnreachable(to: NodeId): void {
    const progress = this.#core.progress.get(to);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  /** Reports whether a snapshot was delivered. Until this call the leader sends `to` no appends. */
  reportSnapshot(to: NodeId, delivered: boolean): void {
    const progress = this.#core.progress.get(to);
    if (progress?.state !== 'snapshot') return;
    if (!delivered) progress.pendingSnapshot = 0;
    progress.becomeProbe();
    // The follower's response is in flight or not ready yet. The next heartbeat response resumes replication.
    progress.probeSent = true;
  }

  hasReady(): boolean {
    const core = this.#core;
    return (
      core.messages.length > 0 ||
      core.readStates.length > 0 ||
      this.#mustApply() ||
      replicationDue(core) ||
      core.reads.waiting ||
      (this.#writing === undefined && (this.#mustWrite() || core.messagesAfterSync.length > 0))
    );
  }

  /** Returns the pending effects. See `Ready` for how to perform them. */
  ready(): Ready {
    const core = this.#core;
    replicate(core);
    this.#beginReads();
    const writes = this.#writing === undefined;
    const mustSync = writes && this.#mustWrite();
    const ready: Ready = {
      hardState: mustSync ? { term: core.term, vote: core.vote, commit: core.log.commit } : undefined,
      entries: mustSync ? core.log.unstable() : [],
      snapshot: mustSync ? core.pendingSnapshot : undefined,
      messages: core.messages,
      messagesAfterSync: writes ? core.messagesAfterSync : [],
      committedEntries: this.#mustApply() ? core.log.takeCommitted(core.limits.applyEntriesMax) : [],
      readStates: core.readStates,
      role: core.role,
      leader: core.leader,
      mustSync,
    };
    core.messages = [];
    core.readStates = [];
    if (writes) core.messagesAfterSync = [];
    if (mustSync) {
      this.#writing = ready;
      this.#isSyncRequested = false;
      this.#writtenTerm = core.term;
      this.#writtenVote = core.vote;
    }
    return ready;
  }

  /** Reports that the writes requested by `ready` are durable. Has no effect unless `mustSync` is set. */
  advance(ready: Ready): void {
    if (!ready.mustSync) return;
    assert(this.#writing === ready, 'rounds are acknowledged once, in order');
    this.#writing = undefined;
    const core = this.#core;
    if (core.pendingSnapshot !== undefined && core.pendingSnapshot === ready.snapshot) core.pendingSnapshot = undefined;
    const last = ready.entries.at(-1);
    if (last) core.log.stableTo(last.index, last.term);
    ownEntriesDurable(core);
    if (ready.hardState?.term === core.term && ready.hardState.vote === core.id) ownVoteDurable(core);
  }

  /** Metadata for a snapshot of the state after `index`, which must have been applied. */
  snapshotMeta(index: LogIndex): SnapshotMeta {
    return this.#core.log.snapshotAt(index);
  }

  /**
   * First index of the longest tail that ends at `index` and has at most `entriesMax` entries and `bytesMax` bytes. Its
   * result is meant for `compact`.
   */
  tailFrom(index: LogIndex, entriesMax: number, bytesMax: number): LogIndex {
    return this.#core.log.tailFrom(index, entriesMax, bytesMax);
  }

  /**
   * Call when a snapshot is durable on this node. Removes entries before `keepFrom` from memory; the remaining ones
   * serve slow followers.
   */
  compact(snapshot: SnapshotMeta, keepFrom: LogIndex): void {
    this.#core.log.compact(snapshot, keepFrom);
  }

  status(): RaftStatus {
    const { id, role, term, vote, leader, log, termStart, transferee, progress } = this.#core;
    return {
      id,
      role,
      term,
      vote,
      leader,
      firstIndex: log.firstIndex,
      lastIndex: log.lastIndex,
      stableIndex: log.stable,
      commitIndex: log.commit,
      appliedIndex: log.applied,
      termStart,
      transferee,
      configuration: log.configuration,
      progress: new Map([...progress].map(([node, { state, match, next }]) => [node, { state, match, next }])),
    };
  }

  /**
   * Responds to a message from an earlier term. A leader must learn of the later term, or a node with a higher term
   * could never rejoin it.
   */
  #answerStale(message: Message): void {
    const { id: from, term } = this.#core;
    const to = message.from;
    if (message.kind === 'append' || message.kind === 'heartbeat' || message.kind === 'snapshot') {
      const nothing = { index: 0, reject: true, rejectHintIndex: 0, rejectHintTerm: 0 };
      this.#core.send({ kind: 'append-response', from, to, term, ...nothing });
    } else if (message.kind === 'pre-vote') {
      this.#core.send({ kind: 'pre-vote-response', from, to, term, reject: true });
    }
  }

  /**
   * Raft §5.1: a node that sees a later term becomes a follower in it. Returns false if the message is to be ignored,
   * which leaves the term unchanged.
   */
  #adoptLaterTerm(message: Message): boolean {
    const core = this.#core;
    if (message.kind === 'pre-vote' || message.kind === 'vote') {
      if (refusesByLease(core, message)) return false;
      if (message.kind === 'pre-vote') return true;
    }
    // A granted pre-vote carries a term that has not started.
    if (message.kind === 'pre-vote-response' && !message.reject) return true;
    const fromLeader = message.kind === 'append' || message.kind === 'heartbeat' || message.kind === 'snapshot';
    core.becomeFollower(message.term, fromLeader ? message.from : 0);
    return true;
  }

  #dispatch(message: Message): void {
    const core = this.#core;
    const isLeader = core.role === 'leader';
    switch (message.kind) {
      case 'pre-vote':
      case 'vote':
        handleVoteRequest(core, message);
        break;
      case 'pre-vote-response':
      case 'vote-response':
        handleVoteResponse(core, message);
        break;
      case 'append':
        handleAppend(core, message);
        break;
      case 'append-response':
        if (isLeader) handleAppendResponse(core, message);
        break;
      case 'heartbeat':
        handleHeartbeat(core, message);
        break;
      case 'heartbeat-response':
        if (isLeader) handleHeartbeatResponse(core, message);
        break;
      case 'snapshot':
        handleSnapshot(core, message);
        break;
      case 'timeout-now':
        if (mayCampaign(core)) campaign(core, 'vote', true);
        break;
      default:
        unreachable(message);
    }
  }

  #beginReads(): void {
    const core = this.#core;
    if (!core.reads.beginRound()) return;
    broadcastHeartbeat(core);
    // In a cluster of one, the leader is its own quorum.
    confirmReads(core);
  }

  #mustWrite(): boolean {
    const core = this.#core;
    return (
      this.#isSyncRequested ||
      core.term !== this.#writtenTerm ||
      core.vote !== this.#writtenVote ||
      core.log.stable < core.log.lastIndex ||
      core.pendingSnapshot !== undefined
    );
  }

  /** Committed entries wait while a snapshot is being installed. */
  #mustApply(): boolean {
    return this.#core.pendingSnapshot === undefined && this.#core.log.hasCommitted();
  }
}

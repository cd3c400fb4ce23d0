import type { LogIndex, NodeId, Role, Standing, Term } from '@naru/raft';

/**
 * A committed command. Indexes increase with gaps: configuration entries and the empty entries of new leaders are not
 * delivered.
 */
export interface CommittedCommand {
  readonly index: LogIndex;
  readonly term: Term;
  readonly data: Uint8Array;
}

/**
 * The state machine that the quorum replicates. Every method is synchronous and deterministic: the same commands in the
 * same order give the same state and the same snapshot on every node (Z4, Z7), regardless of time, machine or the order
 * of maps.
 */
export interface StateMachine {
  /**
   * Called once for each committed command, in index order, on every node. The result is returned to the proposer if
   * the proposal was made on this node, and is dropped otherwise. The rejection of a command is also a result. An
   * exception is a bug and stops the node.
   */
  apply(command: CommittedCommand): unknown;
  /**
   * The whole state after the last `apply` (row 32: at one index), even if further commands are applied while it is
   * written.
   */
  snapshot(): StateSnapshot;
  /** Replaces the whole state by a snapshot that covers everything up to and including `index`. */
  restore(bytes: Uint8Array, index: LogIndex): void;
}

/**
 * A snapshot in pieces, each encoded on request in a turn of its own. Their concatenation is the input of `restore`.
 */
export interface StateSnapshot extends Iterable<Uint8Array> {
  /** Called once, when no more pieces are needed. */
  release(): void;
}

/**
 * The outcome of a proposal.
 * - `not-leader`: this node wrote nothing. `leader` is the node to contact, or 0 if unknown.
 * - `too-large`, `overloaded`: a limit rejected the proposal, and nothing was written.
 * - `leadership-lost`: the outcome is unknown, because a later leader may still commit the proposal.
 * - `closed`: the node stopped, and the outcome is unknown.
 */
export type ProposalOutcome =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term; readonly result: unknown }
  | {
      readonly ok: false;
      readonly reason: 'not-leader' | 'too-large' | 'overloaded' | 'leadership-lost' | 'closed';
      readonly leader: NodeId;
    };

/**
 * The outcome of a read barrier. With `ok`, this node has applied everything that was committed when `read` was called.
 */
export type ReadOutcome =
  | { readonly ok: true; readonly index: LogIndex }
  | {
      readonly ok: false;
      readonly reason: 'not-leader' | 'overloaded' | 'leadership-lost' | 'closed';
      readonly leader: NodeId;
    };

export interface QuorumMember {
  readonly id: NodeId;
  /** `host:port` for the other coordinators. */
  readonly peerAddress: string;
  /** `host:port` for clients. */
  readonly clientAddress: string;
  readonly voter: boolean;
}

export interface QuorumStatus {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly role: Role | 'learner';
  readonly term: Term;
  /** 0: unknown. */
  readonly leader: NodeId;
  /** The client address of `leader`; empty if unknown. */
  readonly leaderAddress: string;
  /**
   * This node is the leader and has applied the empty entry of its own term, and therefore everything that earlier
   * leaders committed. Only then may it serve sessions and start their timers (rows 27 and 28).
   */
  readonly serving: boolean;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly members: readonly QuorumMember[];
  /**
   * A membership change is in progress. Until it is complete, a majority of the previous members is also needed (joint
   * consensus, thesis §4.3).
   */
  readonly isChanging: boolean;
  readonly standing: Standing;
  /** Index and term of the last entry of this node's log. */
  readonly logEnd: { readonly index: LogIndex; readonly term: Term };
}

export type MembershipChange =
  | { readonly kind: 'add-learner'; readonly member: Omit<QuorumMember, 'voter'> }
  | { readonly kind: 'promote'; readonly id: NodeId }
  | { readonly kind: 'remove'; readonly id: NodeId };

export type MembershipOutcome =
  | { readonly ok: true; readonly members: readonly QuorumMember[] }
  | {
      readonly ok: false;
      /**
       * `change-pending`: another change, or the first entry of the term, is not committed yet (row 34).
       * `not-caught-up`: the learner lacks too many entries to become a voter; retry when it has them.
       */
      readonly reason: 'not-leader' | 'change-pending' | 'not-caught-up' | 'invalid' | 'leadership-lost' | 'closed';
      readonly leader: NodeId;
    };

export type RaftState = Pick<QuorumStatus, 'role' | 'term' | 'commitIndex'>;

/** A member that this node cannot connect to. */
export interface UnreachablePeer {
  readonly id: NodeId;
  readonly address: string;
  readonly reason: string;
}

/** The signs that two processes have one node id. */
export interface Duplicates {
  /** A peer that knows another process as this member. */
  readonly witness: NodeId | undefined;
  /** The peers at whose addresses this node reaches a replaced process. */
  readonly replacedPeers: readonly Omit<UnreachablePeer, 'reason'>[];
}

/** The replicated log as the rest of the coordinator uses it; implemented by `Quorum`. */
export interface ReplicatedLog {
  /**
   * With `term`, the proposal is made only if this node is the leader of that term. Row 27 requires that a session
   * expires by an entry of the term in which the leader detected the timeout.
   */
  propose(data: Uint8Array, options?: { readonly term?: Term }): Promise<ProposalOutcome>;
  /** A barrier for linearizable reads (ReadIndex, thesis §6.4). Works only on the leader. */
  read(): Promise<ReadOutcome>;
  status(): QuorumStatus;
  /** The part of the status that is cheap to read. */
  raftState(): RaftState;
  /** This leader rejects proposals, because it is transferring its leadership. */
  readonly isTransferring?: boolean;
  /** On the leader: which voters are much slower than their peers, in what, and by how much. */
  readonly slowness?: string | undefined;
  readonly duplicates?: Duplicates;
  unreachablePeers(): readonly UnreachablePeer[];
  /** Called on every change of role, term, leader or `serving`, in order and never inside `apply`. */
  onRoleChange(callback: (status: QuorumStatus) => void): void;
  transferLeadership(to: NodeId): Promise<{ readonly ok: boolean; readonly leader: NodeId }>;
  /** Transfers leadership to a connected voter before a clean shutdown, if this node is the leader. */
  resignLeadership(): Promise<void>;
  changeMembership(change: MembershipChange): Promise<MembershipOutcome>;
  /**
   * Campaigns with a simple majority, without waiting for missing voters (row 70). `reason` is logged. Only an operator
   * can decide that the votes of replaced processes count.
   */
  forceElection(reason: string, options?: { readonly countsReplaced: boolean }): void;
  /** Called once on a fatal error, such as a failed sync or a violated invariant. The process must exit. */
  onFailure(callback: (error: Error) => void): void;
  close(): Promise<void>;
}

import { assert } from '@naru/runtime';
import type { RaftLog } from './log.ts';
import type { Progress } from './progress.ts';
import { ReadIndex } from './read-index.ts';
import type {
  LogIndex,
  Message,
  NodeId,
  RaftLimits,
  ReadState,
  Role,
  Sender,
  SnapshotMeta,
  Standing,
  Term,
  View,
} from './types.ts';
import { emptyView } from './view.ts';

export interface CoreOptions {
  readonly id: NodeId;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** A number in [0, 1). */
  readonly random: () => number;
  readonly limits: RaftLimits;
  readonly ordersCampaigns?: boolean | undefined;
  readonly start?: Sender | undefined;
  readonly trustsVoters?: (() => boolean) | undefined;
}

/**
 * The state of one node, private to this package. Term, vote, role and leader may be changed only by this file,
 * election.ts, leader.ts and recovery.ts. The log may be changed only by leader.ts, replication.ts, follower.ts and
 * raft.ts.
 */
export class RaftCore {
  readonly id: NodeId;
  readonly options: CoreOptions;
  readonly limits: RaftLimits;
  readonly log: RaftLog;

  term: Term;
  vote: NodeId;
  role: Role = 'follower';
  leader: NodeId = 0;

  /** 0 if this node does not take part in recovery. */
  readonly incarnation: number;
  standing: Standing;
  /** Not stored, because a restarted node receives it again before it is confirmed. */
  view: View = emptyView;
  /** Ticks without a leader since startup. */
  ticksWaited = 0;
  /** A candidate has reported a non-empty log, so the cluster is not new. */
  hasSeenEntries = false;
  /** The remaining ticks during which a simple majority, confirmed or not, may elect this node. */
  forcedTicks = 0;
  /** During these ticks, the votes of replaced processes count too. */
  countsReplaced = false;
  /** This node lets the other voters campaign first. */
  isReluctant = false;

  /**
   * Ticks since the last message from the leader or the last granted vote; on the leader, since the last quorum check.
   */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /**
   * Value of `electionElapsed` at which a follower starts an election: random in [electionTicks, 2·electionTicks) (Raft
   * §5.2).
   */
  electionDue = 0;

  /** Responses to the current campaign, by voter. */
  votes = new Map<NodeId, boolean>();
  /** The voters that have granted their vote in the current campaign. */
  supporters = new Map<NodeId, Sender>();

  // State of the leader; empty on other nodes.
  progress = new Map<NodeId, Progress>();
  /**
   * Index of the empty entry that starts this term. Until it is committed, the leader does not know which entries of
   * earlier terms are committed (§8).
   */
  termStart: LogIndex = 0;
  uncommittedBytes = 0;
  transferee: NodeId = 0;
  reads = new ReadIndex();
  /** Reads that arrived before the term's first commit (row 28). */
  earlyReads: number[] = [];

  // Effects to be returned by the next `Ready`.
  messages: Message[] = [];
  messagesAfterSync: Message[] = [];
  readStates: ReadState[] = [];
  pendingSnapshot: SnapshotMeta | undefined;

  constructor(options: CoreOptions, log: RaftLog, term: Term, vote: NodeId) {
    this.id = options.id;
    this.options = options;
    this.limits = options.limits;
    this.log = log;
    this.term = term;
    this.vote = vote;
    this.incarnation = options.start?.incarnation ?? 0;
    this.standing = options.start?.standing ?? 'confirmed';
    // The node has not heard from a leader yet, and pre-vote protects a live one.
    this.shortenElectionTimeout();
  }

  get self(): Sender {
    const { incarnation, standing, view } = this;
    return incarnation === 0 ? { incarnation, standing } : { incarnation, standing, view };
  }

  shortenElectionTimeout(): void {
    this.electionDue = 1 + Math.floor(this.options.random() * this.options.electionTicks);
  }

  /** Sends immediately. Use only for messages that do not depend on this node's durable state. */
  send(message: Message): void {
    assert(message.to !== this.id, 'a node sends nothing to itself');
    this.messages.push(this.#withSender(message));
  }

  /**
   * Sends after the next sync. Use for votes and acknowledgements of entries, which must be durable (rows 36 and 37).
   */
  sendAfterSync(message: Message): void {
    assert(message.to !== this.id, 'a node sends nothing to itself');
    const last = this.messagesAfterSync.at(-1);
    if (last?.kind === 'append-response' && message.kind === 'append-response' && supersedes(message, last)) {
      this.messagesAfterSync.pop();
    }
    this.messagesAfterSync.push(this.#withSender(message));
  }

  #withSender(message: Message): Message {
    return this.incarnation === 0 ? message : { ...message, sender: this.self };
  }

  addRead(context: number): void {
    if (this.log.commit < this.termStart) this.earlyReads.push(context);
    else this.reads.add(context, this.log.commit);
  }

  /** Called when the commit index advances. With the term's first commit the leader knows the commit index (row 28). */
  releaseEarlyReads(): void {
    if (this.log.commit < this.termStart) return;
    for (const context of this.earlyReads) this.reads.add(context, this.log.commit);
    this.earlyReads = [];
  }

  becomeFollower(term: Term, leader: NodeId): void {
    this.reset(term);
    this.role = 'follower';
    this.leader = leader;
    this.takeTurn();
  }

  /**
   * Gives each follower of a leader its own election timeout, within the range of the random ones. The first third of
   * that range stays free, so that the lease has expired on all voters, and a pause just below the timeout is harmless.
   */
  takeTurn(): void {
    const { electionTicks, ordersCampaigns } = this.options;
    if (!ordersCampaigns || this.leader === 0) return;
    const rivals = this.log.configuration.voters.filter((id) => id !== this.leader && id !== this.id);
    const place = this.isReluctant ? rivals.length + 1 : rivals.filter((id) => id < this.id).length;
    const turn = place / Math.max(4, rivals.length + 1);
    this.electionDue = Math.floor((electionTicks * (4 + 2 * turn)) / 3);
  }

  /** Enters `term` and clears the state of the previous role. */
  reset(term: Term): void {
    assert(term >= this.term, 'the term never decreases (Z5)');
    if (term !== this.term) {
      this.term = term;
      this.vote = 0;
    }
    this.leader = 0;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTicks, random } = this.options;
    this.electionDue = electionTicks + Math.floor(random() * electionTicks);
    this.votes = new Map();
    this.supporters = new Map();
    this.progress = new Map();
    this.termStart = 0;
    this.uncommittedBytes = 0;
    this.transferee = 0;
    this.reads = new ReadIndex();
    this.earlyReads = [];
  }
}

/** One acknowledgement suffices for all appends of a round, because the highest index covers the lower ones. */
function supersedes(
  later: Extract<Message, { kind: 'append-response' }>,
  earlier: Extract<Message, { kind: 'append-response' }>,
): boolean {
  return (
    !later.reject &&
    !earlier.reject &&
    later.to === earlier.to &&
    later.term === earlier.term &&
    later.index >= earlier.index
  );
}

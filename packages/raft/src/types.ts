/** Terms and messages of Raft (Ongaro's thesis) as plain values. The driver encodes them. */

/** A member; 0 means "none". */
export type NodeId = number;
export type Term = number;
/** Position in the log; the first entry has index 1. */
export type LogIndex = number;

export type EntryKind = 'command' | 'configuration' | 'noop';

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** Must be durable before any message that depends on it is sent (Raft §5.1, figure 2: persistent state). */
export interface HardState {
  readonly term: Term;
  /** 0 if the node has not voted in this term. */
  readonly vote: NodeId;
  /** Last known commit index; only a hint. */
  readonly commit: LogIndex;
}

/**
 * Addresses of a member. Raft does not interpret them; they are replicated so that every node can reach every member.
 */
export interface MemberAddress {
  readonly peer: string;
  readonly client: string;
}

/** The members. `outgoing` holds the old voters during a change (joint consensus) and is empty otherwise. */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly addresses?: Readonly<Record<NodeId, MemberAddress>>;
}

export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * Whether a node is known to hold every vote and entry that it has acknowledged (see recovery.ts).
 * - `confirmed`: a leader has verified that since the node started.
 * - `unconfirmed`: no leader has verified it yet.
 * - `damaged`: the node is known to have lost data, and no leader has repaired it yet.
 */
export type Standing = 'confirmed' | 'unconfirmed' | 'damaged';

export interface ViewMember {
  readonly incarnation: number;
  readonly isConfirmed: boolean;
}

/** The process of each member, as the leader of `term` knew it (see view.ts). */
export interface View {
  readonly term: Term;
  /** Increases with every change within the term. */
  readonly version: number;
  readonly members: ReadonlyMap<NodeId, ViewMember>;
}

export interface Sender {
  /** A positive number that differs at each start of the node. */
  readonly incarnation: number;
  readonly standing: Standing;
  /** The newest view that the sender has. Absent if it does not take part in recovery. */
  readonly view?: View;
}

interface Addressed {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /** Absent if the sender does not take part in recovery. It then counts as confirmed. */
  readonly sender?: Sender;
}

/** A pre-vote carries the term in which the sender would campaign; it changes no node's term (thesis §9.6). */
export interface VoteRequest extends Addressed {
  readonly kind: 'pre-vote' | 'vote';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The leader asked for this election, so the receiver ignores the leader's lease (thesis §4.2.3). */
  readonly transfer: boolean;
}

export interface VoteResponse extends Addressed {
  readonly kind: 'pre-vote-response' | 'vote-response';
  readonly reject: boolean;
  /** The incarnation that asked. The response may reach another process with the same id. */
  readonly candidate?: number;
}

export interface AppendRequest extends Addressed {
  readonly kind: 'append';
  readonly previousIndex: LogIndex;
  readonly previousTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

/**
 * Accepted: everything up to `index` is durable here and matches the leader's log. Rejected: `index` is the rejected
 * `previousIndex`, and the hint is the last entry that may match (thesis §5.3, fast backtracking).
 */
export interface AppendResponse extends Addressed {
  readonly kind: 'append-response';
  readonly index: LogIndex;
  readonly reject: boolean;
  readonly rejectHintIndex: LogIndex;
  readonly rejectHintTerm: Term;
}

export interface Heartbeat extends Addressed {
  readonly kind: 'heartbeat';
  readonly commit: LogIndex;
  readonly readContext: number;
}

export interface HeartbeatResponse extends Addressed {
  readonly kind: 'heartbeat-response';
  readonly readContext: number;
}

/** The driver transfers the snapshot's bytes. A node steps this message only when it has received all of them. */
export interface InstallSnapshot extends Addressed {
  readonly kind: 'snapshot';
  readonly snapshot: SnapshotMeta;
}

export interface TimeoutNow extends Addressed {
  readonly kind: 'timeout-now';
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow;

/** A quorum has confirmed the leader after the read arrived. Serve the read once `index` is applied (thesis §6.4). */
export interface ReadState {
  readonly context: number;
  readonly index: LogIndex;
}

/**
 * One round of effects, like etcd's Ready. The driver
 * 1. sends `messages` immediately (they do not depend on this node's durable state);
 * 2. applies `committedEntries` in order, and serves `readStates` when their index is applied;
 * 3. if `mustSync` is set, installs `snapshot` (its bytes are transferred separately), then writes `entries` and
 *    `hardState` durably in one step, removing every stored entry after the last one written;
 * 4. only then sends `messagesAfterSync` and calls `advance(ready)`.
 *
 * During step 3 the driver may process further rounds. They contain only messages and committed entries, because only
 * one write is in flight at a time. Committed entries are durable on a majority, which need not include this node.
 */
export interface Ready {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
  readonly messages: readonly Message[];
  readonly messagesAfterSync: readonly Message[];
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
  readonly role: Role;
  readonly leader: NodeId;
  readonly mustSync: boolean;
}

/** Limits on memory and message sizes. */
export interface RaftLimits {
  /** Bytes of entry data in one append; a single larger entry is sent alone. */
  readonly appendBytesMax: number;
  /** In-flight appends to one follower. */
  readonly inflightAppendsMax: number;
  /** Committed entries in one `Ready`. */
  readonly applyEntriesMax: number;
  /** Bytes of uncommitted proposals. Above this limit the leader rejects new proposals. */
  readonly uncommittedBytesMax: number;
  /** Reads that wait for confirmation. */
  readonly pendingReadsMax: number;
}

export const defaultRaftLimits: RaftLimits = {
  appendBytesMax: 1_048_576,
  inflightAppendsMax: 256,
  applyEntriesMax: 4_096,
  uncommittedBytesMax: 67_108_864,
  pendingReadsMax: 65_536,
};

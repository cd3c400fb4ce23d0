import type { ProgressState } from './progress.ts';
import type {
  Configuration,
  Entry,
  HardState,
  LogIndex,
  NodeId,
  RaftLimits,
  Role,
  Sender,
  SnapshotMeta,
  Term,
} from './types.ts';

/**
 * Options, proposals, reads and status: the types that the driver exchanges with `Raft`, apart from messages and
 * `Ready`.
 */

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * The initial configuration of the cluster, the same on every node. A configuration in the log or snapshot takes
   * precedence.
   */
  readonly configuration: Configuration;
  /** State read from the disk; absent on the first start. */
  readonly stored?: {
    readonly hardState?: HardState;
    readonly snapshot?: SnapshotMeta;
    readonly entries?: readonly Entry[];
  };
  /** Identifies this incarnation of the node. If absent, the node trusts its disk, as in the Raft paper. */
  readonly start?: Sender;
  /**
   * Whether the list of voters may decide an election that the votes cannot verify: that of a restarted sole voter, and
   * the first election of a cluster while voters are missing. The default is true.
   */
  readonly trustsVoters?: (() => boolean) | undefined;
  /** A follower campaigns after one to two times this many ticks without a message from the leader. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The first election after the loss of a leader avoids split votes by an order of the voters. Default false. */
  readonly ordersCampaigns?: boolean | undefined;
  /** A number in [0, 1), for the election timeouts. */
  readonly random: () => number;
  readonly limits?: Partial<RaftLimits>;
}

export type Proposal =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | {
      readonly ok: false;
      readonly reason: 'not-leader' | 'transferring' | 'overloaded' | 'change-pending' | 'invalid';
      readonly leader: NodeId;
    };

export type ReadRequest =
  | { readonly ok: true }
  | { readonly ok: false; readonly reason: 'not-leader' | 'overloaded'; readonly leader: NodeId };

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId;
  readonly leader: NodeId;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly stableIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** On a leader, the index of the empty entry that starts its term; 0 on other nodes. */
  readonly termStart: LogIndex;
  readonly transferee: NodeId;
  readonly configuration: Configuration;
  /** On a leader, the replication progress of each member. */
  readonly progress: ReadonlyMap<
    NodeId,
    { readonly state: ProgressState; readonly match: LogIndex; readonly next: LogIndex }
  >;
}

import type { Transport } from '@naru/rpc';
import type { KnownQuorum } from './known-quorum.ts';
import type { CoordinatorReach } from './reach.ts';

/** Identifies a committed change: the Raft index of its log entry. 0: no change yet. */
export type Zxid = number;

export interface Stat {
  /** Zxid that created the znode. For a broker's registration this is the broker epoch. */
  readonly czxid: Zxid;
  /** Zxid of the last change to the data. */
  readonly mzxid: Zxid;
  /** Zxid of the last change to the list of children. */
  readonly pzxid: Zxid;
  /** Number of changes to the data. */
  readonly version: number;
  readonly cversion: number;
  /** Session id, or empty for a persistent znode. */
  readonly ephemeralOwner: string;
  readonly numChildren: number;
  readonly dataLength: number;
  readonly ctimeMs: number;
  readonly mtimeMs: number;
}

export interface Znode {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;
}

/**
 * A `version` that is -1 or omitted matches any version. A `check` by `czxid` identifies one creation of the znode: the
 * new registration of a restarted broker has the same version but a different czxid (row 10).
 */
export type WriteOperation =
  | {
      readonly kind: 'create';
      readonly path: string;
      readonly data: Uint8Array;
      readonly ephemeral?: boolean;
      readonly sequential?: boolean;
    }
  | { readonly kind: 'delete'; readonly path: string; readonly version?: number }
  | { readonly kind: 'set-data'; readonly path: string; readonly data: Uint8Array; readonly version?: number }
  | { readonly kind: 'check'; readonly path: string; readonly version?: number; readonly czxid?: Zxid };

export interface WriteResult {
  readonly zxid: Zxid;
  /**
   * One result per operation: the created path with its suffix, and the stat after the operation. The stat is undefined
   * after a delete or a check.
   */
  readonly results: readonly { readonly path: string; readonly stat: Stat | undefined }[];
}

export type WatchChange =
  | { readonly kind: 'created' | 'changed'; readonly node: Znode }
  | { readonly kind: 'deleted'; readonly path: string };

/**
 * Receives the values of a subtree and their changes. Events arrive in zxid order, without gaps or duplicates, even
 * across reconnects and leader changes of the coordinator. If the coordinator no longer has the history that is needed
 * to resume, it sends a new snapshot. The snapshot is authoritative, and the listener compares it with its own state
 * (row 25).
 */
export interface WatchListener {
  onSnapshot(nodes: readonly Znode[], zxid: Zxid): void;
  /** For `scanTree`. It receives the znodes of the snapshot, and `onSnapshot` then only marks their end. */
  onPart?(nodes: readonly Znode[], zxid: Zxid): void;
  /** All changes of one zxid that the watch covers. */
  onChanges(changes: readonly WatchChange[], zxid: Zxid): void;
  /** The coordinator rejected the watch because of an invalid path or a limit. No further events follow. */
  onFailed?(error: CoordinatorError): void;
}

/**
 * - `connected`: a leader serves the session.
 * - `suspended`: the stream is broken. The session may still exist or have expired. Writes in flight have an unknown
 *   outcome.
 * - `expired`: the coordinator ended the session and deleted its ephemerals. Final: open a new session.
 * - `closed`: ended by `close()`. Final.
 */
export type SessionState = 'connected' | 'suspended' | 'expired' | 'closed';

/**
 * A session with the coordinator. It finds the leader and reconnects automatically until it expires. While the session
 * is `suspended`, calls wait for the reconnect. Reads are retried. A write whose stream broke fails with
 * `connection-loss`: its outcome is unknown, so read before you retry it.
 */
export interface CoordinatorSession {
  readonly id: string;
  readonly state: SessionState;
  /** Applies all operations or none, in one zxid. Fails with `CoordinatorError`. */
  write(operations: readonly WriteOperation[]): Promise<WriteResult>;
  getData(path: string): Promise<Znode | undefined>;
  exists(path: string): Promise<Stat | undefined>;
  getChildren(path: string): Promise<readonly string[] | undefined>;
  /** Watches `path` and, with `recursive`, everything below it. `path` need not exist. */
  watch(path: string, options: { readonly recursive: boolean }, listener: WatchListener): { cancel(): void };
  /** Adds a listener. Each listener receives every change, in order. */
  onState(listener: (state: SessionState) => void): void;
  /** Ends the session. The coordinator deletes its ephemeral znodes immediately. */
  close(): Promise<void>;
}

export interface SessionOptions {
  /** `host:port` of the coordinators' client ports, any or all of them. */
  readonly servers: readonly string[];
  /** Requested session timeout, milliseconds; default 6000. */
  readonly timeoutMs?: number;
  /** How long `openSession` tries before it fails with `connection-loss`; default: no limit. */
  readonly connectTimeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Receives the result of every attempt to reach a coordinator. */
  readonly reach?: CoordinatorReach;
  /** What earlier sessions have learned about the quorum. This session keeps it up to date. */
  readonly known?: KnownQuorum;
  /** The last change that earlier sessions have seen. A majority that lacks it keeps waiting for missing nodes. */
  readonly witnessedZxid?: Zxid;
  /** Keeps a connection to every coordinator, and moves to a new leader as soon as it is elected. Default false. */
  readonly watchesElections?: boolean;
  /** The gRPC implementation. The default is the built-in transport, which short-lived tools load faster. */
  readonly transport?: Transport;
}

export type CoordinatorErrorCode =
  | 'no-node'
  | 'node-exists'
  | 'bad-version'
  | 'not-empty'
  | 'no-children-for-ephemerals'
  | 'invalid-path'
  | 'limit-exceeded'
  | 'session-expired'
  | 'connection-loss';

export class CoordinatorError extends Error {
  override readonly name = 'CoordinatorError';
  readonly code: CoordinatorErrorCode;
  /** Index of the failed operation of a multi; -1 if the error is not about an operation. */
  readonly failedIndex: number;

  constructor(code: CoordinatorErrorCode, message: string, failedIndex = -1, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.failedIndex = failedIndex;
  }
}

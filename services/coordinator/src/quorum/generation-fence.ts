import { quorum } from '@naru/rpc';

/** The origin of a node's applied state. */
export interface Lineage {
  /** The zxid of the last restore; 0 if there was none. */
  generation(): number;
  treeId(): string | undefined;
}

const kinds = quorum.RaftMessage_Kind;
const responses: ReadonlySet<quorum.RaftMessage_Kind | undefined> = new Set([
  kinds.KIND_APPEND_RESPONSE,
  kinds.KIND_HEARTBEAT_RESPONSE,
  kinds.KIND_PRE_VOTE_RESPONSE,
  kinds.KIND_VOTE_RESPONSE,
]);

/**
 * Keeps coordinators from before a restore from leading again. A restore changes the voters without the consent of a
 * majority, so the former voters could still elect a leader, whose later term would depose the restored leader.
 *
 * A node that knows of a generation therefore ignores leaders and candidates of older generations. Their responses are
 * accepted, so that a returning coordinator follows the restored leader. The restored log starts beyond the end of
 * every older log, and Raft replaces such a log with a snapshot.
 *
 * The nodes of another cluster are rejected in every generation. Empty coordinators that have elected a leader among
 * themselves therefore never displace the state of this node (row 80).
 */
export class GenerationFence {
  readonly #lineage: Lineage;
  /** Just after a start, the state does not show yet which cluster the log belongs to. */
  readonly #isApplied: () => boolean;
  readonly #onSuperseded: (from: number) => void;
  /** The newest generation of any peer. It applies before the snapshot of that generation has arrived. */
  #newest = 0;
  #hasStarted = false;
  #cachedTreeId: string | undefined;

  constructor(lineage: Lineage, isApplied: () => boolean, onSuperseded: (from: number) => void) {
    this.#lineage = lineage;
    this.#isApplied = isApplied;
    this.#onSuperseded = onSuperseded;
  }

  /** The fields of an outgoing envelope. Only a leader that has committed an entry knows that there is no id yet. */
  stamp(knowsAllCommits: boolean): Pick<quorum.RaftEnvelope, 'generation' | 'treeId'> {
    const treeId = this.#treeId ?? (knowsAllCommits && this.#isApplied() ? '' : undefined);
    return { generation: this.#lineage.generation() || undefined, treeId };
  }

  /** `foreign`: the sender has the state of another cluster, which must not replace this state. */
  judge({ generation = 0, treeId, message }: quorum.RaftEnvelope): 'deliver' | 'ignore' | 'foreign' {
    this.#hasStarted ||= this.#isApplied();
    if (!this.#hasStarted) return 'ignore';
    const known = Math.max(this.#newest, this.#lineage.generation());
    if (generation < known) return responses.has(message?.kind) ? 'deliver' : 'ignore';
    const isSameTree = (this.#treeId ?? treeId) === treeId;
    if (generation === known) return isSameTree || treeId === undefined ? 'deliver' : 'foreign';
    if (!isSameTree) return 'foreign';
    this.#newest = generation;
    this.#onSuperseded(message?.from ?? 0);
    return 'deliver';
  }

  get #treeId(): string | undefined {
    this.#cachedTreeId ??= this.#lineage.treeId();
    return this.#cachedTreeId;
  }
}

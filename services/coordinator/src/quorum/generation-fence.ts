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
 */
export class GenerationFence {
  readonly #lineage: Lineage;
  /** Just after a start, the state does not show yet which cluster the log belongs to. */
  readonly #isApplied: () => boolean;
  readonly #onSuperseded: (from: number) => void;
  /** The newest generation of any peer. It applies before the snapshot of that generation has arrived. */
  #newest = 0;

  constructor(lineage: Lineage, isApplied: () => boolean, onSuperseded: (from: number) => void) {
    this.#lineage = lineage;
    this.#isApplied = isApplied;
    this.#onSuperseded = onSuperseded;
  }

  /** The fields of an outgoing envelope. */
  stamp(): Pick<quorum.RaftEnvelope, 'generation' | 'treeId'> | undefined {
    const generation = this.#lineage.generation();
    return generation === 0 ? undefined : { generation, treeId: this.#lineage.treeId() };
  }

  /** `foreign`: the sender was restored from the snapshot of another cluster, which must not replace this state. */
  judge({ generation = 0, treeId, message }: quorum.RaftEnvelope): 'deliver' | 'ignore' | 'foreign' {
    const known = Math.max(this.#newest, this.#lineage.generation());
    if (generation < known) return responses.has(message?.kind) ? 'deliver' : 'ignore';
    if (generation === known) return 'deliver';
    if (!this.#isApplied()) return 'ignore';
    if ((this.#lineage.treeId() ?? treeId) !== treeId) return 'foreign';
    this.#newest = generation;
    this.#onSuperseded(message?.from ?? 0);
    return 'deliver';
  }
}

/** Limits of the quorum. */

/** Bytes of one proposal: the largest multi that the tree accepts, plus room for its encoding. */
export const proposalBytesMax = 16 * 1024 * 1024;
/** Uncommitted proposals of this node. */
export const proposalsPendingMax = 65_536;
/** Unsent bytes on the stream to one peer. Messages above this are dropped; Raft sends them again. */
export const peerPendingBytesMax = 64 * 1024 * 1024;
/** Bytes of one part of a snapshot. */
export const snapshotPartBytes = 256 * 1024;
/** Bytes of a snapshot that a node accepts from the leader. */
export const snapshotBytesMax = 1024 * 1024 * 1024;
/** Deletions in one batch after a snapshot, so that removing a long log does not block writes. */
export const deletionsPerBatch = 2_000;
/**
 * Maximum number of entries that a learner may lack when it is promoted to voter. A learner that lacks more would count
 * towards the majority before it can acknowledge anything (thesis §4.2.1).
 */
export const promotionLagMax = 1_000;

import type { Configuration, LogIndex, NodeId } from './types.ts';

/** Number of votes that is a majority of `size` voters. */
export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}

/** Both configurations must agree during a change (Raft §6). An empty configuration always agrees. */
function decide(configuration: Configuration, one: (voters: readonly NodeId[]) => number): number {
  const incoming = one(configuration.voters);
  return configuration.outgoing.length === 0 ? incoming : Math.min(incoming, one(configuration.outgoing));
}

/**
 * The largest value that a quorum has reached. For match indexes this is the index that may be committed, for read
 * acknowledgements the round that is confirmed.
 */
export function quorumValue(configuration: Configuration, valueAt: (node: NodeId) => LogIndex): LogIndex {
  return decide(configuration, (voters) => reachedBy(majority(voters.length), voters.map(valueAt)));
}

/**
 * The number of voters that overlaps every majority in at least two voters, so that a single voter that has lost data
 * cannot be decisive: 3 of 3, 3 of 4, 4 of 5. For a single voter, the result is 1.
 */
export function recoveryQuorum(size: number): number {
  return Math.min(size, Math.max(majority(size), size - majority(size) + 2));
}

/** Like `quorumValue`, but the quorum is either a majority of confirmed voters or a recovery quorum (row 70). */
export function reliableQuorumValue(
  configuration: Configuration,
  valueAt: (node: NodeId) => LogIndex,
  isConfirmed: (node: NodeId) => boolean,
): LogIndex {
  return decide(configuration, (voters) => {
    const byConfirmed = reachedBy(majority(voters.length), voters.filter(isConfirmed).map(valueAt));
    return Math.max(byConfirmed, reachedBy(recoveryQuorum(voters.length), voters.map(valueAt)));
  });
}

/** The largest value that `count` of the values have reached; 0 if there are fewer values. */
function reachedBy(count: number, values: LogIndex[]): LogIndex {
  return values.sort((left, right) => right - left)[count - 1] ?? 0;
}

export function hasQuorum(configuration: Configuration, includes: (node: NodeId) => boolean): boolean {
  return quorumValue(configuration, (node) => (includes(node) ? 1 : 0)) === 1;
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** An election is lost as soon as a quorum of votes is no longer possible. */
export function voteResult(
  configuration: Configuration,
  votes: ReadonlyMap<NodeId, boolean>,
  isConfirmed: (node: NodeId) => boolean = () => true,
): VoteResult {
  const isQuorum = (includes: (node: NodeId) => boolean): boolean =>
    reliableQuorumValue(configuration, (node) => Number(includes(node)), isConfirmed) === 1;
  if (isQuorum((node) => votes.get(node) === true)) return 'won';
  return isQuorum((node) => votes.get(node) !== false) ? 'pending' : 'lost';
}

export function isVoter(configuration: Configuration, node: NodeId): boolean {
  return configuration.voters.includes(node) || configuration.outgoing.includes(node);
}

/** Every node that must receive the log, without duplicates and in order of id. */
export function membersOf(configuration: Configuration): NodeId[] {
  const members = new Set([...configuration.voters, ...configuration.outgoing, ...configuration.learners]);
  return [...members].sort((left, right) => left - right);
}

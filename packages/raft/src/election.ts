import { assert } from '@naru/runtime';
import type { RaftCore } from './core.ts';
import { becomeLeader } from './leader.ts';
import { isVoter, membersOf, voteResult } from './quorum.ts';
import { senderOf } from './recovery.ts';
import type { NodeId, Sender, VoteRequest, VoteResponse } from './types.ts';
import { isConfirmedIn, isReplacedIn, newestView } from './view.ts';

/**
 * The number of election timeouts that nodes with empty logs wait for the other voters before bootstrapping a new
 * cluster.
 */
const bootstrapTimeouts = 5;
/**
 * The number of terms that a forced election skips. A missing voter may have led terms that the other voters have lost.
 * If such a term were reused, different entries would have the same index and term and would be indistinguishable.
 */
const forcedTermStep = 1_000;

/** For followers and candidates: starts an election when the election timeout has passed without a leader. */
export function tickElection(core: RaftCore): void {
  core.electionElapsed += 1;
  if (core.leader === 0) core.ticksWaited += 1;
  if (core.forcedTicks > 0) core.forcedTicks -= 1;
  if (core.electionElapsed < core.electionDue) return;
  core.electionElapsed = 0;
  if (mayCampaign(core)) campaign(core, 'pre-vote');
  // Otherwise the restarted timeout would renew the lease of a silent leader, and a newer configuration may need this
  // vote.
  else core.leader = 0;
}

/**
 * Only voters campaign, and not while installing a snapshot. A voter whose removal is uncommitted also campaigns
 * (thesis §4.2.2), because the other nodes may need its vote, which it denies if its own log is longer.
 */
export function mayCampaign(core: RaftCore): boolean {
  const { configuration, committedConfiguration } = core.log;
  const votes = isVoter(configuration, core.id) || isVoter(committedConfiguration, core.id);
  return core.role !== 'leader' && votes && core.pendingSnapshot === undefined;
}

/**
 * Pre-vote (thesis §9.6) asks whether an election could be won before the term is raised. A node that was partitioned
 * therefore rejoins without forcing an election (row 35). A leadership transfer skips pre-vote, because the leader
 * itself asked for the election.
 */
export function campaign(core: RaftCore, kind: 'pre-vote' | 'vote', transfer = false): void {
  assert(mayCampaign(core), 'only a voter that does not lead campaigns');
  const step = core.forcedTicks > 0 ? forcedTermStep : 1;
  core.reset(kind === 'vote' ? core.term + step : core.term);
  if (kind === 'pre-vote') {
    core.role = 'pre-candidate';
    requestVotes(core, kind, transfer);
    recordVote(core, core.id, true, core.self);
    return;
  }
  core.role = 'candidate';
  core.vote = core.id;
  // The candidate's own vote is counted in `ownVoteDurable`, after the sync: row 37.
  requestVotes(core, kind, transfer);
}

function requestVotes(core: RaftCore, kind: 'pre-vote' | 'vote', transfer: boolean): void {
  const { lastIndex, lastTerm, configuration } = core.log;
  const term = kind === 'pre-vote' ? core.term + 1 : core.term;
  for (const to of membersOf(configuration)) {
    if (to === core.id || !isVoter(configuration, to)) continue;
    const request: VoteRequest = { kind, from: core.id, to, term, lastIndex, lastTerm, transfer };
    // A vote request waits for the sync, or this could happen:
    // 1. The end of the log is not durable yet, but the request announces it.
    // 2. The node crashes and loses the end of its log and its own vote.
    // 3. It campaigns in the same term again. Late votes that were granted to the longer log count for the shorter one.
    if (kind === 'pre-vote') core.send(request);
    else core.sendAfterSync(request);
  }
}

/** Called when the candidate's vote for itself is durable. */
export function ownVoteDurable(core: RaftCore): void {
  if (core.role === 'candidate') recordVote(core, core.id, true, core.self);
}

/**
 * Leader lease (row 35): a node that heard from its leader within the election timeout does not vote for another,
 * unless the leader asked for the election.
 */
export function refusesByLease(core: RaftCore, request: VoteRequest): boolean {
  return !request.transfer && core.leader !== 0 && core.electionElapsed < core.options.electionTicks;
}

export function handleVoteRequest(core: RaftCore, request: VoteRequest): void {
  const { kind, from, term, lastIndex, lastTerm } = request;
  // The vote may have gone to another incarnation, which would write other entries under this term (row 70).
  const isRepeated = core.vote === from && request.sender === undefined;
  const free = isRepeated || (core.vote === 0 && core.leader === 0) || (kind === 'pre-vote' && term > core.term);
  const granted = free && core.log.isUpToDate(lastIndex, lastTerm);
  if (lastIndex > 0) core.hasSeenEntries = true;
  const candidate = request.sender && { candidate: request.sender.incarnation };
  const answer = { from: core.id, to: from, reject: !granted, ...candidate };
  if (kind === 'pre-vote') {
    // A granted pre-vote carries the requested term. A rejected pre-vote carries the term of this node.
    core.send({ kind: 'pre-vote-response', ...answer, term: granted ? term : core.term });
    if (granted && yieldsTo(core, request)) core.becomeFollower(core.term, 0);
    // An election with missing or unconfirmed voters may need every vote, and then only the longest log can win.
    const isEager = core.options.ordersCampaigns || core.standing !== 'confirmed';
    const isNeeded = isEager && core.leader === 0 && !core.log.isUpToDate(lastIndex, lastTerm);
    if (isNeeded && core.role !== 'candidate' && mayCampaign(core)) campaign(core, 'pre-vote');
    return;
  }
  if (granted) {
    core.vote = from;
    core.electionElapsed = 0;
  }
  core.sendAfterSync({ kind: 'vote-response', ...answer, term: core.term });
}

/** Two simultaneous pre-candidates with equal logs would grant each other's pre-votes, and then split the vote. */
function yieldsTo(core: RaftCore, { from, lastIndex, lastTerm }: VoteRequest): boolean {
  if (!core.options.ordersCampaigns || core.role !== 'pre-candidate' || core.forcedTicks > 0) return false;
  const isTie = lastIndex === core.log.lastIndex && lastTerm === core.log.lastTerm;
  return isTie && from < core.id && core.standing === 'confirmed';
}

export function handleVoteResponse(core: RaftCore, response: VoteResponse): void {
  if ((response.candidate ?? core.incarnation) !== core.incarnation) return;
  const awaited =
    response.kind === 'vote-response'
      ? core.role === 'candidate'
      : core.role === 'pre-candidate' && (response.reject || response.term === core.term + 1);
  if (awaited) recordVote(core, response.from, !response.reject, senderOf(response));
}

function recordVote(core: RaftCore, from: NodeId, granted: boolean, voter: Sender): void {
  if (!core.votes.has(from)) {
    const counts = granted && (core.forcedTicks > 0 || !isSecondDamaged(core, voter));
    core.votes.set(from, counts);
    if (counts) core.supporters.set(from, voter);
  }
  const result = voteResult(core.log.configuration, core.votes, (node) => countsFully(core, node));
  if (result === 'lost') {
    core.becomeFollower(core.term, 0);
    // If every vote is needed, two simultaneous candidates both lose. The retry should not wait for a full timeout.
    if (core.standing !== 'confirmed') core.shortenElectionTimeout();
  }
  if (result !== 'won') return;
  if (restsOnOwnVoters(core) && core.options.trustsVoters?.() === false) return;
  const view = newestView(core.supporters.values());
  if ([...core.supporters].every(([id, sender]) => isConfirmedIn(view, id, sender))) core.forcedTicks = 0;
  if (core.role === 'pre-candidate') campaign(core, 'vote');
  else becomeLeader(core);
}

/**
 * A recovery quorum of an outdated list of voters contains an intact node that knows of the change, and that node
 * rejects the candidate. There is no such node if the list has one voter, or if all supporters have empty logs.
 */
function restsOnOwnVoters({ log, supporters, standing, forcedTicks }: RaftCore): boolean {
  if (standing === 'confirmed' || forcedTicks > 0) return false;
  return supporters.size === 1 || (log.lastIndex === 0 && supporters.size < log.configuration.voters.length);
}

/** A recovery quorum tolerates one voter that has lost data, but not two. */
function isSecondDamaged(core: RaftCore, voter: Sender): boolean {
  return voter.standing === 'damaged' && [...core.supporters.values()].some(({ standing }) => standing === 'damaged');
}

/** Whether the vote of `node` may complete a simple majority. True for a voter that has not responded yet. */
function countsFully(core: RaftCore, node: NodeId): boolean {
  const voter = core.supporters.get(node);
  if (voter === undefined) return true;
  const view = newestView(core.supporters.values());
  if (core.forcedTicks > 0) return core.countsReplaced || !isReplacedIn(view, node, voter);
  return isConfirmedIn(view, node, voter) || (voter.standing === 'unconfirmed' && mayBootstrap(core));
}

/** A majority with empty logs bootstraps a new cluster, unless another voter reports entries in time. */
function mayBootstrap(core: RaftCore): boolean {
  const hasWaited = core.ticksWaited >= bootstrapTimeouts * core.options.electionTicks;
  return core.log.lastIndex === 0 && !core.hasSeenEntries && hasWaited;
}

import { type CoordinatorStatus, coordinatorStatus } from '@naru/coordinator-client';
import { type Runtime, sleep } from '@naru/runtime';
import type { QuorumMember, ReplicatedLog } from './quorum/state-machine.ts';

export interface RestartCheck {
  readonly canRestart: boolean;
  /** The reasons why the coordinator cannot restart yet. */
  readonly reasons: readonly string[];
  /** The interruptions that the restart causes, and that waiting cannot avoid. */
  readonly warnings: readonly string[];
}

const statusTimeoutMs = 1_000;
/** A healthy follower applies the currently committed entries before the second check. */
const checksMax = 10;
const checkIntervalMs = 100;

/**
 * Checks whether a majority remains when this coordinator restarts. Enough other coordinators must respond, be
 * confirmed and have applied every entry that is currently committed. If the quorum is too small for that, all other
 * coordinators must be up to date. The coordinators on `restartingHost` do not count.
 */
export async function checkRestart(
  runtime: Runtime,
  log: ReplicatedLog | undefined,
  restartingHost?: string,
): Promise<RestartCheck> {
  const status = log?.status();
  if (status === undefined || status.leader === 0)
    return no('the coordinators have no leader that this node can reach');
  if (status.isChanging) return no('a membership change is in progress');
  const voters = status.members.filter(({ voter }) => voter);
  const others = voters.filter(({ id }) => id !== status.nodeId);
  const majority = Math.floor(voters.length / 2) + 1;
  const problems = await problemsOf(runtime, others, status.commitIndex, restartingHost);
  if (others.length - problems.length < Math.min(majority, others.length)) return no(...problems);
  const stops = `brokers wait during the restart: ${majority} of ${voters.length} coordinators must run`;
  return { canRestart: true, reasons: [], warnings: others.length < majority ? [stops] : [] };
}

function no(...reasons: readonly string[]): RestartCheck {
  return { canRestart: false, reasons, warnings: [] };
}

/** Returns one line for each member that does not respond, is lagging, or restarts too. */
async function problemsOf(
  runtime: Runtime,
  members: readonly QuorumMember[],
  ownCommitIndex: number,
  restartingHost: string | undefined,
): Promise<readonly string[]> {
  const responses = await Promise.all(members.map((member) => statusOf(runtime, member)));
  const committed = Math.max(ownCommitIndex, ...responses.map((response) => response?.commitIndex ?? 0));
  const problems = await Promise.all(
    members.map((member, index) =>
      restartingHost !== undefined && responses[index]?.hostId === restartingHost
        ? `coordinator ${member.id} also runs on this host`
        : problemOf(runtime, member, committed),
    ),
  );
  return problems.filter((problem) => problem !== undefined);
}

async function problemOf(runtime: Runtime, member: QuorumMember, committed: number): Promise<string | undefined> {
  const name = `coordinator ${member.id} at ${member.clientAddress}`;
  let problem = '';
  for (let check = 0; check < checksMax; check++) {
    if (check > 0) await sleep(runtime.timers, checkIntervalMs);
    const response = await statusOf(runtime, member);
    if (response === undefined) return `waiting for ${name}, which does not respond`;
    const behind = committed - response.appliedZxid;
    if (behind <= 0 && !response.isUnconfirmed) return undefined;
    problem = behind > 0 ? `which is ${behind} changes behind` : 'whose log the leader has not confirmed yet';
  }
  return `waiting for ${name}, ${problem}`;
}

function statusOf(runtime: Runtime, { clientAddress }: QuorumMember): Promise<CoordinatorStatus | undefined> {
  return coordinatorStatus(runtime, clientAddress, { timeoutMs: statusTimeoutMs }).catch(() => undefined);
}

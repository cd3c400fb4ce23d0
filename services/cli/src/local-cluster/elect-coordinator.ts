import { type CoordinatorConfig, initialMembers, openSecurity } from '@naru/coordinator';
import { type CoordinatorStatus, coordinatorStatus, forceElection } from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { type Runtime, sleep } from '@naru/runtime';
import { CommandError } from '../command.ts';

const responseTimeoutMs = 2_000;
/** Time for one coordinator's campaign before the next one is asked. */
const campaignMs = 500;
const electionTimeoutMs = 30_000;

interface Running {
  readonly address: string;
  readonly status: CoordinatorStatus;
}

/**
 * Stops waiting for missing coordinators (row 70). The running coordinators are asked to campaign in turn. As in every
 * election, a candidate can win only if its log is at least as up to date as the logs of its voters.
 */
export async function electCoordinator(
  runtime: Runtime,
  config: CoordinatorConfig,
  report: (line: string) => void,
): Promise<void> {
  // The coordinators identify the caller by its certificate.
  const secured = openSecurity(runtime, config, silentLogger).runtime;
  const addresses = initialMembers(config).map(({ clientAddress }) => clientAddress);
  const deadlineMs = runtime.clock.monotonicMs() + electionTimeoutMs;
  for (let attempt = 0; runtime.clock.monotonicMs() < deadlineMs; attempt++) {
    const running = await runningOf(secured, addresses);
    const leader = running.find(({ status }) => status.role === 'leader')?.status.nodeId;
    if (leader !== undefined) {
      report(`coordinator ${leader} ${attempt === 0 ? 'is already the leader; nothing was changed' : 'was elected'}`);
      return;
    }
    const voters = running[0]?.status.members.filter(({ voter }) => voter).length ?? addresses.length;
    const candidate = running[attempt % running.length];
    if (candidate === undefined || running.length <= voters / 2) {
      throw new CommandError(
        `only ${running.length} of ${voters} coordinators respond (${addresses.join(', ')}); start a majority of them`,
      );
    }
    await forceElection(secured, candidate.address);
    await sleep(runtime.timers, campaignMs);
  }
  throw new CommandError(
    `no leader was elected in ${electionTimeoutMs / 1_000} s; check that the coordinators can reach each other's peer ports`,
  );
}

async function runningOf(runtime: Runtime, addresses: readonly string[]): Promise<readonly Running[]> {
  const asked = addresses.map((address) =>
    coordinatorStatus(runtime, address, { timeoutMs: responseTimeoutMs }).then(
      (status) => [{ address, status }],
      () => [],
    ),
  );
  return (await Promise.all(asked)).flat();
}

import {
  type Coordinator,
  type CoordinatorConfig,
  createCoordinator,
  initialMembers,
  openSecurity,
  parseCoordinatorConfig,
  quarantineFiles,
} from '@naru/coordinator';
import { type CoordinatorStatus, changeMembership, coordinatorStatus } from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { RpcError } from '@naru/rpc';
import { type Disk, isDiskError, type Runtime, sleep } from '@naru/runtime';
import { CommandError } from '../command.ts';

const responseTimeoutMs = 2_000;
const retryMs = 200;
/** Time limit for one membership change. The promotion includes the transfer of the complete state. Milliseconds. */
const changeTimeoutMs = 60_000;

type Member = ReturnType<typeof initialMembers>[number];

/**
 * Replaces the damaged state of a coordinator with a copy from the others:
 *
 * 1. removes it from the quorum;
 * 2. quarantines its files;
 * 3. adds it as a learner, and promotes it to a voter when it has caught up.
 *
 * A coordinator repairs damaged files by itself (row 70). This command also adds a new coordinator, and it is safe
 * while coordinators of earlier releases are in the quorum. After a failure at any point it can be repeated.
 */
export async function replaceCoordinator(
  runtime: Runtime,
  config: CoordinatorConfig,
  report: (line: string) => void,
): Promise<void> {
  const members = initialMembers(config);
  const id = config['node.id'];
  const self = members.find((member) => member.id === id);
  const others = members.filter((member) => member.id !== id);
  if (self === undefined || others.length === 0) {
    throw new CommandError(
      `coordinator ${id} is the only one, so no other node has a copy of its state; docs/operations/recovery.md says what can be recovered`,
    );
  }
  // The other coordinators identify this coordinator by its certificate.
  const secured = openSecurity(runtime, config, silentLogger).runtime;
  const lock = await lockedDirectory(runtime.disk, config['data.dir'], id);
  const change = (kind: 'add-learner' | 'promote' | 'remove'): Promise<void> =>
    changeAtLeader(secured, others, kind, self);
  try {
    await change('remove');
    report(`coordinator ${id} was removed from the quorum`);
    const quarantine = await quarantineFiles(runtime.disk, config['data.dir']);
    if (quarantine !== undefined) report(`its old files are in ${quarantine}; they can be deleted`);
  } finally {
    await lock.release();
  }
  const node = await startAsLearner(runtime, config);
  try {
    await change('add-learner');
    report('copying the state of the other coordinators');
    await change('promote');
  } finally {
    await node.close();
  }
  report(`coordinator ${id} is a voter again; start it as usual`);
}

async function lockedDirectory(disk: Disk, directory: string, id: number): ReturnType<Disk['lock']> {
  // The directory does not exist on a new disk.
  await disk.makeDirectory(directory);
  try {
    return await disk.lock(directory);
  } catch (error) {
    if (!isDiskError(error, 'locked')) throw error;
    throw new CommandError(`coordinator ${id} is running; stop it before replacing it`);
  }
}

/**
 * Starts the coordinator as a joining member. The first start records that the coordinator is not an initial voter.
 * Later starts follow this record, regardless of `join` and `members` in their settings.
 */
function startAsLearner(runtime: Runtime, { remarks: _, ...config }: CoordinatorConfig): Promise<Coordinator> {
  const members = config.members.filter((text) => !text.startsWith(`${config['node.id']}@`));
  return createCoordinator(runtime, parseCoordinatorConfig({ ...config, join: true, members, 'metrics.port': -1 }));
}

/**
 * Retries the request until the leader confirms the change, because a request without a response may or may not have
 * been applied.
 */
async function changeAtLeader(
  runtime: Runtime,
  others: readonly Member[],
  kind: 'add-learner' | 'promote' | 'remove',
  self: Member,
): Promise<void> {
  const deadlineMs = runtime.clock.monotonicMs() + changeTimeoutMs;
  const member = { ...self, voter: kind !== 'add-learner' };
  for (let lastError = 'no answer'; ; await sleep(runtime.timers, retryMs)) {
    const leader = await leaderOf(runtime, others);
    const found = leader?.members.find(({ id }) => id === self.id);
    if (leader !== undefined && !leader.isChanging && isDone(kind, found)) return;
    if (leader === undefined) {
      const addresses = others.map(({ clientAddress }) => clientAddress).join(', ');
      lastError = `none of the other coordinators (${addresses}) is the leader; a majority of all coordinators must run, and if they wait for this one after a restart, start it instead of replacing it`;
    } else {
      await changeMembership(runtime, leader.leaderAddress, kind, member).catch((error: unknown) => {
        if (!(error instanceof RpcError)) throw error;
        lastError = error.message;
      });
    }
    const mayRetry =
      leader !== undefined || kind !== 'remove' || runtime.clock.monotonicMs() < deadlineMs - changeTimeoutMs + 5_000;
    if (!mayRetry || runtime.clock.monotonicMs() > deadlineMs) throw new CommandError(lastError);
  }
}

function isDone(kind: 'add-learner' | 'promote' | 'remove', found: { readonly voter: boolean } | undefined): boolean {
  if (kind === 'remove') return found === undefined;
  return found !== undefined && (kind === 'add-learner' || found.voter);
}

async function leaderOf(runtime: Runtime, others: readonly Member[]): Promise<CoordinatorStatus | undefined> {
  const statuses = await Promise.all(
    others.map(({ clientAddress }) =>
      coordinatorStatus(runtime, clientAddress, { timeoutMs: responseTimeoutMs }).catch(() => undefined),
    ),
  );
  const leaders = statuses.filter((status) => status?.role === 'leader');
  return leaders.sort((a, b) => (b?.term ?? 0) - (a?.term ?? 0))[0];
}

import { changeMembership } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { ReplicatedLog } from './quorum/state-machine.ts';

const intervalMs = 500;

/**
 * Lets a learner ask the leader for its promotion, which the leader grants when the learner has caught up. A node thus
 * counts towards the majority only after it has run, and no tool has to wait for its start.
 */
export function promoteWhenCaughtUp(
  runtime: Runtime,
  log: ReplicatedLog,
  isWanted: () => boolean,
  logger: Logger,
): { close(): Promise<void> } {
  let isAsking = false;
  const check = (): void => {
    timer = runtime.timers.after(intervalMs, check);
    if (isAsking || log.raftState().role !== 'learner' || !isWanted()) return;
    const { members, nodeId, leaderAddress, standing } = log.status();
    const self = members.find(({ id }) => id === nodeId);
    if (self === undefined || leaderAddress === '' || standing !== 'confirmed') return;
    isAsking = true;
    void changeMembership(runtime, leaderAddress, 'promote', { ...self, voter: true })
      .then(
        () => logger.info({}, 'this coordinator is a voter'),
        (error: Error) => logger.info({ reason: error.message }, 'this coordinator is not a voter yet'),
      )
      .finally(() => {
        isAsking = false;
      });
  };
  let timer = runtime.timers.after(intervalMs, check);
  return { close: async () => timer.cancel() };
}

import { defaultRebalanceThrottle, isRebalancing, type RebalanceGoal } from '@naru/client';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import { movingPartitions, progressOf } from '../cluster/reassignments.ts';
import { Fields } from '../fields.ts';
import { counted, type Plan, type Planner, patiently } from './plan.ts';

export const rebalance: Planner = (input, request) => {
  const given = input.only('throttle', 'include').has('include') ? input.list('include') : [];
  const include = given.map((broker) => new Fields({ broker }).count('broker'));
  return planMoves({ kind: 'rebalance', include }, input, request);
};

export const drain: Planner = (input, request) =>
  planMoves({ kind: 'drain', brokers: [input.only('broker', 'throttle').count('broker')] }, input, request);

async function planMoves(goal: RebalanceGoal, input: Fields, { user, access }: ApiRequest): Promise<Plan> {
  user.require('alter', 'cluster');
  const throttle = input.optionalCount('throttle', Number.MAX_SAFE_INTEGER) ?? defaultRebalanceThrottle;
  if (throttle === 0) throw new HttpError(400, 'throttle must be above 0 bytes per second');
  const plan = await access.admin.rebalancer.plan(goal, patiently);
  // Even without moves, draining or including a broker determines whether it receives new replicas.
  const isEmpty = plan.moves.length === 0 && goal.kind === 'rebalance' && !goal.include?.length;
  const copying = `copies ${bytesText(plan.bytesToMove)}, at up to ${bytesText(throttle)}/s per broker`;
  const effect = `The ${plan.description} changes ${counted(plan.moves.length, 'partition')} and ${copying}.`;
  return {
    summary: isEmpty ? 'The cluster is already balanced.' : effect,
    columns: ['Broker', 'Replicas', 'Leaders', 'Size', 'Receives'],
    rows: (isEmpty ? [] : plan.brokers).map(({ id, before, after, incomingBytes }) => [
      id,
      `${before.replicas} → ${after.replicas}`,
      `${before.leaders} → ${after.leaders}`,
      `${bytesText(before.bytes)} → ${bytesText(after.bytes)}`,
      bytesText(incomingBytes),
    ]),
    warnings: plan.warnings,
    // Sizes change all the time. The controller verifies the replicas of each move.
    basis: plan.brokers.map(({ id, isOnline, before }) => [id, isOnline, before.replicas]),
    apply: async (admin) => {
      await admin.rebalancer.start(plan, { throttle, ...patiently });
      return `The ${plan.description} has started.`;
    },
  };
}

/** Cancels the rebalance that is in progress, or else the reassignments that other tools have started. */
export const cancelReassignments: Planner = async (input, request) => {
  request.user.require('alter', 'cluster');
  input.only();
  const job = await progressOf(request);
  const warnings = ['Partitions that are being copied return to their previous brokers. Completed moves remain.'];
  if (job !== undefined && isRebalancing(job)) {
    return {
      summary: `Cancel the ${job.description}.`,
      columns: ['Completed moves', 'Cancelled moves'],
      rows: [[job.movesDone, job.movesTotal - job.movesDone - job.movesSkipped]],
      warnings,
      basis: job.id,
      apply: async (admin) => {
        await admin.rebalancer.cancel(patiently);
        return `The ${job.description} was cancelled.`;
      },
    };
  }
  const moving = movingPartitions(request.view);
  return {
    summary: moving.length === 0 ? 'No partitions are moving.' : `Cancel ${counted(moving.length, 'reassignment')}.`,
    columns: ['Topic', 'Partition'],
    rows: moving.map(({ topic, partition }) => [topic, partition]),
    warnings,
    apply: async (admin) => {
      const cancellations = moving.map(({ topic, partition }) => ({ topic, partition, replicas: undefined }));
      await admin.alterPartitionReassignments(cancellations, patiently).orThrow();
      return `Cancelled ${counted(moving.length, 'reassignment')}.`;
    },
  };
};

function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1_000 ** power).toFixed(1))} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

import { isRebalancing, type RebalanceGoal } from '@naru/client';
import { defaultRebalanceThrottle } from '@naru/client/internal';
import { HttpError } from '@naru/http';
import { bytesText } from '@naru/runtime/units';
import type { ApiRequest } from '../api-route.ts';
import { movingPartitions } from '../cluster/reassignments.ts';
import { Fields } from '../fields.ts';
import { counted, type Plan, type Planner, patiently } from './plan.ts';

const size = (bytes: number): string => bytesText(bytes, 'sentence');

export const rebalance: Planner = (input, request) => {
  const given = input.only('throttle', 'include').has('include') ? input.list('include') : [];
  const include = given.map((broker) => new Fields({ broker }).count('broker'));
  return planMoves({ kind: 'rebalance', include }, input, request);
};

export const drain: Planner = (input, request) => {
  const brokers = [input.only('broker', 'throttle').count('broker')];
  return planMoves({ kind: 'drain', brokers, skipLeaderless: true }, input, request);
};

async function planMoves(goal: RebalanceGoal, input: Fields, { user, access }: ApiRequest): Promise<Plan> {
  user.require('alter', 'cluster');
  const throttle = input.optionalCount('throttle', Number.MAX_SAFE_INTEGER) ?? defaultRebalanceThrottle;
  if (throttle === 0) throw new HttpError(400, 'throttle must be above 0 bytes per second');
  const plan = await access.admin.rebalancer.plan(goal, patiently);
  // Even without moves, draining or including a broker determines whether it receives new replicas.
  const needsController = plan.moves.length > 0 || goal.kind !== 'rebalance' || Boolean(goal.include?.length);
  const local = (plan.directoryMoves ?? []).filter(({ from }) => from !== undefined).length;
  const isEmpty = !needsController && local === 0;
  const locally = local === 0 ? '' : ` It moves ${counted(local, 'replica')} between data directories.`;
  const copying = `copies ${size(plan.bytesToMove)}, at up to ${size(throttle)}/s per broker`;
  const effect = `The ${plan.description} changes ${counted(plan.moves.length, 'partition')} and ${copying}.${locally}`;
  return {
    summary: isEmpty ? 'The cluster is already balanced.' : effect,
    columns: ['Broker', 'Replicas', 'Leaders', 'Size', 'Receives'],
    rows: (isEmpty ? [] : plan.brokers).map(({ id, before, after, incomingBytes }) => [
      id,
      `${before.replicas} → ${after.replicas}`,
      `${before.leaders} → ${after.leaders}`,
      `${size(before.bytes)} → ${size(after.bytes)}`,
      size(incomingBytes),
    ]),
    warnings: plan.warnings,
    // Sizes change all the time. The controller verifies the replicas of each move.
    basis: plan.brokers.map(({ id, isOnline, before }) => [id, isOnline, before.replicas]),
    apply: async (admin) => {
      if (needsController) await admin.rebalancer.start(plan, { throttle, ...patiently });
      await admin.rebalancer.moveDirectories(plan, patiently);
      return `The ${plan.description} has started.`;
    },
  };
}

/** Cancels the rebalance that is in progress, or else the reassignments that other tools have started. */
export const cancelReassignments: Planner = async (input, request) => {
  request.user.require('alter', 'cluster');
  input.only();
  const job = await request.access.admin.rebalancer.progress();
  const { copies } = await request.access.admin.rebalancer.currentMoves();
  // A move to the current directory ends a copy between directories.
  const back = copies.flatMap(({ topic, partition, brokerId, directories }) =>
    directories && request.view.cluster.topics.has(topic) ? { topic, partition, brokerId, path: directories.from } : [],
  );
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
        if (back.length > 0) await admin.alterReplicaLogDirs(back, patiently).orThrow();
        return `The ${job.description} was cancelled.`;
      },
    };
  }
  const reassigned = movingPartitions(request.view);
  const moving = [...reassigned, ...back];
  return {
    summary: moving.length === 0 ? 'No partitions are moving.' : `Cancel ${counted(moving.length, 'reassignment')}.`,
    columns: ['Topic', 'Partition'],
    rows: moving.map(({ topic, partition }) => [topic, partition]),
    warnings,
    apply: async (admin) => {
      const cancellations = reassigned.map(({ topic, partition }) => ({ topic, partition, replicas: undefined }));
      if (back.length > 0) await admin.alterReplicaLogDirs(back, patiently).orThrow();
      if (reassigned.length > 0) await admin.alterPartitionReassignments(cancellations, patiently).orThrow();
      return `Cancelled ${counted(moving.length, 'reassignment')}.`;
    },
  };
};

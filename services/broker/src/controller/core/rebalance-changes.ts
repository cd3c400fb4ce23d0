import type { WriteOperation } from '@naru/coordinator-client';
import { groupBy } from '@naru/runtime';
import type { MetadataImage, TopicImage } from '../../metadata/metadata-image.ts';
import { encodeRebalance, isInProgress, type Move, type Rebalance } from '../../metadata/rebalance.ts';
import { textLengthMax } from '../../metadata/znode-fields.ts';
import { paths } from '../../metadata/znode-paths.ts';
import type { ClusterView } from './leader-election.ts';
import { type ControllerGuard, controllerCheck, type PartitionKey } from './planner.ts';
import { isMoving, targetProblem } from './reassignment.ts';
import { receiversOf, sameReplicas } from './rebalance-status.ts';
import { type Refusal, refuse } from './refusal.ts';

/** Leaves room below the coordinators' limit of 1 MiB for the fields that change later. */
const rebalanceBytesMax = 1_000_000;

export interface RebalanceChange {
  readonly id: string;
  readonly start?: NewRebalance | undefined;
  readonly cancel: boolean;
  readonly throttle: number;
}

interface NewRebalance {
  readonly description: string;
  readonly moves: readonly (Move & PartitionKey)[];
  readonly drain: readonly number[];
  readonly include: readonly number[];
}

/** Starts or cancels a rebalance, or changes its throttle. `rebalance` is the state after the change. */
export function planRebalanceChange(
  view: ClusterView,
  change: RebalanceChange,
  nowMs: number,
  guard: ControllerGuard,
):
  | { readonly ok: true; readonly rebalance: Rebalance; readonly multis: readonly (readonly WriteOperation[])[] }
  | Refusal {
  const rebalance = changed(view, change, nowMs);
  if ('error' in rebalance) return rebalance;
  if (rebalance === view.image.rebalance) return { ok: true, rebalance, multis: [] };
  return { ok: true, rebalance, multis: [[controllerCheck(guard), rebalanceWrite(view.image, rebalance)]] };
}

function changed(view: ClusterView, change: RebalanceChange, nowMs: number): Rebalance | Refusal {
  const { id, start, cancel, throttle } = change;
  const current = view.image.rebalance;
  if (!isSize(throttle)) return refuse('INVALID_REQUEST', 'The throttle must not be negative.');
  if (start !== undefined) return current?.id === id ? current : started(view, change, start, nowMs);
  if (current?.id !== id) return refuse('NO_REASSIGNMENT_IN_PROGRESS', 'This rebalance is not in progress.');
  if (!isInProgress(current)) return current;
  if (!cancel) return { ...current, throttle };
  const drained = current.drained.filter((brokerId) => !current.draining.includes(brokerId));
  return { ...current, state: 'cancelling', drained, draining: [] };
}

function started(view: ClusterView, change: RebalanceChange, start: NewRebalance, nowMs: number): Rebalance | Refusal {
  const { topics, rebalance: previous } = view.image;
  if (previous !== undefined && isInProgress(previous)) {
    return refuse('REASSIGNMENT_IN_PROGRESS', `The ${previous.description} is in progress. Wait for it or cancel it.`);
  }
  const { id, throttle } = change;
  const { description } = start;
  if (id === '' || id.length + description.length > textLengthMax) {
    return refuse('INVALID_REQUEST', `The id is empty, or id and description exceed ${textLengthMax} characters.`);
  }
  const inherited = (previous?.drained ?? []).filter((brokerId) => !start.include.includes(brokerId));
  const draining = [...new Set(start.drain)].filter((brokerId) => !inherited.includes(brokerId));
  const drained = [...inherited, ...draining];
  const problem = planProblem(view, start, drained);
  if (problem !== undefined) {
    return refuse('INVALID_REPLICA_ASSIGNMENT', `${problem} Nothing was changed. Make a new plan.`);
  }
  const byTopic = groupBy(start.moves, ({ topic }) => (topics.get(topic) as TopicImage).id);
  const moves = new Map([...byTopic].map(([key, own]) => [key, new Map(own.map((move) => [move.partition, move]))]));
  const settled = { movesTotal: 0, movesDone: 0, movesSkipped: 0, bytesTotal: 0, bytesDone: 0 };
  const startedAt = Math.floor(nowMs);
  const next: Rebalance = { id, description, state: 'running', startedAt, throttle, moves, settled, drained, draining };
  if (encodeRebalance(next).length <= rebalanceBytesMax) return next;
  return refuse('POLICY_VIOLATION', `${start.moves.length} moves are too many. Plan for fewer topics or brokers.`);
}

/** A plan is made from a client's view of the cluster, which may be outdated by the time that it is confirmed. */
function planProblem(view: ClusterView, plan: NewRebalance, drained: readonly number[]): string | undefined {
  const { topics, directories } = view.image;
  const unknown = plan.drain.find((id) => !directories.has(id));
  if (unknown !== undefined) return `No broker ${unknown} has ever been in this cluster.`;
  const targets = new Map<string, readonly number[]>();
  let bytes = 0;
  for (const move of plan.moves) {
    const name = `${move.topic}-${move.partition}`;
    const image = topics.get(move.topic)?.partitions[move.partition];
    if (image === undefined) return `${name} does not exist.`;
    if (targets.has(name)) return `${name} is listed twice.`;
    if (isMoving(image) || !sameReplicas(image.replicas, move.from)) return `The replicas of ${name} have changed.`;
    bytes += move.sizeBytes * move.to.length;
    if (!isSize(move.sizeBytes) || !isSize(bytes)) return `The size of ${name} is invalid.`;
    const problem = targetProblem(view, image, move.to);
    if (problem !== undefined) return problem;
    if (receiversOf(move).some((id) => drained.includes(id))) return `${name} would move to a drained broker.`;
    targets.set(name, move.to);
  }
  const leaving = new Set(plan.drain);
  for (const { name, partitions, markedForDeletion } of topics.values()) {
    for (const [index, { replicas }] of markedForDeletion ? [] : partitions.entries()) {
      const left = (targets.get(`${name}-${index}`) ?? replicas).find((id) => leaving.has(id));
      if (left === undefined) continue;
      // The topic is not named, because the client may lack the permission to describe it.
      return `Broker ${left} has replicas that the plan omits: their topic is new, or you may not describe it.`;
    }
  }
  return undefined;
}

function isSize(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/**
 * Removes partitions that an operator has reassigned from the rebalance. A move that the operator has cancelled would
 * otherwise look queued, and start again.
 */
export function withdrawMoves(image: MetadataImage, topicId: string, partitions: readonly number[]): WriteOperation[] {
  const { rebalance } = image;
  const remaining = new Map(rebalance?.moves.get(topicId));
  const count = partitions.filter((partition) => remaining.delete(partition)).length;
  if (rebalance === undefined || count === 0) return [];
  const { movesTotal, movesSkipped } = rebalance.settled;
  const settled = { ...rebalance.settled, movesTotal: movesTotal + count, movesSkipped: movesSkipped + count };
  return [rebalanceWrite(image, { ...rebalance, settled, moves: new Map(rebalance.moves).set(topicId, remaining) })];
}

/** An unregistered broker is no longer drained, so that a new broker with its id receives replicas. */
export function forgetDrained(image: MetadataImage, brokerId: number): WriteOperation[] {
  const { rebalance } = image;
  if (!rebalance?.drained.includes(brokerId)) return [];
  return [rebalanceWrite(image, { ...rebalance, drained: rebalance.drained.filter((id) => id !== brokerId) })];
}

/** Only the controller writes this znode, and the image shows its last write, so no version has to be checked. */
export function rebalanceWrite(image: MetadataImage, rebalance: Rebalance): WriteOperation {
  const write = { path: paths.rebalance, data: encodeRebalance(rebalance) };
  return image.rebalance === undefined ? { kind: 'create', ...write } : { kind: 'set-data', ...write };
}

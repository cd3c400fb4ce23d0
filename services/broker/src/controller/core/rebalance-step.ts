import type { WriteOperation } from '@naru/coordinator-client';
import { groupBy } from '@naru/runtime';
import { isInProgress, type Rebalance } from '../../metadata/rebalance.ts';
import { type ClusterView, decidePreferred } from './leader-election.ts';
import {
  type ControllerGuard,
  controllerCheck,
  groupWrites,
  type PartitionWrite,
  partitionsPerWriteMax,
  writeOf,
} from './planner.ts';
import { planMoves } from './reassignment.ts';
import { rebalanceWrite } from './rebalance-changes.ts';
import { obstacleOf, receiversOf, type TrackedMove, trackMoves } from './rebalance-status.ts';

/**
 * A broker copies only a few partitions at a time. Otherwise all of them would finish at the end: a cancellation would
 * discard all the work, and their combined write rate could exceed the throttle so that none catches up. Two moves keep
 * the broker busy while one of them completes. Small moves are batched, because each round takes several commits.
 */
const movesPerBroker = { min: 2, max: 100, batchBytes: 16 * 2 ** 20 };
/** Each topic is a separate commit, and elections wait while a step is written. */
const topicsPerStepMax = 20;

type Multis = readonly (readonly WriteOperation[])[];

export interface RebalanceStep {
  readonly ok: true;
  readonly multis: Multis;
  /** The elections among the multis. */
  readonly elections?: readonly PartitionWrite[];
  /** Set if this step ends the rebalance. */
  readonly ended?: Rebalance;
}

/**
 * The next writes of the rebalance: it elects the preferred leaders of finished moves, starts queued moves as ordinary
 * reassignments or reverts the active ones, and finally records the result. The step depends only on the metadata, so a
 * new controller continues where its predecessor stopped.
 */
export function planRebalanceStep(view: ClusterView, guard: ControllerGuard): RebalanceStep {
  const { rebalance } = view.image;
  if (rebalance === undefined || !isInProgress(rebalance)) return { ok: true, multis: [] };
  const { moves, counts } = trackMoves(view.image, rebalance);
  const phases = groupBy(moves, ({ phase }) => phase);
  const elections = (phases.get('done') ?? []).flatMap(({ topic, partition }) => {
    const decision = decidePreferred(view, topic, partition);
    return decision === undefined ? [] : [writeOf(topic, partition, decision)];
  });
  const [group] = groupWrites(elections.slice(0, partitionsPerWriteMax), guard);
  if (group !== undefined) return { ok: true, multis: [group.operations], elections: group.writes };
  const isRunning = rebalance.state === 'running';
  const active = phases.get('active') ?? [];
  const queued = isRunning ? (phases.get('queued') ?? []) : [];
  if (active.length + queued.length > 0) {
    // A move that cannot be reverted safely stays active until it can be, or until it completes.
    const next = isRunning ? admitted(view, active, queued) : active;
    return { ok: true, multis: reassign(view, next, isRunning ? 'to' : 'from', guard) };
  }
  const state = isRunning ? 'completed' : 'cancelled';
  const ended: Rebalance = { ...rebalance, state, moves: new Map(), settled: counts, draining: [] };
  return { ok: true, multis: [[controllerCheck(guard), rebalanceWrite(view.image, ended)]], ended };
}

/** The queued moves for which all receiving brokers have capacity. A move that cannot proceed uses no capacity. */
function admitted(view: ClusterView, active: readonly TrackedMove[], queued: readonly TrackedMove[]): TrackedMove[] {
  // A whole batch can arrive before the throttle applies.
  const batchBytes = Math.min(movesPerBroker.batchBytes, (view.image.rebalance?.throttle || Infinity) / 4);
  const loads = new Map<number, { readonly count: number; readonly bytes: number }>();
  const loadWith = (id: number, { sizeBytes }: TrackedMove) => {
    const { count = 0, bytes = 0 } = loads.get(id) ?? {};
    return { count: count + 1, bytes: bytes + sizeBytes };
  };
  const occupy = (move: TrackedMove): boolean => {
    if (obstacleOf(view.image, move) !== undefined) return false;
    for (const id of receiversOf(move)) loads.set(id, loadWith(id, move));
    return true;
  };
  const fits = (move: TrackedMove): boolean =>
    receiversOf(move).every((id) => {
      const { count, bytes } = loadWith(id, move);
      return count <= movesPerBroker.min || (count <= movesPerBroker.max && bytes <= batchBytes);
    });
  for (const move of active) occupy(move);
  return queued.filter((move) => fits(move) && occupy(move));
}

function reassign(
  view: ClusterView,
  moves: readonly TrackedMove[],
  side: 'from' | 'to',
  guard: ControllerGuard,
): Multis {
  const multis: (readonly WriteOperation[])[] = [];
  for (const [topic, own] of groupBy(moves, (move) => move.topic)) {
    if (multis.length === topicsPerStepMax) break;
    const targets = own.slice(0, partitionsPerWriteMax).map((move) => ({ ...move, target: move[side] }));
    // A growing topic continues to gain missing replicas, unless the operator has chosen its replication factor.
    const byController = own.every(({ from, to }) => from.length === to.length);
    multis.push(...planMoves(view, topic, targets, { guard, allowReplicationFactorChange: true, byController }).multis);
  }
  return multis;
}

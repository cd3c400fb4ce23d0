import type { WriteOperation } from '@naru/coordinator-client';
import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import { noLeader, type PartitionState } from '../../metadata/partition-state.ts';
import { encodePartitionState } from '../../metadata/partition-state-codec.ts';
import { assignmentOf } from '../../metadata/topic-draft.ts';
import { encodeTopic } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { type ClusterView, decideWithin } from './leader-election.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { isInternalTopic } from './topic-name.ts';

/**
 * Partition reassignment (KIP-455) adds replicas, lets them catch up and then removes replicas (row 13). All state is
 * in the coordinators' tree, so any controller can resume a reassignment.
 *
 * 1. `replicas` becomes the target plus the replicas to remove, as recorded in `adding` and `removing`. The added
 *    replicas start to fetch.
 * 2. The leader adds them to the ISR (R6).
 * 3. When all added replicas are in the ISR, one multi sets `replicas` to the target, deletes the removed replicas from
 *    the ISR and the ELR, elects a remaining replica if the leader was removed, and increments the leader epoch. A
 *    leader's state about a replica therefore never outlives that replica (row 12).
 * 4. A broker that is no longer in the assignment deletes its log.
 *
 * A cancellation is step 3 with the original replicas as the target.
 */

/** The maximum number of partitions that one multi changes. */
export const partitionsPerMultiMax = 500;

export interface PartitionMove {
  readonly partition: number;
  /** Undefined to cancel the current reassignment. */
  readonly target: readonly number[] | undefined;
}

export interface MoveResult {
  readonly partition: number;
  /** Undefined if the reassignment was started or cancelled. */
  readonly refusal: { readonly error: KafkaErrorName; readonly message: string } | undefined;
}

/** The result for each requested partition, and the multi that applies the changes. */
export interface MovesPlan {
  readonly ok: true;
  readonly results: readonly MoveResult[];
  readonly multis: readonly (readonly WriteOperation[])[];
}

export interface MoveOptions {
  readonly guard: ControllerGuard;
  /** If false, a target with a different number of replicas is rejected (KIP-860). */
  readonly allowReplicationFactorChange: boolean;
  /**
   * An earlier attempt of the same request may have been written. Cancelling a reassignment that no longer exists then
   * counts as a success.
   */
  readonly isRepeat?: boolean;
  /**
   * True if the controller itself moves the partitions. Once an operator reassigns partitions of a topic that may grow,
   * the controller stops placing the replicas of that topic.
   */
  readonly byController?: boolean;
}

/** A partition's new assignment, and its new state if replicas are removed. */
interface Change {
  readonly partition: number;
  readonly assignment: Pick<PartitionImage, 'replicas' | 'adding' | 'removing'>;
  readonly state: PartitionState | undefined;
}

type Outcome = { readonly ok: true; readonly change: Change | undefined } | Refusal;

export function isMoving({ adding, removing }: PartitionImage): boolean {
  return adding.length + removing.length > 0;
}

/** Whether the controller adds the replicas that the topic lacks because it was created with too few brokers. */
export function mayGrow({ name, hasDefaultFactor, placedByOperator }: TopicImage): boolean {
  return (hasDefaultFactor === true || isInternalTopic(name)) && !placedByOperator;
}

/** The replicas before the current reassignment. */
function originalOf({ replicas, adding }: PartitionImage): readonly number[] {
  return replicas.filter((id) => !adding.includes(id));
}

/** The replicas after the current reassignment. */
export function targetOf({ replicas, removing }: PartitionImage): readonly number[] {
  return replicas.filter((id) => !removing.includes(id));
}

export function planMoves(
  view: ClusterView,
  topic: TopicImage,
  moves: readonly PartitionMove[],
  options: MoveOptions,
): MovesPlan {
  const changes: Change[] = [];
  const results = moves.map(({ partition, target }): MoveResult => {
    const image = topic.partitions[partition];
    const outcome = image === undefined ? unknownPartition : moveOf(view, topic, { partition, target }, image, options);
    if (outcome.ok && outcome.change !== undefined) changes.push(outcome.change);
    return { partition, refusal: outcome.ok ? undefined : { error: outcome.error, message: outcome.message } };
  });
  const isPlaced = topic.placedByOperator || (mayGrow(topic) && !options.byController);
  return { ok: true, results, multis: multiOf({ ...topic, placedByOperator: isPlaced }, changes, options.guard) };
}

/**
 * Completes the reassignments of a topic that can be completed now, up to the limit of one multi. Call it again until
 * the result is empty.
 */
export function planCompletions(
  view: ClusterView,
  topic: TopicImage,
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  const changes: Change[] = [];
  for (const [partition, image] of topic.partitions.entries()) {
    const change = isMoving(image) ? completionOf(view, topic, partition, image) : undefined;
    if (change !== undefined) changes.push(change);
    if (changes.length === partitionsPerMultiMax) break;
  }
  return multiOf(topic, changes, guard);
}

const done: Outcome = { ok: true, change: undefined };

const unknownPartition = refuse('UNKNOWN_TOPIC_OR_PARTITION', 'The partition does not exist.');

function moveOf(
  view: ClusterView,
  topic: TopicImage,
  { partition, target }: PartitionMove,
  image: PartitionImage,
  { allowReplicationFactorChange, isRepeat = false }: MoveOptions,
): Outcome {
  if (target === undefined) {
    return isRepeat && !isMoving(image) ? done : cancellationOf(view, topic, partition, image);
  }
  const original = originalOf(image);
  const problem = targetProblem(view, image, target);
  if (problem !== undefined) return refuse('INVALID_REPLICA_ASSIGNMENT', problem);
  if (!allowReplicationFactorChange && target.length !== targetOf(image).length) {
    const message = `The replication factor is changed from ${targetOf(image).length} to ${target.length}`;
    return refuse('INVALID_REPLICATION_FACTOR', message);
  }
  const replicas = [...target, ...original.filter((id) => !target.includes(id))];
  const adding = replicas.filter((id) => !original.includes(id));
  const removing = replicas.filter((id) => !target.includes(id));
  // If another reassignment was in progress, the replicas that it added and the new target omits are removed
  // immediately.
  return changeTo(view, topic, partition, image, { replicas, adding, removing });
}

function cancellationOf(view: ClusterView, topic: TopicImage, partition: number, image: PartitionImage): Outcome {
  if (!isMoving(image)) {
    return refuse('NO_REASSIGNMENT_IN_PROGRESS', 'No partition reassignment is in progress.');
  }
  return changeTo(view, topic, partition, image, { replicas: originalOf(image), adding: [], removing: [] });
}

function changeTo(
  view: ClusterView,
  topic: TopicImage,
  partition: number,
  image: PartitionImage,
  assignment: Change['assignment'],
): Outcome {
  const keepsAll = image.replicas.every((id) => assignment.replicas.includes(id));
  if (keepsAll || image.state === undefined) return { ok: true, change: { partition, assignment, state: undefined } };
  const state = decideWithin(view, topic, partition, assignment.replicas);
  if (state !== undefined) return { ok: true, change: { partition, assignment, state } };
  return refuse(
    'INVALID_REPLICA_ASSIGNMENT',
    `Too few of the replicas ${assignment.replicas.join(',')} are in sync; acknowledged records could be lost.`,
  );
}

function completionOf(
  view: ClusterView,
  topic: TopicImage,
  partition: number,
  image: PartitionImage,
): Change | undefined {
  const { state, adding } = image;
  const assignment = { replicas: targetOf(image), adding: [], removing: [] };
  // A partition without a state has no records.
  if (state === undefined) return { partition, assignment, state: undefined };
  if (state.leader === noLeader) return undefined;
  const isShrinking = image.removing.length > 0;
  const after = isShrinking ? decideWithin(view, topic, partition, assignment.replicas) : state;
  // The ISR must contain the incarnation that is currently alive.
  const hasJoined = (id: number): boolean => after?.isr.some((member) => member.brokerId === id) ?? false;
  if (after === undefined || !adding.every(hasJoined)) return undefined;
  return { partition, assignment, state: isShrinking ? after : undefined };
}

/** The messages match those of Kafka's controller. */
export function targetProblem(
  { image, away }: ClusterView,
  { replicas }: PartitionImage,
  target: readonly number[],
): string | undefined {
  if (target.length === 0) return 'The manual partition assignment includes an empty replica list.';
  const seen = new Set<number>();
  const twice = target.find((id) => seen.size === seen.add(id).size);
  if (twice !== undefined) return `The manual partition assignment includes the broker ${twice} more than once.`;
  const unknown = target.find((id) => ![...replicas, ...away].includes(id) && !image.brokers.has(id));
  if (unknown === undefined) return undefined;
  return `The manual partition assignment includes broker ${unknown}, but no such broker is registered.`;
}

/** The topic's znode and the partition states change atomically in one multi. */
function multiOf(
  topic: TopicImage,
  changes: readonly Change[],
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  if (changes.length === 0) return [];
  const partitions = [...topic.partitions];
  const states: WriteOperation[] = [];
  const leaders = new Map<number, number>();
  for (const { partition, assignment, state } of changes) {
    const image = topic.partitions[partition] as PartitionImage;
    partitions[partition] = { ...image, ...assignment };
    if (state === undefined) continue;
    const path = paths.partitionState(topic.name, partition);
    states.push({ kind: 'set-data', path, data: encodePartitionState(state), version: image.stateVersion });
    const leader = state.isr.find((member) => member.brokerId === state.leader);
    if (leader !== undefined) leaders.set(leader.brokerId, leader.brokerEpoch);
  }
  const checks = [...leaders].map(
    ([brokerId, czxid]): WriteOperation => ({ kind: 'check', path: paths.broker(brokerId), czxid }),
  );
  const data = encodeTopic(assignmentOf({ ...topic, partitions }));
  const assignment: WriteOperation = { kind: 'set-data', path: paths.topic(topic.name), data, version: topic.version };
  return [[controllerCheck(guard), ...checks, assignment, ...states]];
}

import type { WriteOperation } from '@naru/coordinator-client';
import { runAtOnce, type Steps, unreachable } from '@naru/runtime';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import { encodePartitionState } from '../../metadata/partition-state-codec.ts';
import { paths } from '../../metadata/znode-paths.ts';
import {
  type ClusterView,
  type Decision,
  type DecisionReason,
  decidePartition,
  decidePreferred,
} from './leader-election.ts';

/**
 * The partitions that a plan checks. Checking unchanged partitions costs time but is harmless, because a partition in
 * its target state is not written.
 */
export type Scope =
  /**
   * Used by a new controller, which does not know what its predecessor completed, and after a broker joined or left,
   * which may affect any partition.
   */
  | { readonly kind: 'everything' }
  | { readonly kind: 'partitions'; readonly partitions: readonly PartitionKey[] }
  | { readonly kind: 'replicas-of'; readonly brokerId: number }
  /**
   * Moves leadership back to in-sync preferred replicas, for each broker on which more than `imbalancePercentage` of
   * the preferred replicas are not leaders.
   */
  | { readonly kind: 'preferred-leaders'; readonly imbalancePercentage: number };

export interface PartitionKey {
  readonly topic: string;
  readonly partition: number;
}

/** A decided change of one partition's state, with the version of the state that the decision is based on. */
export interface PartitionWrite extends PartitionKey {
  readonly topicId: string;
  /** Undefined if the write creates the state. */
  readonly before: PartitionState | undefined;
  readonly expectedVersion: number;
  readonly after: PartitionState;
  readonly reason: DecisionReason;
}

/** Causes a controller's writes to be rejected once another controller has been elected (row 23). */
export interface ControllerGuard {
  readonly controllerEpochVersion: number;
}

/** The decisions that are written in one multi. */
export interface WriteGroup {
  readonly operations: readonly WriteOperation[];
  readonly writes: readonly PartitionWrite[];
  /** The write that each operation belongs to, by index. Undefined for a check that all writes share. */
  readonly owners: readonly (PartitionWrite | undefined)[];
}

/**
 * Partitions per multi. Large enough that thousands of partitions need only a few commits, and small enough that a
 * conflict is cheap and that a broker applies a multi without a long pause.
 */
export const partitionsPerWriteMax = 200;
const partitionsPerStep = 100;

/**
 * The writes that bring all partitions in the scope to their target state, leaderless partitions first. The function is
 * pure: the same view and scope produce the same plan. `only` repeats a part of an earlier plan for this scope.
 */
export function plan(view: ClusterView, scope: Scope, only?: readonly PartitionKey[]): readonly PartitionWrite[] {
  return runAtOnce(planInSteps(view, scope, only));
}

export function* planInSteps(
  view: ClusterView,
  scope: Scope,
  only?: readonly PartitionKey[],
): Steps<readonly PartitionWrite[]> {
  const writes: PartitionWrite[] = [];
  const decide = scope.kind === 'preferred-leaders' ? decidePreferred : decidePartition;
  let count = 0;
  for (const [topic, partition] of only ? namedPartitions(view, only) : partitionsIn(view, scope)) {
    if (++count % partitionsPerStep === 0) yield;
    if (topic.markedForDeletion) continue;
    const decision = decide(view, topic, partition);
    if (decision !== undefined) writes.push(writeOf(topic, partition, decision));
  }
  return writes.sort((a, b) => urgency(a) - urgency(b));
}

/** The topics of a scope that have partitions in a reassignment (KIP-455). */
export function movingTopics(view: ClusterView, scope: Scope): ReadonlySet<string> {
  const names = new Set<string>();
  if (scope.kind === 'preferred-leaders') return names;
  for (const [topic, partition] of partitionsIn(view, scope)) {
    const { adding, removing } = topic.partitions[partition] as PartitionImage;
    if (adding.length + removing.length > 0) names.add(topic.name);
  }
  return names;
}

function partitionsIn(view: ClusterView, scope: Scope): Iterable<readonly [TopicImage, number]> {
  switch (scope.kind) {
    case 'everything':
      return everyPartition(view);
    case 'preferred-leaders':
      return imbalancedPartitions(view, scope.imbalancePercentage);
    case 'replicas-of':
      return replicasOf(view, scope.brokerId);
    case 'partitions':
      return namedPartitions(view, scope.partitions);
    default:
      return unreachable(scope);
  }
}

function* everyPartition(view: ClusterView): Iterable<readonly [TopicImage, number]> {
  for (const topic of view.image.topics.values()) {
    for (let partition = 0; partition < topic.partitions.length; partition++) yield [topic, partition];
  }
}

/**
 * Measures imbalance as Kafka does: the share of partitions that prefer a broker but are led by another broker.
 * Partitions that are being reassigned are skipped.
 */
function imbalancedPartitions(view: ClusterView, percentage: number): Iterable<readonly [TopicImage, number]> {
  const byPreferred = new Map<number | undefined, { count: number; elsewhere: [TopicImage, number][] }>();
  for (const topic of view.image.topics.values()) {
    topic.partitions.forEach(({ state, replicas, adding, removing }, partition) => {
      const meant = byPreferred.get(replicas[0]) ?? { count: 0, elsewhere: [] };
      if (meant.count++ === 0) byPreferred.set(replicas[0], meant);
      const isElsewhere = state !== undefined && state.leader !== replicas[0];
      if (isElsewhere && adding.length + removing.length === 0) meant.elsewhere.push([topic, partition]);
    });
  }
  return [...byPreferred.values()].flatMap(({ count, elsewhere }) =>
    100 * elsewhere.length > percentage * count ? elsewhere : [],
  );
}

function* replicasOf(view: ClusterView, brokerId: number): Iterable<readonly [TopicImage, number]> {
  for (const [topic, partition] of everyPartition(view)) {
    if ((topic.partitions[partition] as PartitionImage).replicas.includes(brokerId)) yield [topic, partition];
  }
}

function* namedPartitions(view: ClusterView, keys: readonly PartitionKey[]): Iterable<readonly [TopicImage, number]> {
  for (const { topic: name, partition } of keys) {
    const topic = view.image.topics.get(name);
    if (topic?.partitions[partition] !== undefined) yield [topic, partition];
  }
}

/** The partitions to check after a change of the metadata. */
export function scopeOf(delta: MetadataDelta): Scope {
  const { brokersAppeared, brokersGone, brokersBounced, brokersChanged, brokerConfigsChanged } = delta;
  const liveness = [brokersAppeared, brokersGone, brokersBounced, brokersChanged, brokerConfigsChanged];
  if (liveness.some((list) => list.length > 0)) return { kind: 'everything' };
  const changed = delta.partitionsChanged.map(({ topic, partition }) => ({ topic: topic.name, partition }));
  const configured = delta.topicConfigsChanged.flatMap((topic) =>
    [...topic.partitions.keys()].map((partition) => ({ topic: topic.name, partition })),
  );
  return { kind: 'partitions', partitions: [...changed, ...configured] };
}

export function writeOf(topic: TopicImage, partition: number, { state, reason }: Decision): PartitionWrite {
  const image = topic.partitions[partition] as PartitionImage;
  return {
    topic: topic.name,
    topicId: topic.id,
    partition,
    before: image.state,
    expectedVersion: image.stateVersion,
    after: state,
    reason,
  };
}

const unhurried: ReadonlySet<DecisionReason> = new Set(['shrunk', 'preferred', 'recovered']);

/** Leaderless partitions are more urgent, because they block producers. A failed follower only delays producers. */
function urgency(write: PartitionWrite): number {
  return unhurried.has(write.reason) ? 1 : 0;
}

/**
 * Packs decisions into multis. Each multi first checks the controller epoch and, by czxid, the registration of every
 * leader that it elects, so a broker that died after the decision is not elected.
 */
export function groupWrites(
  writes: readonly PartitionWrite[],
  guard: ControllerGuard,
  perWriteMax = partitionsPerWriteMax,
): readonly WriteGroup[] {
  const groups: WriteGroup[] = [];
  for (let start = 0; start < writes.length; start += perWriteMax) {
    groups.push(groupOf(writes.slice(start, start + perWriteMax), guard));
  }
  return groups;
}

function groupOf(writes: readonly PartitionWrite[], guard: ControllerGuard): WriteGroup {
  const operations: WriteOperation[] = [controllerCheck(guard)];
  const leaders = new Map<number, number>();
  for (const { before, after } of writes) {
    if (before?.leaderEpoch === after.leaderEpoch) continue;
    const leader = after.isr.find((member) => member.brokerId === after.leader);
    if (leader !== undefined) leaders.set(leader.brokerId, leader.brokerEpoch);
  }
  for (const [brokerId, czxid] of leaders) operations.push({ kind: 'check', path: paths.broker(brokerId), czxid });
  const owners: (PartitionWrite | undefined)[] = operations.map(() => undefined);
  for (const write of writes) {
    for (const operation of stateOperations(write)) {
      operations.push(operation);
      owners.push(write);
    }
  }
  return { operations, writes, owners };
}

/**
 * The first operation of every multi that a controller writes. The version of a partition state is not sufficient,
 * because versions restart when a topic is deleted and recreated (row 18), so a delayed write could change the new
 * topic. However, only controllers delete and create topics. A different controller raises the epoch first. The same
 * controller waits for the responses to its earlier writes, and its session never applies a request that was sent
 * before a reconnect after later requests.
 */
export function controllerCheck(guard: ControllerGuard): WriteOperation {
  return { kind: 'check', path: paths.controllerEpoch, version: guard.controllerEpochVersion };
}

function stateOperations({
  topic,
  partition,
  before,
  expectedVersion,
  after,
}: PartitionWrite): readonly WriteOperation[] {
  const path = paths.partitionState(topic, partition);
  const data = encodePartitionState(after);
  if (before !== undefined) return [{ kind: 'set-data', path, data, version: expectedVersion }];
  return [
    { kind: 'create', path: paths.partition(topic, partition), data: new Uint8Array() },
    { kind: 'create', path, data },
  ];
}

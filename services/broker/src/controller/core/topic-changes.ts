import type { WriteOperation } from '@naru/coordinator-client';
import type { ConfigOverrides, MetadataImage, TopicImage } from '../../metadata/metadata-image.ts';
import { defaultReplicasMax } from '../../metadata/partition-state.ts';
import { encodePartitionState } from '../../metadata/partition-state-codec.ts';
import { assignmentOf } from '../../metadata/topic-draft.ts';
import {
  encodeConfig,
  encodeDeletedTopic,
  encodeDeleteTopic,
  encodeTopic,
  isTopicId,
} from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { lastEpochOf } from './first-epoch.ts';
import { type ClusterView, decidePartition } from './leader-election.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { tieringProblem } from './tiering-change.ts';
import { configProblem } from './topic-config-change.ts';
import { caseCollision, collidingTopic, internalTopicRefusal, topicNameProblem } from './topic-name.ts';
import { addedReplicas, defaultFactorOf, partitionsPerTopicMax, replicasOf, statedFactorOf } from './topic-replicas.ts';
import type { PartitionsSpec, TopicRules, TopicSpec } from './topic-spec.ts';

/**
 * The maximum number of partitions that one multi creates or deletes. A larger topic is still created atomically with
 * all its partitions, and the partition states follow in further multis.
 */
export const partitionsPerMultiMax = 2_000;

/**
 * The maximum number of deletion records (`/admin/deleted_topics/ID`). The oldest are removed first. A broker that was
 * offline until after the removal quarantines the logs of those topics.
 */
export const deletedTopicsMax = 10_000;

/** A planned change to a topic. The multis are written sequentially, and each checks the controller epoch. */
export interface TopicChange {
  readonly ok: true;
  readonly topicId: string;
  readonly replicas: readonly (readonly number[])[];
  readonly multis: readonly (readonly WriteOperation[])[];
}

/**
 * Creates a topic with its config and its leaders atomically, if they fit in one multi. If a topic with this id exists
 * or has since been deleted, an earlier attempt of the same request created it, and nothing is written. An id is never
 * reused, because its deletion record would cause the new logs to be deleted.
 */
export function planCreateTopic(view: ClusterView, spec: TopicSpec, rules: TopicRules): TopicChange | Refusal {
  const { image } = view;
  const nameProblem = topicNameProblem(spec.name);
  if (nameProblem !== undefined) return refuse('INVALID_TOPIC_EXCEPTION', nameProblem);
  const internal = spec.forBrokers ? undefined : internalTopicRefusal(spec.name);
  if (internal !== undefined) return internal;
  if (!isTopicId(spec.topicId)) return refuse('INVALID_REQUEST', `'${spec.topicId}' is not a topic id`);
  const existing = image.topics.get(spec.name);
  if ((image.topicNames.get(spec.topicId) ?? spec.name) !== spec.name) {
    return refuse('INVALID_REQUEST', `The id ${spec.topicId} belongs to another topic; each topic needs a unique id.`);
  }
  const isDone = existing?.id === spec.topicId || image.deletedTopicIds.has(spec.topicId);
  if (isDone) {
    const replicas = existing?.id === spec.topicId ? existing.partitions.map((partition) => partition.replicas) : [];
    return { ok: true, topicId: spec.topicId, replicas, multis: [] };
  }
  if (existing !== undefined) return refuse('TOPIC_ALREADY_EXISTS', `Topic '${spec.name}' already exists.`);
  const collision = collidingTopic(spec.name, image.topics.keys()) ?? caseCollision(spec.name, image);
  if (collision !== undefined) {
    return refuse('INVALID_TOPIC_EXCEPTION', `Topic '${spec.name}' collides with existing topic: ${collision}`);
  }
  const problem =
    configProblem(rules.topicConfig, spec.configs) ??
    tieringProblem(image, spec.name, spec.configs, rules.topicDefaults);
  if (problem !== undefined) return refuse('INVALID_CONFIG', problem);
  const assigned = replicasOf(view, spec, rules);
  if (!assigned.ok) return assigned;
  const { replicas } = assigned;
  if (spec.validateOnly) return { ok: true, topicId: spec.topicId, replicas, multis: [] };
  const hasDefaultFactor = statedFactorOf(spec, rules) === undefined && defaultFactorOf(view) < defaultReplicasMax;
  const topic = { ...newTopicImage(spec, replicas), hasDefaultFactor };
  const unplaced = image.unplaced.get(spec.name);
  const first: WriteOperation[] = [
    { kind: 'create', path: paths.topic(spec.name), data: encodeTopic(assignmentOf(topic)) },
    { kind: 'create', path: paths.partitions(spec.name), data: new Uint8Array() },
    ...configWrites(spec.name, spec.configs, unplaced?.configVersion ?? -1),
  ];
  const multis = partitionMultis(view, topic, 0, first, rules.guard);
  return { ok: true, topicId: spec.topicId, replicas, multis };
}

/** The config of a deleted topic of this name may still exist, and must not apply to the new topic. */
function configWrites(topic: string, configs: ConfigOverrides, existingVersion: number): readonly WriteOperation[] {
  const path = paths.topicConfig(topic);
  const data = encodeConfig(configs);
  if (existingVersion >= 0) return [{ kind: 'set-data', path, data, version: existingVersion }];
  return configs.size === 0 ? [] : [{ kind: 'create', path, data }];
}

function newTopicImage(spec: TopicSpec, replicas: readonly (readonly number[])[]): TopicImage {
  return {
    name: spec.name,
    id: spec.topicId,
    version: 0,
    czxid: 0,
    config: spec.configs,
    configVersion: -1,
    deletionMark: undefined,
    markedForDeletion: false,
    partitions: replicas.map((list) => newPartition(list)),
  };
}

function newPartition(replicas: readonly number[]): TopicImage['partitions'][number] {
  return { replicas, adding: [], removing: [], state: undefined, stateVersion: -1, stateZxid: 0 };
}

/**
 * Creates the first states of the partitions from `firstPartition` on. `first` are the operations that must come before
 * them.
 */
function partitionMultis(
  view: ClusterView,
  topic: TopicImage,
  firstPartition: number,
  first: readonly WriteOperation[],
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  const multis: WriteOperation[][] = [];
  let current = [controllerCheck(guard), ...first];
  for (let partition = firstPartition; partition < topic.partitions.length; partition++) {
    const decision = decidePartition(view, topic, partition);
    if (decision === undefined) continue;
    const inCurrent = partition - firstPartition - multis.length * partitionsPerMultiMax;
    if (inCurrent >= partitionsPerMultiMax) {
      multis.push(current);
      current = [controllerCheck(guard)];
    }
    current.push(
      { kind: 'create', path: paths.partition(topic.name, partition), data: new Uint8Array() },
      { kind: 'create', path: paths.partitionState(topic.name, partition), data: encodePartitionState(decision.state) },
    );
  }
  return [...multis, current];
}

/** The first step of a deletion. Once the mark is written, the topic will be deleted even if this controller fails. */
export function planDeletionMark(
  topic: TopicImage,
  requestId: string | undefined,
  guard: ControllerGuard,
): readonly WriteOperation[] {
  const path = paths.deleteTopic(topic.name);
  const data = encodeDeleteTopic(topic.id, requestId);
  // The existing mark names an earlier topic of the same name.
  const write: WriteOperation =
    topic.deletionMark === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
  return [controllerCheck(guard), write];
}

/**
 * Deletes the znodes of a marked topic: first the partition states, in batches, and in the last multi the topic itself,
 * together with a record of its deletion. Brokers delete the logs when they see this record, and never because a topic
 * is merely missing (row 58).
 */
export function planRemoval(
  view: ClusterView,
  topic: TopicImage,
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  const multis: WriteOperation[][] = [];
  let current: WriteOperation[] = [controllerCheck(guard)];
  let inCurrent = 0;
  for (const [partition, { state }] of topic.partitions.entries()) {
    if (state === undefined) continue;
    if (inCurrent === partitionsPerMultiMax) {
      multis.push(current);
      current = [controllerCheck(guard)];
      inCurrent = 0;
    }
    inCurrent += 1;
    current.push(
      { kind: 'delete', path: paths.partitionState(topic.name, partition) },
      { kind: 'delete', path: paths.partition(topic.name, partition) },
    );
  }
  current.push(
    { kind: 'delete', path: paths.partitions(topic.name) },
    { kind: 'delete', path: paths.topic(topic.name), version: topic.version },
    { kind: 'delete', path: paths.deleteTopic(topic.name) },
    {
      kind: 'create',
      path: paths.deletedTopic(topic.id),
      data: encodeDeletedTopic(topic.name, topic.deletionMark?.requestId, lastEpochOf(view.image, topic)),
    },
  );
  if (topic.configVersion >= 0) current.push({ kind: 'delete', path: paths.topicConfig(topic.name) });
  current.push(...forgetOldestDeletion(view));
  return [...multis, current];
}

/** Returns the id of the topic of this name that the request has deleted, if any. */
export function deletedBy(image: MetadataImage, name: string, requestId: string): string | undefined {
  for (const [topicId, deleted] of image.deletedTopicIds) {
    if (deleted.requestId === requestId && deleted.name === name) return topicId;
  }
  return undefined;
}

function forgetOldestDeletion({ image }: ClusterView): readonly WriteOperation[] {
  if (image.deletedTopicIds.size < deletedTopicsMax) return [];
  let oldest: { readonly topicId: string; readonly zxid: number } | undefined;
  for (const [topicId, { zxid }] of image.deletedTopicIds) {
    if (oldest === undefined || zxid < oldest.zxid) oldest = { topicId, zxid };
  }
  return oldest === undefined ? [] : [{ kind: 'delete', path: paths.deletedTopic(oldest.topicId) }];
}

export function planAddPartitions(
  view: ClusterView,
  topic: TopicImage,
  { count, assignments, requestId, validateOnly }: PartitionsSpec,
  rules: TopicRules,
): TopicChange | Refusal {
  const existing = topic.partitions.length;
  if (requestId !== undefined && topic.grownBy === requestId) {
    return { ok: true, topicId: topic.id, replicas: topic.partitions.map(({ replicas }) => replicas), multis: [] };
  }
  if (count === existing)
    return refuse('INVALID_PARTITIONS', `Topic ${topic.name} already has ${existing} partition(s).`);
  if (count < existing) {
    return refuse(
      'INVALID_PARTITIONS',
      `The topic ${topic.name} currently has ${existing} partition(s); ${count} would not be an increase.`,
    );
  }
  if (count > partitionsPerTopicMax) {
    return refuse('INVALID_PARTITIONS', `Number of partitions must be at most ${partitionsPerTopicMax}, not ${count}.`);
  }
  const added = addedReplicas(view, topic, count, assignments, rules.random);
  if (!added.ok) return added;
  const partitions = [...topic.partitions, ...added.replicas.map(newPartition)];
  const hasDefaultFactor = topic.hasDefaultFactor && assignments.length === 0;
  const grown: TopicImage = { ...topic, partitions, grownBy: requestId, hasDefaultFactor };
  const set: WriteOperation = {
    kind: 'set-data',
    path: paths.topic(topic.name),
    data: encodeTopic(assignmentOf(grown)),
    version: topic.version,
  };
  const multis = validateOnly ? [] : partitionMultis(view, grown, existing, [set], rules.guard);
  return { ok: true, topicId: topic.id, replicas: partitions.map((partition) => partition.replicas), multis };
}

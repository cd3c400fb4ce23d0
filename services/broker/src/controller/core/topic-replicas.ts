import { assert, type Random } from '@naru/runtime';
import type { TopicImage } from '../../metadata/metadata-image.ts';
import { defaultReplicasMax } from '../../metadata/partition-state.ts';
import { assignReplicas } from './assignment.ts';
import { type PlacedBroker, placedBrokers } from './crowding.ts';
import type { ClusterView } from './leader-election.ts';
import { targetOf } from './reassignment.ts';
import { type Refusal, refuse } from './refusal.ts';
import type { TopicRules, TopicSpec } from './topic-spec.ts';

/** The maximum number of partitions in a topic. The topic's znode must stay below 1 MiB. */
export const partitionsPerTopicMax = 20_000;

export type Replicas = { readonly ok: true; readonly replicas: readonly (readonly number[])[] };

/** The replication factor that the request or the brokers' settings state. */
export function statedFactorOf(spec: TopicSpec, rules: TopicRules): number | undefined {
  return (
    spec.assignments[0]?.length ??
    (spec.replicationFactor === -1 ? rules.defaultReplicationFactor : spec.replicationFactor)
  );
}

/** Absent brokers count, so that a topic that is created during an outage does not accept single copies. */
export function defaultFactorOf({ image, away }: Pick<ClusterView, 'image' | 'away'>): number {
  const known = [...image.brokers.keys(), ...away].filter((id) => !image.rebalance?.drained.includes(id));
  return Math.max(1, Math.min(known.length, defaultReplicasMax));
}

/** The replicas of a new topic: as requested, or assigned here. */
export function replicasOf(view: ClusterView, spec: TopicSpec, rules: TopicRules): Replicas | Refusal {
  if (spec.assignments.length > 0) {
    if (spec.numPartitions > 0 || spec.replicationFactor > 0) {
      return refuse(
        'INVALID_REQUEST',
        'Both a replica assignment and a number of partitions or a replication factor were given; give one of them.',
      );
    }
    return checkAssignment(view, spec.assignments, 0);
  }
  const partitions = spec.numPartitions === -1 ? rules.numPartitions : spec.numPartitions;
  const replicationFactor = statedFactorOf(spec, rules) ?? defaultFactorOf(view);
  if (partitions <= 0) {
    return refuse('INVALID_PARTITIONS', `Number of partitions must be larger than 0, not ${partitions}.`);
  }
  if (partitions > partitionsPerTopicMax) {
    return refuse(
      'INVALID_PARTITIONS',
      `Number of partitions must be at most ${partitionsPerTopicMax}, not ${partitions}.`,
    );
  }
  if (replicationFactor <= 0) {
    return refuse('INVALID_REPLICATION_FACTOR', `Replication factor must be larger than 0, not ${replicationFactor}.`);
  }
  return assign(view, { partitions, replicationFactor }, rules.random);
}

interface Wanted {
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly firstPartition?: number;
  readonly startBroker?: number | undefined;
}

/**
 * Prefers brokers that are neither shutting down nor drained. If there are too few, each of them receives every
 * partition. The remaining replicas go to brokers that are shutting down, then to absent brokers, and last to drained
 * brokers. The most recently departed broker is chosen first, because a long absence is more likely to be permanent.
 * These replicas start to fetch when their broker restarts.
 */
function assign(view: ClusterView, wanted: Wanted, random: Random): Replicas | Refusal {
  const { replicationFactor } = wanted;
  const live = placedBrokers(view.image);
  const drained = view.image.rebalance?.drained ?? [];
  const staying = live.filter(({ id }) => !view.image.brokers.get(id)?.stopping && !drained.includes(id));
  const leaders = staying.length > 0 ? staying : live;
  if (leaders.length === 0) return refuse('INVALID_REPLICATION_FACTOR', 'No broker is running.');
  const others = [...live.filter((broker) => !leaders.includes(broker)).map((broker) => broker.id), ...view.away];
  others.sort((a, b) => Number(drained.includes(a)) - Number(drained.includes(b)));
  if (leaders.length + others.length < replicationFactor) {
    return tooFewBrokers(view, replicationFactor, leaders.length + others.length);
  }
  const undrained = others.filter((id) => !drained.includes(id));
  const returning = brokersOfMissingHost(view, leaders, undrained, replicationFactor);
  const spread = Math.min(replicationFactor - Math.min(1, returning.length), leaders.length);
  const assigned = assignReplicas({ brokers: leaders, ...wanted, replicationFactor: spread }, random);
  assert(assigned.ok, 'there are as many brokers as replicas');
  const restOf = (partition: number): readonly number[] =>
    returning.length > 0
      ? [returning[partition % returning.length] as number]
      : others.slice(0, replicationFactor - spread);
  return { ok: true, replicas: assigned.replicas.map((replicas, partition) => [...replicas, ...restOf(partition)]) };
}

/**
 * While a host restarts, the other hosts may have enough brokers, but two replicas would then share a host for ever.
 * Returns the brokers of that host if exactly one host is lacking, and at least two remain to acknowledge records.
 */
function brokersOfMissingHost(
  { lastHosts }: ClusterView,
  running: readonly PlacedBroker[],
  others: readonly number[],
  replicationFactor: number,
): readonly number[] {
  const hosts = new Set(running.map(({ hostId }) => hostId));
  if (hosts.size < 2 || hosts.size !== replicationFactor - 1 || running.length < replicationFactor) return [];
  const missing = others.map((id) => lastHosts?.get(id)).find((host) => host !== undefined && !hosts.has(host));
  return missing === undefined ? [] : others.filter((id) => lastHosts?.get(id) === missing);
}

function tooFewBrokers({ image, away }: ClusterView, replicationFactor: number, known: number): Refusal {
  const gone = [...image.directories.keys()].filter((id) => !image.brokers.has(id) && !away.includes(id));
  const left =
    gone.length === 0
      ? ''
      : ` Excluded because they are unregistered or have been offline for more than seven days: ${gone.join(', ')}.`;
  return refuse(
    'INVALID_REPLICATION_FACTOR',
    `Unable to replicate the partition ${replicationFactor} time(s): the target replication factor of ${replicationFactor} ` +
      `cannot be reached because only ${known} broker(s) are registered.${left}`,
  );
}

function checkAssignment(
  view: ClusterView,
  assignments: readonly (readonly number[])[],
  firstPartition: number,
): Replicas | Refusal {
  const factor = assignments[0]?.length ?? 0;
  if (assignments.length > partitionsPerTopicMax) {
    return refuse(
      'INVALID_PARTITIONS',
      `Number of partitions must be at most ${partitionsPerTopicMax}, not ${assignments.length}.`,
    );
  }
  for (const [index, list] of assignments.entries()) {
    const partition = firstPartition + index;
    const fail = (message: string): Refusal =>
      refuse('INVALID_REPLICA_ASSIGNMENT', `Partition ${partition}: ${message}`);
    if (list.length === 0) return fail('the list of replicas is empty.');
    if (list.length !== factor) return fail(`it has ${list.length} replicas, but another partition has ${factor}.`);
    if (new Set(list).size !== list.length) return fail(`the list ${list.join(',')} has a broker twice.`);
    const unknown = list.find((brokerId) => !view.image.brokers.has(brokerId) && !view.away.includes(brokerId));
    if (unknown !== undefined) return fail(`broker ${unknown} is not registered.`);
    if (!list.some((brokerId) => view.image.brokers.has(brokerId))) {
      return fail(`none of the brokers ${list.join(',')} is running; the partition needs a running leader.`);
    }
  }
  return { ok: true, replicas: assignments };
}

/** The replicas of added partitions: as requested, or continuing the pattern of the existing ones. */
export function addedReplicas(
  view: ClusterView,
  topic: TopicImage,
  count: number,
  assignments: readonly (readonly number[])[],
  random: Random,
): Replicas | Refusal {
  const existing = topic.partitions.length;
  // During a reassignment, `replicas` has more members than the replication factor.
  const first = topic.partitions[0] === undefined ? [] : targetOf(topic.partitions[0]);
  if (assignments.length === 0) {
    const wanted = {
      partitions: count - existing,
      replicationFactor: first.length,
      firstPartition: existing,
      startBroker: first[0],
    };
    return assign(view, wanted, random);
  }
  if (assignments.every((list) => list.length === 0)) {
    return refuse(
      'INVALID_REPLICA_ASSIGNMENT',
      'The assignments name no broker. Omit them to let the controller choose.',
    );
  }
  if (assignments.length !== count - existing) {
    return refuse(
      'INVALID_REPLICA_ASSIGNMENT',
      `Increasing the number of partitions by ${count - existing} but ${assignments.length} assignments provided.`,
    );
  }
  if (assignments.some((list) => list.length !== first.length)) {
    return refuse(
      'INVALID_REPLICA_ASSIGNMENT',
      `Every partition of topic ${topic.name} has ${first.length} replica(s); the new ones must have as many.`,
    );
  }
  return checkAssignment(view, assignments, existing);
}

import { RebalanceRefusedError } from '../../errors.ts';
import type { TimeLimit } from '../call-runner.ts';
import type { ClusterAdmin } from '../cluster-admin.ts';
import type { ConfigAdmin } from '../config-admin.ts';
import type { LogAdmin } from '../log-admin.ts';
import type { LogDirDescription } from '../log-results.ts';
import { orThrow } from '../outcomes.ts';
import type { PlacementAdmin } from '../placement-admin.ts';
import type { TopicAdmin } from '../topic-admin.ts';
import type { BrokerSnapshot, ClusterSnapshot } from './placement.ts';
import { listed, nameOf } from './plan-summary.ts';
import type { RebalanceGoal } from './rebalance-results.ts';

export interface SnapshotSources {
  readonly brokers: ClusterAdmin;
  readonly topics: TopicAdmin;
  readonly configs: ConfigAdmin;
  readonly logs: LogAdmin;
  readonly placement: PlacementAdmin;
}

/** Collects the planner's input, with calls that Apache Kafka also serves. */
export async function readSnapshot(
  sources: SnapshotSources,
  goal: RebalanceGoal,
  limit: TimeLimit,
): Promise<Omit<ClusterSnapshot, 'drained'>> {
  const ongoing = await sources.placement.list(undefined, limit);
  if (ongoing.length > 0) {
    throw new RebalanceRefusedError(
      `A reassignment of ${listed('partition', ongoing.map(nameOf))} is in progress. ` +
        'Wait for it, or cancel it with kafka-reassign-partitions.sh --cancel or naru rebalance --cancel-all.',
    );
  }
  const { brokers } = await sources.brokers.describe(limit);
  const ids = brokers.map(({ id }) => id);
  const [topics, directories] = await Promise.all([
    sources.topics.describe(undefined, limit),
    sources.logs.describeDirs(ids, limit),
  ]);
  const sizes = replicaSizes([...directories.values()].flat());
  const partitions = topics.flatMap((described) => {
    if ('error' in described) throw described.error;
    const topic = described.name;
    return described.partitions.map(({ partition, replicas, isr, leader }) => {
      return { topic, partition, replicas, isr, leader, sizeBytes: sizes.get(nameOf({ topic, partition })) ?? 0 };
    });
  });
  const resized = topics.filter(({ name }) => goal.kind === 'replication-factor' && goal.topics.includes(name));
  const resources = resized.map(({ name }) => ({ type: 'topic' as const, name }));
  const minima = orThrow(await sources.configs.describe(resources, limit)).map(({ resource, entries }) => {
    // The default follows the replication factor.
    const stated = entries.find(({ name, isDefault }) => name === 'min.insync.replicas' && !isDefault);
    return [resource.name, Number(stated?.value ?? 1)] as const;
  });
  return {
    brokers: brokers.map(({ id, hostId, rack }) => ({ id, hostId, rack, disks: disksOf(directories.get(id) ?? []) })),
    partitions,
    directories,
    minInsyncReplicas: new Map(minima),
  };
}

/** The size of the largest replica of each partition in these directories, by the name of the partition. */
export function replicaSizes(directories: readonly LogDirDescription[]): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  for (const replica of directories.flatMap(({ replicas }) => replicas)) {
    const name = nameOf(replica);
    sizes.set(name, Math.max(sizes.get(name) ?? 0, replica.sizeBytes));
  }
  return sizes;
}

function disksOf(directories: readonly LogDirDescription[]): BrokerSnapshot['disks'] {
  const working = directories.filter(({ error }) => error === undefined);
  if (working.some(({ totalBytes }) => totalBytes === undefined)) return undefined;
  const open = working.filter(({ isCordoned }) => !isCordoned);
  return (open.length > 0 ? open : working).map(({ totalBytes = 0, usableBytes = 0 }) => ({ totalBytes, usableBytes }));
}

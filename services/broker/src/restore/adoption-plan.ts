import { groupBy } from '@naru/runtime';
import { isInternalTopic } from '../controller/core/topic-name.ts';
import { compareLogEnds } from '../metadata/log-ends.ts';
import { logStartOf } from '../metadata/log-start.ts';
import type { ConfigOverrides, MetadataImage } from '../metadata/metadata-image.ts';
import * as change from '../metadata/partition-change.ts';
import type { Member, PartitionState } from '../metadata/partition-state.ts';
import { schedulesTopic, schedulesTopicConfig } from '../metadata/schedules-topic.ts';
import { isTiered } from '../metadata/tiered-topics.ts';
import { type Catalog, type CatalogTopic, catalogOf } from './catalog.ts';
import type { LogReport, ReportedLog } from './log-report.ts';

/** Clients and lost brokers may have seen epochs that no report contains, so epochs skip this many values. */
export const epochStep = 100_000;

/** A report. The broker epoch is the zxid at which it was written, which ties it to the broker's data directory. */
export interface BrokerReport extends LogReport, Member {}

export interface AdoptionInput {
  /** The restored metadata. */
  readonly image: MetadataImage;
  /** The zxid up to which the restored metadata is complete. */
  readonly baseZxid: number;
  readonly generation: number;
  readonly reports: readonly BrokerReport[];
}

export interface AdoptedTopic extends CatalogTopic {
  readonly name: string;
  readonly states: readonly PartitionState[];
  /** Only its logs are known, so its settings and its partition count are derived from them. */
  readonly isGuessed: boolean;
}

type Replica = ReportedLog & Member;

/** The restored catalog and those of the brokers, the newest first. */
export function catalogsOf({ image, baseZxid, reports }: AdoptionInput): [Catalog, ...Catalog[]] {
  const all: [Catalog, ...Catalog[]] = [
    { ...catalogOf(image), zxid: baseZxid },
    ...reports.map(({ catalog }) => catalog),
  ];
  return all.sort((a, b) => b.zxid - a.zxid);
}

/**
 * Decides the topics after a restore. No log loses its place: a broker that holds a log becomes a replica. The
 * restored leaders and in-sync replicas are discarded.
 */
export function planAdoption(input: AdoptionInput): readonly AdoptedTopic[] {
  const { image, reports } = input;
  const catalogs = catalogsOf(input);
  const replicas = reports.flatMap(({ logs, brokerId, brokerEpoch }) =>
    logs.filter(({ topicId }) => !image.deletedTopicIds.has(topicId)).map((log) => ({ ...log, brokerId, brokerEpoch })),
  );
  const byName = groupBy(replicas, ({ topic }) => topic);
  return [...new Set([...image.topics.keys(), ...catalogs[0].topics.keys(), ...byName.keys()])].map((name) => {
    const versions = catalogs.flatMap(({ topics }) => topics.get(name) ?? []);
    const byId = groupBy(byName.get(name) ?? [], ({ topicId }) => topicId);
    const topicId = currentId(versions, byId);
    const known = versions.find(({ assignment }) => assignment.topicId === topicId);
    return adoptTopic(input, { name, topicId }, known, byId.get(topicId) ?? []);
  });
}

/**
 * Chooses among topics of one name. Logs that no catalog knows are from the last moments before the loss, unless the
 * newest known topic still has logs. The logs of the other topics are quarantined when their directory is needed.
 */
function currentId(versions: readonly CatalogTopic[], byId: ReadonlyMap<string, readonly Replica[]>): string {
  const knownIds = versions.map(({ assignment }) => assignment.topicId);
  const [newest] = knownIds;
  if (newest !== undefined && byId.has(newest)) return newest;
  const [unknown] = [...byId].filter(([id]) => !knownIds.includes(id)).sort(([, a], [, b]) => b.length - a.length);
  return (unknown?.[0] ?? newest) as string;
}

function adoptTopic(
  input: AdoptionInput,
  { name, topicId }: { readonly name: string; readonly topicId: string },
  known: CatalogTopic | undefined,
  logs: readonly Replica[],
): AdoptedTopic {
  const byPartition = groupBy(logs, ({ partition }) => partition);
  const count = logs.reduce(
    (most, { partition }) => Math.max(most, partition + 1),
    known?.assignment.replicas.length ?? 0,
  );
  const holdersOf = (partition: number): number[] => (byPartition.get(partition) ?? []).map(({ brokerId }) => brokerId);
  const replicas = Array.from({ length: count }, (_, partition) => {
    const assigned = known?.assignment.replicas[partition];
    if (assigned !== undefined) return [...new Set([...assigned, ...holdersOf(partition)])];
    // Without a log, the partition is placed like the last one. The rotation spreads the preferred leaders.
    const holders = holdersOf(byPartition.has(partition) ? partition : count - 1);
    return [...holders.splice(partition % holders.length), ...holders];
  });
  const restored = input.image.topics.get(name);
  const config = known?.config ?? cautiousConfig(name, logs);
  const retainedFromOf = (partition: number): number | undefined => {
    const state = restored?.id === topicId ? restored.partitions[partition]?.state : undefined;
    const start = logStartOf(state);
    return isTiered(config) || start.isTiered ? start.retained : undefined;
  };
  return {
    name,
    assignment: { adding: new Map(), removing: new Map(), ...known?.assignment, topicId, replicas },
    config,
    states: replicas.map((ids, partition) =>
      stateOf(
        input,
        ids,
        byPartition.get(partition) ?? [],
        restored?.partitions[partition]?.state,
        retainedFromOf(partition),
      ),
    ),
    isGuessed: known === undefined,
  };
}

/** The defaults of the cluster could delete records that the lost settings kept. */
function cautiousConfig(name: string, logs: readonly Replica[]): ConfigOverrides {
  const policy = isInternalTopic(name) || logs.some(({ isCompacted }) => isCompacted) ? 'compact' : 'delete';
  return new Map(
    Object.entries({
      'cleanup.policy': policy,
      'retention.ms': '-1',
      'retention.bytes': '-1',
      ...(name === schedulesTopic && schedulesTopicConfig),
    }),
  );
}

/**
 * Only the most recent logs are in sync. The leader of the latest epoch had every acknowledged record (R1), and the
 * longest log of that epoch is its log or a copy of it. The controller elects one of these replicas when they register.
 *
 * The epoch counts as unclean, because a broker that did not report may hold later records. Every follower therefore
 * quarantines the records that it truncates.
 */
function stateOf(
  { image, generation, reports }: AdoptionInput,
  replicas: readonly number[],
  logs: readonly Replica[],
  restored: PartitionState | undefined,
  retainedFrom: number | undefined,
): PartitionState {
  const [best] = logs.toSorted((a, b) => compareLogEnds(b, a));
  // If no log was reported, only a broker that did not report can have records.
  const absent = replicas.filter((id) => !reports.some(({ brokerId }) => brokerId === id));
  const isr =
    best === undefined
      ? (absent.length > 0 ? absent : replicas).map((brokerId) => ({ brokerId, brokerEpoch: generation }))
      : logs
          .filter((log) => compareLogEnds(log, best) === 0)
          .map(({ brokerId, brokerEpoch }) => ({ brokerId, brokerEpoch }));
  const leaderEpoch = Math.max(restored?.leaderEpoch ?? 0, ...logs.map((log) => log.leaderEpoch)) + epochStep;
  const controllerEpoch = image.controllerEpoch + epochStep;
  return change.adopt({ leaderEpoch, isr, controllerEpoch, firstEpoch: restored?.firstEpoch, retainedFrom });
}

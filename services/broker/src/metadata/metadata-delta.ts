import type { BrokerImage, ConfigOverrides, MetadataImage, PartitionImage, TopicImage } from './metadata-image.ts';
import { SharedMap } from './shared-map.ts';

/**
 * The differences between two images. They are always computed by comparison, whether the watch delivered changes or a
 * new snapshot after a reconnect without history. Brokers are compared by (id, epoch), so a broker that restarted in
 * the gap appears in `brokersBounced` (rows 10, 25).
 */
export interface MetadataDelta {
  readonly brokersAppeared: readonly BrokerImage[];
  /** Each broker with its last known state. */
  readonly brokersGone: readonly BrokerImage[];
  /** Brokers with the same id and a new epoch, because a new incarnation has replaced the old incarnation. */
  readonly brokersBounced: readonly { readonly before: BrokerImage; readonly after: BrokerImage }[];
  /** The same incarnation changed its registration (a damaged replica). */
  readonly brokersChanged: readonly BrokerImage[];
  /** New topic ids, including topics that reuse the name of an earlier topic. */
  readonly topicsCreated: readonly TopicImage[];
  /** Topic ids whose deletion is committed. Their logs are deleted. */
  readonly topicsDeleted: readonly TopicIdentity[];
  /** Topics that are missing without a committed deletion. Their logs must be kept (row 58). */
  readonly topicsVanished: readonly TopicIdentity[];
  /**
   * All partitions whose replicas or state changed, including the partitions of new topics. Partitions of removed
   * topics are not listed.
   */
  readonly partitionsChanged: readonly PartitionChange[];
  /** Existing topics whose config overrides changed. */
  readonly topicConfigsChanged: readonly TopicImage[];
  readonly topicsMarkedForDeletion: readonly TopicImage[];
  /** Broker ids as text, or `<default>`. */
  readonly brokerConfigsChanged: readonly string[];
  readonly aclsChanged: boolean;
  /**
   * Users, quotas or the settings of groups may have changed. Listeners keep their last image, which would keep the
   * deleted entries in memory if they did not receive the next one.
   */
  readonly otherSettingsChanged: boolean;
  readonly controllerChanged: boolean;
}

export interface TopicIdentity {
  readonly name: string;
  readonly id: string;
}

export interface PartitionChange {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly before: PartitionImage | undefined;
  readonly after: PartitionImage;
}

const otherSettings = ['users', 'clientQuotas', 'resourceConfigs'] as const;

export function diffImages(before: MetadataImage, after: MetadataImage): MetadataDelta {
  return {
    ...diffBrokers(before, after),
    ...diffTopics(before, after),
    brokerConfigsChanged: diffBrokerConfigs(before, after),
    aclsChanged:
      before.acls !== after.acls && !SharedMap.differences(before.acls, after.acls)[Symbol.iterator]().next().done,
    otherSettingsChanged: otherSettings.some(
      (name) => before[name] !== after[name] && before[name].size + after[name].size > 0,
    ),
    controllerChanged: before.controllerId !== after.controllerId || before.controllerEpoch !== after.controllerEpoch,
  };
}

type BrokerDelta = Pick<MetadataDelta, 'brokersAppeared' | 'brokersGone' | 'brokersBounced' | 'brokersChanged'>;

function diffBrokers(before: MetadataImage, after: MetadataImage): BrokerDelta {
  const appeared: BrokerImage[] = [];
  const gone: BrokerImage[] = [];
  const bounced: { before: BrokerImage; after: BrokerImage }[] = [];
  const changed: BrokerImage[] = [];
  if (before.brokers !== after.brokers) {
    for (const broker of after.brokers.values()) {
      const old = before.brokers.get(broker.id);
      if (old === undefined) appeared.push(broker);
      else if (old.epoch !== broker.epoch) bounced.push({ before: old, after: broker });
      else if (old.version !== broker.version) changed.push(broker);
    }
    for (const old of before.brokers.values()) {
      if (!after.brokers.has(old.id)) gone.push(old);
    }
  }
  return { brokersAppeared: appeared, brokersGone: gone, brokersBounced: bounced, brokersChanged: changed };
}

type TopicDelta = Omit<
  MetadataDelta,
  keyof BrokerDelta | 'brokerConfigsChanged' | 'aclsChanged' | 'otherSettingsChanged' | 'controllerChanged'
>;

function diffTopics(before: MetadataImage, after: MetadataImage): TopicDelta {
  const created: TopicImage[] = [];
  const deleted: TopicIdentity[] = [];
  const vanished: TopicIdentity[] = [];
  const partitions: PartitionChange[] = [];
  const configs: TopicImage[] = [];
  const marked: TopicImage[] = [];
  for (const name of SharedMap.differences(before.topics, after.topics)) {
    const old = before.topics.get(name);
    const topic = after.topics.get(name);
    const same = old?.id === topic?.id ? old : undefined;
    if (old !== undefined && same === undefined) {
      (after.deletedTopicIds.has(old.id) ? deleted : vanished).push({ name, id: old.id });
    }
    if (topic === undefined) continue;
    if (same === undefined) created.push(topic);
    else if (!sameConfig(same.config, topic.config)) configs.push(topic);
    if (topic.markedForDeletion && !same?.markedForDeletion) marked.push(topic);
    collectChanges(same, topic, partitions);
  }
  return {
    topicsCreated: created,
    topicsDeleted: deleted,
    topicsVanished: vanished,
    partitionsChanged: partitions,
    topicConfigsChanged: configs,
    topicsMarkedForDeletion: marked,
  };
}

function collectChanges(before: TopicImage | undefined, after: TopicImage, changes: PartitionChange[]): void {
  if (before?.partitions === after.partitions) return;
  for (let partition = 0; partition < after.partitions.length; partition++) {
    const next = after.partitions[partition] as PartitionImage;
    const old = before?.partitions[partition];
    if (old !== undefined && samePartition(old, next)) continue;
    changes.push({ topic: after, partition, before: old, after: next });
  }
}

/** The zxid of the last change identifies the content of a state, regardless of the znode's version. */
export function samePartition(a: PartitionImage, b: PartitionImage): boolean {
  if (a === b) return true;
  return (
    a.stateZxid === b.stateZxid &&
    a.stateVersion === b.stateVersion &&
    sameNumbers(a.replicas, b.replicas) &&
    sameNumbers(a.adding, b.adding) &&
    sameNumbers(a.removing, b.removing)
  );
}

export function sameNumbers(a: readonly number[], b: readonly number[]): boolean {
  return a === b || (a.length === b.length && a.every((value, index) => value === b[index]));
}

export function sameConfig(a: ConfigOverrides, b: ConfigOverrides): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [name, value] of a) if (b.get(name) !== value) return false;
  return true;
}

function diffBrokerConfigs(before: MetadataImage, after: MetadataImage): readonly string[] {
  if (before.brokerConfigs === after.brokerConfigs) return [];
  const names = new Set([...before.brokerConfigs.keys(), ...after.brokerConfigs.keys()]);
  return [...names].filter((name) => {
    return !sameConfig(before.brokerConfigs.get(name) ?? new Map(), after.brokerConfigs.get(name) ?? new Map());
  });
}

export function isEmptyDelta(delta: MetadataDelta): boolean {
  return Object.values(delta).every((part) => (Array.isArray(part) ? part.length === 0 : !part));
}

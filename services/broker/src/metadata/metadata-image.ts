import type { Zxid } from '@naru/coordinator-client';
import type { ResourceAcls } from './acl.ts';
import type { BackupState } from './backup-state.ts';
import type { ClientQuota } from './client-quota.ts';
import type { Member, PartitionState } from './partition-state.ts';
import type { Rebalance } from './rebalance.ts';
import { SharedMap } from './shared-map.ts';
import type { UserImage } from './user-image.ts';
import type {
  BrokerAbsence,
  BrokerLocation,
  BrokerRegistration,
  DeletedTopic,
  DeletionMark,
  DirectoryRecord,
  TopicAssignment,
} from './znode-codecs.ts';

/**
 * The broker's view of the cluster at one zxid. Images are immutable and share all unchanged parts, so `diffImages`
 * first compares by identity. Two brokers have equal images at the same zxid, because they build them from the same
 * znodes.
 */
export interface MetadataImage {
  /** The zxid of the last change in this image, or 0 before the first snapshot. */
  readonly zxid: Zxid;
  /** Undefined until the first broker of the cluster has written it. */
  readonly clusterId: string | undefined;
  /** The registered brokers, which the coordinator considers alive. */
  readonly brokers: ReadonlyMap<number, BrokerImage>;
  /** The data directory that each broker id used last, including brokers that are not registered. */
  readonly directories: ReadonlyMap<number, DirectoryImage>;
  /**
   * Brokers that are no longer registered, with the start of their absence. The controller writes these records when it
   * has no more urgent work.
   */
  readonly absences: ReadonlyMap<number, BrokerAbsence>;
  /** Includes brokers that are down. Releases before 0.6.0 do not write their location. */
  readonly locations: ReadonlyMap<number, LocationImage>;
  readonly topics: SharedMap<TopicImage>;
  /** Topic names by topic id; see `topicById`. */
  readonly topicNames: ReadonlyMap<string, string>;
  /**
   * Topic ids whose deletion is committed, which is the only reason to delete a log (row 58). The map is bounded, and
   * the oldest entries are removed first.
   */
  readonly deletedTopicIds: ReadonlyMap<string, DeletedTopicImage>;
  /** -1 when there is no controller. */
  readonly controllerId: number;
  /** 0 before the first election. */
  readonly controllerEpoch: number;
  /** Version of the znode `/controller_epoch`, which every write of a controller checks; -1 when it does not exist. */
  readonly controllerEpochVersion: number;
  /** By broker id as text, or `<default>`. */
  readonly brokerConfigs: ReadonlyMap<string, ConfigOverrides>;
  /** Settings of resources other than topics and brokers, by `type:name`, for example `group:orders`. */
  readonly resourceConfigs: ReadonlyMap<string, ConfigOverrides>;
  /** By `patternKey`. */
  readonly acls: SharedMap<ResourceAcls>;
  /** Client quotas, by `quotaKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuota>;
  /** Users with settings of their own in the cluster, by name. */
  readonly users: SharedMap<UserImage>;
  /** A secret that all brokers share and no client can read. Undefined until the first user is created. */
  readonly userSecret: string | undefined;
  /** The current or most recent rebalance. */
  readonly rebalance: Rebalance | undefined;
  /** Undefined if the cluster has never had a backup. */
  readonly backup: BackupState | undefined;
  /**
   * Config, deletion marks and states of topics whose own znode is missing or was never readable. Only for
   * `MetadataBuilder`.
   */
  readonly unplaced: ReadonlyMap<string, UnplacedTopic>;
}

/** Values by name, spelled as in Kafka. */
export type ConfigOverrides = ReadonlyMap<string, string>;

export interface BrokerImage extends BrokerRegistration {
  readonly id: number;
  /** The czxid of the registration, which identifies this incarnation (KIP-380). */
  readonly epoch: number;
  /** Version of the registration's content within this incarnation. */
  readonly version: number;
}

export interface LocationImage extends BrokerLocation {
  /** The zxid of the write, if it names its session. */
  readonly claimZxid?: Zxid | undefined;
}

export interface DirectoryImage extends DirectoryRecord {
  /** Epoch of the first incarnation that registered with this directory, after another directory. */
  readonly since: Zxid;
}

export interface DeletedTopicImage extends DeletedTopic {
  readonly zxid: Zxid;
}

export interface TopicImage extends Pick<TopicAssignment, 'grownBy' | 'placedByOperator' | 'hasDefaultFactor'> {
  readonly name: string;
  readonly id: string;
  /** The version of the topic's znode. Every change to the assignment checks it. */
  readonly version: number;
  /**
   * The zxid of the topic's creation, or 0 before it is written. A recreated topic can repeat old versions, but never
   * this zxid.
   */
  readonly czxid: Zxid;
  readonly config: ConfigOverrides;
  /** Version of the config znode; -1 when there is none. */
  readonly configVersion: number;
  /** Content of the znode `/admin/delete_topics/T`, if it exists. */
  readonly deletionMark: DeletionMark | undefined;
  /** True if the deletion mark contains the id of this topic. */
  readonly markedForDeletion: boolean;
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionImage[];
}

export interface PartitionImage {
  /** The first replica is the preferred leader. */
  readonly replicas: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
  /** Undefined until the controller has written it. */
  readonly state: PartitionState | undefined;
  /** Version of the state znode; -1 when there is none. */
  readonly stateVersion: number;
  /** Zxid of the last change of the state; 0 when there is none. */
  readonly stateZxid: Zxid;
}

export interface PartitionStateEntry {
  readonly state: PartitionState;
  readonly version: number;
  readonly zxid: Zxid;
}

export interface UnplacedTopic {
  readonly config: ConfigOverrides;
  readonly configVersion: number;
  readonly deletionMark: DeletionMark | undefined;
  readonly states: ReadonlyMap<number, PartitionStateEntry>;
}

export const noConfig: ConfigOverrides = new Map();
/** The name of the settings that apply to all brokers. */
export const defaultBrokerConfig = '<default>';

export const emptyImage: MetadataImage = {
  zxid: 0,
  clusterId: undefined,
  brokers: new Map(),
  directories: new Map(),
  absences: new Map(),
  locations: new Map(),
  topics: SharedMap.empty(),
  topicNames: new Map(),
  deletedTopicIds: new Map(),
  controllerId: -1,
  controllerEpoch: 0,
  controllerEpochVersion: -1,
  brokerConfigs: new Map(),
  resourceConfigs: new Map(),
  acls: SharedMap.empty(),
  clientQuotas: new Map(),
  users: SharedMap.empty(),
  userSecret: undefined,
  rebalance: undefined,
  backup: undefined,
  unplaced: new Map(),
};

export function topicById(image: MetadataImage, topicId: string): TopicImage | undefined {
  const name = image.topicNames.get(topicId);
  return name === undefined ? undefined : image.topics.get(name);
}

/** Whether the broker of this member has last registered with the data directory that it had as that member. */
export function hasDirectoryOf({ directories }: MetadataImage, { brokerId, brokerEpoch }: Member): boolean {
  const current = directories.get(brokerId);
  if (current === undefined) return false;
  const used = [...(current.former ?? []), current].findLast(({ since }) => since <= brokerEpoch);
  return used?.directoryId === current.directoryId;
}

/** Whether this incarnation is registered. */
export function isAlive(image: MetadataImage, member: Member): boolean {
  return image.brokers.get(member.brokerId)?.epoch === member.brokerEpoch;
}

/** The current incarnation of a broker; undefined when it is not registered. */
export function memberOf(image: MetadataImage, brokerId: number): Member | undefined {
  const broker = image.brokers.get(brokerId);
  return broker === undefined ? undefined : { brokerId, brokerEpoch: broker.epoch };
}

/** The fewest replicas of any partition, without those that a reassignment is adding. */
export function settledFactorOf({
  partitions,
}: {
  readonly partitions: readonly Pick<PartitionImage, 'replicas' | 'adding'>[];
}): number {
  return partitions.reduce((least, { replicas, adding }) => Math.min(least, replicas.length - adding.length), Infinity);
}

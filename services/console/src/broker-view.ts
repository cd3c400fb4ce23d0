import type { Runtime } from '@naru/runtime';
import type { Acl, BackupSummary, Timeline, TrafficName } from './api-types.ts';
import type { Visitor } from './security/console-security.ts';

/** The information that the broker serving the console has locally. */
export interface BrokerView {
  readonly brokerId: number;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'>;
  /** The current metadata of the cluster. */
  readonly cluster: ClusterImage;
  /** The current problems of this broker, and those of the other brokers as of their last sample. */
  readonly conditions: readonly BrokerCondition[];
  /** The addresses at which this broker's internal clients reach the cluster. */
  readonly bootstrapServers: string;
  /** Whether the console may change anything: `console.write.enable`. */
  readonly isWritable: boolean;
  readonly hasAuthorizer: boolean;
  /** Why the brokers would refuse to create this ACL. */
  aclProblem(acl: Acl): string | undefined;
  /** Why the brokers would refuse to create this user. */
  userNameProblem(name: string): string | undefined;
  /** The broker's settings whose names begin with `console.`. */
  readonly settings: Readonly<Record<string, unknown>>;
  readonly history: ActivityHistory;
  /** The SCRAM mechanisms that any listener accepts. */
  readonly scramMechanisms: readonly string[];
  /** Recent events of the cluster. Only the visible topics and groups are named. */
  timeline(isVisible?: (name: string, type?: 'group') => boolean): Promise<Timeline>;
  /** The matches of each broker that the visitor may describe. */
  findIds(search: IdSearch, visitor?: Visitor): Promise<readonly FoundIds[]>;
  /** Adds a change to the timeline that the brokers cannot recognize by its requests. */
  recordChange(principal: string, note: TimelineNote): void;
  /** In-sync replicas that `acks=all` requires for a topic. */
  minInsyncReplicas(topic: TopicImage): number;
  /** The default value of a setting. */
  defaultOf(setting: string): string | undefined;
  /** Decodes a record of an internal topic. All properties besides `value` belong to the key. */
  decodeInternalRecord(
    topic: string,
    key: Uint8Array,
    value: Uint8Array | null,
  ): { readonly value: unknown } | undefined;
  /** Returns undefined if the cluster has never had a backup. */
  backup(): BackupSummary | undefined;
  /** The coordinators, with the roles of those that respond. */
  coordinators(): Promise<readonly CoordinatorState[]>;
}

/** `FindIdsRequest` in access.proto describes the fields. */
export interface IdSearch {
  readonly kind: 'group' | 'transactional-id';
  readonly limit: number;
  readonly search?: string;
  readonly topic?: string;
  readonly pinsActive?: boolean;
  readonly pinnedIds?: string[];
}

export type FoundId = Readonly<Record<'id' | 'state' | 'type' | 'protocolType', string>>;

export interface FoundIds {
  readonly pinned: readonly FoundId[];
  readonly others: readonly FoundId[];
  readonly omittedCount: number;
}

export interface TimelineNote {
  /** Follows the principal, as in "reset the offsets of billing". */
  readonly text: string;
  /** The note is shown only to users who may describe these resources. */
  readonly topic?: string;
  readonly group?: string;
}

/** `produceMs` is the total duration of the produce requests of one second. */
export type BrokerColumn = TrafficName | 'produceRequests' | 'produceMs' | 'produceP99Ms' | 'diskBytes';

/** The samples of the whole cluster. Each series has a value for each time, which is NaN if it is unknown. */
export interface ActivityHistory {
  readonly intervalMs: number;
  readonly timesMs: readonly number[];
  readonly brokerIds: readonly number[];
  ofBroker(id: number, column: BrokerColumn): readonly number[];
  ofTopic(topic: string, column: TrafficName): readonly number[];
  lagOf(group: string, topic: string): readonly number[];
}

/** `error` means that something does not work. `warning` means that redundancy or spare capacity is reduced. */
export type Severity = 'error' | 'warning';

export interface BrokerCondition {
  readonly brokerId: number;
  readonly name: string;
  readonly severity: Severity;
  readonly text: string;
  /** The affected groups, each with a text that names it. */
  readonly groups?: readonly { readonly group: string; readonly topic: string; readonly text: string }[];
}

export interface CoordinatorState {
  readonly address: string;
  /** Undefined if the coordinator does not respond. */
  readonly role: string | undefined;
  readonly conditions: readonly { readonly severity: string; readonly text: string }[];
}

/** The part of the broker's metadata that the console shows. */
export interface ClusterImage {
  readonly clusterId: string | undefined;
  /** -1 when there is no controller. */
  readonly controllerId: number;
  /** The brokers that are registered. */
  readonly brokers: ReadonlyMap<number, BrokerImage>;
  /** The brokers that were registered before. */
  readonly absences: ReadonlyMap<number, { readonly sinceMs: number; readonly unregistered: boolean }>;
  readonly topics: ReadonlyMap<string, TopicImage>;
}

export interface BrokerImage {
  readonly id: number;
  readonly endpoints: readonly {
    readonly listener: string;
    readonly address: { readonly host: string; readonly port: number };
  }[];
  readonly rack: string | undefined;
  readonly stopping: boolean;
}

export interface TopicImage {
  readonly name: string;
  readonly id: string;
  readonly config: ReadonlyMap<string, string>;
  readonly markedForDeletion: boolean;
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionImage[];
}

export interface PartitionImage {
  /** The first one is the preferred leader. */
  readonly replicas: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
  readonly state:
    | {
        readonly leader: number;
        readonly leaderEpoch: number;
        readonly isr: readonly { readonly brokerId: number }[];
      }
    | undefined;
}

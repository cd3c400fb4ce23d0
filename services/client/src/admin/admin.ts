import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { AclAdmin } from './acl-admin.ts';
import type { AclBinding, AclBindingFilter, AclOutcome, DeletedAcls, NewAcl } from './acl-results.ts';
import type { AdminCallOptions, CreateTopicsOptions, DeleteTopicsOptions } from './admin-options.ts';
import type {
  AnyConfigResource,
  AnyConfigSource,
  ClusterDescription,
  ConfigAlteration,
  ConfigDescription,
  ConfigOutcome,
  ConfigResource,
  ListedOffset,
  NewPartitions,
  NewTopic,
  OffsetSpec,
  PartitionAt,
  PartitionRange,
  QuorumInfo,
  TopicDescription,
  TopicListing,
  TopicOffsets,
  TopicOutcome,
} from './admin-results.ts';
import { CallRunner } from './call-runner.ts';
import { ClusterAdmin } from './cluster-admin.ts';
import { ConfigAdmin } from './config-admin.ts';
import { GroupAdmin } from './group-admin.ts';
import type {
  GroupDescription,
  GroupListing,
  GroupOffset,
  GroupOffsetChange,
  GroupOffsetOutcome,
  GroupOutcome,
  MemberOutcome,
  MemberToRemove,
  StreamsGroupDescription,
} from './group-results.ts';
import { KafkaJsAdmin } from './kafkajs-admin.ts';
import { LogAdmin } from './log-admin.ts';
import type { DeletedRecords, LogDirDescription, RecordsToDelete, ReplicaBatches, ReplicaRead } from './log-results.ts';
import type { Outcomes } from './outcomes.ts';
import { PlacementAdmin } from './placement-admin.ts';
import type {
  ElectionType,
  OngoingReassignment,
  PartitionOutcome,
  PartitionReassignmentTarget,
} from './placement-results.ts';
import { QuotaAdmin } from './quota-admin.ts';
import type { ClientQuota, ClientQuotaAlteration, ClientQuotaFilter, ClientQuotaOutcome } from './quota-results.ts';
import { TopicAdmin } from './topic-admin.ts';
import { TransactionAdmin } from './transaction-admin.ts';
import type {
  PartitionProducers,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionToAbort,
} from './transaction-results.ts';
import { UserAdmin } from './user-admin.ts';
import type { ScramCredentialAlteration, UserOutcome, UserScramCredentials } from './user-results.ts';

/**
 * Administration calls. A call for several topics or resources resolves with one outcome for each: check every `error`,
 * or let `await admin.createTopics(topics).orThrow()` throw the first one. Errors of changes that the application does
 * not check are logged. An error of the whole call, such as an unreachable cluster or a timeout, is thrown.
 */
export class Admin {
  readonly #cluster: Cluster;
  readonly #calls: CallRunner;
  readonly #topics: TopicAdmin;
  readonly #brokers: ClusterAdmin;
  readonly #configs: ConfigAdmin;
  readonly #groups: GroupAdmin;
  readonly #placement: PlacementAdmin;
  readonly #logs: LogAdmin;
  readonly #acls: AclAdmin;
  readonly #users: UserAdmin;
  readonly #quotas: QuotaAdmin;
  readonly #transactions: TransactionAdmin;
  readonly #kafkaJs: KafkaJsAdmin = new KafkaJsAdmin(this);

  /** @internal Created by `Client.admin`. */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#calls = new CallRunner(cluster);
    this.#topics = new TopicAdmin(cluster);
    this.#brokers = new ClusterAdmin(cluster);
    this.#configs = new ConfigAdmin(cluster);
    this.#groups = new GroupAdmin(cluster);
    this.#placement = new PlacementAdmin(cluster);
    this.#logs = new LogAdmin(cluster);
    this.#acls = new AclAdmin(cluster);
    this.#users = new UserAdmin(cluster);
    this.#quotas = new QuotaAdmin(cluster);
    this.#transactions = new TransactionAdmin(cluster);
  }

  // ---- Topics

  /**
   * Creates topics. Errors per topic: `TopicExistsError`, `InvalidTopicError`, `InvalidPartitionsError`,
   * `InvalidReplicationFactorError`, `InvalidConfigError`.
   */
  createTopics(topics: readonly NewTopic[], options: CreateTopicsOptions = {}): Outcomes<TopicOutcome> {
    return this.#calls.change('createTopics', options, (limit) => this.#topics.create(topics, options, limit));
  }

  /** Deletes topics and their records. Errors per topic: `UnknownTopicOrPartitionError`, `TopicAuthorizationError`. */
  deleteTopics(names: readonly string[], options: DeleteTopicsOptions = {}): Outcomes<TopicOutcome> {
    return this.#calls.change('deleteTopics', options, (limit) => this.#topics.delete(names, options, limit));
  }

  /**
   * Adds partitions to topics. Afterwards a key may belong to another partition than before. Errors per topic:
   * `InvalidPartitionsError` when the topic has that many partitions already, `UnknownTopicOrPartitionError`.
   */
  createPartitions(topics: readonly NewPartitions[], options: AdminCallOptions = {}): Outcomes<TopicOutcome> {
    return this.#calls.change('createPartitions', options, (limit) =>
      this.#topics.addPartitions(topics, options, limit),
    );
  }

  /** Lists topics, sorted by name. Internal topics are included only with `includeInternal`. */
  listTopics(options: AdminCallOptions & { readonly includeInternal?: boolean } = {}): Promise<TopicListing[]> {
    return this.#calls.run('listTopics', options, (limit) => this.#topics.list(options, limit));
  }

  /**
   * Describes topics in the order of `names`; a topic that cannot be described has an `error`. Without `names`: all
   * topics sorted by name, internal ones included.
   */
  describeTopics(
    names?: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<TopicDescription | { readonly name: string; readonly error: KafkaError }> {
    return this.#calls.each('describeTopics', options, (limit) => this.#topics.describe(names, limit));
  }

  /** Looks up one offset for each query, in the order of the queries. */
  listOffsets(
    queries: readonly (TopicPartition & { readonly spec: OffsetSpec })[],
    options: AdminCallOptions & { readonly isolationLevel?: 'read_uncommitted' | 'read_committed' } = {},
  ): Promise<ListedOffset[]> {
    return this.#calls.run('listOffsets', options, (limit) => this.#topics.listOffsets(queries, options, limit));
  }

  // ---- Cluster and settings

  /** Returns the cluster id, the controller and the live brokers. */
  describeCluster(options: AdminCallOptions = {}): Promise<ClusterDescription> {
    return this.#calls.run('describeCluster', options, (limit) => this.#brokers.describe(limit));
  }

  /**
   * Describes the quorum that stores the cluster's metadata: Naru's coordinators, or Kafka's KRaft controllers. Retries
   * while the quorum has no leader. Requires the Describe permission on the cluster.
   */
  describeMetadataQuorum(options: AdminCallOptions = {}): Promise<QuorumInfo> {
    return this.#calls.run('describeMetadataQuorum', options, (limit) => this.#brokers.describeQuorum(limit));
  }

  /**
   * Removes a broker that will not return, so that new partitions get no replicas on it. Throws `ApiError` while the
   * broker is running, or if it is unknown.
   */
  unregisterBroker(brokerId: number, options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run('unregisterBroker', options, (limit) => this.#brokers.unregisterBroker(brokerId, limit));
  }

  /**
   * Returns the settings of topics and brokers with the source of each value. Errors per resource:
   * `UnknownTopicOrPartitionError`, `InvalidConfigError`.
   */
  describeConfigs(resources: readonly ConfigResource[], options?: AdminCallOptions): Outcomes<ConfigDescription>;
  /** Also describes groups and client metrics subscriptions. */
  describeConfigs(
    resources: readonly AnyConfigResource[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigDescription<AnyConfigResource, AnyConfigSource>>;
  describeConfigs(resources: readonly AnyConfigResource[], options: AdminCallOptions = {}): Outcomes<never> {
    return this.#calls.each('describeConfigs', options, (limit) =>
      this.#configs.describe(resources, limit),
    ) as Outcomes<never>;
  }

  /** Sets and resets single settings; settings that are not named keep their values (KIP-339). */
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigOutcome>;
  /** Also changes the settings of groups and client metrics subscriptions. */
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration<AnyConfigResource>[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigOutcome<AnyConfigResource>>;
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration<AnyConfigResource>[],
    options: AdminCallOptions = {},
  ): Outcomes<never> {
    return this.#calls.change('incrementalAlterConfigs', options, (limit) =>
      this.#configs.alter(alterations, options, limit),
    ) as Outcomes<never>;
  }

  // ---- Groups

  /** Lists the groups of all brokers, sorted by id. `states` and `types` filter them. */
  listGroups(
    options: AdminCallOptions & {
      readonly states?: readonly string[] | undefined;
      readonly types?: readonly string[] | undefined;
    } = {},
  ): Promise<GroupListing[]> {
    return this.#calls.run('listGroups', options, (limit) => this.#groups.list(options, limit));
  }

  /** Describes groups in the order of the ids. A group that does not exist has an `error`. */
  describeGroups(groupIds: readonly string[], options: AdminCallOptions = {}): Outcomes<GroupDescription> {
    return this.#calls.each('describeGroups', options, (limit) => this.#groups.describe(groupIds, limit));
  }

  /** Describes streams groups with their topologies and tasks, in the order of the ids. Other ids have an `error`. */
  describeStreamsGroups(
    groupIds: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<StreamsGroupDescription> {
    return this.#calls.each('describeStreamsGroups', options, (limit) => this.#groups.describeStreams(groupIds, limit));
  }

  /** Returns a group's committed offsets: of `partitions` in their order, or of every partition that has one. */
  listGroupOffsets(
    groupId: string,
    options: AdminCallOptions & { readonly partitions?: readonly TopicPartition[] | undefined } = {},
  ): Promise<GroupOffset[]> {
    return this.#calls.run('listGroupOffsets', options, (limit) => this.#groups.listOffsets(groupId, options, limit));
  }

  /**
   * Commits offsets for a group, and creates the group if it does not exist. Fails while the group has members, because
   * these would continue from their own positions.
   */
  alterGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options: AdminCallOptions = {},
  ): Outcomes<GroupOffsetOutcome> {
    return this.#calls.change('alterGroupOffsets', options, (limit) =>
      this.#groups.alterOffsets(groupId, offsets, limit),
    );
  }

  /** Deletes committed offsets of topics that no member of the group is subscribed to. */
  deleteGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Outcomes<GroupOffsetOutcome> {
    return this.#calls.change('deleteGroupOffsets', options, (limit) =>
      this.#groups.deleteOffsets(groupId, partitions, limit),
    );
  }

  /** Deletes groups that have no members, and their committed offsets. */
  deleteGroups(groupIds: readonly string[], options: AdminCallOptions = {}): Outcomes<GroupOutcome> {
    return this.#calls.change('deleteGroups', options, (limit) => this.#groups.delete(groupIds, limit));
  }

  /** Removes members from a group, such as static members that will not return; without `members`, all of them. */
  removeMembersFromConsumerGroup(
    groupId: string,
    members?: readonly MemberToRemove[],
    options: AdminCallOptions = {},
  ): Outcomes<MemberOutcome> {
    return this.#calls.change('removeMembersFromConsumerGroup', options, (limit) =>
      this.#groups.removeMembers(groupId, members, options, limit),
    );
  }

  // ---- Replicas and logs

  /**
   * Elects leaders. `preferred` makes a partition's first replica the leader. `unclean` lets any live replica lead
   * where there is no leader, which may lose acknowledged records. Without `partitions`: all partitions, and those that
   * need no election have no outcome.
   */
  electLeaders(
    type: ElectionType,
    partitions?: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Outcomes<PartitionOutcome> {
    return this.#calls.change('electLeaders', options, (limit) => this.#placement.elect(type, partitions, limit));
  }

  /**
   * Starts to move partitions to other brokers, or cancels it. Resolves when the moves have started;
   * `listPartitionReassignments` shows which are not complete yet.
   */
  alterPartitionReassignments(
    targets: readonly PartitionReassignmentTarget[],
    options: AdminCallOptions & {
      /** Default: true. With false, a target with another number of replicas is refused. */
      readonly allowReplicationFactorChange?: boolean | undefined;
    } = {},
  ): Outcomes<PartitionOutcome> {
    return this.#calls.change('alterPartitionReassignments', options, (limit) =>
      this.#placement.reassign(targets, options, limit),
    );
  }

  /** Lists the reassignments in progress, of `partitions` or of all partitions. */
  listPartitionReassignments(
    partitions?: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Promise<OngoingReassignment[]> {
    return this.#calls.run('listPartitionReassignments', options, (limit) => this.#placement.list(partitions, limit));
  }

  /**
   * Deletes all records below an offset, up to the high watermark (KIP-107). Resolves when every live replica has
   * deleted them, with outcomes in the order of the targets.
   */
  deleteRecords(targets: readonly RecordsToDelete[], options: AdminCallOptions = {}): Outcomes<DeletedRecords> {
    return this.#calls.change('deleteRecords', options, (limit) => this.#logs.deleteRecords(targets, limit));
  }

  /** Describes the log directories of brokers, by broker id; without `brokerIds`, of all live brokers. */
  describeLogDirs(
    brokerIds?: readonly number[],
    options: AdminCallOptions = {},
  ): Promise<ReadonlyMap<number, readonly LogDirDescription[]>> {
    return this.#calls.run('describeLogDirs', options, (limit) => this.#logs.describeDirs(brokerIds, limit));
  }

  /**
   * Reads committed batches from the disk of one replica, also of a follower, to compare it with others. Needs Read on
   * the topic and Describe on the cluster.
   */
  readReplica(read: ReplicaRead, options: AdminCallOptions = {}): Promise<ReplicaBatches> {
    return this.#calls.run('readReplica', options, (limit) => this.#logs.readReplica(read, limit));
  }

  // ---- ACLs, users and quotas

  /** Returns the ACLs that match the filter; without one, all. Fails if the brokers have no authorizer. */
  describeAcls(filter: AclBindingFilter = {}, options: AdminCallOptions = {}): Promise<AclBinding[]> {
    return this.#calls.run('describeAcls', options, (limit) => this.#acls.describe(filter, limit));
  }

  /** Creates ACLs. One that exists already is a success. */
  createAcls(acls: readonly NewAcl[], options: AdminCallOptions = {}): Outcomes<AclOutcome> {
    return this.#calls.change('createAcls', options, (limit) => this.#acls.create(acls, limit));
  }

  /** Deletes the ACLs that match the filters. Resolves when all live brokers have stopped to decide by them. */
  deleteAcls(filters: readonly AclBindingFilter[], options: AdminCallOptions = {}): Outcomes<DeletedAcls> {
    return this.#calls.change('deleteAcls', options, (limit) => this.#acls.delete(filters, limit));
  }

  /** Sets and removes the passwords with which users log in. */
  alterUserScramCredentials(
    changes: readonly ScramCredentialAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<UserOutcome> {
    return this.#calls.change('alterUserScramCredentials', options, (limit) => this.#users.alter(changes, limit));
  }

  /** Returns with which mechanisms users can log in; without names, of all users. */
  describeUserScramCredentials(
    users: readonly string[] = [],
    options: AdminCallOptions = {},
  ): Promise<UserScramCredentials[]> {
    return this.#calls.run('describeUserScramCredentials', options, (limit) => this.#users.describe(users, limit));
  }

  /** Lists the quotas of users, client ids and addresses; without a filter, all. */
  describeClientQuotas(filter: ClientQuotaFilter = {}, options: AdminCallOptions = {}): Promise<ClientQuota[]> {
    return this.#calls.run('describeClientQuotas', options, (limit) => this.#quotas.describe(filter, limit));
  }

  /** Changes quotas, each entity by itself. Every broker holds back clients that exceed them. */
  alterClientQuotas(
    alterations: readonly ClientQuotaAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<ClientQuotaOutcome> {
    return this.#calls.each('alterClientQuotas', options, (limit) => this.#quotas.alter(alterations, options, limit));
  }

  // ---- Transactions

  /** Lists the transactional ids that the brokers know, or those that match the filters, sorted. */
  listTransactions(options: AdminCallOptions & TransactionFilter = {}): Promise<TransactionListing[]> {
    return this.#calls.run('listTransactions', options, (limit) => this.#transactions.list(options, limit));
  }

  /** Describes transactional ids with their open transactions, in the order of the ids. */
  describeTransactions(
    transactionalIds: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<TransactionDescription> {
    return this.#calls.each('describeTransactions', options, (limit) =>
      this.#transactions.describe(transactionalIds, limit),
    );
  }

  /**
   * Describes the idempotent and transactional producers that write to partitions, as their leaders know them, or
   * another broker that has replicas of them.
   */
  describeProducers(
    partitions: readonly TopicPartition[],
    options: AdminCallOptions & { readonly brokerId?: number | undefined } = {},
  ): Outcomes<PartitionProducers> {
    return this.#calls.each('describeProducers', options, (limit) =>
      this.#transactions.describeProducers(partitions, options, limit),
    );
  }

  /**
   * Aborts a transaction in one partition. Only for a transaction that no coordinator knows: of any other, the rest
   * could still be committed.
   */
  abortTransaction(transaction: TransactionToAbort, options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run('abortTransaction', options, (limit) => this.#transactions.abort(transaction, limit));
  }

  /** Aborts the open transaction of a transactional id. Its producer can send nothing more. */
  forceTerminateTransaction(transactionalId: string, options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run('forceTerminateTransaction', options, (limit) =>
      this.#transactions.fence(transactionalId, limit),
    );
  }

  // ---- The names of Java's Admin

  /** Lists consumer groups, including groups that have only committed offsets. */
  async listConsumerGroups(options: Parameters<Admin['listGroups']>[0] = {}): Promise<GroupListing[]> {
    const groups = await this.listGroups(options);
    return groups.filter(({ protocolType }) => protocolType === 'consumer' || protocolType === '');
  }

  /** `describeGroups` by the name of Java's Admin. */
  describeConsumerGroups(groupIds: readonly string[], options?: AdminCallOptions): Outcomes<GroupDescription> {
    return this.describeGroups(groupIds, options);
  }

  /** `listGroupOffsets` by the name of Java's Admin. */
  listConsumerGroupOffsets(
    groupId: string,
    options?: Parameters<Admin['listGroupOffsets']>[1],
  ): Promise<GroupOffset[]> {
    return this.listGroupOffsets(groupId, options);
  }

  /** `alterGroupOffsets` by the name of Java's Admin. */
  alterConsumerGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options?: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome> {
    return this.alterGroupOffsets(groupId, offsets, options);
  }

  /** `deleteGroupOffsets` by the name of Java's Admin. */
  deleteConsumerGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options?: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome> {
    return this.deleteGroupOffsets(groupId, partitions, options);
  }

  /** `deleteGroups` by the name of Java's Admin. */
  deleteConsumerGroups(groupIds: readonly string[], options?: AdminCallOptions): Outcomes<GroupOutcome> {
    return this.deleteGroups(groupIds, options);
  }

  // ---- The names of KafkaJS. These calls throw the first error, and their offsets are bigints.

  /** Describes topics with their partitions; without `topics`, all but the internal ones. */
  fetchTopicMetadata(
    request: { readonly topics?: readonly string[] | undefined } = {},
    options: AdminCallOptions = {},
  ): Promise<{ readonly topics: readonly TopicDescription[] }> {
    return this.#kafkaJs.fetchTopicMetadata(request, options);
  }

  /** Returns the first and the end offset of each partition of a topic. Throws `UnknownTopicOrPartitionError`. */
  fetchTopicOffsets(topic: string, options: AdminCallOptions = {}): Promise<PartitionRange[]> {
    return this.#kafkaJs.fetchTopicOffsets(topic, options);
  }

  /**
   * Returns for each partition the offset of the first record whose timestamp is at or after `timestamp` (milliseconds
   * since the epoch), or the end offset where there is none.
   */
  fetchTopicOffsetsByTimestamp(
    topic: string,
    timestamp: number,
    options: AdminCallOptions = {},
  ): Promise<PartitionAt[]> {
    return this.#kafkaJs.fetchTopicOffsetsByTimestamp(topic, timestamp, options);
  }

  /**
   * Returns a group's committed offsets by topic: of all partitions of `topics`, or without `topics` of every partition
   * that has one.
   */
  fetchOffsets(
    request: { readonly groupId: string; readonly topics?: readonly string[] | undefined },
    options: AdminCallOptions = {},
  ): Promise<TopicOffsets[]> {
    return this.#kafkaJs.fetchOffsets(request, options);
  }

  /** Commits offsets for a group, which must have no members. */
  setOffsets(
    request: {
      readonly groupId: string;
      readonly topic: string;
      readonly partitions: readonly { readonly partition: number; readonly offset: bigint | number | string }[];
    },
    options: AdminCallOptions = {},
  ): Promise<void> {
    return this.#kafkaJs.setOffsets(request, options);
  }

  /**
   * Resets a group's committed offsets of a topic to the end offsets, or with `earliest` to the first ones. The group
   * must have no members.
   */
  resetOffsets(
    request: { readonly groupId: string; readonly topic: string; readonly earliest?: boolean | undefined },
    options: AdminCallOptions = {},
  ): Promise<void> {
    return this.#kafkaJs.resetOffsets(request, options);
  }

  /** Closes the connections. Pending calls fail. */
  async close(): Promise<void> {
    this.#calls.close();
    await this.#cluster.close();
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { AclAdmin } from './acl-admin.ts';
import type { AclBinding, AclBindingFilter, AclOutcome, DeletedAcls, NewAcl } from './acl-results.ts';
import type {
  AdminCallOptions,
  CreateTopicsOptions,
  DeleteTopicsOptions,
  TopicChangeOptions,
} from './admin-options.ts';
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
import { type ApiVersionRange, FeatureAdmin, type FeatureMetadata, type FeatureUpdate } from './feature-admin.ts';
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
import type {
  DeletedRecords,
  LogDirDescription,
  RecordsToDelete,
  ReplicaBatches,
  ReplicaLogDir,
  ReplicaLogDirResult,
  ReplicaRead,
} from './log-results.ts';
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
import { Rebalancer } from './rebalance/rebalancer.ts';
import { requestTopic } from './request-topic.ts';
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
 * The administration client. A call for several topics or resources resolves with one outcome for each of them. Check
 * every `error`, or use `await admin.createTopics(topics).orThrow()` to throw the first error. If a change fails and
 * the application does not check the error, the error is logged. An error that affects the whole call, such as an
 * unreachable cluster or a timeout, is thrown.
 */
export class Admin {
  /** Rebalances the cluster, drains brokers and changes replication factors. */
  readonly rebalancer: Rebalancer;
  readonly #cluster: Cluster;
  readonly #calls: CallRunner;
  readonly #topics: TopicAdmin;
  readonly #brokers: ClusterAdmin;
  readonly #features: FeatureAdmin;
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
    this.#features = new FeatureAdmin(cluster);
    this.#configs = new ConfigAdmin(cluster);
    this.#groups = new GroupAdmin(cluster);
    this.#placement = new PlacementAdmin(cluster);
    this.#logs = new LogAdmin(cluster);
    this.#acls = new AclAdmin(cluster);
    this.#users = new UserAdmin(cluster);
    this.#quotas = new QuotaAdmin(cluster);
    this.#transactions = new TransactionAdmin(cluster);
    this.rebalancer = new Rebalancer(cluster, this.#calls, {
      brokers: this.#brokers,
      topics: this.#topics,
      configs: this.#configs,
      logs: this.#logs,
      placement: this.#placement,
    });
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
   * Adds partitions to topics. A key may then map to a different partition. Errors per topic: `InvalidPartitionsError`
   * if the topic already has that many partitions, `UnknownTopicOrPartitionError`.
   */
  createPartitions(topics: readonly NewPartitions[], options: TopicChangeOptions = {}): Outcomes<TopicOutcome> {
    return this.#calls.change('createPartitions', options, (limit) =>
      this.#topics.addPartitions(topics, options, limit),
    );
  }

  /**
   * @internal Requests the metadata of a topic as Kafka's clients do, so that a broker with
   * `auto.create.topics.enable` creates the topic. Resolves with the error of the topic, if it has one.
   */
  requestTopic(name: string): Promise<KafkaError | undefined> {
    return this.#calls.run('requestTopic', {}, (limit) => requestTopic(this.#cluster, name, limit));
  }

  /** Lists topics, sorted by name. Internal topics are included only with `includeInternal`. */
  listTopics(options: AdminCallOptions & { readonly includeInternal?: boolean } = {}): Promise<TopicListing[]> {
    return this.#calls.run('listTopics', options, (limit) => this.#topics.list(options, limit));
  }

  /**
   * Describes topics in the order of `names`. A topic that cannot be described has an `error`. Without `names`,
   * describes all topics, including internal topics, sorted by name.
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

  /** Returns the versions of Kafka's APIs that a broker supports, sorted by API key. */
  describeApiVersions(brokerId: number, options: AdminCallOptions = {}): Promise<ApiVersionRange[]> {
    return this.#calls.run('describeApiVersions', options, (limit) =>
      this.#features.describeApiVersions(brokerId, limit),
    );
  }

  /** Returns the supported and finalized levels of Kafka's features, as one broker reports them. */
  describeFeatures(
    options: AdminCallOptions & { readonly brokerId?: number | undefined } = {},
  ): Promise<FeatureMetadata> {
    return this.#calls.run('describeFeatures', options, (limit) => this.#features.describe(options.brokerId, limit));
  }

  /**
   * Changes the finalized levels of features, and throws the first error. Naru accepts only the levels that it already
   * has. Requires the Alter permission on the cluster.
   */
  updateFeatures(updates: readonly FeatureUpdate[], options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run('updateFeatures', options, (limit) =>
      this.#features.update(updates, options.validateOnly ?? false, limit),
    );
  }

  /**
   * Unregisters a broker that is permanently gone, so that it receives no replicas of new partitions. Throws `ApiError`
   * if the broker is running or unknown.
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

  /** Sets and resets individual settings. All other settings keep their values (KIP-339). */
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

  /** Lists the groups of all brokers, sorted by id. `states` and `types` filter the list. */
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

  /**
   * Describes streams groups with their topologies and tasks, in the order of the ids. An id that is not a streams
   * group has an `error`.
   */
  describeStreamsGroups(
    groupIds: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<StreamsGroupDescription> {
    return this.#calls.each('describeStreamsGroups', options, (limit) => this.#groups.describeStreams(groupIds, limit));
  }

  /**
   * Returns a group's committed offsets for `partitions`, in that order. Without `partitions`, returns all committed
   * offsets.
   */
  listGroupOffsets(
    groupId: string,
    options: AdminCallOptions & { readonly partitions?: readonly TopicPartition[] | undefined } = {},
  ): Promise<GroupOffset[]> {
    return this.#calls.run('listGroupOffsets', options, (limit) => this.#groups.listOffsets(groupId, options, limit));
  }

  /**
   * Commits offsets for a group, and creates the group if it does not exist. Fails while the group has members, because
   * the members would continue from their own positions.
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

  /**
   * Removes members from a group, such as static members that will not return. Without `members`, removes all members.
   */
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
   * Elects leaders. `preferred` elects the first replica of a partition. `unclean` elects any live replica of a
   * partition without a leader, which may lose acknowledged records. Without `partitions`, the call applies to all
   * partitions, and partitions that need no election have no outcome.
   */
  electLeaders(
    type: ElectionType,
    partitions?: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Outcomes<PartitionOutcome> {
    return this.#calls.change('electLeaders', options, (limit) => this.#placement.elect(type, partitions, limit));
  }

  /**
   * Starts or cancels the reassignment of partitions to other brokers. Resolves when the reassignments have started.
   * `listPartitionReassignments` shows the reassignments that are still in progress.
   */
  alterPartitionReassignments(
    targets: readonly PartitionReassignmentTarget[],
    options: AdminCallOptions & {
      /** Default: true. If false, a target with a different number of replicas is rejected. */
      readonly allowReplicationFactorChange?: boolean | undefined;
    } = {},
  ): Outcomes<PartitionOutcome> {
    return this.#calls.change('alterPartitionReassignments', options, (limit) =>
      this.#placement.reassign(targets, options, limit),
    );
  }

  /** Lists the reassignments in progress for `partitions`, or for all partitions. */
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

  /** Describes the log directories of brokers, by broker id. Without `brokerIds`, describes all live brokers. */
  describeLogDirs(
    brokerIds?: readonly number[],
    options: AdminCallOptions = {},
  ): Promise<ReadonlyMap<number, readonly LogDirDescription[]>> {
    return this.#calls.run('describeLogDirs', options, (limit) => this.#logs.describeDirs(brokerIds, limit));
  }

  /**
   * Starts moving replicas to other log directories of their brokers (KIP-113), with outcomes in the order of the
   * replicas. `describeLogDirs` lists each copy with `isFuture` until it is complete.
   */
  alterReplicaLogDirs(
    replicas: readonly ReplicaLogDir[],
    options: AdminCallOptions = {},
  ): Outcomes<ReplicaLogDirResult> {
    return this.#calls.change('alterReplicaLogDirs', options, (limit) => this.#logs.alterDirs(replicas, limit));
  }

  /**
   * Reads committed batches from the disk of one replica, which may be a follower, so that replicas can be compared.
   * Requires the Read permission on the topic and the Describe permission on the cluster.
   */
  readReplica(read: ReplicaRead, options: AdminCallOptions = {}): Promise<ReplicaBatches> {
    return this.#calls.run('readReplica', options, (limit) => this.#logs.readReplica(read, limit));
  }

  // ---- ACLs, users and quotas

  /** Returns the ACLs that match the filter, or all ACLs without a filter. Fails if the brokers have no authorizer. */
  describeAcls(filter: AclBindingFilter = {}, options: AdminCallOptions = {}): Promise<AclBinding[]> {
    return this.#calls.run('describeAcls', options, (limit) => this.#acls.describe(filter, limit));
  }

  /** Creates ACLs. Creating an ACL that already exists succeeds. */
  createAcls(acls: readonly NewAcl[], options: AdminCallOptions = {}): Outcomes<AclOutcome> {
    return this.#calls.change('createAcls', options, (limit) => this.#acls.create(acls, limit));
  }

  /** Deletes the ACLs that match the filters. Resolves when no live broker enforces them any longer. */
  deleteAcls(filters: readonly AclBindingFilter[], options: AdminCallOptions = {}): Outcomes<DeletedAcls> {
    return this.#calls.change('deleteAcls', options, (limit) => this.#acls.delete(filters, limit));
  }

  /** Sets and removes the SCRAM passwords of users. */
  alterUserScramCredentials(
    changes: readonly ScramCredentialAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<UserOutcome> {
    return this.#calls.change('alterUserScramCredentials', options, (limit) => this.#users.alter(changes, limit));
  }

  /** Returns the SCRAM mechanisms with which users can authenticate. Without `users`, describes all users. */
  describeUserScramCredentials(
    users: readonly string[] = [],
    options: AdminCallOptions = {},
  ): Promise<UserScramCredentials[]> {
    return this.#calls.run('describeUserScramCredentials', options, (limit) => this.#users.describe(users, limit));
  }

  /** Lists the quotas of users, client ids and IP addresses that match the filter, or all quotas without a filter. */
  describeClientQuotas(filter: ClientQuotaFilter = {}, options: AdminCallOptions = {}): Promise<ClientQuota[]> {
    return this.#calls.run('describeClientQuotas', options, (limit) => this.#quotas.describe(filter, limit));
  }

  /**
   * Changes quotas. Each entity succeeds or fails independently. Every broker throttles clients that exceed their
   * quotas.
   */
  alterClientQuotas(
    alterations: readonly ClientQuotaAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<ClientQuotaOutcome> {
    return this.#calls.change('alterClientQuotas', options, (limit) => this.#quotas.alter(alterations, options, limit));
  }

  // ---- Transactions

  /** Lists the transactional ids that match the filters, or all transactional ids without filters, sorted by id. */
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
   * Describes the idempotent and transactional producers that write to partitions. The request goes to the leader of
   * each partition, or to the replica on `brokerId`.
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
   * Aborts a transaction in one partition. Use this call only for a hanging transaction that no coordinator knows. Any
   * other transaction could still be committed in its remaining partitions.
   */
  abortTransaction(transaction: TransactionToAbort, options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run('abortTransaction', options, (limit) => this.#transactions.abort(transaction, limit));
  }

  /** Aborts the open transaction of a transactional id and fences its producer. */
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

  /** An alias of `describeGroups`, as in Java's Admin. */
  describeConsumerGroups(groupIds: readonly string[], options?: AdminCallOptions): Outcomes<GroupDescription> {
    return this.describeGroups(groupIds, options);
  }

  /** An alias of `listGroupOffsets`, as in Java's Admin. */
  listConsumerGroupOffsets(
    groupId: string,
    options?: Parameters<Admin['listGroupOffsets']>[1],
  ): Promise<GroupOffset[]> {
    return this.listGroupOffsets(groupId, options);
  }

  /** An alias of `alterGroupOffsets`, as in Java's Admin. */
  alterConsumerGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options?: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome> {
    return this.alterGroupOffsets(groupId, offsets, options);
  }

  /** An alias of `deleteGroupOffsets`, as in Java's Admin. */
  deleteConsumerGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options?: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome> {
    return this.deleteGroupOffsets(groupId, partitions, options);
  }

  /** An alias of `deleteGroups`, as in Java's Admin. */
  deleteConsumerGroups(groupIds: readonly string[], options?: AdminCallOptions): Outcomes<GroupOutcome> {
    return this.deleteGroups(groupIds, options);
  }

  // ---- The names of KafkaJS. These calls throw the first error, and their offsets are bigints.

  /** Describes topics with their partitions. Without `topics`, describes all topics except internal topics. */
  fetchTopicMetadata(
    request: { readonly topics?: readonly string[] | undefined } = {},
    options: AdminCallOptions = {},
  ): Promise<{ readonly topics: readonly TopicDescription[] }> {
    return this.#kafkaJs.fetchTopicMetadata(request, this.#calls.shared('fetchTopicMetadata', options));
  }

  /** Returns the first and the end offset of each partition of a topic. Throws `UnknownTopicOrPartitionError`. */
  fetchTopicOffsets(topic: string, options: AdminCallOptions = {}): Promise<PartitionRange[]> {
    return this.#kafkaJs.fetchTopicOffsets(topic, this.#calls.shared('fetchTopicOffsets', options));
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
    return this.#kafkaJs.fetchTopicOffsetsByTimestamp(
      topic,
      timestamp,
      this.#calls.shared('fetchTopicOffsetsByTimestamp', options),
    );
  }

  /**
   * Returns a group's committed offsets by topic, for all partitions of `topics`. Without `topics`, returns every
   * partition that has a committed offset.
   */
  fetchOffsets(
    request: { readonly groupId: string; readonly topics?: readonly string[] | undefined },
    options: AdminCallOptions = {},
  ): Promise<TopicOffsets[]> {
    return this.#kafkaJs.fetchOffsets(request, this.#calls.shared('fetchOffsets', options));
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
    return this.#kafkaJs.setOffsets(request, this.#calls.shared('setOffsets', options));
  }

  /**
   * Resets a group's committed offsets of a topic to the end offsets, or with `earliest` to the start offsets. The
   * group must have no members.
   */
  resetOffsets(
    request: { readonly groupId: string; readonly topic: string; readonly earliest?: boolean | undefined },
    options: AdminCallOptions = {},
  ): Promise<void> {
    return this.#kafkaJs.resetOffsets(request, this.#calls.shared('resetOffsets', options));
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

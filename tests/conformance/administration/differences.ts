import { batchDifferences } from '../batches/differences.ts';
import { aclOperations, aclTypes } from './security-actions.ts';

/** An intended difference from Apache Kafka. `npm run generate` writes these into the manual. */
export interface Difference {
  readonly subject: string;
  readonly naru: string;
  readonly kafka: string;
  /** The lines of `mismatches` that this difference explains. */
  readonly mismatches?: readonly RegExp[];
  /** Restricts the difference to the requests that match, in the form `USER vVERSION [concurrently] JSON`. */
  readonly sent?: RegExp;
  /** Restricts it to sequences in which the JSON of an earlier exchange matches. */
  readonly after?: RegExp;
  /** Restricts it by the JSON of Kafka's response. */
  readonly received?: RegExp;
  /** Whether the states differ afterwards. By default, they do if only one cluster has accepted a change. */
  readonly diverges?: boolean;
}

/** Matches an error code of Naru in place of one of Kafka. Each argument is a regular expression. */
function code(path: string, naru: string, kafka: string): RegExp {
  return new RegExp(`^(${path})\\b.*: \\{(${naru})\\} instead of \\{(${kafka})\\}$`);
}

/** Matches some fields of the broker settings with these names. */
function ofBroker(names: string, fields: string): RegExp {
  return new RegExp(`^DescribeConfigs.results\\[4,.*configs\\[(${names.replaceAll(' ', '|')})\\].(${fields}):`);
}

const alterations = '(Incremental)?AlterConfigs.responses';

const behaviour: readonly Difference[] = [
  {
    subject: '`acks=all`',
    naru: '[Waits for the disks](delivery-guarantees.md#acknowledgements)',
    kafka: 'Waits for the page caches',
  },
  {
    subject: 'Tiered storage',
    naru: '[Uses the object store of the backup](../operations/tiered-storage.md#differences-from-kafka)',
    kafka: 'Uses plug-ins',
  },
  {
    subject: 'Metadata',
    naru: 'Stored by three or five [coordinators](../internals/coordinator.md). A node with the role `controller` runs one in its own process',
    kafka: 'Stored by KRaft or ZooKeeper',
  },
  { subject: 'Default `listeners`', naru: 'The loopback interface', kafka: 'All interfaces' },
  {
    subject: 'Default replication factor',
    naru: 'One replica for each broker, at most 3. Missing replicas are added as brokers join',
    kafka: '1',
  },
  { subject: 'Default `min.insync.replicas`', naru: '2 with three or more replicas, and otherwise 1', kafka: '1' },
  {
    subject: 'Default retention',
    naru: '[Also counts from the arrival of a record, and keeps unfinished and dead jobs](../operations/topics.md#the-default-retention)',
    kafka: 'Counts from its timestamp, and ignores share groups',
  },
  {
    subject: 'Default retention of offsets',
    naru: '[As long as their topic](../operations/losses.md#offsets-of-idle-groups), within a limit of memory',
    kafka: 'Seven days',
  },
  {
    subject: 'Data directories',
    naru: 'The shipped files use `naru-data`. [Other users have no access](../operations/configuration.md#data-directories), and a node does not leave the data of a default path behind',
    kafka: 'The shipped files use `/tmp`, and the umask applies',
  },
  {
    subject:
      'A broker that authenticates clients, Connect or the registry has an [open port](../security/overview.md#open-ports)',
    naru: 'Does not start without `network.trusted=true`',
    kafka: 'Starts',
  },
  {
    subject: 'Connect has an http and an https listener',
    naru: 'The http listener serves only probes and metrics',
    kafka: 'Both serve the API',
  },
  { subject: '`super.users` without an authorizer', naru: 'The broker does not start', kafka: 'Has no effect' },
  {
    subject: 'A SCRAM credential is deleted',
    naru: 'Its connections are closed',
    kafka: 'They stay until they authenticate again',
  },
  {
    subject: 'An [isolated broker](fault-model.md#an-isolated-broker)',
    naru: 'Names only the other brokers, and closes the connection for requests that depend on metadata',
    kafka: 'Responds from its last metadata',
  },
  {
    subject: 'An unclean election loses the marker of a transaction',
    naru: 'The command of the election writes it again if the outcome is known',
    kafka: 'The transaction hangs',
  },
  {
    subject: 'Batch validation',
    naru: 'Checks the number and the [timestamps](timestamps.md) of the records, but does not decompress a batch whose header has the current time. Keys, values and headers are checked only if the topic is compacted or has `check.records=true`. Otherwise, a malformed record causes an error in consumers',
    kafka: 'Checks every record',
  },
  {
    subject: 'The `compression.type` of a topic',
    naru: '[Applies only with `log.recompression.enable=true`](../operations/compression.md). A batch that would become too large keeps its codec',
    kafka: 'Always applies. Such a batch is rejected',
  },
  {
    subject: 'Eligible leader replicas (KIP-966)',
    naru: 'Always enabled. A partition without a leader keeps its ISR, and LastKnownElr is always empty',
    kafka: 'An optional feature',
    mismatches: [/^Metadata.*isrNodes: \[\d\] instead of \[\]$/],
  },
  {
    subject: 'A reassignment removes replicas, and keeps one that is not in sync',
    naru: 'Completes when the added replicas are in sync, if enough replicas remain for `min.insync.replicas`',
    kafka: 'Also waits for the kept replica if the replication factor decreases, and ignores `min.insync.replicas`',
  },
  {
    subject: 'Requests to a newly elected leader',
    naru: 'Wait up to one second for the leader to take over',
    kafka: 'Are rejected with NOT_LEADER_OR_FOLLOWER and retried',
  },
  {
    subject: '`__consumer_offsets`',
    naru: 'Created on the available brokers. Replicas are added as brokers join',
    kafka: 'Requires as many brokers as replicas',
  },
  {
    subject: 'Changes to internal topics',
    naru: 'A client can only create `__consumer_offsets`, which must be compacted. It cannot delete an internal topic or add partitions',
    kafka: 'Allowed',
    mismatches: [code('CreateTopics.topics.__transaction_state', 'INVALID_TOPIC_EXCEPTION', 'NONE')],
  },
  {
    subject: 'Topics that do not exist',
    naru: 'Created for clients of the Kafka protocol (`auto.create.topics.enable`), but never for the SDK',
    kafka: 'Created',
  },
  {
    subject: 'A SASL session expires while the broker is not reading the connection',
    naru: 'The waiting requests are served for one more second, unless the session expired more than 30 seconds ago',
    kafka: 'The connection is closed',
  },
  {
    subject: '`min.insync.replicas` and `unclean.leader.election.enable` as dynamic broker settings',
    naru: 'Accepted only as defaults for all brokers',
    kafka: '`unclean.leader.election.enable` is also accepted for one broker',
  },
  { subject: '`max.connections` is reached', naru: 'New connections are closed', kafka: 'New connections wait' },
];

const accepted: readonly Difference[] = [
  { subject: 'CreateTopics for `__cluster_metadata`', naru: 'Creates an ordinary topic', kafka: 'INVALID_REQUEST' },
  {
    subject: 'A member that leaves names an unknown assignor',
    naru: 'Removes the member',
    kafka: 'UNSUPPORTED_ASSIGNOR',
    mismatches: [code('ConsumerGroupHeartbeat', 'NONE', 'UNSUPPORTED_ASSIGNOR')],
    sent: /"memberEpoch":-[12],/,
  },
  {
    subject: 'An unknown codec as the `compression.type` of a broker, which has no effect',
    naru: 'Stores it',
    kafka: 'INVALID_REQUEST',
    mismatches: [code(`${alterations}.4`, 'NONE', 'INVALID_REQUEST')],
    sent: /"compression.type","value":"text"/,
  },
  {
    subject: 'LeaveGroup has a valid member id, and an instance id that no member has',
    naru: 'Ignores the instance id',
    kafka: 'UNKNOWN_MEMBER_ID',
    mismatches: [code('LeaveGroup', 'NONE', 'UNKNOWN_MEMBER_ID')],
    sent: /"instance9"/,
  },
  {
    subject: 'CreateTopics with assignments, and with 0 or less than -1 as the partition count or replication factor',
    naru: 'Uses the assignments',
    kafka: 'INVALID_REQUEST',
    mismatches: [code('CreateTopics', 'NONE|INVALID_REPLICA_ASSIGNMENT', 'INVALID_REQUEST')],
    sent: /":(0|-2),("replicationFactor":-1,)?"assignments":\[\{/,
  },
  {
    subject: 'DeleteTopics with both the name and the id of a topic',
    naru: 'Deletes the topic',
    kafka: 'INVALID_REQUEST for one entry. Separate entries share that error, unless they are not authorized',
    mismatches: [/^DeleteTopics/],
    sent: /v6.*("name":"([^"]+)".*"id \d+ of \2"|"id \d+ of ([^"]+)".*"name":"\3")/,
    diverges: true,
  },
  {
    subject: 'DeleteTopics repeats a name or an id',
    naru: 'Deletes the topic, and repeats its result',
    kafka: 'One INVALID_REQUEST',
    mismatches: [
      code('DeleteTopics', '\\w+', 'INVALID_REQUEST'),
      /^DeleteTopics.*: (\S+ instead of absent|absent instead of \{INVALID_REQUEST\})$/,
    ],
    sent: /"topicNames":\[[^\]]*("[^",]*"),[^\]]*\1|(\{"name":[^}]*\}).*\2/,
    received: /INVALID_REQUEST/,
  },
  {
    subject: 'DeleteTopics by name, by a user who has Delete but is denied Describe',
    naru: 'Deletes the topic',
    kafka: 'TOPIC_AUTHORIZATION_FAILED',
    mismatches: [code('DeleteTopics', 'NONE|UNKNOWN_TOPIC_OR_PARTITION', 'TOPIC_AUTHORIZATION_FAILED')],
    after: /"resourceType":2,[^}]*"operation":8,"permissionType":2/,
  },
  {
    subject: 'AlterConfigs with a null value or a repeated setting',
    naru: 'Resets the setting, or uses its last value',
    kafka: 'INVALID_REQUEST',
    mismatches: [code('AlterConfigs', '\\w+', 'INVALID_REQUEST')],
    sent: /"value":null|("name":"[^"]+")[^\]]*\1/,
  },
  {
    subject: 'Appending to or subtracting from a list of client metrics',
    naru: 'Changes the list',
    kafka: 'INVALID_CONFIG',
    mismatches: [code(`${alterations}.16`, 'NONE|INVALID_REQUEST', 'INVALID_CONFIG')],
    sent: /"(metrics|match)","value":"[^"]*","configOperation":[23]/,
  },
  {
    subject: 'Appending an empty value to a list',
    naru: 'Leaves the list as it is',
    kafka: 'Appends an empty item, which is usually invalid',
    mismatches: [code(alterations, 'NONE', 'INVALID_CONFIG|INVALID_REQUEST')],
    sent: /"value":"","configOperation":2/,
  },
  {
    subject: 'AlterClientQuotas names an entity twice',
    naru: 'Applies the changes in order, each with its own result',
    kafka: 'One INVALID_REQUEST',
    mismatches: [
      code('AlterClientQuotas', 'NONE', 'INVALID_REQUEST'),
      /^AlterClientQuotas.*\+\]: \S+ instead of absent/,
    ],
    sent: /("entity":\[[^\]]*\]).*\1/,
  },
  {
    subject: 'DescribeClientQuotas has a name in a filter for the default or for any name',
    naru: 'Ignores the name',
    kafka: 'INVALID_REQUEST',
    mismatches: [code('DescribeClientQuotas', 'NONE', 'INVALID_REQUEST')],
    sent: /"matchType":[12],"match":"/,
  },
  {
    subject: 'AlterUserScramCredentials names a user twice',
    naru: 'DUPLICATE_RESOURCE only for the same mechanism',
    kafka: 'DUPLICATE_RESOURCE, unless the first change is invalid',
    mismatches: [
      code('AlterUserScramCredentials', '\\w+', 'DUPLICATE_RESOURCE'),
      code('AlterUserScramCredentials', 'DUPLICATE_RESOURCE', '(?!NONE)\\w+'),
    ],
    sent: /("name":"\w*").*\1/,
  },
  {
    subject: 'OffsetFetch with a member id but no epoch',
    naru: 'Returns the offsets',
    kafka: 'UNKNOWN_MEMBER_ID or STALE_MEMBER_EPOCH',
    mismatches: [code('OffsetFetch', 'NONE', 'UNKNOWN_MEMBER_ID|STALE_MEMBER_EPOCH')],
    sent: /"memberEpoch":-1/,
  },
];

/** Matches earlier exchanges with an Allow on the cluster, and a Deny of the operation on a resource. */
function overruled(type: 'topic' | 'group', operation: keyof typeof aclOperations): RegExp {
  const acl = (resourceType: number, permission: string): string =>
    `(?=.*"resourceType":${resourceType},[^}]*${permission})`;
  const deny = `"operation":(${aclOperations.all}|${aclOperations[operation]}),"permissionType":2`;
  return new RegExp(`^${acl(aclTypes.cluster, '"permissionType":3')}${acl(aclTypes[type], deny)}`);
}

const clusterPermissions: readonly Difference[] = [
  {
    subject: 'An ACL or a quota that [can never match](../security/authorization.md#rules-that-can-never-match)',
    naru: 'INVALID_REQUEST',
    kafka: 'Stores it',
    mismatches: [code('CreateAcls', 'INVALID_REQUEST', 'NONE')],
    sent: /User:pasted/,
  },
  {
    subject: 'DeleteTopics with Delete on the cluster, if an ACL denies Delete on the topic',
    naru: 'TOPIC_AUTHORIZATION_FAILED',
    kafka: 'Deletes the topic',
    mismatches: [
      code('DeleteTopics', 'TOPIC_AUTHORIZATION_FAILED', 'NONE|UNKNOWN_TOPIC_OR_PARTITION'),
      /^DeleteTopics.*: (\{TOPIC_AUTHORIZATION_FAILED\} instead of absent|absent instead of \{NONE\})$/,
    ],
    sent: /^(alice|bob)/,
    after: overruled('topic', 'delete'),
  },
  {
    subject: 'DeleteTopics with `allow.everyone.if.no.acl.found=true`, if the topic has ACLs and the cluster has none',
    naru: 'Requires Delete on the topic',
    kafka: 'Deletes the topic',
  },
  {
    subject: 'CreateTopics or automatic creation with Create on the cluster, if an ACL denies Create on the topic',
    naru: 'TOPIC_AUTHORIZATION_FAILED, unless `allow.cluster.create.if.topic.denied=true`',
    kafka: 'Creates the topic',
    mismatches: [code('CreateTopics', 'TOPIC_AUTHORIZATION_FAILED', '\\w+')],
    sent: /^(alice|bob)/,
    after: overruled('topic', 'create'),
  },
  {
    subject: 'ListGroups with Describe on the cluster, if an ACL denies Describe on a group',
    naru: 'Omits the group',
    kafka: 'Lists it',
    mismatches: [/^ListGroups.groups.*: absent instead of/],
    sent: /^(alice|bob)/,
    after: overruled('group', 'describe'),
  },
  {
    subject: 'OffsetForLeaderEpoch with ClusterAction, if an ACL denies Describe on the topic',
    naru: 'TOPIC_AUTHORIZATION_FAILED',
    kafka: 'Returns the offset',
  },
];

const hiddenNames: readonly Difference[] = [
  {
    subject: 'CreateTopics for an existing topic',
    naru: 'TOPIC_AUTHORIZATION_FAILED',
    kafka: 'TOPIC_ALREADY_EXISTS',
    mismatches: [code('CreateTopics', 'TOPIC_AUTHORIZATION_FAILED', 'TOPIC_ALREADY_EXISTS')],
  },
  {
    subject: 'DeleteTopics by id',
    naru: 'Omits the name',
    kafka: 'Names the deleted topic',
    mismatches: [
      /^DeleteTopics.topics\[id \d.*\]: \{NONE\} instead of absent/,
      /^DeleteTopics.*: absent instead of \{NONE\}/,
    ],
    sent: /^(alice|bob) v6.*"name":null/,
    diverges: false,
  },
  {
    subject: 'The description of a member that subscribes to a topic without being assigned to it',
    naru: 'Omits the topic',
    kafka: 'Names it',
    mismatches: [/^ConsumerGroupDescribe.*subscribedTopicNames:/],
    sent: /^(alice|bob)/,
  },
];

const settings: readonly Difference[] = [
  {
    subject: 'The list of settings',
    naru: "Also has Naru's own settings, and the internal broker settings of Kafka",
    kafka: 'Has its documented settings',
    mismatches: [/^(CreateTopics|DescribeConfigs).*configs\[[^\]+]*\]: .* instead of absent$/],
    sent: /"numPartitions"|"configurationKeys":null/,
  },
  {
    subject: 'A topic inherits a time that the file specifies in hours or minutes, and that is not the default',
    naru: 'STATIC_BROKER_CONFIG, with that setting as a synonym',
    kafka: 'DEFAULT_CONFIG, without synonyms',
    mismatches: [
      /\[segment.ms\].configSource: 4 instead of 5/,
      /\[segment.ms\].synonyms: (.*?),?\{log.roll.hours,100,4\},\{log.roll.hours,168,5\} instead of (\1|'')$/,
    ],
  },
  {
    subject: 'The value of an override',
    naru: 'As it was written, except that a number such as `6.048e+08` is described by its value',
    kafka: 'In a canonical form, such as `false` for `FALSE`',
    mismatches: [
      /\.value: ( (\d+) {2}instead of \2|FALSE instead of false|1 instead of 1\.0)$/,
      /\.synonyms: (\{[\w.]+),(?: \d+ |FALSE|1),(1\}.*) instead of \1,(?:\d+|false|1\.0),\2$/,
    ],
  },
  {
    subject: 'The defaults of some limits, of security settings and of `transaction.state.log.num.partitions`',
    naru: 'See [Broker settings](broker-settings.md)',
    kafka: 'Has other defaults, such as no limit for `max.connections`',
    mismatches: [
      ofBroker('max.connections(.per.ip)? queued.max.request.bytes sasl.server.max.receive.size', 'value|synonyms'),
      ofBroker('ssl.cipher.suites ssl.(key|trust)store.type security.inter.broker.protocol', 'value|synonyms'),
      ofBroker('replica.selector.class', 'value|synonyms'),
      ofBroker('broker.id sasl.enabled.mechanisms transaction.state.log.num.partitions', 'synonyms'),
      /\[streams.assignor.name\].synonyms:/,
    ],
  },
  {
    subject: 'The defaults of `share.auto.offset.reset` and `share.isolation.level`',
    naru: '`earliest` and `read_committed`',
    kafka: '`latest` and `read_uncommitted`',
    mismatches: [
      /\[share\.(auto\.offset\.reset|isolation\.level)\]\.(value|synonyms):.*(earliest|read_committed).* instead of .*(latest|read_uncommitted)/,
    ],
  },
  {
    subject: 'The default of `errors.deadletterqueue.copy.record.enable`',
    naru: '`true`',
    kafka: '`false`',
    mismatches: [/\[errors\.deadletterqueue\.copy\.record\.enable\]\.(value|synonyms):.*true.* instead of .*false/],
  },
  {
    subject: '`listeners`, `listener.security.protocol.map` and `sasl.enabled.mechanisms`',
    naru: 'Read-only',
    kafka: 'Dynamic',
    mismatches: [ofBroker('listeners listener.security.protocol.map sasl.enabled.mechanisms', 'readOnly')],
  },
  {
    subject: '`super.users`',
    naru: 'Shown',
    kafka: 'Hidden, like all settings of plug-ins',
    mismatches: [ofBroker('super.users', 'value|synonyms|configType|isSensitive')],
  },
  {
    subject: 'A dynamic broker setting of a plug-in',
    naru: 'Is not read-only',
    kafka: 'Is described as read-only',
    mismatches: [ofBroker('no.such.setting', 'readOnly')],
  },
];

const groups: readonly Difference[] = [
  {
    subject: 'A share consumer with `read_committed` passes the marker of an aborted transaction',
    naru: 'The broker completes the offset of the marker, so the acknowledgement callback does not receive it',
    kafka: 'The callback receives the offset',
  },
  {
    subject: 'Concurrent deletions of a group',
    naru: 'Can all succeed',
    kafka: 'One succeeds',
    mismatches: [code('DeleteGroups', 'NONE', 'GROUP_ID_NOT_FOUND')],
    sent: /^\w+ v\d+ concurrently/,
    diverges: false,
  },
  {
    subject: 'A member joins with an empty subscription',
    naru: 'Starts a new group epoch',
    kafka: 'Keeps the epoch',
    mismatches: [/^ConsumerGroupHeartbeat.memberEpoch:/],
    sent: /"memberEpoch":0,.*"subscribedTopicNames":\[\]/,
    diverges: true,
  },
  {
    subject: 'A group that has never had a member and has no offsets, for example after a rejected join',
    naru: 'Does not exist',
    kafka: 'Is empty until the next cleanup',
    mismatches: [
      code('DescribeGroups|DeleteGroups|OffsetDelete', 'GROUP_ID_NOT_FOUND', 'NONE'),
      code('OffsetCommit', 'GROUP_ID_NOT_FOUND|ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'),
      /^DescribeGroups.*groupState: Dead instead of Empty/,
      /^ListGroups.*: absent instead of \{\w+,'',/,
    ],
    after: /INCONSISTENT_GROUP_PROTOCOL|MEMBER_ID_REQUIRED|OFFSET_METADATA_TOO_LARGE|"(OffsetDelete|DeleteTopics)"/,
    diverges: false,
  },
  {
    subject: 'DescribeGroups during a rebalance',
    naru: 'Has no assignments',
    kafka: 'Has those of the previous generation',
    mismatches: [/^DescribeGroups.*memberAssignment: '' instead/],
    received: /Rebalance"/,
  },
  {
    subject: "A commit in a group with the consumer protocol has another member's instance id",
    naru: 'FENCED_INSTANCE_ID',
    kafka: 'Checks only the member id',
    mismatches: [code('OffsetCommit', 'FENCED_INSTANCE_ID', 'UNKNOWN_MEMBER_ID')],
    sent: /"groupId":"consumer"/,
  },
  {
    subject: 'StreamsGroupDescribe names a group twice',
    naru: 'INVALID_REQUEST for the repetition',
    kafka: 'Describes it twice',
    mismatches: [code('StreamsGroupDescribe', 'INVALID_REQUEST', 'NONE|GROUP_ID_NOT_FOUND|INVALID_GROUP_ID')],
    sent: /("\w*"),.*\1/,
  },
  {
    subject: 'The response to StreamsGroupHeartbeat',
    naru: 'Has no settings for warm-up tasks, and lists the endpoints at once',
    kafka: 'Has these settings, and lists the endpoints when they change',
    mismatches: [
      /^StreamsGroupHeartbeat.(acceptableRecoveryLag: -1|taskOffsetIntervalMs: 0|partitionsByUserEndpoint: \[\]) /,
    ],
  },
];

const replicas: readonly Difference[] = [
  {
    subject: 'The replicas that a reassignment will remove',
    naru: 'Keep their order',
    kafka: 'Are sorted by id',
    mismatches: [/ in order: (\d),(\d),(\d) instead of \1,\3,\2$/],
    received: /"replicaNodes":\[(\d),\d,\d\][^}]*"offlineReplicas":\[\1\]/,
    diverges: true,
  },
  {
    subject: 'A reassignment leaves fewer replicas than `min.insync.replicas`',
    naru: 'The removed replicas cannot become leaders',
    kafka: 'Lists them as eligible leader replicas',
  },
  {
    subject: 'DescribeTopicPartitions for a partition without a leader',
    naru: 'LEADER_NOT_AVAILABLE with all fields, as in Metadata',
    kafka: 'No error',
    mismatches: [code('DescribeTopicPartitions', 'LEADER_NOT_AVAILABLE', 'NONE')],
    received: /"leaderId":-1/,
  },
  {
    subject: 'Produce to a partition without a leader',
    naru: 'Omits the current leader',
    kafka: 'Names the leader -1 with its epoch',
    mismatches: [/^Produce.*currentLeader: null instead of \{-1,\d+\}$/],
  },
  {
    subject: 'DescribeCluster lists a fenced broker that has never run Naru 0.6.0 or later',
    naru: 'Its host is empty, and its port is -1',
    kafka: 'Has the address of every fenced broker',
  },
  {
    subject: 'The response to a repeated batch of an idempotent producer, in a topic with `CreateTime`',
    naru: 'Has no log append time, like the first response',
    kafka: 'Has the timestamp of the batch as its log append time',
    mismatches: [/^Produce.*logAppendTimeMs: -1 instead of set$/],
  },
];

const others: readonly Difference[] = [
  {
    subject: 'The size of a partition whose records were all deleted',
    naru: 'Falls to 0 without waiting for the retention check',
    kafka: 'Falls at the next retention check',
    mismatches: [/^DescribeLogDirs.*partitionSize: 0 instead/],
    after: /"lowWatermark":3/,
  },
  {
    subject: 'The first leader epoch of a topic that was deleted and created again',
    naru: 'Is above those of the deleted topic',
    kafka: 'Is 0',
    mismatches: [/\.leaderEpoch: [1-9]00 instead of 0$/],
    after: /"DeleteTopics"/,
  },
  {
    subject: 'AlterClientQuotas removes a quota whose name is not valid',
    naru: 'INVALID_REQUEST',
    kafka: 'Reports success',
    mismatches: [code('AlterClientQuotas', 'INVALID_REQUEST', 'NONE')],
    sent: /"(speed|connection_creation_rate)","value":[^,]*,"remove":true/,
  },
  {
    subject: 'A new topic, a change of settings, a join or a heartbeat has several mistakes',
    naru: 'Reports one of them',
    kafka: 'May report another',
    mismatches: [
      code('CreateTopics', 'INVALID_(CONFIG|REPLICA_ASSIGNMENT)', 'TOPIC_ALREADY_EXISTS|INVALID_TOPIC_EXCEPTION'),
      code('CreateTopics', 'INVALID_REPLICA_ASSIGNMENT', 'INVALID_CONFIG|INVALID_REQUEST'),
      code('CreateTopics', 'INVALID_PARTITIONS', 'INVALID_REPLICATION_FACTOR'),
      code(alterations, 'UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_CONFIG'),
      code(`${alterations}.4,(9|one)`, 'INVALID_CONFIG', 'INVALID_REQUEST'),
      code('ConsumerGroupHeartbeat', 'INVALID_REGULAR_EXPRESSION', 'FENCED_MEMBER_EPOCH|UNKNOWN_MEMBER_ID'),
      code('JoinGroup', 'INCONSISTENT_GROUP_PROTOCOL', 'UNKNOWN_MEMBER_ID'),
    ],
  },
  {
    subject:
      'Entries without a result in ElectLeaders, and in a denied ListPartitionReassignments or DescribeUserScramCredentials',
    naru: 'Are omitted',
    kafka: 'Are included',
    mismatches: [
      /^ElectLeaders.*: absent instead of \{[^,]*,\[\]\}$/,
      /^ListPartitionReassignments.*: absent instead of \{[^,]*,\[(\{-?\d,\[\],\[\],\[\]\},?)*\]\}$/,
      /^DescribeUserScramCredentials.*: absent instead of \{CLUSTER_AUTHORIZATION_FAILED\}$/,
    ],
  },
  {
    subject: 'A denied DescribeUserScramCredentials for all users',
    naru: 'CLUSTER_AUTHORIZATION_FAILED',
    kafka: 'Does not respond',
    mismatches: [code('DescribeUserScramCredentials', 'CLUSTER_AUTHORIZATION_FAILED', 'closed')],
  },
];

/** All intended differences, by the heading under which the manual lists them. */
export const sections = {
  'Differences in behaviour': behaviour,
  'Requests that only Naru accepts': accepted,
  'Permissions on the cluster': clusterPermissions,
  'Topics that the user may not describe': hiddenNames,
  'Descriptions of settings': settings,
  Groups: groups,
  'Brokers and replicas': replicas,
  'Produced batches': batchDifferences,
  'Other responses': others,
} as const;

export const differences: readonly Difference[] = Object.values(sections).flat();

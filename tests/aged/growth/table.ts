// What each API of both protocols leaves in the memory of a broker. `tests/growth.test.ts` checks that none is missing.
import * as groups from './groups.ts';
import * as metadata from './metadata.ts';
import * as sessions from './sessions.ts';
import type { Growth } from './stage.ts';
import * as writes from './writes.ts';

/** New items, larger items and many small increases. Each has its generators, or the reason why it needs none. */
type Shapes = Readonly<Record<'items' | 'larger' | 'steps', readonly Growth[] | string>>;

const fixed = 'An item has a fixed size.';
const unchanging = 'An item does not change.';
const covered = 'The generator of another shape covers it.';
const [consumers, streams] = [groups.members('consumer'), groups.members('streams')];

/** A key has the names of the APIs that create the same state. Most names exist in both protocols. */
export const keeping: Readonly<Record<string, Shapes>> = {
  Produce: { items: [writes.producers, writes.verifications], larger: [writes.quotaAccounts], steps: fixed },
  Fetch: { items: [sessions.fetchStreams], larger: covered, steps: [sessions.fetchSessions] },
  InitProducerId: { items: [writes.transactionalIds(500)], larger: [writes.transactionalIds(30_000)], steps: fixed },
  'AddPartitionsToTxn EndTxn EndTransaction': {
    items: [writes.emptyTransactions],
    larger: covered,
    steps: [writes.openTransactions],
  },
  'AddOffsetsToTxn TxnOffsetCommit CommitTransactionOffsets': {
    items: [writes.pendingOffsets(0)],
    larger: [writes.pendingOffsets(4_000)],
    steps: 'Each request is charged in full.',
  },
  'WriteTxnMarkers WriteMarkers': { items: [writes.markers], larger: fixed, steps: fixed },
  AlterSchedules: { items: [writes.scheduledRecords], larger: covered, steps: [writes.scheduleRules] },
  OffsetCommit: { items: [groups.newOffsets], larger: [groups.largeOffsets], steps: [groups.growingOffsets] },
  'JoinGroup SyncGroup': {
    items: [groups.classicGroups, groups.memberIds],
    larger: [groups.classicAssignments],
    steps: [groups.growingProtocols],
  },
  Heartbeat: { items: covered, larger: covered, steps: [groups.reports] },
  ConsumerGroupHeartbeat: { ...consumers, larger: [...consumers.larger, groups.laterAssignments('consumer')] },
  StreamsGroupHeartbeat: {
    ...streams,
    larger: [...streams.larger, groups.laterAssignments('streams'), groups.taskOffsets],
  },
  ShareGroupHeartbeat: groups.members('share'),
  'ShareFetch ShareAcknowledge': {
    items: [sessions.jobQueues, sessions.workers],
    larger: [sessions.unfinishedJobs, sessions.waitingJobs],
    steps: [sessions.shareSessions],
  },
  AlterShareGroupOffsets: { items: covered, larger: fixed, steps: [sessions.shareOffsets] },
  'ListDeadJobs RetryDeadJobs': { items: [sessions.deadJobLists], larger: fixed, steps: fixed },
  CreateTopics: { items: [metadata.topics], larger: [metadata.configuredTopics], steps: unchanging },
  Metadata: { items: covered, larger: [metadata.automaticTopics], steps: unchanging },
  CreatePartitions: { items: covered, larger: fixed, steps: [metadata.partitions] },
  CreateAcls: { items: [metadata.newAcls], larger: [metadata.largeAcls], steps: [metadata.growingAcls] },
  AlterUserScramCredentials: { items: [metadata.users], larger: covered, steps: 'A user has two mechanisms.' },
  AlterClientQuotas: { items: [metadata.quotas], larger: covered, steps: 'An entity has five quotas.' },
  'AlterConfigs IncrementalAlterConfigs': {
    items: [metadata.groupSettings],
    larger: [metadata.metricSettings],
    steps: [metadata.topicSettings],
  },
  AlterPartitionReassignments: {
    items: 'It needs several brokers. See simulation/requests/memory-budget.test.ts.',
    larger: fixed,
    steps: fixed,
  },
};

export const growths: readonly Growth[] = Object.values(keeping)
  .flatMap((shapes) => Object.values(shapes))
  .flatMap((shape) => (typeof shape === 'string' ? [] : shape));

/** The second generator continues on the broker that the first has filled, which costs far less than a new broker. */
export const followers: ReadonlyMap<Growth, Growth> = new Map([[metadata.topics, writes.producers]]);

/** The other APIs of clients, by the reason why they keep nothing. `nothing.slow.test.ts` measures them. */
export const keepingNothing: Readonly<Record<string, string>> = {
  'It only reads': `ApiVersions ConsumerGroupDescribe DescribeAcls DescribeBackup DescribeClientQuotas DescribeCluster
    DescribeConditions DescribeConfigs DescribeGroups DescribeLogDirs DescribePermissions DescribeProducers
    DescribeQuorum DescribeRebalance DescribeSchedules DescribeShareGroupOffsets DescribeTopicPartitions
    DescribeTransactions DescribeUserScramCredentials FindCoordinator ListBlockedKeys ListConfigResources
    ListGroupLosses ListGroups ListOffsets ListPartitionReassignments ListSchedules ListTransactions OffsetFetch
    OffsetForLeaderEpoch ReadReplica ShareGroupDescribe StreamsGroupDescribe Verify`,
  'It removes state': `ClearGroupLosses ClearScheduleLosses DeleteAcls DeleteGroups DeleteRecords
    DeleteShareGroupOffsets DeleteTopics LeaveGroup OffsetDelete UnregisterBroker`,
  'It changes one bounded record of the cluster, of a partition or of its connection': `AlterRebalance
    AlterReplicaLogDirs Authenticate DisableBackup ElectLeaders EnableBackup GiveUpBackupPoint HoldBackupPoint
    MoveBackup RequestBackupPoint ResumeBackup SaslAuthenticate SaslHandshake`,
  'It is always rejected': `AddRaftVoter CreateDelegationToken DeleteShareGroupState DescribeDelegationToken
    ExpireDelegationToken InitializeShareGroupState ReadShareGroupState ReadShareGroupStateSummary RemoveRaftVoter
    RenewDelegationToken StreamsGroupTopologyDescriptionUpdate UnregisterController UpdateFeatures
    WriteShareGroupState`,
};

/** The methods that only nodes call, by service. What they store was admitted with the request of a client. */
export const ofNodes: Readonly<Record<string, string>> = {
  Activity: 'ReadHistory SampleActivity',
  Consoles: 'FindIds ListChanges RelayHttp',
  Controller: `AlterClientQuotas AlterConfigs AlterPartitionReassignments AlterUserScramCredentials ControlledShutdown
    CreatePartitions CreateTopics DeleteTopics ElectLeaders`,
  Coordinator: 'ChangeMembership ForceElection Session Status TransferLeadership',
  Peer: `AppendDeadLetters AwaitMetadata CountDeleted DeliverScheduled DescribeCleanup DescribeExpired DescribeRange
    DescribeRanges DescribeSharePartitions HoldCut JoinRound JoinTransaction ListJobHolds LoadShareState LoadShareStates
    ProbeBackup ReadRange Relay ReleaseCut RepairObject ReportMemory SavePartition WriteShareState
    WriteTransactionMarkers`,
  Quorum: 'Messages Relay',
  Replication: 'Fetch Probe',
};

export function namesIn(lists: readonly string[]): string[] {
  return lists.flatMap((list) => list.split(/\s+/));
}

import { defineApi } from '../api.ts';
import { array, bool, int8, int16, int32, int64, optionalStruct, string, struct, structs, uint16 } from '../schema.ts';
import { noAuthorizedOperations } from './metadata.ts';

/** The status codes that a heartbeat response reports for a streams group, in addition to errors. */
export const streamsStatusCodes = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const;

const optional = { nullable: '0+', default: null } as const;

const keyValue = { key: string(), value: string() } as const;
const endpoint = { host: string(), port: uint16() } as const;
const taskIds = { subtopologyId: string(), partitions: array(int32()) } as const;
const taskOffset = { subtopologyId: string(), partition: int32(), offset: int64() } as const;
const tasks = { activeTasks: structs(taskIds), standbyTasks: structs(taskIds), warmupTasks: structs(taskIds) } as const;
/** These three fields are either all null or all set. */
const changedTasks = {
  activeTasks: structs(taskIds, optional),
  standbyTasks: structs(taskIds, optional),
  warmupTasks: structs(taskIds, optional),
} as const;
const topicPartitions = structs({ topic: string(), partitions: array(int32()) });
const internalTopics = structs({
  name: string(),
  /** If 0, the coordinator derives the number of partitions. */
  partitions: int32(),
  /** 0 selects the broker default. */
  replicationFactor: int16(),
  topicConfigs: structs(keyValue),
});
const topology = {
  epoch: int32(),
  subtopologies: structs({
    subtopologyId: string(),
    sourceTopics: array(string()),
    sourceTopicRegex: array(string()),
    stateChangelogTopics: internalTopics,
    repartitionSinkTopics: array(string()),
    repartitionSourceTopics: internalTopics,
    /** Indexes into the lists above. */
    copartitionGroups: structs({
      sourceTopics: array(int16()),
      sourceTopicRegex: array(int16()),
      repartitionSourceTopics: array(int16()),
    }),
  }),
} as const;

/** The structs that these messages share with the stored records of streams groups. */
export const streamsFields = { keyValue, endpoint, taskIds, tasks, topology } as const;

/** KIP-1071. A null field is unchanged since the last heartbeat. */
export const streamsGroupHeartbeat = defineApi({
  key: 88,
  name: 'StreamsGroupHeartbeat',
  versions: '0-1',
  flexible: '0+',
  request: {
    groupId: string(),
    memberId: string(),
    /** 0 joins the group, -1 leaves it. */
    memberEpoch: int32(),
    endpointInformationEpoch: int32({ default: 0 }),
    instanceId: string(optional),
    rackId: string(optional),
    rebalanceTimeoutMs: int32({ default: -1 }),
    /** Sent only when the member joins. */
    topology: optionalStruct(topology, optional),
    ...changedTasks,
    processId: string(optional),
    userEndpoint: optionalStruct(endpoint, optional),
    clientTags: structs(keyValue, optional),
    taskOffsets: structs(taskOffset, optional),
    taskEndOffsets: structs(taskOffset, optional),
    shutdownApplication: bool({ default: false }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string(optional),
    memberId: string(),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    legacyRecoveryLag: int32({ versions: '0', default: 0 }),
    taskOffsetIntervalMs: int32({ default: 0 }),
    /** -1 if the broker does not have this setting. */
    acceptableRecoveryLag: int64({ versions: '1+', default: -1 }),
    status: structs({ statusCode: int8(), statusDetail: string() }, { nullable: '0+' }),
    ...changedTasks,
    topologyDescriptionRequired: bool({ versions: '1+', default: false }),
    endpointInformationEpoch: int32({ default: 0 }),
    partitionsByUserEndpoint: structs(
      { userEndpoint: struct(endpoint), activePartitions: topicPartitions, standbyPartitions: topicPartitions },
      optional,
    ),
  },
});

const describedSubtopology = {
  subtopologyId: string(),
  sourceTopics: array(string()),
  repartitionSinkTopics: array(string()),
  stateChangelogTopics: internalTopics,
  repartitionSourceTopics: internalTopics,
} as const;

const topologyNode = {
  name: string(),
  nodeType: int8(),
  sourceTopics: array(string()),
  sinkTopic: string(optional),
  stores: array(string()),
  successors: array(string()),
} as const;
const topologyDescription = {
  subtopologies: structs({ subtopologyId: string(), nodes: structs(topologyNode) }),
  globalStores: structs({ source: struct(topologyNode), processor: struct(topologyNode) }),
} as const;

/** KIP-1331. A member sends this request only if a heartbeat response requires it. */
export const streamsGroupTopologyDescriptionUpdate = defineApi({
  key: 93,
  name: 'StreamsGroupTopologyDescriptionUpdate',
  versions: '0',
  flexible: '0+',
  request: {
    groupId: string(),
    memberId: string(),
    topologyEpoch: int32(),
    topologyDescription: struct(topologyDescription),
  },
  response: { throttleTimeMs: int32({ default: 0 }), errorCode: int16(), errorMessage: string(optional) },
});

export const streamsGroupDescribe = defineApi({
  key: 89,
  name: 'StreamsGroupDescribe',
  versions: '0-1',
  flexible: '0+',
  request: {
    groupIds: array(string()),
    includeAuthorizedOperations: bool(),
    includeTopologyDescription: bool({ versions: '1+', default: false }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    groups: structs({
      errorCode: int16(),
      errorMessage: string(optional),
      groupId: string(),
      groupState: string(),
      groupEpoch: int32(),
      assignmentEpoch: int32(),
      topology: optionalStruct({ epoch: int32(), subtopologies: structs(describedSubtopology, optional) }, optional),
      members: structs({
        memberId: string(),
        memberEpoch: int32(),
        instanceId: string(optional),
        rackId: string(optional),
        clientId: string(),
        clientHost: string(),
        topologyEpoch: int32(),
        processId: string(),
        userEndpoint: optionalStruct(endpoint, optional),
        clientTags: structs(keyValue),
        taskOffsets: structs(taskOffset),
        taskEndOffsets: structs(taskOffset),
        assignment: struct(tasks),
        targetAssignment: struct(tasks),
        isClassic: bool(),
      }),
      authorizedOperations: int32({ default: noAuthorizedOperations }),
      topologyDescription: optionalStruct(topologyDescription, { versions: '1+', nullable: '1+', default: null }),
      /** 0: not requested, 1: not stored, 2: error, 3: available. */
      topologyDescriptionStatus: int8({ versions: '1+', default: 0 }),
      assignorName: string({ versions: '1+', nullable: '1+', default: null }),
    }),
  },
});

// The APIs of share groups (KIP-932).

import { defineApi } from '../api.ts';
import {
  array,
  bool,
  type Fields,
  int8,
  int16,
  int32,
  int64,
  optionalStruct,
  records,
  string,
  struct,
  structs,
  uuid,
  zeroUuid,
} from '../schema.ts';
import type { Versions } from '../versions.ts';
import { noAuthorizedOperations } from './metadata.ts';

const optional = { nullable: '0+', default: null } as const;
const zero = int32({ default: 0 });
const none = { default: [] } as const;
const unknown = int32({ default: -1 });
const topicIdOrZero = uuid({ default: zeroUuid });
const error = { errorCode: int16(), errorMessage: string(optional) };
const outcome = { throttleTimeMs: zero, ...error };

export const shareGroupHeartbeat = defineApi({
  key: 76,
  name: 'ShareGroupHeartbeat',
  versions: '1',
  flexible: '0+',
  request: {
    groupId: string(),
    memberId: string(),
    memberEpoch: int32(),
    rackId: string(optional),
    subscribedTopicNames: array(string(), optional),
  },
  response: {
    ...outcome,
    memberId: string(optional),
    memberEpoch: zero,
    heartbeatIntervalMs: zero,
    /** Null if the assignment is unchanged. */
    assignment: optionalStruct({ topicPartitions: structs({ topicId: uuid(), partitions: array(int32()) }) }, optional),
  },
});

const member = {
  memberId: string(),
  rackId: string(optional),
  memberEpoch: int32(),
  clientId: string(),
  clientHost: string(),
  subscribedTopicNames: array(string()),
  assignment: struct({
    topicPartitions: structs({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
  }),
};

export const shareGroupDescribe = defineApi({
  key: 77,
  name: 'ShareGroupDescribe',
  versions: '1',
  flexible: '0+',
  request: { groupIds: array(string()), includeAuthorizedOperations: bool({ default: false }) },
  response: {
    throttleTimeMs: zero,
    groups: structs({
      ...error,
      groupId: string(),
      groupState: string({ default: '' }),
      groupEpoch: zero,
      assignmentEpoch: zero,
      assignorName: string({ default: '' }),
      members: structs(member, none),
      authorizedOperations: int32({ default: noAuthorizedOperations }),
    }),
  },
});

const session = { groupId: string(optional), memberId: string(optional), shareSessionEpoch: zero };
const isRenewAck = bool({ versions: '2+', default: false });
const acknowledgements = structs({
  topicId: uuid(),
  partitions: structs({
    partitionIndex: int32(),
    /** A batch has one type for all offsets or one for each: 0 gap, 1 accept, 2 release, 3 reject, 4 renew. */
    batches: structs({
      firstOffset: int64(),
      lastOffset: int64(),
      acknowledgeTypes: array(int8()),
      /** Naru's own tag, which Kafka ignores: the member has written dead letters for the records that it rejects. */
      hasLetters: bool({ tag: 10_000, default: false }),
    }),
  }),
});

const partitionResult = { partitionIndex: int32(), ...error };
const currentLeader = struct({ leaderId: unknown, leaderEpoch: unknown });
const nodeEndpoints = structs({ nodeId: int32(), host: string(), port: int32(), rack: string(optional) }, none);
const fetchedPartitions = structs({
  ...partitionResult,
  acknowledgeErrorCode: int16({ default: 0 }),
  acknowledgeErrorMessage: string(optional),
  currentLeader,
  records: records(),
  acquiredRecords: structs({ firstOffset: int64(), lastOffset: int64(), deliveryCount: int16() }, none),
});

export const shareFetch = defineApi({
  key: 78,
  name: 'ShareFetch',
  versions: '1-2',
  flexible: '0+',
  request: {
    ...session,
    maxWaitMs: zero,
    minBytes: zero,
    maxBytes: int32({ default: 0x7fffffff }),
    maxRecords: zero,
    batchSize: zero,
    /** With 0, whole batches may exceed `maxRecords`. With 1, the limit is strict (KIP-1206). */
    shareAcquireMode: int8({ versions: '2+', default: 0 }),
    isRenewAck,
    topics: acknowledgements,
    forgottenTopics: structs({ topicId: uuid(), partitions: array(int32()) }, { default: [] }),
    /** Naru's own tag, which Kafka ignores: the member wants uncommitted records, unless its group decides. */
    readUncommitted: bool({ tag: 10_000, default: false }),
  },
  response: {
    ...outcome,
    acquisitionLockTimeoutMs: zero,
    responses: structs({ topicId: uuid(), partitions: fetchedPartitions }, none),
    nodeEndpoints,
  },
});

export const shareAcknowledge = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  versions: '1-2',
  flexible: '0+',
  request: { ...session, isRenewAck, topics: acknowledgements },
  response: {
    ...outcome,
    acquisitionLockTimeoutMs: int32({ versions: '2+', default: 0 }),
    responses: structs({ topicId: uuid(), partitions: structs({ ...partitionResult, currentLeader }) }, none),
    nodeEndpoints,
  },
});

const describedOffsets = structs({
  partitionIndex: int32(),
  startOffset: int64({ default: -1 }),
  leaderEpoch: unknown,
  lag: int64({ versions: '1+', default: -1 }),
  ...error,
});

export const describeShareGroupOffsets = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  versions: '0-1',
  flexible: '0+',
  request: {
    groups: structs({ groupId: string(), topics: structs({ name: string(), partitions: array(int32()) }, optional) }),
  },
  response: {
    throttleTimeMs: zero,
    groups: structs({
      groupId: string(),
      topics: structs({ name: string(), topicId: topicIdOrZero, partitions: describedOffsets }, none),
      ...error,
    }),
  },
});

export const alterShareGroupOffsets = defineApi({
  key: 91,
  name: 'AlterShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  request: {
    groupId: string(),
    topics: structs({ name: string(), partitions: structs({ partitionIndex: int32(), startOffset: int64() }) }),
  },
  response: {
    ...outcome,
    responses: structs({ name: string(), topicId: topicIdOrZero, partitions: structs(partitionResult) }, none),
  },
});

export const deleteShareGroupOffsets = defineApi({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  request: { groupId: string(), topics: structs({ name: string() }) },
  response: { ...outcome, responses: structs({ name: string(), topicId: topicIdOrZero, ...error }, none) },
});

/** The requests of Kafka's brokers to a share coordinator differ only in the fields of their partitions. */
function stateApi(key: number, name: string, versions: Versions, request: Fields, response: Fields = {}) {
  const topics = (fields: Fields) =>
    structs({ topicId: uuid(), partitions: structs({ partition: int32(), ...fields }) });
  return defineApi({
    key,
    name,
    versions,
    flexible: '0+',
    request: { groupId: string(), topics: topics(request) },
    response: { results: topics({ ...error, ...response }) },
  });
}

const leaderEpoch = zero;
const stateEpoch = zero;
const startOffset = int64({ default: -1 });
const deliveryCompleteCount = int32({ versions: '1+', default: -1 });
const stateBatches = structs(
  { firstOffset: int64(), lastOffset: int64(), deliveryState: int8(), deliveryCount: int16() },
  { default: [] },
);

export const shareStateApis = {
  initializeShareGroupState: stateApi(83, 'InitializeShareGroupState', '0', { stateEpoch, startOffset }),
  readShareGroupState: stateApi(
    84,
    'ReadShareGroupState',
    '0',
    { leaderEpoch },
    { stateEpoch, startOffset, stateBatches },
  ),
  writeShareGroupState: stateApi(85, 'WriteShareGroupState', '0-1', {
    stateEpoch,
    leaderEpoch,
    startOffset,
    deliveryCompleteCount,
    stateBatches,
  }),
  deleteShareGroupState: stateApi(86, 'DeleteShareGroupState', '0', {}),
  readShareGroupStateSummary: stateApi(
    87,
    'ReadShareGroupStateSummary',
    '0-1',
    { leaderEpoch },
    { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount },
  ),
} as const;

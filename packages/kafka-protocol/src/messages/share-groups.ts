// The APIs of share groups (KIP-932). Brokers reject all of them, so a response declares only the fields that a
// rejection contains.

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
  string,
  structs,
  uuid,
} from '../schema.ts';
import type { Versions } from '../versions.ts';
import { noAuthorizedOperations } from './metadata.ts';

const optional = { nullable: '0+', default: null } as const;
const zero = int32({ default: 0 });
const empty = structs({}, { default: [] });
const error = { errorCode: int16(), errorMessage: string(optional) };
const rejection = { throttleTimeMs: zero, ...error };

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
    ...rejection,
    memberId: string(optional),
    memberEpoch: zero,
    heartbeatIntervalMs: zero,
    assignment: optionalStruct({ topicPartitions: empty }, optional),
  },
});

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
      members: empty,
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
    batches: structs({ firstOffset: int64(), lastOffset: int64(), acknowledgeTypes: array(int8()) }),
  }),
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
    maxBytes: zero,
    maxRecords: zero,
    batchSize: zero,
    shareAcquireMode: int8({ versions: '2+', default: 0 }),
    isRenewAck,
    topics: acknowledgements,
    forgottenTopics: structs({ topicId: uuid(), partitions: array(int32()) }, { default: [] }),
  },
  response: { ...rejection, acquisitionLockTimeoutMs: zero, responses: empty, nodeEndpoints: empty },
});

export const shareAcknowledge = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  versions: '1-2',
  flexible: '0+',
  request: { ...session, isRenewAck, topics: acknowledgements },
  response: {
    ...rejection,
    acquisitionLockTimeoutMs: int32({ versions: '2+', default: 0 }),
    responses: empty,
    nodeEndpoints: empty,
  },
});

export const describeShareGroupOffsets = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  versions: '0-1',
  flexible: '0+',
  request: {
    groups: structs({ groupId: string(), topics: structs({ name: string(), partitions: array(int32()) }, optional) }),
  },
  response: { throttleTimeMs: zero, groups: structs({ groupId: string(), topics: empty, ...error }) },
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
  response: { ...rejection, responses: empty },
});

export const deleteShareGroupOffsets = defineApi({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  request: { groupId: string(), topics: structs({ name: string() }) },
  response: { ...rejection, responses: empty },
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

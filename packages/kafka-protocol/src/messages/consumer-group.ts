import { defineApi } from '../api.ts';
import { array, bool, int8, int16, int32, optionalStruct, string, struct, structs, uuid } from '../schema.ts';
import { noAuthorizedOperations } from './metadata.ts';

const partitionsOfTopic = { topicId: uuid(), partitions: array(int32()) } as const;

/**
 * KIP-848. A null field in a request is unchanged since the previous request. Starting with version 1, the member
 * generates its own id (KIP-1082).
 */
export const consumerGroupHeartbeat = defineApi({
  key: 68,
  name: 'ConsumerGroupHeartbeat',
  versions: '0-1',
  flexible: '0+',
  request: {
    groupId: string(),
    memberId: string(),
    /** 0 joins the group, -1 leaves it, -2 leaves it temporarily (static members). */
    memberEpoch: int32(),
    instanceId: string({ nullable: '0+', default: null }),
    rackId: string({ nullable: '0+', default: null }),
    rebalanceTimeoutMs: int32({ default: -1 }),
    subscribedTopicNames: array(string(), { nullable: '0+', default: null }),
    subscribedTopicRegex: string({ versions: '1+', nullable: '1+', default: null }),
    serverAssignor: string({ nullable: '0+', default: null }),
    /** The partitions that the member owns. */
    topicPartitions: structs(partitionsOfTopic, { nullable: '0+', default: null }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullable: '0+', default: null }),
    memberId: string({ nullable: '0+', default: null }),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    /** Null if the assignment is unchanged. */
    assignment: optionalStruct({ topicPartitions: structs(partitionsOfTopic) }, { nullable: '0+' }),
  },
});

const assignment = {
  topicPartitions: structs({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
} as const;

export const consumerGroupDescribe = defineApi({
  key: 69,
  name: 'ConsumerGroupDescribe',
  versions: '0-1',
  flexible: '0+',
  request: { groupIds: array(string()), includeAuthorizedOperations: bool() },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    groups: structs({
      errorCode: int16(),
      errorMessage: string({ nullable: '0+', default: null }),
      groupId: string(),
      groupState: string(),
      groupEpoch: int32(),
      assignmentEpoch: int32(),
      assignorName: string(),
      members: structs({
        memberId: string(),
        instanceId: string({ nullable: '0+', default: null }),
        rackId: string({ nullable: '0+', default: null }),
        memberEpoch: int32(),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
        subscribedTopicRegex: string({ nullable: '0+', default: null }),
        assignment: struct(assignment),
        targetAssignment: struct(assignment),
        /** -1 unknown, 0 classic, 1 consumer. */
        memberType: int8({ versions: '1+', default: -1 }),
      }),
      authorizedOperations: int32({ default: noAuthorizedOperations }),
    }),
  },
});

import { defineApi } from '../api.ts';
import { array, bool, int16, int32, string, structs, uuid, zeroUuid } from '../schema.ts';

/** Value of `authorizedOperations` if the request did not ask for them. */
export const noAuthorizedOperations = -2147483648;

export const metadata = defineApi({
  key: 3,
  name: 'Metadata',
  versions: '0-13',
  flexible: '9+',
  request: {
    /** Null selects all topics. An empty list selects none, except in version 0, where it selects all topics. */
    topics: structs(
      { topicId: uuid({ versions: '10+', default: zeroUuid }), name: string({ nullable: '10+' }) },
      { nullable: '1+' },
    ),
    allowAutoTopicCreation: bool({ versions: '4+', default: true }),
    includeClusterAuthorizedOperations: bool({ versions: '8-10', default: false }),
    includeTopicAuthorizedOperations: bool({ versions: '8+', default: false }),
  },
  response: {
    throttleTimeMs: int32({ versions: '3+', default: 0 }),
    brokers: structs({
      nodeId: int32(),
      host: string(),
      port: int32(),
      rack: string({ versions: '1+', nullable: '1+', default: null }),
    }),
    clusterId: string({ versions: '2+', nullable: '2+', default: null }),
    controllerId: int32({ versions: '1+', default: -1 }),
    topics: structs({
      errorCode: int16(),
      name: string({ nullable: '12+' }),
      topicId: uuid({ versions: '10+', default: zeroUuid }),
      isInternal: bool({ versions: '1+', default: false }),
      partitions: structs({
        errorCode: int16(),
        partitionIndex: int32(),
        leaderId: int32(),
        leaderEpoch: int32({ versions: '7+', default: -1 }),
        replicaNodes: array(int32()),
        isrNodes: array(int32()),
        offlineReplicas: array(int32(), { versions: '5+', default: [] }),
      }),
      topicAuthorizedOperations: int32({ versions: '8+', default: noAuthorizedOperations }),
    }),
    clusterAuthorizedOperations: int32({ versions: '8-10', default: noAuthorizedOperations }),
    errorCode: int16({ versions: '13+', default: 0 }),
    /** Naru's own tag: the broker is isolated, and the response only names the other brokers. */
    isIsolated: bool({ versions: '9+', tag: 10_000, default: false }),
  },
});

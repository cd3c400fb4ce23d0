import { defineApi } from '../api.ts';
import { array, bool, int16, int32, int64, string, structs, uuid, zeroUuid } from '../schema.ts';

const ofTransaction = { transactionalId: string(), producerId: int64(), producerEpoch: int16() };

const addedTopic = { name: string(), partitions: array(int32()) };
const topicResult = { name: string(), partitions: structs({ partitionIndex: int32(), errorCode: int16() }) };

/** Registers partitions of a transaction. Versions 4 and 5 are for brokers, and contain several transactions. */
export const addPartitionsToTxn = defineApi({
  key: 24,
  name: 'AddPartitionsToTxn',
  versions: '0-5',
  flexible: '3+',
  request: {
    transactions: structs(
      { ...ofTransaction, verifyOnly: bool({ default: false }), topics: structs(addedTopic) },
      { versions: '4+', default: [] },
    ),
    transactionalId: string({ versions: '0-3', default: '' }),
    producerId: int64({ versions: '0-3', default: -1 }),
    producerEpoch: int16({ versions: '0-3', default: -1 }),
    topics: structs(addedTopic, { versions: '0-3', default: [] }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16({ versions: '4+', default: 0 }),
    transactions: structs({ transactionalId: string(), topics: structs(topicResult) }, { versions: '4+', default: [] }),
    topics: structs(topicResult, { versions: '0-3', default: [] }),
  },
});

/** Registers the partition in which a group stores its offsets. */
export const addOffsetsToTxn = defineApi({
  key: 25,
  name: 'AddOffsetsToTxn',
  versions: '0-4',
  flexible: '3+',
  request: { ...ofTransaction, groupId: string() },
  response: { throttleTimeMs: int32({ default: 0 }), errorCode: int16() },
});

/** Commits or aborts a transaction. Starting with version 5, each transaction has its own epoch (KIP-890). */
export const endTxn = defineApi({
  key: 26,
  name: 'EndTxn',
  versions: '0-5',
  flexible: '3+',
  request: { ...ofTransaction, committed: bool() },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    /** The producer id to use for the next transaction. */
    producerId: int64({ versions: '5+', default: -1 }),
    producerEpoch: int16({ versions: '5+', default: -1 }),
  },
});

const namedOrIdentified = {
  name: string({ versions: '0-5', default: '' }),
  topicId: uuid({ versions: '6+', default: zeroUuid }),
};

/** Commits offsets that take effect together with the transaction. */
export const txnOffsetCommit = defineApi({
  key: 28,
  name: 'TxnOffsetCommit',
  versions: '0-6',
  flexible: '3+',
  request: {
    transactionalId: string(),
    groupId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    generationId: int32({ versions: '3+', default: -1 }),
    memberId: string({ versions: '3+', default: '' }),
    groupInstanceId: string({ versions: '3+', nullable: '3+', default: null }),
    topics: structs({
      ...namedOrIdentified,
      partitions: structs({
        partitionIndex: int32(),
        committedOffset: int64(),
        committedLeaderEpoch: int32({ versions: '2+', default: -1 }),
        committedMetadata: string({ nullable: '0+' }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    topics: structs({
      ...namedOrIdentified,
      partitions: structs({ partitionIndex: int32(), errorCode: int16() }),
    }),
  },
});

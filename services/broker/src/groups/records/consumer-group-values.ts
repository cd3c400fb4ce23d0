import { type Decoded, schema } from '@naru/kafka-protocol';
import { valueCodec } from './value-codec.ts';

const { array, bytes, int8, int32, int64, optionalStruct, string, structs, uuid } = schema;

// Kafka's record values of server-assigned groups (KIP-848).

const partitions = structs({ topicId: uuid(), partitions: array(int32()) });
const heldPartitions = structs({
  topicId: uuid(),
  partitions: array(int32()),
  /** For each partition, the member epoch in which it was assigned (KIP-1251). */
  assignmentEpochs: array(int32(), { nullable: '0+', tag: 0, default: null }),
});

const consumerGroup = {
  epoch: int32(),
  /** Hash of the subscribed topics and their partitions at the start of the epoch (KIP-1101). */
  metadataHash: int64({ tag: 0, default: 0 }),
};
const consumerMember = {
  instanceId: string({ nullable: '0+' }),
  rackId: string({ nullable: '0+' }),
  clientId: string(),
  clientHost: string(),
  subscribedTopicNames: array(string()),
  subscribedTopicRegex: string({ nullable: '0+' }),
  rebalanceTimeoutMs: int32({ default: -1 }),
  serverAssignor: string({ nullable: '0+' }),
  /** Only for members of the classic protocol. */
  classic: optionalStruct(
    { sessionTimeoutMs: int32(), protocols: structs({ name: string(), metadata: bytes() }) },
    { nullable: '0+', tag: 0 },
  ),
};
const targetEpoch = { assignmentEpoch: int32() };
const targetAssignment = { topicPartitions: partitions };
const currentAssignment = {
  memberEpoch: int32(),
  previousMemberEpoch: int32(),
  /** 0 is stable, 1 has partitions to revoke, and 2 waits for other members to revoke partitions. */
  state: int8(),
  assignedPartitions: heldPartitions,
  partitionsPendingRevocation: heldPartitions,
};

export type TopicPartitions = Decoded<typeof targetAssignment>['topicPartitions'];
export type ConsumerGroupValue = Decoded<typeof consumerGroup>;
export type ConsumerMemberValue = Decoded<typeof consumerMember>;
export type TargetEpochValue = Decoded<typeof targetEpoch>;
export type TargetAssignmentValue = Decoded<typeof targetAssignment>;
export type CurrentAssignmentValue = Decoded<typeof currentAssignment>;

export const consumerGroupValue = valueCodec(consumerGroup);
export const targetEpochValue = valueCodec(targetEpoch);
export const targetAssignmentValue = valueCodec(targetAssignment);
export const currentAssignmentValue = valueCodec(currentAssignment);

const memberCodec = valueCodec(consumerMember);
export const consumerMemberValue: typeof memberCodec = {
  ...memberCodec,
  decode: (bytes) => {
    const value = memberCodec.decode(bytes);
    if (value.classic === null) return value;
    // Copies the bytes, because a retained slice would keep the whole batch in memory.
    const protocols = value.classic.protocols.map(({ name, metadata }) => {
      return { name, metadata: Uint8Array.from(metadata) };
    });
    return { ...value, classic: { ...value.classic, protocols } };
  },
};

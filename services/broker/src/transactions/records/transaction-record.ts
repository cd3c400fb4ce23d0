import { bytesOf, Message, ProtocolError, Reader, schema, zeroUuid } from '@naru/kafka-protocol';
import type { RecordBytes, RecordCodec } from '../../state-topics/record-codec.ts';
import type { Transaction, TransactionStatus } from '../core/transaction.ts';

/** One record of `__transaction_state`. A null value removes the transactional id. */
export interface TransactionRecord {
  readonly transactionalId: string;
  readonly value: Transaction | null;
}

const { array, int8, int16, int32, int64, string, structs, uuid } = schema;

const keyVersion = 0;
/** Version 1 is flexible, so readers skip the tagged fields that they do not know. */
const versionWritten = 1;
const none = -1;

/**
 * Kafka's TransactionLogValue. Tags from 100 upwards are Naru's. They let a new coordinator recognize a retried request
 * and a recreated topic.
 */
const value = new Message(
  {
    producerId: int64(),
    producerEpoch: int16(),
    timeoutMs: int32(),
    status: int8(),
    topics: structs(
      { name: string(), partitions: array(int32()), id: uuid({ tag: 100, default: zeroUuid, versions: '1+' }) },
      { nullable: '0+' },
    ),
    updatedMs: int64(),
    startedMs: int64(),
    previousProducerId: int64({ tag: 0, default: none, versions: '1+' }),
    nextProducerId: int64({ tag: 1, default: none, versions: '1+' }),
    protocol: int16({ tag: 2, default: 0, versions: '1+' }),
    previousEpoch: int16({ tag: 100, default: none, versions: '1+' }),
    endingStatus: int8({ tag: 101, default: none, versions: '1+' }),
    endingTopics: structs({ name: string(), partitions: array(int32()), id: uuid() }, { tag: 102, versions: '1+' }),
  },
  { min: 1, max: 1 },
);

/** Indexed by Kafka's status numbers. Kafka never writes 6 (Dead) or 7 (PrepareEpochFence). */
const statuses: readonly TransactionStatus[] = [
  'empty',
  'ongoing',
  'prepare-commit',
  'prepare-abort',
  'complete-commit',
  'complete-abort',
];

export const transactionRecords: RecordCodec<TransactionRecord> = { encode, decode };

function encode({ transactionalId, value }: TransactionRecord): RecordBytes {
  const key = bytesOf((writer) => {
    writer.int16(keyVersion);
    writer.string(transactionalId, false);
  });
  return { key, value: value === null ? null : encodeValue(value) };
}

export function encodeValue(transaction: Transaction): Uint8Array {
  const { producer, previous, nextProducerId, status, topics, protocol, ending, ...rest } = transaction;
  return bytesOf((writer) => {
    writer.int16(versionWritten);
    value.encode(writer, versionWritten, {
      ...rest,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      status: statuses.indexOf(status),
      topics: status === 'empty' ? null : topics,
      previousProducerId: previous?.id ?? none,
      previousEpoch: previous?.epoch ?? none,
      nextProducerId: nextProducerId ?? none,
      protocol,
      endingStatus: ending === undefined ? none : statuses.indexOf(ending.status),
      endingTopics: ending?.topics ?? [],
    });
  });
}

function decode(key: Uint8Array, bytes: Uint8Array | null): TransactionRecord | undefined {
  const reader = new Reader(key);
  if (reader.int16() !== keyVersion) return undefined;
  const transactionalId = reader.string(reader.int16());
  reader.finish();
  if (transactionalId === null) throw new ProtocolError('malformed', 'transactional id is null');
  return { transactionalId, value: bytes === null ? null : decodeValue(bytes) };
}

export function decodeValue(bytes: Uint8Array): Transaction {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (version < 0 || version > versionWritten) throw new ProtocolError('malformed', `value version ${version}`);
  const { producerId, producerEpoch, previousProducerId, previousEpoch, ...fields } = value.decode(reader, version);
  reader.finish();
  const status = statuses[fields.status];
  if (status === undefined) throw new ProtocolError('malformed', `transaction state ${fields.status}`);
  const decoded: Transaction = {
    producer: { id: producerId, epoch: producerEpoch },
    previous: previousEpoch === none ? undefined : { id: previousProducerId, epoch: previousEpoch },
    nextProducerId: fields.nextProducerId === none ? undefined : fields.nextProducerId,
    timeoutMs: fields.timeoutMs,
    status,
    topics: fields.topics ?? [],
    startedMs: fields.startedMs,
    updatedMs: fields.updatedMs,
    protocol: fields.protocol === 2 ? 2 : 1,
  };
  const ending = statuses[fields.endingStatus];
  // The markers of the previous transaction carry the epoch of the next transaction.
  return ending === undefined
    ? decoded
    : { ...decoded, ending: { ...decoded, status: ending, topics: fields.endingTopics, protocol: 2 } };
}

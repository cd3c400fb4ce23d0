import { channel } from 'node:diagnostics_channel';
import type { HeaderEntry } from '@naru/record';
import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerRecord, RecordDeserializationError } from '../consumer-record.ts';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** A batch of a producer. All messages about a batch contain the same object. */
export interface DiagnosedBatch extends TopicPartition {
  /** The producer's `client.id`. */
  readonly clientId: string;
}

/** A record was passed to `send` and serialized. Published in the caller's asynchronous context. */
export interface SendMessage {
  readonly clientId: string;
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /**
   * Subscribers may add entries, which are written with the record. The record's `AppendMessage` contains the same
   * array.
   */
  readonly headers: HeaderEntry[];
  /** Present if the record was passed to `schedule`. It joins no batch, so no `AppendMessage` follows. */
  readonly isScheduled?: true;
}

/** The record was added to a batch, possibly long after `send` was called. */
export interface AppendMessage {
  readonly batch: DiagnosedBatch;
  /** Subscribers may overwrite a value in place or remove an entry. The record must not become larger. */
  readonly headers: HeaderEntry[];
}

/** A batch has succeeded or failed, regardless of the number of requests. */
export interface BatchEndMessage {
  readonly batch: DiagnosedBatch;
  readonly recordsCount: number;
  /** Size on the wire; uncompressed size if the batch was never sent. */
  readonly bytes: number;
  /** The number of requests with this batch that were rejected or lost. */
  readonly failedAttempts: number;
  /**
   * `divided` means that the batch was too large or contained an invalid record, and was split into several batches.
   */
  readonly outcome: 'acknowledged' | 'failed' | 'divided';
  /** Set if the outcome is `acknowledged`; -1n if the broker did not return the offset. */
  readonly baseOffset?: bigint;
  /** Set if the outcome is `failed`. */
  readonly error?: KafkaError;
}

/** `poll` or an iteration returned records of one partition, or a worker acquired them. */
export interface ReceiveMessage extends TopicPartition {
  readonly clientId: string;
  /** Empty without a group. */
  readonly groupId: string;
  readonly records: readonly ConsumerRecord<unknown, unknown>[];
  /** The time at which the application started to wait, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

/** A commit of offsets has succeeded or failed. */
export interface CommitMessage {
  readonly clientId: string;
  readonly groupId: string;
  readonly offsets: readonly OffsetToCommit[];
  /** The time at which the commit was requested, in milliseconds since the epoch. */
  readonly sinceMs: number;
  /** Undefined when the offsets were committed. */
  readonly error: unknown;
}

/** The assignment of a consumer has changed. */
export interface AssignmentMessage {
  readonly clientId: string;
  readonly groupId: string;
  /** All partitions that are assigned now. */
  readonly partitions: readonly TopicPartition[];
  readonly why: 'assigned' | 'revoked' | 'lost';
}

/** A record could not be deserialized. */
export interface UndecodableMessage {
  readonly clientId: string;
  /** Empty without a group. */
  readonly groupId: string;
  /** Contains the topic, partition, offset and bytes of the record. */
  readonly error: RecordDeserializationError;
  /**
   * How the record is handled. With `fail`, this message is repeated at every poll until the application seeks past the
   * record.
   */
  readonly policy: 'fail' | 'skip' | 'raw';
}

/** A worker's acknowledgements or renewals for one partition have succeeded or failed. */
export interface AcknowledgeMessage extends TopicPartition, Omit<CommitMessage, 'offsets'> {
  readonly recordsCount: number;
}

/** Jobs of a worker have lost their locks while the event loop was blocked. */
export interface StallMessage {
  readonly clientId: string;
  readonly groupId: string;
  readonly stalledMs: number;
  readonly lostLocks: number;
}

/**
 * The channels of `node:diagnostics_channel` by name, with the type of their messages. Messages are created only when a
 * channel has subscribers.
 */
export interface DiagnosticsChannels {
  'naru:producer:send': SendMessage;
  'naru:producer:append': AppendMessage;
  'naru:producer:batch:end': BatchEndMessage;
  'naru:consumer:receive': ReceiveMessage;
  'naru:consumer:commit': CommitMessage;
  'naru:consumer:assignment': AssignmentMessage;
  'naru:consumer:undecodable': UndecodableMessage;
  'naru:worker:acknowledge': AcknowledgeMessage;
  'naru:worker:stall': StallMessage;
}

/** A channel of Node.js, restricted to one type of message. */
interface ChannelOf<Message> {
  readonly hasSubscribers: boolean;
  publish(message: Message): void;
}

function open<Name extends keyof DiagnosticsChannels>(name: Name): ChannelOf<DiagnosticsChannels[Name]> {
  return channel(name);
}

/** Check `hasSubscribers` before creating a message. */
export const channels = {
  send: open('naru:producer:send'),
  append: open('naru:producer:append'),
  batchEnd: open('naru:producer:batch:end'),
  receive: open('naru:consumer:receive'),
  commit: open('naru:consumer:commit'),
  assignment: open('naru:consumer:assignment'),
  undecodable: open('naru:consumer:undecodable'),
  acknowledge: open('naru:worker:acknowledge'),
  stall: open('naru:worker:stall'),
};

import { batchHeaderBytes, type HeaderEntry, recordBytesMax } from '@naru/record';
import type { ClientSends } from '../client-sends.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ProducerConfig } from '../config.ts';
import { channels, type SendMessage } from '../diagnostics/channels.ts';
import {
  IllegalStateError,
  type KafkaError,
  RecordTooLargeError,
  SerializationError,
  TimeoutError,
} from '../errors.ts';
import type { ProducerRecord, RecordMetadata } from '../producer-record.ts';
import type { Serializer } from '../serialization/serde.ts';
import type { OutgoingRecord } from './accumulator.ts';
import type { HeldSend } from './held-sends.ts';
import type { PartitionFunction } from './partitioner.ts';
import type { SendOptions } from './producer-options.ts';
import { RecordEncoder } from './record-encoder.ts';
import type { Notify, SendCallback } from './send-callback.ts';
import { asSendError, cancelledError, type SendQueues } from './send-queues.ts';
import { checkRecordFields, checkSendOptions } from './send-usage.ts';
import type { Sender } from './sender.ts';
import type { OpenTransaction, Transactions } from './transactions/transactions.ts';
import { copyContent, type SendCall, type WaitingSend } from './waiting-send.ts';

export interface AdmissionParts<K, V> {
  readonly cluster: Cluster;
  readonly config: ProducerConfig;
  readonly keySerializer: Serializer<K> | undefined;
  readonly valueSerializer: Serializer<V> | undefined;
  readonly partitioner: PartitionFunction | undefined;
  readonly queues: SendQueues;
  readonly sender: Sender;
  readonly notify: Notify;
  readonly sends?: ClientSends | undefined;
  readonly transactions: Transactions | undefined;
}

/**
 * The one point at which the producer takes a record. It is serialized, validated, assigned to the open transaction,
 * and copied into a batch or a queue before the application's call returns (row 120).
 */
export class RecordAdmission<K, V> {
  /** Once this is set, every record is rejected. */
  isClosing = false;
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #encoder: RecordEncoder<K, V>;
  readonly #queues: SendQueues;
  readonly #sender: Sender;
  /** Undefined without a `transactional.id`. */
  readonly #transactions: Transactions | undefined;
  readonly #recordBytesLimit: number;
  readonly #notify: Notify;
  readonly #sends: ClientSends | undefined;
  readonly #hasPartitioner: boolean;
  /** The record that the application's partitioner is placing. */
  #uncopied: OutgoingRecord | undefined;

  constructor(parts: AdmissionParts<K, V>) {
    const { config } = parts;
    this.#cluster = parts.cluster;
    this.#config = config;
    this.#queues = parts.queues;
    this.#sender = parts.sender;
    this.#notify = parts.notify;
    this.#sends = parts.sends;
    this.#hasPartitioner = parts.partitioner !== undefined;
    this.#transactions = parts.transactions;
    this.#encoder = new RecordEncoder(parts.keySerializer, parts.valueSerializer);
    this.#recordBytesLimit = Math.min(config['max.request.size'], config['buffer.memory']) - batchHeaderBytes;
  }

  /** Sends the record. Returns false if the caller should wait for `ready` before it sends the next record. */
  offer(record: ProducerRecord<K, V>, callback: SendCallback, transaction?: OpenTransaction, list?: SendCall): boolean {
    const waiting = this.#admit(record, callback, transaction, list);
    return waiting === undefined && this.#transactions?.pauses.current === undefined;
  }

  /** Sends the record, and resolves when it is acknowledged. */
  send(record: ProducerRecord<K, V>, options?: SendOptions, transaction?: OpenTransaction): Promise<RecordMetadata> {
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs } = options ?? {};
      try {
        checkSendOptions(options, record);
        if (signal?.aborted) throw signal.reason;
      } catch (error) {
        reject(error);
        // A transaction must not be committed without the record.
        const failure = signal?.aborted ? cancelledError(signal) : asSendError(error, record?.topic);
        return this.#transactions?.admit(transaction, reject)(failure, undefined);
      }
      const topic = record?.topic;
      const timer = !timeoutMs
        ? undefined
        : this.#cluster.runtime.timers.after(timeoutMs, () => reject(this.#timeOut(topic, timeoutMs, waiting)));
      const settle = (error: unknown, metadata?: RecordMetadata): void => {
        timer?.cancel();
        if (metadata === undefined) reject(error);
        else resolve(metadata);
      };
      const waiting = this.#admit(record, settle, transaction);
      if (waiting !== undefined && signal) this.#queues.cancelOnAbort(waiting, signal, settle);
    });
  }

  /** Cancels the send if it is not in a batch yet, and returns its error. */
  #timeOut(topic: string, timeoutMs: number, waiting: WaitingSend | undefined): TimeoutError {
    const { reason } = this.#cluster.problems;
    const limit = `within its timeoutMs of ${timeoutMs}${reason === undefined ? '' : ` (${reason})`}`;
    if (!waiting?.isWaiting) {
      const outcome = 'the outcome is unknown: it may be in the log, or be written until delivery.timeout.ms expires';
      return new TimeoutError(`the record was not acknowledged ${limit}; ${outcome}`, { topic, outcome: 'indefinite' });
    }
    const message = `the record got no metadata or buffer memory ${limit}; it was not sent`;
    const error = new TimeoutError(message, { topic, outcome: 'definite' });
    this.#queues.cancel(waiting, error);
    return error;
  }

  /**
   * Returns the waiting send if the record could not be added to a batch yet. Errors are passed to the callback and
   * never thrown.
   */
  #admit(
    record: ProducerRecord<K, V>,
    callback: SendCallback,
    transaction?: OpenTransaction,
    list?: SendCall,
  ): WaitingSend | undefined {
    const outer = this.#uncopied;
    let settle = this.#sends?.ofCallingJob?.()?.track(callback) ?? callback;
    try {
      if (this.#transactions !== undefined) settle = this.#transactions.admit(transaction, settle);
      const outgoing = this.#outgoing(record, settle);
      if (this.#hasPartitioner) this.#uncopied = outgoing;
      return this.#queues.add(outgoing, list);
    } catch (error) {
      return this.#refuse(settle, asSendError(error, record?.topic));
    } finally {
      this.#uncopied = outer;
    }
  }

  /** Takes a record that the signal can withdraw until it is released. Errors are passed to the callback. */
  hold(record: ProducerRecord<K, V>, callback: SendCallback, signal: AbortSignal): HeldSend | undefined {
    let settle = this.#sends?.ofCallingJob?.()?.track(callback) ?? callback;
    try {
      if (this.#transactions !== undefined) settle = this.#transactions.admit(undefined, settle);
      return this.#queues.hold(this.#outgoing(record, settle), signal);
    } catch (error) {
      return this.#refuse(settle, asSendError(error, record?.topic));
    }
  }

  #refuse(callback: SendCallback, error: KafkaError): undefined {
    queueMicrotask(() => this.#notify(callback, error));
  }

  /** Returns a copy of a record that is to be scheduled, or throws. */
  takeForLater(record: ProducerRecord<K, V>, timing: object): OutgoingRecord {
    const outgoing = this.#outgoing(record, undefined, timing);
    copyContent(outgoing);
    return outgoing;
  }

  /** Serializes and validates a record, or throws. A scheduled record has its options instead of a callback. */
  #outgoing(record: ProducerRecord<K, V>, callback: SendCallback | undefined, timing?: object): OutgoingRecord {
    // A partitioner is sending a record, and the serializer may reuse the bytes of the record that it is placing.
    if (this.#uncopied !== undefined) copyContent(this.#uncopied);
    const { key, value, headers: ownHeaders } = this.#encoder.encode(record);
    checkRecordFields(record, timing);
    const { topic } = record;
    const headers = channels.send.hasSubscribers
      ? this.#announce({ topic, key, value, headers: [...ownHeaders] }, callback === undefined)
      : ownHeaders;
    const bytesMax = recordBytesMax(key, value, headers);
    this.#check(record, bytesMax);
    this.#transactions?.pauses.count(bytesMax);
    const timestampMs = record.timestamp ?? this.#cluster.runtime.clock.wallMs();
    const partition = record.partition ?? -1;
    return { topic, partition, key, value, headers, ownHeaders, timestampMs, bytesMax, callback };
  }

  /** Returns the headers, including those that subscribers have added. */
  #announce(record: Omit<SendMessage, 'clientId'>, isScheduled: boolean): HeaderEntry[] {
    const { topic, key, value, headers } = record;
    const message = { clientId: this.#config['client.id'], topic, key, value, headers };
    channels.send.publish(isScheduled ? { ...message, isScheduled } : message);
    return headers;
  }

  #check(record: ProducerRecord<K, V>, recordBytes: number): void {
    const { topic, partition, timestamp } = record;
    if (this.isClosing) throw new IllegalStateError('the producer is closed', { topic });
    if (this.#sender.fatalError !== undefined) throw this.#sender.fatalError;
    if (typeof topic !== 'string' || topic === '') throw new SerializationError('a record needs a topic');
    if (partition !== undefined && !(Number.isInteger(partition) && partition >= 0)) {
      throw new SerializationError(`${partition} is not a partition`, { topic });
    }
    if (timestamp !== undefined && !(Number.isSafeInteger(timestamp) && timestamp >= 0)) {
      throw new SerializationError(`${timestamp} is not a timestamp in milliseconds`, { topic });
    }
    if (recordBytes > this.#recordBytesLimit) {
      const limit = `max.request.size ${this.#config['max.request.size']} and buffer.memory ${this.#config['buffer.memory']} allow`;
      throw new RecordTooLargeError(`a record of up to ${recordBytes} bytes is larger than ${limit}`, { topic });
    }
  }
}

import {
  InvalidRecordError,
  type KafkaError,
  type Producer,
  partitionForKey,
  type RecordMetadata,
  RecordTooLargeError,
  type SendCallback,
  SerializationError,
} from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import type { Awaitable } from '../api/connector.ts';
import { ConnectError, DataError } from '../api/errors.ts';
import type { ConnectRecord, SourceRecord, TopicOffset } from '../api/record.ts';
import { bytesOf } from '../api/record-bytes.ts';
import { resultOf } from '../plugins/call-results.ts';
import type { SourcePlan } from '../plugins/plan.ts';
import { messageOf } from '../plugins/secrets.ts';
import { isTopicName, topicNameProblem } from '../plugins/topic-settings.ts';
import type { Announcer } from '../repairs/announcer.ts';
import { interrupted } from './control.ts';
import { noHeaders } from './own-copies.ts';
import { type EncodedRecord, isPromise, type Pipeline, type Stage, StageFailure } from './pipeline.ts';
import { counter, FinalError, type TaskScope } from './task.ts';
import { Tolerance } from './tolerance.ts';
import { ensureTopic, partitionCount } from './topics.ts';

const produceStage: Stage = { stage: 'KAFKA_PRODUCE', plugin: 'producer' };

type Destination = Pick<EncodedRecord, 'topic' | 'partition'>;
type Notice = (written: TopicOffset | undefined) => void;

/** Passes the records of a source through its pipeline to the producer. */
export class SourceWriter {
  readonly tolerance: Tolerance;
  /** Whether a record was neither written nor skipped. No offset may be stored after that. */
  hasLostRecord = false;
  /** For a source of tables, it learns of everything that can make their copies differ. */
  repairs: Announcer | undefined;
  readonly #scope: TaskScope<SourcePlan>;
  readonly #producer: Producer;
  readonly #encode: (record: ConnectRecord) => Awaitable<readonly EncodedRecord[]>;
  readonly #recordBytesMax: number;
  /** The number of partitions of each topic that is known to exist. */
  readonly #topics = new Map<string, number>();
  /** In a transaction, the calls of `onWritten` wait for its end. Undefined without transactions. */
  #notices: [Notice, TopicOffset | undefined][] | undefined;
  #hasDelivered = false;

  constructor(scope: TaskScope<SourcePlan>, pipeline: Pipeline, producer: Producer, isTransactional: boolean) {
    const { control, lifetime, plan } = scope;
    this.#scope = scope;
    this.#producer = producer;
    this.#encode = (record) => pipeline.encode(record, plan.source['partition.by'] === 'key.values');
    this.#notices = isTransactional ? [] : undefined;
    const limit = plan.clients.producer['max.request.size'] ?? clientSettings.producer['max.request.size'].default;
    this.#recordBytesMax = Number(limit);
    this.tolerance = new Tolerance(scope, async (delayMs) => {
      await control.wait(delayMs);
      if (lifetime.isClosing) throw interrupted;
    });
  }

  /** Sends or skips a record. Returns a promise only if the caller must wait before the next record. */
  write(item: SourceRecord): Promise<void> | undefined {
    const record: ConnectRecord = {
      topic: item.topic ?? this.#defaultTopic(),
      partition: item.kafkaPartition,
      key: item.key ?? null,
      keySchema: item.keySchema,
      value: item.value,
      valueSchema: item.valueSchema,
      timestamp: item.timestamp,
      headers: item.headers ?? noHeaders,
    };
    this.#scope.count(counter.read);
    const result = this.tolerance.attempt(this.#encode, record);
    if (isPromise(result) || result instanceof StageFailure || !this.#canSend(result)) {
      return this.#writeSlowly(result, record, item.onWritten);
    }
    return this.#send(result, item.onWritten);
  }

  /** Calls `onWritten` for the records of a transaction that has ended. */
  endTransaction(isCommitted: boolean): void {
    for (const [notice, written] of this.#notices?.splice(0) ?? [])
      this.#notify(notice, isCommitted ? written : undefined);
  }

  /** An error of `onWritten` fails the task, but only after the other records have had their calls. */
  #notify(notice: Notice, written: TopicOffset | undefined): void {
    const fail = (error: unknown): void => this.#scope.control.fail(error);
    try {
      const result: unknown = notice(written);
      if (typeof result === 'object') resultOf(result, 'onWritten', this.#scope.context.signal).catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  #defaultTopic(): string {
    const { topic } = this.#scope.plan.source;
    if (topic) return topic;
    throw new ConnectError("a record has no topic: set 'topic' in the connector's configuration");
  }

  #canSend(records: readonly EncodedRecord[]): boolean {
    for (const record of records)
      if (!this.#hasPartition(record) || bytesOf(record) > this.#recordBytesMax) return false;
    return true;
  }

  #hasPartition({ topic, partition = 0 }: Destination): boolean {
    return partition < (this.#topics.get(topic) ?? 0);
  }

  /** Refuses a record before it is sent where possible, because the offsets before it can then still be stored. */
  async #writeSlowly(
    pending: Awaitable<readonly EncodedRecord[] | StageFailure>,
    record: ConnectRecord,
    notice: Notice | undefined,
  ): Promise<void> {
    const result = await pending;
    const failure = result instanceof StageFailure ? result : result.map((one) => this.#refusal(one)).find(Boolean);
    if (failure !== undefined) {
      this.tolerance.skip(failure, record);
      this.repairs?.noteSkipped(record.topic);
    }
    const records = failure === undefined ? (result as readonly EncodedRecord[]) : [];
    for (const one of records) if (!this.#hasPartition(one)) await this.#prepareTopic(one);
    if (this.#scope.control.hasFailed) throw interrupted;
    await this.#send(records, notice);
  }

  #refusal(record: EncodedRecord): StageFailure | undefined {
    if (!isTopicName(record.topic))
      return new StageFailure(produceStage, new DataError(topicNameProblem(record.topic)));
    if (bytesOf(record) <= this.#recordBytesMax) return undefined;
    const message = `the record has up to ${bytesOf(record)} bytes, which exceeds the producer's max.request.size`;
    return new StageFailure(produceStage, new RecordTooLargeError(message));
  }

  async #prepareTopic(record: Destination): Promise<void> {
    const { client, plan, environment } = this.#scope;
    const { topic } = record;
    const admin = client.admin(plan.clients.admin);
    try {
      const count = environment.settings['topic.creation.enable']
        ? await ensureTopic(admin, plan.newTopic(topic))
        : await partitionCount(admin, topic);
      // The producer's request lets the brokers create the topic if they are configured to do so.
      this.#topics.set(topic, count ?? (await this.#producer.partitionsFor(topic)).length);
    } finally {
      await admin.close();
    }
    await this.repairs?.notePartitions(topic, this.#topics.get(topic)!);
    if (!this.#hasPartition(record)) throw new ConnectError(`the topic ${topic} has no partition ${record.partition}`);
  }

  #send(records: readonly EncodedRecord[], notice: Notice | undefined): Promise<void> | undefined {
    const callback = notice === undefined ? this.#onSent : this.#noticing(notice, records.length);
    let hasRoom = true;
    for (const record of records) {
      this.#scope.useTopic(record.topic);
      hasRoom = this.#producer.send(this.#placed(record), callback) && hasRoom;
    }
    return hasRoom ? undefined : this.#producer.ready();
  }

  #placed(record: EncodedRecord): EncodedRecord {
    if (record.keyValues === undefined) return record;
    const { topic, key, value, timestamp, headers, keyValues } = record;
    return { topic, partition: partitionForKey(keyValues, this.#topics.get(topic)!), key, value, timestamp, headers };
  }

  readonly #onSent: SendCallback = (error, written) => {
    if (error !== null) return this.#onRefused(error);
    if (this.repairs && written && !this.#hasPartition(written)) this.#onAddedPartition(written);
    this.#scope.count(counter.written);
    this.#scope.count(counter.produced);
    if (!this.#hasDelivered) this.#scope.host.onEvent('delivered');
    this.#hasDelivered = true;
  };

  /** The producer uses added partitions as soon as its metadata has them. */
  #onAddedPartition({ topic, partition }: RecordMetadata): void {
    this.#topics.set(topic, partition + 1);
    this.#prepareTopic({ topic, partition: 0 }).catch((failure) => this.#scope.control.fail(failure));
  }

  #onRefused(error: KafkaError): void {
    const isOfRecord = [RecordTooLargeError, InvalidRecordError, SerializationError].some(
      (type) => error instanceof type,
    );
    const isSkippable = isOfRecord && this.#notices === undefined;
    try {
      if (!isSkippable) throw error;
      this.tolerance.skip(new StageFailure(produceStage, error), undefined);
      const problem = 'errors.tolerance has skipped a record that the brokers refused';
      if (error.topic !== undefined) this.repairs?.noteChanged({ topic: error.topic, problem });
    } catch (failure) {
      this.hasLostRecord = true;
      // Each restart would write the records around the refused one again.
      this.#scope.control.fail(isSkippable ? new FinalError(`${messageOf(failure)}; then restart the task`) : failure);
    }
  }

  /** Returns the callback for the `count` records that the transforms have made of one record with `onWritten`. */
  #noticing(notice: Notice, count: number): SendCallback {
    let pending = count;
    const finish = (written: RecordMetadata | undefined): void => {
      if (this.#notices !== undefined) this.#notices.push([notice, written]);
      else this.#notify(notice, written);
    };
    if (count === 0) finish(undefined);
    return (error, written) => {
      this.#onSent(error, written);
      if (--pending === 0 && !this.hasLostRecord) finish(written);
    };
  }
}

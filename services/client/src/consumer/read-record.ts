import type { BatchHeader, DecodedRecord } from '@naru/record';
import type { ConsumedHeader, ConsumerRecord as Record } from '../consumer-record.ts';
import { jsonOf } from '../json.ts';
import type { Content } from '../rules/own-bytes.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** A record as it was read. The class name is that of the public type, so that printed records show it. */
export class ConsumerRecord implements Record {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: number;
  readonly timestampType: Record['timestampType'];
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly ConsumedHeader[];
  readonly leaderEpoch: number;
  /** A private field is hidden from the application, and costs much less than an entry in a `WeakMap`. */
  #original: Content | undefined;
  /** The application may change the public fields. */
  readonly #offset: bigint;
  readonly #leaderEpoch: number;
  /** The delivery with which the application has received the record. */
  #delivery: object | undefined;
  #isAcknowledged = false;

  /** Returns the bytes that were kept before the record was deserialized. */
  static originalOf(record: object): Content | undefined {
    return #original in record ? record.#original : undefined;
  }

  static keep(record: object, original: Content | undefined): void {
    if (#original in record) record.#original = original;
  }

  static markOf(record: object): { readonly offset: bigint; readonly leaderEpoch: number } {
    const read = record as ConsumerRecord;
    return { offset: read.#offset, leaderEpoch: read.#leaderEpoch };
  }

  static deliveryOf(record: object): object | undefined {
    return #delivery in record ? record.#delivery : undefined;
  }

  static setDelivery(record: object, delivery: object): void {
    (record as ConsumerRecord).#delivery = delivery;
    (record as ConsumerRecord).#isAcknowledged = false;
  }

  /** Returns whether the record was marked before. */
  static markAcknowledged(record: object): boolean {
    const wasAcknowledged = (record as ConsumerRecord).#isAcknowledged;
    (record as ConsumerRecord).#isAcknowledged = true;
    return wasAcknowledged;
  }

  /** Returns a record without content that the consumer takes for this one. */
  static blankOf(record: object): object {
    const read = record as ConsumerRecord;
    const content = { offset: Number(read.#offset), timestampMs: 0, key: null, value: null, headers: [] };
    const blank = new ConsumerRecord(read, content, {
      timestampType: 'CreateTime',
      partitionLeaderEpoch: read.#leaderEpoch,
    });
    blank.#delivery = read.#delivery;
    blank.#original = read.#original;
    return blank;
  }

  constructor(
    { topic, partition }: TopicPartition,
    content: DecodedRecord,
    header: Pick<BatchHeader, 'timestampType' | 'partitionLeaderEpoch'>,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.offset = BigInt(content.offset);
    this.timestamp = content.timestampMs;
    this.timestampType = header.timestampType;
    this.key = content.key as Buffer | null;
    this.value = content.value as Buffer | null;
    this.headers = content.headers as readonly ConsumedHeader[];
    this.leaderEpoch = header.partitionLeaderEpoch;
    this.#offset = this.offset;
    this.#leaderEpoch = this.leaderEpoch;
  }

  /** For `JSON.stringify`, which supports neither `bigint` nor bytes. */
  toJSON(): object {
    const { offset, key, value, headers } = this;
    return {
      ...this,
      ...{ offset: jsonOf(offset), key: jsonOf(key), value: jsonOf(value) },
      headers: headers.map(([name, header]) => [name, jsonOf(header)]),
    };
  }
}

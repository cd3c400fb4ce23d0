import type { Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { ConnectError } from '../api/errors.ts';

const pollMs = 100;
/** A partition that has no leader must not make its reader wait without end. */
const emptyPollsMax = 600;

export const consumerSettings = {
  'isolation.level': 'read_committed',
  'auto.offset.reset': 'earliest',
  'enable.auto.commit': false,
  // A fetch that waits at the end of one partition delays the next partition.
  'fetch.max.wait.ms': 20,
} as const;

/** Reads the committed records of a partition up to an end offset. It holds one poll. */
export class Cursor {
  /** The records of the last poll, and the index of the next one. */
  records: readonly ConsumerRecord[] = [];
  index = 0;
  end: bigint;
  readonly name: string;
  readonly #consumer: Consumer;
  readonly #partition: TopicPartition;

  constructor(consumer: Consumer, partition: TopicPartition, end: bigint) {
    this.#consumer = consumer;
    this.#partition = partition;
    this.end = end;
    this.name = `${partition.topic}-${partition.partition}`;
    consumer.assign([partition]);
  }

  /** The next record if it is already fetched. */
  get ready(): ConsumerRecord | undefined {
    const record = this.records[this.index];
    return record !== undefined && record.offset < this.end ? record : undefined;
  }

  /** Returns the next record without passing it, or undefined at the end. */
  async peek(): Promise<ConsumerRecord | undefined> {
    for (let [polls, last] = [0, -1n]; this.index >= this.records.length; polls++) {
      const position = await this.#consumer.position(this.#partition);
      if (position >= this.end) return undefined;
      if (position !== last) [polls, last] = [0, position];
      if (polls === emptyPollsMax) throw new ConnectError(`${this.name} cannot be read at offset ${position}`);
      this.records = await this.#consumer.poll(pollMs);
      this.index = 0;
    }
    return this.ready;
  }

  /** Passes all records up to the end. */
  async readAll(visit: (record: ConsumerRecord) => void): Promise<void> {
    for (let record = await this.peek(); record !== undefined; record = this.ready ?? (await this.peek())) {
      this.index++;
      visit(record);
    }
  }

  /** Returns to an earlier record. */
  rewind(offset: bigint): void {
    this.index = this.records.findIndex((record) => record.offset === offset);
    if (this.index >= 0) return;
    [this.records, this.index] = [[], 0];
    this.#consumer.seek(this.#partition, offset);
  }

  /** Moves the end to that of the partition, and returns whether it has grown. */
  async extend(): Promise<boolean> {
    const before = this.end;
    this.end = (await this.#consumer.endOffsets([this.#partition]))[0]?.offset ?? before;
    return this.end > before;
  }

  /** Returns the current first offset, which retention moves. */
  async start(): Promise<bigint> {
    return (await this.#consumer.beginningOffsets([this.#partition]))[0]?.offset ?? 0n;
  }
}

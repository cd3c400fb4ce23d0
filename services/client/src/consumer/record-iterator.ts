import type { ConsumerRecord } from './consumer-record.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { OffsetToCommit } from './groups/committed-offset.ts';
import type { LoopProgress } from './loop-progress.ts';
import type { PollRequest } from './poll-loop.ts';

export interface RecordIteratorParts<K, V> {
  readonly poll: (request: Pick<PollRequest<K, V>, 'isContinued' | 'onRecords'>) => Promise<unknown>;
  readonly gate: DeliveryGate<K, V>;
  readonly signal: AbortSignal | undefined;
  /** Called before each record. Returns a promise if something must be done first. */
  readonly beforeRecord: () => Promise<void> | undefined;
  /** Closing the consumer is the normal end of an iteration. */
  readonly isClosed: () => boolean;
  readonly progress: LoopProgress;
}

/**
 * The iterator that `for await` uses on a consumer. It is not an async generator, which would cost two more promises
 * per record. Records that were polled but not delivered are kept, so that leaving the loop loses none.
 */
export class RecordIterator<K, V> implements AsyncIterableIterator<ConsumerRecord<K, V>> {
  readonly #parts: RecordIteratorParts<K, V>;
  #records: ConsumerRecord<K, V>[] = [];
  #at = 0;
  /** The record that was delivered last; the application may still be processing it. */
  #current: ConsumerRecord<K, V> | undefined;
  #isEnded = false;

  constructor(parts: RecordIteratorParts<K, V>) {
    this.#parts = parts;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    this.#parts.progress.finish();
    if (this.#isEnded || this.#parts.isClosed()) return Promise.resolve({ done: true, value: undefined });
    // Requesting the next record means that this one is processed.
    this.#current = undefined;
    const { signal } = this.#parts;
    if (signal?.aborted) return Promise.reject(signal.reason);
    const pause = this.#parts.beforeRecord();
    if (pause !== undefined) return this.#wait(pause);
    return this.#deliver();
  }

  #deliver(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const value = this.#take();
    return value === undefined ? this.#wait(undefined) : Promise.resolve({ done: false, value });
  }

  /** Returns the next record that may be delivered, and puts back the records of partitions that may not. */
  #take(): ConsumerRecord<K, V> | undefined {
    const { gate, progress } = this.#parts;
    for (let record = this.#records[this.#at]; record !== undefined; record = this.#records[this.#at]) {
      if (gate.admits(record)) {
        this.#at++;
        this.#current = record;
        progress.isWorking = true;
        return record;
      }
      gate.putBack(this.#remove(record.topic, record.partition));
    }
    return undefined;
  }

  return(): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    this.#isEnded = true;
    this.#parts.progress.finish();
    return Promise.resolve({ done: true, value: undefined });
  }

  async #wait(pause: Promise<void> | undefined): Promise<IteratorResult<ConsumerRecord<K, V>>> {
    const onRecords = (records: ConsumerRecord<K, V>[]): void => {
      this.#records = records;
    };
    try {
      if (pause !== undefined) await pause;
      for (let isContinued = pause !== undefined; ; isContinued = true) {
        const value = this.#take();
        if (value !== undefined) return { done: false, value };
        this.#records = [];
        this.#at = 0;
        await this.#parts.poll({ isContinued, onRecords });
      }
    } catch (error) {
      if (this.#parts.isClosed()) return { done: true, value: undefined };
      throw error;
    }
  }

  /** The first record of the partition that was polled and not delivered. */
  firstUndelivered(topic: string, partition: number): ConsumerRecord<K, V> | undefined {
    for (let i = this.#at; i < this.#records.length; i++) {
      const record = this.#records[i] as ConsumerRecord<K, V>;
      if (record.partition === partition && record.topic === topic) return record;
    }
    return undefined;
  }

  /**
   * Returns the first polled record of the partition that is not processed. This is either the last delivered record or
   * the first undelivered record.
   */
  firstUnprocessed(topic: string, partition: number): ConsumerRecord<K, V> | undefined {
    const current = this.#current;
    return current?.partition === partition && current.topic === topic
      ? current
      : this.firstUndelivered(topic, partition);
  }

  /** The application has committed these offsets, so the records before them are processed. */
  onCommitted(offsets: readonly OffsetToCommit[]): void {
    const current = this.#current;
    if (current === undefined) return;
    const isBefore = ({ topic, partition, offset }: OffsetToCommit): boolean =>
      partition === current.partition && topic === current.topic && current.offset < offset;
    if (offsets.some(isBefore)) this.#current = undefined;
  }

  /** Discards the partition's records, because its position has changed. */
  drop(topic: string, partition: number): void {
    if (this.#current?.partition === partition && this.#current.topic === topic) this.#current = undefined;
    this.#remove(topic, partition);
  }

  /** Ends the iteration and puts its undelivered records back. */
  end(): void {
    this.#parts.gate.putBack(this.#records.slice(this.#at));
    this.#isEnded = true;
    this.#records = [];
    this.#at = 0;
  }

  /** Removes and returns the undelivered records of the partition. */
  #remove(topic: string, partition: number): ConsumerRecord<K, V>[] {
    const left = this.#records.slice(this.#at);
    const isOfPartition = (record: ConsumerRecord<K, V>): boolean =>
      record.partition === partition && record.topic === topic;
    this.#records = left.filter((record) => !isOfPartition(record));
    this.#at = 0;
    return left.filter(isOfPartition);
  }
}

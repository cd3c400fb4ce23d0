import type { Client, ConsumerRecord, Producer, TopicPartition } from '@naru/client';

const keys = 20;
const pauseMs = 20;
const recordsPerPause = 4;
/** Larger than the number of records that must be copied during a fault. */
const aheadMax = 200;
const lookMs = 20;
const emptyPollsMax = 60;

/**
 * Writes numbered records continuously: key `k3`, value `23`. Stays a little ahead of the copy, however fast that is.
 */
export class NumberedInput {
  readonly #producer: Producer;
  readonly #topic: string;
  readonly #errors: string[] = [];
  readonly #timer: NodeJS.Timeout;
  readonly #progress: CopyProgress;
  #count = 0;

  constructor(sdk: Client, topic: string, progress: CopyProgress) {
    this.#progress = progress;
    this.#producer = sdk.producer({ acks: 'all', 'linger.ms': 5 });
    this.#topic = topic;
    this.#timer = setInterval(() => this.#write(), pauseMs);
  }

  /** The number of the next record. */
  get next(): number {
    return this.#count;
  }

  /** Flushes pending records. Returns the errors of records that could not be written. */
  async end(): Promise<readonly string[]> {
    clearInterval(this.#timer);
    await this.#producer.flush();
    await this.#producer.close();
    return this.#errors;
  }

  #write(): void {
    if (this.#count - this.#progress.next > aheadMax) return;
    for (let i = 0; i < recordsPerPause; i++) {
      const number = this.#count++;
      this.#producer.send({ topic: this.#topic, key: `k${number % keys}`, value: String(number) }, (error) => {
        if (error !== null) this.#errors.push(`${number}: ${error.message}`);
      });
    }
  }
}

export function numberOf({ value }: Pick<ConsumerRecord, 'value'>): number {
  return Number.parseInt(String(value), 10);
}

/** Reads the committed output to track the progress of the copy. */
export class CopyProgress {
  readonly #seen = new Set<number>();
  readonly #done = new AbortController();
  readonly #reading: Promise<void>;
  #next = 0;
  #lastMs = performance.now();
  #longestPauseMs = 0;

  constructor(sdk: Client, partitions: readonly TopicPartition[]) {
    this.#reading = this.#read(sdk, partitions);
  }

  /** Every record before this number has been copied. */
  get next(): number {
    return this.#next;
  }

  /** Returns the longest time without a new record since the last call. */
  takeLongestPause(): number {
    const longest = Math.max(this.#longestPauseMs, performance.now() - this.#lastMs);
    this.#longestPauseMs = 0;
    this.#lastMs = performance.now();
    return longest;
  }

  /**
   * Waits until every record before this number has been copied. Returns false if nothing was copied for `pauseMsMax`.
   * Time in which this process was not scheduled is not counted.
   */
  async reaches(number: number, pauseMsMax: number): Promise<boolean> {
    for (let [pausedMs, before] = [0, this.#next]; this.#next < number; pausedMs += lookMs) {
      if (this.#next > before) [pausedMs, before] = [0, this.#next];
      if (pausedMs > pauseMsMax) return false;
      await new Promise((resolve) => setTimeout(resolve, lookMs));
    }
    return true;
  }

  async end(): Promise<void> {
    this.#done.abort();
    await this.#reading;
  }

  async #read(sdk: Client, partitions: readonly TopicPartition[]): Promise<void> {
    await using consumer = sdk.consumer({ 'auto.offset.reset': 'earliest', 'fetch.max.wait.ms': 100 });
    consumer.assign(partitions);
    while (!this.#done.signal.aborted) {
      for (const record of await consumer.poll(200)) this.#seen.add(numberOf(record));
      const before = this.#next;
      while (this.#seen.delete(this.#next)) this.#next++;
      if (this.#next > before) {
        this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - this.#lastMs);
        this.#lastMs = performance.now();
      }
    }
  }
}

/** Reads everything from the beginning to the end of these partitions. */
export async function readAll(
  sdk: Client,
  partitions: readonly TopicPartition[],
  isolation: 'read_committed' | 'read_uncommitted',
): Promise<readonly ConsumerRecord[]> {
  await using consumer = sdk.consumer({ 'auto.offset.reset': 'earliest', 'isolation.level': isolation });
  consumer.assign(partitions);
  const ends = await consumer.endOffsets(partitions);
  const records: ConsumerRecord[] = [];
  const isAtEnd = async (): Promise<boolean> => {
    for (const end of ends) if ((await consumer.position(end)) < end.offset) return false;
    return true;
  };
  for (let emptyPolls = 0; !(await isAtEnd()); ) {
    const polled = await consumer.poll(500);
    records.push(...polled);
    if (polled.length === 0 && ++emptyPolls > emptyPollsMax) throw new Error(`${partitions[0]?.topic} has no end`);
  }
  return records;
}

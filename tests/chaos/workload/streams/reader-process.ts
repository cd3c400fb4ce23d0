/** Reads the input and the output of the application after the producers have stopped. */

import { writeFileSync } from 'node:fs';
import { Client, type ConsumerRecord, type TopicPartition } from '@naru/client';
import { serveRequests } from '../../../harness/faults/agent.ts';
import { decodeValue } from '../value.ts';
import { applicationId, keysOf, type StreamsRecords, streamsTopics, type Update } from './streams-history.ts';

export interface ReaderOptions {
  readonly servers: string;
  readonly topic: string;
  readonly partitions: number;
  readonly recordsFile: string;
}

export interface ReaderRequest {
  readonly id: number;
  /** `catch-up` responds when all input is committed and counted. `finish` reads to the ends and writes the file. */
  readonly command: 'catch-up' | 'finish';
  readonly options: ReaderOptions;
}

const timeoutMs = 90_000;

class Reader {
  readonly #options: ReaderOptions;
  readonly #admin;
  readonly #consumer;
  readonly #input: readonly TopicPartition[];
  readonly #output: readonly TopicPartition[];
  readonly #read: ConsumerRecord[] = [];

  constructor(options: ReaderOptions) {
    const { counts, sums, partitions } = streamsTopics;
    const client = new Client({ bootstrapServers: options.servers, requestTimeoutMs: 5_000 });
    this.#options = options;
    this.#input = partitionsOf(options.topic, options.partitions);
    this.#output = [counts, sums].flatMap((topic) => partitionsOf(topic, partitions));
    this.#admin = client.admin();
    this.#consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    this.#consumer.assign([...this.#input, ...this.#output]);
  }

  async catchUp(): Promise<void> {
    await this.#readToTheEnd(this.#input);
    const { input } = this.#records;
    const due = input.flatMap(({ sequence }) => keysOf(sequence)).length;
    await this.#readUntil(async () => {
      const counted = sum([...new Map(this.#records.counts.map(({ key, value }) => [key, value])).values()]);
      if (counted < due) return `the counts add up to ${counted} of ${due}`;
      const offsets = await this.#admin.listGroupOffsets(applicationId, { partitions: this.#input });
      const committed = sum(offsets.map(({ offset }) => Number(offset ?? 0)));
      return committed < input.length ? `${committed} of ${input.length} input records are committed` : undefined;
    });
  }

  async finish(): Promise<void> {
    await this.#readToTheEnd([...this.#input, ...this.#output]);
    writeFileSync(this.#options.recordsFile, JSON.stringify(this.#records));
  }

  get #records(): StreamsRecords {
    const of = (name: string): ConsumerRecord[] => this.#read.filter(({ topic }) => topic === name);
    return {
      input: of(this.#options.topic).map(({ value, timestamp }) => ({
        sequence: decodeValue(value)?.sequence ?? -1,
        timestamp: Number(timestamp),
      })),
      counts: of(streamsTopics.counts).map(updateOf),
      sums: of(streamsTopics.sums).map(updateOf),
    };
  }

  /** The end is the high watermark, so this waits for open transactions. */
  async #readToTheEnd(partitions: readonly TopicPartition[]): Promise<void> {
    const ends = await this.#admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'latest' as const })));
    for (const { topic, partition, offset } of ends) {
      await this.#readUntil(async () => {
        const position = await this.#consumer.position({ topic, partition });
        return position < (offset ?? 0n) ? `${topic}-${partition} is read up to ${position} of ${offset}` : undefined;
      });
    }
  }

  /** `missing` describes the condition that has not been met yet. */
  async #readUntil(missing: () => Promise<string | undefined>): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    for (let reason = await missing(); reason !== undefined; reason = await missing()) {
      if (performance.now() > deadline) throw new Error(`after ${timeoutMs} ms ${reason}`);
      this.#read.push(...(await this.#consumer.poll(200)));
    }
  }
}

function partitionsOf(topic: string, count: number): TopicPartition[] {
  return Array.from({ length: count }, (_, partition) => ({ topic, partition }));
}

function updateOf({ key, value, offset }: ConsumerRecord): Update {
  return { key: String(key), value: Number(value?.readBigInt64BE() ?? 0), offset: Number(offset) };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

let reader: Reader | undefined;

serveRequests(({ command, options }: ReaderRequest) => {
  reader ??= new Reader(options);
  return command === 'catch-up' ? reader.catchUp() : reader.finish();
});

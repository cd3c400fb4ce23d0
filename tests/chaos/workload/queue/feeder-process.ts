/** Writes the jobs, waits until the group has finished them, and reads the topics at the end of a run. */

import { writeFileSync } from 'node:fs';
import {
  Client,
  KafkaError,
  type NewTopic,
  type ProducerRecord,
  TopicExistsError,
  type TopicPartition,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { serveRequests } from '../../../harness/faults/agent.ts';
import { delay } from '../../../harness/faults/monotonic.ts';
import { deadLetterTopic, type Job, jobOf, jobTopics, type QueueShape, queueGroup, topicsOf } from './jobs.ts';
import type { QueueRecords } from './queue-history.ts';

export interface FeederOptions {
  readonly servers: string;
  readonly shape: QueueShape;
  readonly partitions: number;
  readonly recordsFile: string;
  readonly brokersWriteDeadLetters: boolean;
}

export type FeederCommand = 'prepare' | 'feed' | 'drain' | 'read';

const jobsPerWrite = 10;
/** These writes contain every kind of job. */
const writesMin = 30;
const pauseMs = 300;
/** The topic is re-created after this many writes, which is shortly after the fault has begun. */
const writesBeforeDeletion = 12;
const progressTimeoutMs = 90_000;
const compaction = { 'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0.01' };

class Feeder {
  readonly #options: FeederOptions;
  readonly #client: Client;
  readonly #admin;
  readonly #written = new Map<string, number>();
  /** Each writer resolves with its error, which `drain` reports. */
  readonly #writers: Promise<unknown>[] = [];
  #isStopping = false;

  constructor(options: FeederOptions) {
    this.#options = options;
    this.#client = new Client({ bootstrapServers: options.servers, requestTimeoutMs: 5_000 });
    this.#admin = this.#client.admin();
  }

  async prepare(): Promise<void> {
    const { shape, brokersWriteDeadLetters } = this.#options;
    const others = [...topicsOf(shape), deadLetterTopic].filter((name) => name !== jobTopics.plain);
    await this.#admin.createTopics(others.map((name) => this.#newTopic(name))).orThrow();
    const set = {
      'share.isolation.level': 'read_committed',
      ...(brokersWriteDeadLetters && {
        'errors.deadletterqueue.topic.name': deadLetterTopic,
        'errors.deadletterqueue.copy.record.enable': 'true',
      }),
    };
    await this.#admin.incrementalAlterConfigs([{ resource: { type: 'group', name: queueGroup }, set }]).orThrow();
    // The cleaner makes gaps in this topic while the workers start.
    if (shape.backlog === 0) this.#keep(this.#write(jobTopics.compacted));
  }

  async feed(): Promise<void> {
    const { backlog } = this.#options.shape;
    if (backlog > 0) await this.#client.producer().sendMany(this.#next(jobTopics.plain, backlog));
    else this.#keep(this.#write(jobTopics.plain), this.#transact(), this.#recreate());
  }

  /** Stops writing, and waits for a lag of zero for as long as the lag falls. */
  async drain(): Promise<void> {
    this.#isStopping = true;
    for (const error of await Promise.all(this.#writers)) if (error) throw error;
    const partitions = this.#partitionsOf(topicsOf(this.#options.shape));
    for (let least = Number.POSITIVE_INFINITY, sinceMs = performance.now(); least > 0; await delay(500)) {
      const offsets = await this.#admin.listShareGroupOffsets(queueGroup, { partitions }).settled();
      const lag = offsets.reduce((sum, each) => sum + Number(each.lag ?? Number.NaN), 0);
      if (lag < least) [least, sinceMs] = [lag, performance.now()];
      if (performance.now() - sinceMs < progressTimeoutMs) continue;
      const behind = offsets.filter((each) => each.lag !== 0n);
      const text = JSON.stringify(behind, (_, value) => (typeof value === 'bigint' ? Number(value) : value));
      throw new Error(`the lag has not fallen for ${progressTimeoutMs} ms: ${text}`);
    }
  }

  async read(): Promise<void> {
    const { shape, recordsFile } = this.#options;
    const [jobs, letters] = await Promise.all([this.#valuesOf(topicsOf(shape)), this.#valuesOf([deadLetterTopic])]);
    writeFileSync(recordsFile, JSON.stringify({ jobs, letters } satisfies QueueRecords));
  }

  #keep(...writers: Promise<void>[]): void {
    this.#writers.push(...writers.map((writer) => writer.catch((error) => error)));
  }

  async #write(
    topic: string,
    isOver = (writes: number): boolean => this.#isStopping && writes >= writesMin,
  ): Promise<void> {
    await using producer = this.#client.producer();
    for (let writes = 0; !isOver(writes); writes++) {
      await producer.sendMany(this.#next(topic, jobsPerWrite));
      await delay(pauseMs);
    }
  }

  /** Every fourth transaction is aborted. The final read shows the outcome of a transaction that has failed. */
  async #transact(): Promise<void> {
    await using producer = this.#client.producer({ transactionalId: 'feeder', transactionTimeoutMs: 10_000 });
    const abort = new Error('planned abort');
    for (let number = 1; !this.#isStopping; number++) {
      try {
        await producer.transaction(async (transaction) => {
          await transaction.sendMany(this.#next(jobTopics.transactional, jobsPerWrite));
          await delay(pauseMs);
          if (number % 4 === 0) throw abort;
        });
      } catch (error) {
        if (error !== abort && (!(error instanceof KafkaError) || error.fatal)) throw error;
      }
    }
  }

  async #recreate(): Promise<void> {
    const name = jobTopics.recreated;
    await this.#write(name, (writes) => writes === writesBeforeDeletion);
    // A request may take effect although a fault prevents its response.
    await repeatUntilDone(UnknownTopicOrPartitionError, () => this.#admin.deleteTopics([name]).settled());
    await repeatUntilDone(TopicExistsError, () => this.#admin.createTopics([this.#newTopic(name)]).settled());
    await this.#write(name, (writes) => this.#isStopping && writes > 1);
  }

  /** One write fills one batch. Two thirds of its keys return soon, so compaction removes records inside batches. */
  #next(topic: string, count: number): ProducerRecord[] {
    const first = this.#written.get(topic) ?? 0;
    this.#written.set(topic, first + count);
    const partition = (first / count) % this.#options.partitions;
    return Array.from({ length: count }, (_, i) => {
      const key = i % 3 === 1 ? `once-${first + i}` : `again-${i}`;
      return { topic, partition, key, value: jobOf(topic, first + i) };
    });
  }

  #newTopic(name: string): NewTopic {
    const configs = {
      ...(name === jobTopics.compacted && compaction),
      ...(name === deadLetterTopic && { 'errors.deadletterqueue.group.enable': 'true' }),
    };
    // No replica can be assigned to a broker that a fault has stopped.
    const replicationFactor = name === jobTopics.recreated ? 2 : 3;
    return { name, partitions: this.#options.partitions, replicationFactor, configs };
  }

  #partitionsOf(topics: readonly string[]): TopicPartition[] {
    const length = this.#options.partitions;
    return topics.flatMap((topic) => Array.from({ length }, (_, partition) => ({ topic, partition })));
  }

  /** The dead letter of a record that compaction has removed has no value. */
  async #valuesOf(topics: readonly string[]): Promise<Job[]> {
    await using consumer = this.#client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    const partitions = this.#partitionsOf(topics);
    consumer.assign(partitions);
    const values: Job[] = [];
    const deadline = performance.now() + progressTimeoutMs;
    const ends = await this.#admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'latest' as const })));
    for (const { topic, partition, offset = 0n } of ends) {
      while ((await consumer.position({ topic, partition })) < offset) {
        if (performance.now() > deadline) throw new Error(`${topic}-${partition} cannot be read up to ${offset}`);
        for (const { value } of await consumer.poll(200)) if (value !== null) values.push(String(value));
      }
    }
    return values;
  }
}

async function repeatUntilDone(
  doneError: abstract new (...parts: never[]) => KafkaError,
  request: () => Promise<readonly { readonly error?: KafkaError | undefined }[]>,
): Promise<void> {
  for (const deadline = performance.now() + progressTimeoutMs; ; await delay(pauseMs)) {
    const error = await request().then(
      ([result]) => result?.error,
      (failure: KafkaError) => failure,
    );
    if (error === undefined || error instanceof doneError) return;
    if (performance.now() > deadline) throw error;
  }
}

let feeder: Feeder | undefined;

serveRequests(({ command, options }: { id: number; command: FeederCommand; options: FeederOptions }) => {
  feeder ??= new Feeder(options);
  return feeder[command]();
});

import { IllegalStateError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { isObject, mustBe } from '../usage.ts';
import type { UnprocessedRecord } from './assigned-partitions.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import { ExactlyOnceRun } from './exactly-once-run.ts';
import type { HandlerRunsParts } from './handler-runs-parts.ts';
import { busyPollMs, iterationPollMs } from './poll-loop.ts';
import {
  type DeadLetterWriter,
  type ExactlyOnceOptions,
  type RecordHandler,
  RecordRunner,
  type RunOptions,
  type TransactionalHandler,
} from './record-runner.ts';

/** Implements `Consumer.run`. Only one run is active at a time. */
export class HandlerRuns<K, V> {
  readonly #parts: HandlerRunsParts<K, V>;
  #runner: RecordRunner<K, V> | undefined;
  #isActive = false;

  constructor(parts: HandlerRunsParts<K, V>) {
    this.#parts = parts;
  }

  /** While a run is active, handlers finish at any time rather than only at polls. */
  get isActive(): boolean {
    return this.#isActive;
  }

  firstUnprocessed(topic: string, partition: number): UnprocessedRecord | undefined {
    return this.#runner?.firstUnprocessed(topic, partition);
  }

  forget(topic: string, partition: number): void {
    this.#runner?.forget(topic, partition);
  }

  async drain(partitions: readonly TopicPartition[]): Promise<void> {
    await this.#runner?.drain(partitions);
  }

  async run(
    options: RunOptions<K, V> | ExactlyOnceOptions<unknown, unknown>,
    handler: RecordHandler<K, V> | TransactionalHandler<K, V>,
  ): Promise<void> {
    const form =
      'run takes options and a handler, which receives one record: run({ concurrency: 4 }, async (record) => { … })';
    mustBe(isObject(options) && typeof handler === 'function', form);
    if (this.#isActive) throw new IllegalStateError('another run is already active');
    const run =
      'exactlyOnce' in options && options.exactlyOnce !== undefined
        ? this.#inTransactions(options, handler as TransactionalHandler<K, V>)
        : () => this.#run(options as RunOptions<K, V>, handler as RecordHandler<K, V>);
    this.#isActive = true;
    try {
      await run();
    } finally {
      this.#isActive = false;
    }
  }

  async #run(options: RunOptions<K, V>, handler: RecordHandler<K, V>): Promise<void> {
    const { cluster, polling, isClosed } = this.#parts;
    const { deadLetter } = options;
    const poll = (max: number, isEnough: () => boolean, signal: AbortSignal): Promise<ConsumerRecord<K, V>[]> =>
      polling.poll({ timeoutMs: max === 0 ? busyPollMs : iterationPollMs, max, isEnough, signal });
    const runner = new RecordRunner<K, V>(cluster, options, handler, {
      poll,
      wakePoll: () => polling.wake(),
      isClosed,
      deadLetter: typeof deadLetter === 'string' ? this.#deadLetterTo(deadLetter) : deadLetter,
    });
    this.#runner = runner;
    try {
      await runner.run();
    } finally {
      this.#parts.partitions.markProcessed();
      this.#returnUnprocessed();
      this.#runner = undefined;
      await this.#commitProcessed();
    }
  }

  #inTransactions(
    options: ExactlyOnceOptions<unknown, unknown>,
    handler: TransactionalHandler<K, V>,
  ): () => Promise<void> {
    const run = new ExactlyOnceRun<K, V>(this.#parts, options, handler, {
      begin: (runner) => {
        this.#runner = runner;
      },
      end: () => {
        this.#returnUnprocessed();
        this.#runner = undefined;
      },
    });
    return () => run.run();
  }

  /** Records that were not processed are read again by the partition's next reader. */
  #returnUnprocessed(): void {
    const { partitions } = this.#parts;
    for (const { topic, partition } of partitions.list()) {
      const open = this.#runner?.firstUnprocessed(topic, partition);
      if (open !== undefined) partitions.find(topic, partition)?.seek(Number(open.offset), open.leaderEpoch);
    }
  }

  #deadLetterTo(topic: string): DeadLetterWriter<K, V> {
    const { deadLetterTo } = this.#parts;
    if (deadLetterTo === undefined) throw new IllegalStateError('this consumer has no producer for dead letters');
    return deadLetterTo(topic);
  }

  async #commitProcessed(): Promise<void> {
    const { cluster, config, partitions, isClosed } = this.#parts;
    const group = this.#parts.group();
    if (group === undefined || !config['enable.auto.commit'] || isClosed()) return;
    const deadlineMs = cluster.nowMs() + config['default.api.timeout.ms'];
    await group.commit(partitions.processed(partitions.list()), deadlineMs).catch((error: unknown) => {
      cluster.logger.warn({ err: error }, 'last commit failed');
    });
  }
}

import { IllegalStateError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { isObject, mustBe } from '../usage.ts';
import type { UnprocessedRecord } from './assigned-partitions.ts';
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
  #isTransactional = false;

  constructor(parts: HandlerRunsParts<K, V>) {
    this.#parts = parts;
  }

  /** While a run is active, handlers finish at any time rather than only at polls. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Whether the active run commits its offsets in transactions. */
  get isTransactional(): boolean {
    return this.#isTransactional;
  }

  drop(topic: string, partition: number): void {
    this.#runner?.drop(topic, partition);
  }

  firstUnprocessed(topic: string, partition: number): UnprocessedRecord | undefined {
    return this.#runner?.firstUnprocessed(topic, partition);
  }

  forget(topic: string, partition: number): void {
    this.#runner?.forget(topic, partition);
  }

  async drain(partitions: readonly TopicPartition[]): Promise<void> {
    const isDrained = await this.#runner?.drain(partitions);
    // The open transaction can commit its offsets only while the consumer owns the partitions.
    if (isDrained !== false && this.#isTransactional) await this.#parts.progress.finished();
  }

  async run(
    options: RunOptions<K, V> | ExactlyOnceOptions<unknown, unknown>,
    handler: RecordHandler<K, V> | TransactionalHandler<K, V>,
  ): Promise<void> {
    const form =
      'run takes options and a handler, which receives one record: run({ concurrency: 4 }, async (record) => { … })';
    mustBe(isObject(options) && typeof handler === 'function', form);
    if (this.#isActive) throw new IllegalStateError('another run is already active');
    const isTransactional = 'exactlyOnce' in options && options.exactlyOnce !== undefined;
    const run = isTransactional
      ? this.#inTransactions(options, handler as TransactionalHandler<K, V>)
      : () => this.#run(options as RunOptions<K, V>, handler as RecordHandler<K, V>);
    this.#isActive = true;
    this.#isTransactional = isTransactional;
    try {
      await run();
    } finally {
      this.#isActive = false;
      this.#isTransactional = false;
    }
  }

  async #run(options: RunOptions<K, V>, handler: RecordHandler<K, V>): Promise<void> {
    const { cluster, polling, gate, isClosed } = this.#parts;
    const { deadLetter } = options;
    let isContinued = false;
    const poll = async (max: number, isEnough: () => boolean, signal: AbortSignal): Promise<void> => {
      const request = { timeoutMs: max === 0 ? busyPollMs : iterationPollMs, max, isEnough, signal, isContinued };
      await polling.poll({ ...request, onRecords: (records) => runner.add(records) });
      isContinued = true;
    };
    const runner: RecordRunner<K, V> = new RecordRunner<K, V>(cluster, options, handler, {
      poll,
      gate,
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
      const state = partitions.get({ topic, partition });
      if (open === undefined) continue;
      if (state.decoded.length > 0 && state.position < open.offset) state.seek(state.position, state.positionEpoch);
      else state.seek(Number(open.offset), open.leaderEpoch);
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

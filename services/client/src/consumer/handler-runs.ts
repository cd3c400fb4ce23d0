import { IllegalStateError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { isObject, mustBe } from '../usage.ts';
import { checkedRunOptions } from './checked-arguments.ts';
import { ExactlyOnceRun } from './exactly-once-run.ts';
import type { HandlerRunsParts } from './handler-runs-parts.ts';
import { Loop } from './held-records.ts';
import { busyPollMs, iterationPollMs } from './poll-loop.ts';
import {
  type ExactlyOnceOptions,
  type RecordHandler,
  RecordRunner,
  type RunOptions,
  type TransactionalHandler,
} from './record-runner.ts';

/** Implements `Consumer.run`. Only one run is active at a time. */
export class HandlerRuns<K, V> {
  runner: RecordRunner<K, V> | undefined;
  /** While a run is active, handlers finish at any time rather than only at polls. */
  isActive = false;
  /** Whether the active run commits its offsets in transactions. */
  isTransactional = false;
  readonly #parts: HandlerRunsParts<K, V>;

  constructor(parts: HandlerRunsParts<K, V>) {
    this.#parts = parts;
  }

  async drain(partitions: readonly TopicPartition[]): Promise<void> {
    const states = partitions.flatMap(({ topic, partition }) => this.#parts.partitions.find(topic, partition) ?? []);
    const isDrained = await this.runner?.drain(states);
    // The open transaction can commit its offsets only while the consumer owns the partitions.
    if (isDrained !== false && this.isTransactional) await this.#parts.progress.finished();
  }

  async run(
    given: RunOptions<K, V> | ExactlyOnceOptions<unknown, unknown>,
    handler: RecordHandler<K, V> | TransactionalHandler<K, V>,
  ): Promise<void> {
    const form =
      'run takes options and a handler, which receives one record: run({ concurrency: 4 }, async (record) => { … })';
    mustBe(isObject(given) && typeof handler === 'function', form);
    if (this.isActive) throw new IllegalStateError('another run is already active');
    const options = checkedRunOptions(given, this.#parts.cluster.logger);
    const inTransactions =
      'exactlyOnce' in options && options.exactlyOnce !== undefined
        ? new ExactlyOnceRun<K, V>(this.#parts, options, handler, this)
        : undefined;
    const loop = new Loop('run');
    this.#parts.held.beginRead(loop);
    this.isActive = true;
    this.isTransactional = inTransactions !== undefined;
    try {
      await (inTransactions?.run() ?? this.#run(options, handler as RecordHandler<K, V>));
    } catch (error) {
      this.#parts.held.leave(loop);
      throw error;
    } finally {
      this.isActive = false;
      this.isTransactional = false;
    }
  }

  async #run(options: RunOptions<K, V>, handler: RecordHandler<K, V>): Promise<void> {
    const { cluster, partitions, polling, gate, isClosed, deserializers, deadLetterTo } = this.#parts;
    const { deadLetter, retry } = options;
    const needsOriginals = deadLetter !== undefined || (retry?.attempts ?? 1) > 1;
    if (needsOriginals && deserializers.keepBytes()) {
      // The records that an earlier loop has left in the buffers no longer have their bytes.
      for (const state of partitions.values()) {
        if (state.decoded.length + state.buffered.length > 0) state.repeatFrom(state.next);
      }
    }
    let isContinued = false;
    const poll = async (max: number, isEnough: () => boolean, signal: AbortSignal): Promise<void> => {
      const timeoutMs = max === 0 ? busyPollMs : iterationPollMs;
      runner.add(await polling.poll({ timeoutMs, max, isEnough, signal, isContinued, isSliced: true }));
      isContinued = true;
    };
    const runner: RecordRunner<K, V> = new RecordRunner<K, V>(cluster, options, handler, {
      poll,
      gate,
      results: this.#parts.results,
      wakePoll: () => polling.wake(),
      isClosed,
      deadLetter: typeof deadLetter === 'string' ? deadLetterTo(deadLetter) : deadLetter,
      preserve: needsOriginals ? (record) => deserializers.preserve(record) : undefined,
    });
    this.runner = runner;
    try {
      await runner.run();
    } finally {
      this.endRunner();
      partitions.markAllProcessed();
      await this.#commitProcessed();
    }
  }

  /** Records that were not processed are read again by the partition's next reader. */
  endRunner(): void {
    this.runner = undefined;
    for (const state of this.#parts.partitions.values()) {
      if ([...state.progress.open].some((open) => open.stage !== 'returned')) state.repeatFrom(state.next);
    }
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

import { IllegalStateError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { isObject, mustBe } from '../usage.ts';
import { checkedRunOptions } from './checked-arguments.ts';
import type { Loop } from './current-reader.ts';
import { ExactlyOnceRun } from './exactly-once-run.ts';
import type { HandlerRunsParts } from './handler-runs-parts.ts';
import { iterationPollMs } from './poll-loop.ts';
import { RecordRunner, type RunnerParts } from './record-runner.ts';
import type { ExactlyOnceOptions, RecordHandler, RunOptions, TransactionalHandler } from './run-options.ts';

/** Implements `Consumer.run`. Only one run is active at a time. */
export class HandlerRuns<K, V> {
  runner: RecordRunner<K, V> | undefined;
  /** Whether the active run commits its offsets in transactions. */
  isTransactional = false;
  readonly #parts: HandlerRunsParts<K, V>;
  #isActive = false;

  constructor(parts: HandlerRunsParts<K, V>) {
    this.#parts = parts;
  }

  async drain(partitions: readonly TopicPartition[]): Promise<void> {
    const states = partitions.flatMap(({ topic, partition }) => this.#parts.partitions.find(topic, partition) ?? []);
    const isDrained = await this.runner?.drain(states);
    // The open transaction can commit its offsets only while the consumer owns the partitions.
    if (isDrained !== false && this.isTransactional) await this.#parts.reader.rested();
  }

  async run(
    given: RunOptions<K, V> | ExactlyOnceOptions<unknown, unknown>,
    handler: RecordHandler<K, V> | TransactionalHandler<K, V>,
  ): Promise<void> {
    const form =
      'run takes options and a handler, which receives one record: run({ concurrency: 4 }, async (record) => { … })';
    mustBe(isObject(given) && typeof handler === 'function', form);
    if (this.#isActive) throw new IllegalStateError('another run is already active');
    const options = checkedRunOptions(given);
    const inTransactions =
      'exactlyOnce' in options && options.exactlyOnce !== undefined
        ? new ExactlyOnceRun<K, V>(this.#parts, options, handler, this)
        : undefined;
    const loop: Loop = { kind: 'run', isLeft: false };
    this.#parts.reader.beginRead(loop);
    this.#isActive = true;
    this.isTransactional = inTransactions !== undefined;
    try {
      await (inTransactions?.run() ?? this.#run(options, handler as RecordHandler<K, V>));
    } catch (error) {
      this.#parts.reader.leave(loop);
      throw error;
    } finally {
      this.#isActive = false;
      this.isTransactional = false;
    }
  }

  async #run(options: RunOptions<K, V>, handler: RecordHandler<K, V>): Promise<void> {
    const { cluster, config, group, partitions, polling, gate, lifetime, deserializers, deadLetterTo } = this.#parts;
    const { deadLetter, retry } = options;
    // Fetching a postponed record again would also repeat the finished records of other keys.
    const needsOriginals = deadLetter !== undefined || (retry?.attempts ?? 1) > 1 || options.orderBy === 'key';
    if (needsOriginals && deserializers.keepBytes()) {
      // The records that an earlier loop has left in the buffers no longer have their bytes.
      for (const state of partitions.values()) {
        if (state.decoded.length + state.buffered.length > 0) state.repeatFrom(state.progress.next);
      }
    }
    let isContinued = false;
    const poll: RunnerParts<K, V>['poll'] = async (limits, signal) => {
      runner.add(
        await polling.poll({
          timeoutMs: iterationPollMs,
          get max() {
            return limits.max;
          },
          maxOf: limits.maxOf,
          signal,
          isContinued,
          isSliced: true,
        }),
      );
      isContinued = true;
    };
    const runner: RecordRunner<K, V> = new RecordRunner<K, V>(cluster, options, handler, {
      poll,
      gate,
      wakePoll: () => polling.wake(),
      lifetime,
      deadLetter: typeof deadLetter === 'string' ? deadLetterTo(deadLetter) : deadLetter,
      preserve: needsOriginals ? (record) => deserializers.preserve(record) : undefined,
    });
    this.runner = runner;
    try {
      await runner.run();
    } finally {
      this.endRunner();
      if (config['enable.auto.commit'] && lifetime.phase === 'open') await group()?.release(partitions.list());
    }
  }

  /** Records that were not processed are read again by the partition's next reader. */
  endRunner(): void {
    this.runner = undefined;
    for (const state of this.#parts.partitions.values()) {
      if ([...state.progress.open].some((open) => open.stage !== 'returned')) state.repeatFrom(state.progress.next);
    }
  }
}

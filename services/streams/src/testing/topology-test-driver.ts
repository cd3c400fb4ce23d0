import type { ClientLogger } from '@naru/client';
import { createClientRuntime, Lifetime } from '@naru/client/internal';
import { Fifo } from '@naru/runtime';
import { isSetting } from '../application/settings.ts';
import { isPromise } from '../awaitable.ts';
import { type Duration, milliseconds } from '../duration.ts';
import { checked } from '../option-checks.ts';
import type { AsyncDeserializer, AsyncSerializer } from '../serialization/serde-of.ts';
import { memoryStorage } from '../stores/engine/memory-storage.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { TaskState } from '../stores/task-state.ts';
import type { ErrorHandlers } from '../tasks/failures.ts';
import { GlobalTask } from '../tasks/global-task.ts';
import { Pending } from '../tasks/pending.ts';
import { stateOf } from '../tasks/state-of.ts';
import { StreamTask } from '../tasks/stream-task.ts';
import type { ProducedRecord, TaskHost } from '../tasks/task-host.ts';
import type { Topology } from '../topology/topology.ts';
import { type FlushSchedule, flushesOf } from './flush-schedule.ts';
import { asRead, TestInputTopic, TestOutputTopic } from './test-topics.ts';

/** Options of `TopologyTestDriver`. */
export interface TestDriverOptions extends ErrorHandlers {
  /** The prefix of the names of internal topics. Default: `test`. */
  readonly applicationId?: string | undefined;
  /** The initial wall-clock time, in milliseconds since the epoch. Default: 0. */
  readonly wallClockTime?: number | undefined;
  /** When the record caches are flushed. Reading a topic or a store also flushes them. Default: `each-record`. */
  readonly flush?: FlushSchedule | undefined;
  /** The size at which the caches are flushed; 0 disables them. Default: 10 MiB if `flush` is set, and otherwise 0. */
  readonly cacheMaxBytes?: number | undefined;
  /** How far a timestamp may be ahead of the driver's wall clock. Default: -1, which is no limit. */
  readonly maxTimestampAhead?: Duration | undefined;
  /** Receives the warnings about dropped and skipped records. Default: none. */
  readonly logger?: Pick<ClientLogger, 'warn'> | false | undefined;
}

const optionNames = [
  ...['applicationId', 'wallClockTime', 'flush', 'cacheMaxBytes', 'maxTimestampAhead', 'logger'],
  ...['onDeserializationError', 'onProcessingError', 'onProductionError', 'deadLetter'],
];

/** A test may pass the options of its application, so the driver accepts those that it does not need. */
function checkDriverOptions({ wallClockTime: _, logger: __, ...options }: TestDriverOptions): void {
  const own = Object.entries(options).filter(([name]) => !isSetting(name));
  checked('TopologyTestDriver', Object.fromEntries(own), optionNames);
}

/** A test may pass the options with which the topology uses the topic, so only names like `keySerde` are reported. */
function checkSerdeNames<T extends object>(owner: string, serdes: T): T {
  checked(owner, Object.fromEntries(Object.entries(serdes).filter(([name]) => /^(key|val)/.test(name))), [
    'key',
    'value',
  ]);
  return serdes;
}

/**
 * Runs a topology without a cluster. When `pipeInput` returns, its records have passed through all operators and
 * internal topics, unless the option `flush` leaves them in a cache. With asynchronous functions, call
 * `await driver.settled()` before reading results. Every topic has one partition.
 */
export class TopologyTestDriver {
  readonly #task: StreamTask;
  readonly #state: TaskState;
  readonly #global: GlobalTask;
  readonly #globalState: TaskState;
  /** Topic → records that were written and not read yet. */
  readonly #written = new Map<string, ProducedRecord[]>();
  /** The records that the last step wrote, in order. */
  #outbox: ProducedRecord[] = [];
  readonly #offsets = new Map<string, bigint>();
  #wallClockTime: number;
  /** The test's actions that are deferred while the task waits for a promise. */
  readonly #inputs = new Fifo<() => void>();
  /** The input record that the remaining actions are waiting for. */
  #serializing: Pending<ProducedRecord> | undefined;
  #wake = (): void => {};
  readonly #cacheMaxBytes: number;
  /** True if the caches are flushed after every step until the next input record. */
  #isFlushing = true;
  readonly #lifetime = new Lifetime(createClientRuntime().timers);
  /** True if no flush follows the last input record yet. */
  #hasSkippedFlush = false;
  /** Undefined if a flush follows every record. */
  readonly #isFlushDue: (() => boolean) | undefined;

  constructor(topology: Topology, options: TestDriverOptions = {}) {
    checkDriverOptions(options);
    const {
      applicationId = 'test',
      wallClockTime = 0,
      flush,
      cacheMaxBytes = flush === undefined ? 0 : 10 * 1_048_576,
      maxTimestampAhead = -1,
      logger,
      ...handlers
    } = options;
    this.#wallClockTime = wallClockTime;
    this.#cacheMaxBytes = cacheMaxBytes;
    this.#isFlushDue = flush === undefined || flush === 'each-record' ? undefined : flushesOf(flush);
    const warn: TaskHost['warn'] = (fields, message) => (logger || undefined)?.warn(fields, message);
    const host: TaskHost = {
      applicationId,
      taskId: '0_0',
      handlers,
      maxTimestampAhead: maxTimestampAhead === -1 ? -1 : milliseconds(maxTimestampAhead),
      send: (record) => this.#outbox.push(record),
      globalStore: (name) => this.#globalState.store(name),
      now: () => this.#wallClockTime,
      wake: () => this.#wake(),
      warn,
      lifetime: this.#lifetime,
    };
    const { nodes, globals } = topology;
    const place = (isCaching: boolean) => ({ applicationId, storage: memoryStorage(), isCaching });
    const globalNodes = globals.flatMap((global) => global.nodes);
    this.#globalState = stateOf(topology, globalNodes, place(false));
    this.#global = new GlobalTask(topology, this.#globalState, host);
    this.#state = stateOf(topology, nodes, place(cacheMaxBytes > 0));
    this.#task = new StreamTask({ topology, nodes, state: this.#state, host });
  }

  /** Returns a handle for writing to an input topic. Without serializers, keys and values are strings or bytes. */
  createInputTopic<K = Uint8Array | string, V = Uint8Array | string>(
    topic: string,
    serializers: { readonly key?: AsyncSerializer<K>; readonly value?: AsyncSerializer<V> } = {},
  ): TestInputTopic<K, V> {
    if (!this.#reads(topic)) throw new RangeError(`the topology does not read the topic ${topic}`);
    return new TestInputTopic(topic, checkSerdeNames('createInputTopic', serializers), {
      now: () => this.#wallClockTime,
      write: (record) => {
        const pending = isPromise(record) && new Pending(record, () => this.#wake());
        this.#hasSkippedFlush = this.#isFlushDue !== undefined;
        this.#inputs.push(() => {
          this.#isFlushing = this.#isFlushDue === undefined;
          if (pending) this.#enqueueLater(pending);
          else this.#enqueue(record as ProducedRecord);
        });
        this.#processAll();
        if (this.#isFlushDue?.()) this.flush();
      },
    });
  }

  /** Returns a handle for reading an output or internal topic. Without deserializers, keys and values are bytes. */
  createOutputTopic<K = Buffer, V = Buffer>(
    topic: string,
    deserializers: { readonly key?: AsyncDeserializer<K>; readonly value?: AsyncDeserializer<V> } = {},
  ): TestOutputTopic<K, V> {
    return new TestOutputTopic(topic, checkSerdeNames('createOutputTopic', deserializers), () => {
      this.flush();
      return this.#written.get(topic) ?? [];
    });
  }

  /** The topics that were written so far, internal ones included. */
  get producedTopicNames(): readonly string[] {
    this.flush();
    return [...this.#written.keys()];
  }

  /** The number of records that operators have dropped so far, for example because their key was null. */
  get droppedRecords(): number {
    this.flush();
    return this.#task.droppedRecords + this.#global.droppedRecords;
  }

  /** Flushes the record caches, as a commit does. It has an effect only with the option `flush`. */
  flush(): void {
    if (!this.#hasSkippedFlush) return;
    this.#hasSkippedFlush = false;
    this.#inputs.push(() => {
      this.#isFlushing = true;
    });
    this.#processAll();
  }

  /** Advances the wall clock. Stream time advances only when records arrive. */
  advanceWallClockTime(by: Duration): void {
    this.#wallClockTime += milliseconds(by);
    const now = this.#wallClockTime;
    const punctuate = (): void => {
      this.#global.punctuate(now);
      if (!this.#task.punctuate(now)) this.#inputs.insert(0, punctuate);
    };
    this.#inputs.push(punctuate);
    this.#processAll();
  }

  /** Resolves when the asynchronous functions have processed all records. Rejects if one of the functions throws. */
  async settled(): Promise<void> {
    this.flush();
    for (this.#processAll(); this.#task.isBusy || this.#isReading; this.#processAll()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Returns the store with this name or definition. */
  getStore<Store>(store: string | StoreDefinition<string, Store>): Store {
    this.flush();
    const name = typeof store === 'string' ? store : store.name;
    const opened = this.#state.store(name) ?? this.#globalState.store(name);
    if (opened === undefined) throw new RangeError(`the topology has no store ${name}`);
    return opened as Store;
  }

  /** Closes the processors. Records that wait for a promise to settle do not start. */
  close(): void {
    this.#lifetime.close();
    this.#inputs.clear();
    this.#task.close();
    this.#global.close();
  }

  /** Same as `close()`. */
  [Symbol.dispose](): void {
    this.close();
  }

  get #isReading(): boolean {
    return this.#task.isReading || (this.#serializing !== undefined && this.#serializing.outcome === undefined);
  }

  #enqueueLater(pending: Pending<ProducedRecord>): void {
    const { outcome } = pending;
    this.#serializing = pending;
    if (outcome === undefined) this.#inputs.insert(0, () => this.#enqueueLater(pending));
    else if ('value' in outcome) this.#enqueue(outcome.value);
    else throw outcome.error;
  }

  #reads(topic: string): boolean {
    return this.#global.reads(topic) || this.#task.reads(topic);
  }

  #enqueue(written: ProducedRecord): void {
    const { topic, timestamp } = written;
    const offset = this.#offsets.get(topic) ?? 0n;
    this.#offsets.set(topic, offset + 1n);
    const record = { topic, partition: 0, offset, timestamp, ...asRead(written) };
    if (this.#global.reads(topic)) this.#global.apply(record);
    else this.#task.add(record);
  }

  /** Processes the buffered records, and the records that they produce to topics that the topology reads. */
  #processAll(): void {
    while (this.#finishStep()) {
      this.#collect();
      if (this.#task.processNext()) continue;
      const input = this.#isReading ? undefined : this.#inputs.shift();
      if (input === undefined) return;
      input();
    }
  }

  /** Returns false if a record is waiting for a promise. */
  #finishStep(): boolean {
    const state = this.#state;
    this.#task.advance();
    const mustFlush = this.#isFlushing || state.isFlushDue || state.cacheBytes > this.#cacheMaxBytes;
    return mustFlush ? this.#task.flush() : !this.#task.isBusy;
  }

  /** Passes the output of the last step to the test and to the sources that read it. */
  #collect(): void {
    const written = this.#outbox;
    this.#outbox = [];
    for (const record of written) {
      const others = this.#written.get(record.topic);
      if (others === undefined) this.#written.set(record.topic, [record]);
      else others.push(record);
      if (this.#reads(record.topic)) this.#enqueue(record);
    }
  }
}

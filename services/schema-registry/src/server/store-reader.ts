import type { Client, Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { type Condition, type Logger, type Meter, type Metrics, publishCondition } from '@naru/observability';
import type { Runtime, Timer } from '@naru/runtime';
import { PolicyWatch } from '@naru/service-process';
import { fail } from './errors.ts';
import type { RegistryConfig } from './settings.ts';
import { State } from './state.ts';
import { within } from './time-limit.ts';

export interface StoreContext {
  readonly client: Client;
  readonly values: RegistryConfig['values'];
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** A poll that finds only transaction markers returns after this time. */
const pollMs = 5;
const refreshIntervalMs = 1_000;

/** Keeps the committed contents of the topic in memory. */
export class StoreReader {
  state: State;
  /** Set while the topic cannot be read. The state may then be outdated. */
  outage: Condition | undefined;
  readonly #context: StoreContext;
  readonly #partition: TopicPartition;
  readonly #consumer: Consumer;
  readonly #invalidRecords: Meter;
  /** Differs from `state` while the topic is read again. */
  #loading: State;
  #reloadAfterMs = Number.POSITIVE_INFINITY;
  #polledAtMs = 0;
  #reading: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;
  #policy: PolicyWatch | undefined;
  #expiresSinceMs: number | undefined;
  #isClosed = false;

  constructor(context: StoreContext) {
    const { client, values, metrics } = context;
    this.#context = context;
    this.#partition = { topic: values['kafkastore.topic'], partition: 0 };
    // If the topic is truncated or created again, reading must fail, because ids could be assigned twice.
    this.#consumer = client.consumer({
      isolationLevel: 'read_committed',
      autoOffsetReset: 'none',
    });
    this.state = this.#loading = new State(values['schema.compatibility.level']);
    publishCondition(metrics, 'store-expires', () => this.#policy?.problem !== undefined);
    this.#invalidRecords = metrics.counter(
      'naru_schema_registry_invalid_records_total',
      'Records of the topic that were invalid or need an unsupported feature',
    );
  }

  get conditions(): Condition[] {
    const conditions = this.outage ? [this.outage] : [];
    const text = this.#policy?.problem;
    if (text === undefined) this.#expiresSinceMs = undefined;
    else {
      this.#expiresSinceMs ??= this.#context.runtime.clock.wallMs();
      conditions.push({ name: 'store-expires', severity: 'warning', text, sinceMs: this.#expiresSinceMs });
    }
    return conditions;
  }

  /** Reads the whole topic, and follows it from then on. */
  async start(deleteRetentionMs: number, signal: AbortSignal): Promise<void> {
    this.#consumer.assign([this.#partition]);
    this.#consumer.seekToBeginning();
    const { client, runtime, logger } = this.#context;
    const start = Number(await this.#consumer.position(this.#partition, { signal }));
    await this.#readToEnd(signal);
    if (start > this.state.lastId) {
      // Every id that the registry has assigned took at least one record.
      this.state.lastId = start;
      logger.warn({ ...this.#partition, start }, 'the topic of the schemas has lost its beginning; skipping those ids');
    }
    if (!this.#isClosed)
      this.#policy = new PolicyWatch(client.admin(), [this.#partition.topic], runtime.timers, logger);
    this.#reloadAfterMs = Math.max(deleteRetentionMs / 2, 2 * refreshIntervalMs);
    this.#scheduleRefresh();
  }

  /**
   * Runs a query on a state that contains every change that any instance has acknowledged. During an outage, the query
   * runs on the last state, and cannot report that something does not exist.
   */
  async read<T>(query: (state: State) => T | Promise<T>): Promise<T> {
    if (this.outage === undefined) await this.#refresh();
    try {
      return await query(this.state);
    } catch (error) {
      if (this.outage !== undefined) fail('storeFailed', this.outage.text);
      throw error;
    }
  }

  /** Applies all committed records before the offset `end`. */
  readTo(end: bigint, signal: AbortSignal): Promise<void> {
    const reading = this.#reading.then(async () => {
      this.#reloadIfStale();
      while ((await this.#consumer.position(this.#partition, { signal })) < end) {
        for (const record of await this.#consumer.poll(pollMs, { signal })) this.#apply(record);
        this.#reloadIfStale();
      }
      this.state = this.#loading;
    });
    this.#reading = reading.catch(() => {});
    return reading;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#policy?.close();
  }

  /** After a long pause or outage, compaction may have removed tombstones that this instance has not seen. */
  #reloadIfStale(): void {
    const nowMs = this.#context.runtime.clock.wallMs();
    const isStale = nowMs - this.#polledAtMs > this.#reloadAfterMs;
    this.#polledAtMs = nowMs;
    if (!isStale) return;
    this.#loading = new State(this.#context.values['schema.compatibility.level']);
    this.#loading.lastId = this.state.lastId;
    this.#consumer.seekToBeginning();
  }

  #apply({ key, value, offset, timestamp }: ConsumerRecord): void {
    try {
      this.#loading.apply(key ?? 'null', value?.toString(), Number(timestamp));
    } catch (error) {
      this.#invalidRecords.add();
      const fields = { ...this.#partition, offset: String(offset), reason: (error as Error).message };
      this.#context.logger.error(fields, 'a record cannot be applied');
    }
  }

  async #readToEnd(signal: AbortSignal): Promise<void> {
    const position = await this.#consumer.position(this.#partition, { signal });
    const [end] = await this.#consumer.endOffsets([this.#partition]);
    if (end!.offset < position) throw new Error(`it has lost the records from offset ${end!.offset} to ${position}`);
    await this.readTo(end!.offset, signal);
  }

  async #refresh(): Promise<void> {
    const { runtime, values, logger } = this.#context;
    try {
      await within(runtime.timers, values['kafkastore.timeout.ms'], (signal) => this.#readToEnd(signal));
      if (this.outage !== undefined) logger.info({}, 'the topic of the schemas can be read again');
      this.outage = undefined;
    } catch (error) {
      const text = `The topic ${this.#partition.topic} cannot be read: ${(error as Error).message}`;
      if (this.outage === undefined && !this.#isClosed) logger.warn({}, text);
      const sinceMs = this.outage?.sinceMs ?? runtime.clock.wallMs();
      this.outage = { name: 'store-unavailable', severity: 'warning', text, sinceMs };
    }
  }

  #scheduleRefresh(): void {
    if (this.#isClosed) return;
    this.#timer = this.#context.runtime.timers.after(refreshIntervalMs, () => {
      void this.#refresh().then(() => this.#scheduleRefresh());
    });
  }
}

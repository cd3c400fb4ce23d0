import {
  type Consumer,
  type ConsumerRecord,
  CorruptRecordError,
  KafkaError,
  LogTruncationError,
  OffsetOutOfRangeError,
  RecordDeserializationError,
} from '@naru/client';
import type { Compression } from '@naru/record';
import { type SourceConnector, type SourceItem, source, type TaskClock } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { SourceRecord } from '../../api/record.ts';
import { bytesOf } from '../../api/record-bytes.ts';
import { Copies, type Copy, type MirrorContext, reportGap } from './copies.ts';
import { clientSettings, Flow, flowDefinition } from './flow.ts';
import { ensureInternalTopic } from './internal-topics.ts';
import { OffsetSyncs } from './offset-syncs.ts';
import { failureOf, isLocal, manual, type Problem, ProblemWarnings } from './problems.ts';
import { byteConverters } from './settings.ts';
import { sourceSettings } from './source-settings.ts';
import { SourceWatch } from './source-watch.ts';
import { configuredCodec, isCompacted, type Refusal, type TargetLimits, writableCodec } from './target-limits.ts';
import { settingsOf } from './topic-sync.ts';
import { formerLimitSetting } from './trimming.ts';

const pollMs = 250;
/** The pause before the next attempt at the partitions that wait. It doubles while any of them waits. */
const firstRetryMs = 500;
const retryMsMax = 30_000;
const stalledMs = 10_000;
/** About this many records count for the average size. */
const averagedRecords = 100;

/** Copies the topics of another cluster to the worker's cluster. */
export const MirrorSource: SourceConnector = source({
  ...flowDefinition,
  config: sourceSettings,
  prefixes: [...flowDefinition.prefixes, formerLimitSetting],
  // The topic's limit decides. A record has fitted into its source, possibly compressed.
  producerDefaults: { 'max.request.size': String(16 * 1024 * 1024) },
  leftBehind: () => 'the copies have no retention.bytes, and nothing trims them: set it on the topics that need it',
  tasks: (_, max) => Array.from({ length: max }, () => ({})),
  supportsExactlyOnce: (config) => config['source.consumer.isolation.level'] === 'read_committed',
  async *read(context) {
    yield* new MirrorTask(await Flow.open(context), context).read();
  },
});

class MirrorTask {
  readonly #flow: Flow;
  readonly #context: MirrorContext;
  readonly #syncs: OffsetSyncs;
  readonly #copies: Copies;
  readonly #warnings: ProblemWarnings;
  readonly #watch: SourceWatch;
  readonly #consumer: Consumer;
  /** Whether records reach the producer as they were read. Otherwise only the brokers can judge them. */
  readonly #isVerbatim: boolean;
  #refreshAtMs = 0;
  #reportAtMs = 0;
  #retryMs = firstRetryMs;

  constructor(flow: Flow, context: MirrorContext) {
    const { properties, config } = context;
    this.#flow = flow;
    this.#context = context;
    this.#syncs = new OffsetSyncs(context);
    this.#copies = new Copies(flow, context, this.#syncs);
    this.#watch = new SourceWatch(flow, context, this.#copies.all);
    this.#warnings = new ProblemWarnings(context);
    this.#consumer = flow.sourceClient.consumer({
      'max.poll.records': 5_000,
      ...clientSettings(properties, 'source.consumer.'),
      'isolation.level': config['source.consumer.isolation.level'],
      'enable.auto.commit': false,
      // A reset would hide a gap or a re-created topic. The next refresh decides instead.
      'auto.offset.reset': 'none',
    });
    const keepsBytes = Object.entries(byteConverters).every(([key, name]) => (properties[key] ?? name).endsWith(name));
    this.#isVerbatim = keepsBytes && !properties.transforms?.trim();
  }

  async *read(): AsyncGenerator<SourceItem[]> {
    const { config, clock, log } = this.#context;
    await ensureInternalTopic(this.#flow.target, this.#syncs.topic, config['offset-syncs.topic.replication.factor']);
    await this.#syncs.load();
    const syncSeconds = config['sync.topic.configs.enabled'] ? config['sync.topic.configs.interval.seconds'] : Infinity;
    const duties = [
      every(clock, syncSeconds, () => this.#copies.syncSettings()),
      every(clock, config['emit.offset-syncs.interval.seconds'], () => this.#syncs.store()),
    ];
    this.#watchForStall();
    this.#watch.start();
    try {
      for (;;) {
        if (clock.monotonicMs() >= this.#refreshAtMs) await this.#refresh();
        for (const duty of duties) await duty();
        if (this.#consumer.assignment().length === 0) await clock.sleep(pollMs);
        else yield await this.#copiesOf(await this.#poll());
        if (clock.monotonicMs() < this.#reportAtMs) continue;
        yield await this.#report();
        this.#reportAtMs = clock.monotonicMs() + 1_000;
      }
    } finally {
      await this.#syncs.store().catch((err) => log.warn({ err }, 'the latest offset maps were not stored'));
    }
  }

  #watchForStall(): void {
    const { clock, log } = this.#context;
    clock.after(stalledMs, async () => {
      if (clock.monotonicMs() > this.#reportAtMs + stalledMs)
        await this.#copies.restoreAwaited().catch((err) => log.warn({ err }, 'cannot check that the copies exist'));
      this.#watchForStall();
    });
  }

  async #refresh(): Promise<void> {
    const { config, clock } = this.#context;
    const ready = new Set(await this.#copies.refresh());
    this.#consumer.assign([...ready].map(({ from }) => from));
    for (const copy of this.#copies.all.values()) {
      if (ready.has(copy) && !copy.isRead) this.#consumer.seek(copy.from, copy.next as bigint);
      if (!this.#copies.listed.has(copy.from.topic)) {
        if (copy.problem || copy.lag) reportGap(this.#context, 'vanished', copy, `from offset ${copy.next} on`);
        [copy.problem, copy.lag] = [undefined, undefined];
      }
      copy.isRead = ready.has(copy);
    }
    const seconds = config['refresh.topics.enabled'] ? config['refresh.topics.interval.seconds'] : Infinity;
    this.#refreshAtMs = clock.monotonicMs() + seconds * 1_000;
    this.#retryMs = this.#obstacles().length > 0 ? Math.min(2 * this.#retryMs, retryMsMax) : firstRetryMs;
    const waits = [...this.#copies.all.values()].some(({ problem, isRead }) => problem !== undefined && !isRead);
    if (waits || this.#copies.failures.length > 0) this.#retrySoon();
  }

  #retrySoon(): void {
    this.#refreshAtMs = Math.min(this.#refreshAtMs, this.#context.clock.monotonicMs() + this.#retryMs);
  }

  /** Stops reading a partition until the next refresh. */
  #hold(copy: Copy, problem: Problem | undefined): void {
    // Without a stored offset, `auto.offset.reset=latest` would pass the record after a restart.
    if (problem !== undefined && copy.problem === undefined) copy.yielded = undefined;
    [copy.isRead, copy.problem] = [false, problem];
    const key = partitionKey(copy.from);
    this.#consumer.assign(this.#consumer.assignment().filter((one) => partitionKey(one) !== key));
    this.#retrySoon();
  }

  async #poll(): Promise<ConsumerRecord[]> {
    try {
      return await this.#consumer.poll(pollMs, { signal: this.#context.signal });
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      const affected = [...this.#copies.all.values()].filter(
        ({ from, isRead }) =>
          isRead && from.topic === error.topic && from.partition === (error.partition ?? from.partition),
      );
      if (affected.length === 0) throw error;
      for (const copy of affected) await this.#onReadError(copy, error);
      return [];
    }
  }

  async #onReadError(copy: Copy, error: KafkaError): Promise<void> {
    const { from, problem } = copy;
    if (error instanceof CorruptRecordError || error instanceof RecordDeserializationError) {
      const offset = await this.#consumer.position(from);
      const remedy = `repair the partition in the source: ${error.message}`;
      // A second read tells a damaged record from a damaged response.
      const maySkip = this.#isTolerant && problem?.kind === 'undecodable';
      this.#refuse(copy, offset, { cause: 'undecodable', reason: 'the record cannot be decoded', remedy }, maySkip);
      if (maySkip) this.#consumer.seek(from, offset + 1n);
    } else if (error instanceof LogTruncationError) {
      reportGap(this.#context, 'truncated', copy, `from offset ${error.offset} to ${error.divergentOffset}`);
      copy.next = error.divergentOffset;
      this.#hold(copy, undefined);
    } else if (error instanceof OffsetOutOfRangeError) this.#hold(copy, undefined);
    else if (!isLocal(error)) throw error;
    else
      this.#hold(copy, failureOf('unreadable', 'partitions cannot be read', `${from.topic}-${from.partition}`, error));
  }

  get #isTolerant(): boolean {
    return this.#context.properties['errors.tolerance']?.trim().toLowerCase() === 'all';
  }

  /**
   * Leaves out the records that the target would refuse. A refusal by the brokers would fail the task, and it would
   * come after they have written later records of the partition.
   */
  async #copiesOf(records: readonly ConsumerRecord[]): Promise<SourceRecord[]> {
    const nowMs = this.#context.clock.wallMs();
    const items: SourceRecord[] = [];
    const skipsKeyless = new Map<string, boolean>();
    const codecs = new Map<Copy, Compression>();
    for (const record of records) {
      const copy = this.#copies.all.get(partitionKey(record)) as Copy;
      if (!copy.isRead) continue;
      if (!codecs.has(copy)) codecs.set(copy, this.#keepCodec(copy));
      let refusal = this.#refusalOf(copy, record, nowMs, codecs.get(copy)!);
      if (refusal !== undefined && !skipsKeyless.has(record.topic)) {
        skipsKeyless.set(record.topic, await this.#reviewSettings(record.topic));
        refusal = this.#refusalOf(copy, record, nowMs, codecs.get(copy)!);
      }
      copy.problem = refusal && copy.problem;
      if (refusal === undefined) items.push(this.#copyOf(copy, record));
      else {
        const maySkip = this.#isTolerant || (refusal.cause === 'no-key' && skipsKeyless.get(record.topic) === true);
        this.#refuse(copy, record.offset, refusal, maySkip);
      }
    }
    return items;
  }

  /** Lets the producer compress the partition as its source is compressed, and returns that codec. */
  #keepCodec({ from, pair }: Copy): Compression {
    const { producer, producerSettings = {} } = this.#context;
    const codec = writableCodec(this.#consumer.compressionOf(from));
    if (codec !== 'none' && !configuredCodec(producerSettings)) producer?.compress(pair.target, from.partition, codec);
    return codec;
  }

  #refusalOf(copy: Copy, record: ConsumerRecord, nowMs: number, codec: Compression): Refusal | undefined {
    const limits = this.#limitsOf(copy);
    const change = this.#context.config['lossy.conversions'] === 'allow' ? undefined : limits.changeOf(record);
    if (change !== undefined && !this.#isTolerant) return change;
    // A changed record is worth more than a skipped one.
    if (change !== undefined) reportGap(this.#context, 'changed', copy);
    return this.#isVerbatim ? limits.refusalOf(record, nowMs, codec) : undefined;
  }

  #limitsOf({ from }: Copy): TargetLimits {
    return this.#copies.limits.get(from.topic) as TargetLimits;
  }

  /** The source may have changed its settings for the record. Returns whether keyless records may be skipped. */
  async #reviewSettings(topic: string): Promise<boolean> {
    try {
      await this.#copies.updateLimits([topic]);
      if (!this.#context.config['skip.keyless.enabled']) return false;
      return isCompacted((await settingsOf(this.#flow.source, [topic])).get(topic));
    } catch (error) {
      if (isLocal(error)) return false;
      throw error;
    }
  }

  #refuse(copy: Copy, offset: bigint, { cause, reason, remedy }: Refusal, maySkip: boolean): void {
    const { warnings, errors } = this.#context;
    const place = `${copy.from.topic}-${copy.from.partition} at offset ${offset}`;
    copy.next = maySkip ? offset + 1n : offset;
    if (maySkip) {
      const steps = [manual('if you need these records, read them from the source before you switch it off')];
      warnings?.reportGap({ id: cause, message: `records were skipped, because ${reason}`, place, steps });
      if (this.#isTolerant) errors.report(new DataError(`${place}: ${reason}`));
      return;
    }
    const steps = [manual(remedy), manual('or set errors.tolerance=all to skip every record that cannot be copied')];
    const headline = 'partitions wait at a record that cannot be copied';
    this.#hold(copy, { kind: cause, headline, place: `${place} (${reason})`, steps });
  }

  #copyOf(copy: Copy, record: ConsumerRecord): SourceRecord {
    const { from, pair, sync } = copy;
    const offset = Number(record.offset);
    copy.next = copy.yielded = record.offset + 1n;
    copy.unwritten++;
    copy.recordBytes += (bytesOf(record) - copy.recordBytes) / (copy.recordBytes === 0 ? 1 : averagedRecords);
    if (record.timestamp < 0) reportGap(this.#context, 'timestamps', copy);
    return {
      partition: from,
      offset: { offset, topicIds: pair.topicIds },
      topic: pair.target,
      kafkaPartition: from.partition,
      key: record.key,
      value: record.value,
      timestamp: record.timestamp < 0 ? undefined : record.timestamp,
      headers: record.headers.map(([key, value]) => ({ key, value })),
      onWritten: (written) => {
        copy.unwritten--;
        // A transform may have dropped the record or sent it elsewhere.
        if (written?.topic !== pair.target || written.partition !== from.partition) return;
        sync.map.add(offset, Number(written.offset));
        sync.isChanged = true;
      },
    };
  }

  #obstacles(): Problem[] {
    return [...this.#copies.failures, ...[...this.#copies.all.values()].flatMap(({ problem }) => problem ?? [])];
  }

  /**
   * Updates the lag and the warnings. Returns the positions that have advanced without a record, because a later
   * deletion of skipped records or of transaction markers is no gap.
   */
  async #report(): Promise<SourceItem[]> {
    const positions: SourceItem[] = [];
    // The lag is NaN until it is known for all partitions, so that 0 always means that the task has caught up.
    let total = 0;
    for (const copy of this.#copies.all.values()) {
      const { from, pair, isRead } = copy;
      if (!this.#copies.listed.has(from.topic)) continue;
      if (isRead) copy.lag = this.#consumer.currentLag(from);
      total += isRead ? Number(copy.lag) : Number.NaN;
      if (isRead && copy.lag === 0n) [copy.next, copy.problem] = [await this.#consumer.position(from), undefined];
      if (copy.next === undefined || copy.next === copy.yielded) continue;
      positions.push({ partition: from, offset: { offset: Number(copy.next) - 1, topicIds: pair.topicIds } });
      copy.yielded = copy.next;
    }
    const { unreachable, untrimmed } = this.#watch;
    this.#context.gauge(
      'mirror_lag_records',
      this.#copies.failures.length + unreachable.length > 0 ? Number.NaN : total,
    );
    await this.#warnings.show([...this.#obstacles(), ...this.#copies.unsynced, ...unreachable, ...untrimmed]);
    return positions;
  }
}

/** Returns a function that runs the action at its first call, and then at most once in each interval. */
function every(clock: TaskClock, intervalSeconds: number, action: () => unknown): () => Promise<void> {
  let dueMs = 0;
  return async () => {
    if (clock.monotonicMs() < dueMs) return;
    await action();
    dueMs = clock.monotonicMs() + intervalSeconds * 1_000;
  };
}

import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import { BatchBuilder, sequenceAfter } from '@naru/record';
import { peerMethods } from '@naru/rpc';
import { backoffMs, longWorkOf, type Timer } from '@naru/runtime';
import { topicById } from '../metadata/metadata-image.ts';
import { noLeader } from '../metadata/partition-state.ts';
import { appendDelivery } from './append-delivery.ts';
import { roomIn } from './core/delivered-record.ts';
import type { ScheduleRecord } from './core/stored-records.ts';
import type { PartitionQueue, Timetable } from './core/timetable.ts';
import { type Circumstances, type Occurrence, occurrenceOf } from './occurrence.ts';
import type { Owner, ScheduleContext, ScheduleStore } from './schedule-context.ts';

/** Timers are no longer than two ticks, so they follow a correction of the clock. */
export const tickMs = 1_000;
const callTimeoutMs = 10_000;
/** The deliveries of a broker share `all`. None waits for memory, because an unavailable target might hold it. */
const deliveryBytes = { all: 32 * 1024 * 1024, min: 16 * 1024, max: 1024 * 1024 };
/** A producer that merely uses its whole quota is throttled for less than this, and its schedules stay on time. */
const throttleMsMax = 1_000;
/** A slower delivery has met an outage of its target. */
const promptMs = 1_000;
const notStored = 'the internal topic does not accept writes';

/**
 * Delivers the due records of one target partition, one batch at a time:
 *
 * 1. One atomic write replaces the records by a batch with a producer id and a sequence number.
 * 2. When that write is committed, the batch is sent until the target has committed it. The next coordinator sends the
 *    same batch, which the target recognizes like the retry of an idempotent producer.
 * 3. The batch is removed.
 */
export class PartitionDelivery {
  readonly #context: ScheduleContext;
  readonly #shard: ScheduleStore;
  readonly #table: Timetable;
  readonly #partition: number;
  readonly #queue: PartitionQueue;
  /** Never taken from the log: after a restore, the target would drop new records with used sequence numbers. */
  #producerId: number | undefined;
  #sequence = 0;
  #takenMs = Number.NEGATIVE_INFINITY;
  #previous: Circumstances['previous'];
  #isRunning = false;
  #failuresCount = 0;
  #timer: Timer | undefined;
  #stopWatchingLeader: (() => void) | undefined;

  constructor(shard: ScheduleStore, table: Timetable, partition: number) {
    this.#context = shard.context;
    this.#shard = shard;
    this.#table = table;
    this.#partition = partition;
    this.#queue = table.queues.get(partition) as PartitionQueue;
  }

  wake(nowMs: number): void {
    const waitMs = this.#waitMs(nowMs);
    if (!this.#isRunning && this.#failuresCount === 0 && waitMs < 2 * tickMs) this.#runIn(Math.max(0, waitMs));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopWatchingLeader?.();
    this.#stopWatchingLeader = undefined;
  }

  #waitMs(nowMs: number): number {
    return this.#queue.delivery
      ? 0
      : (this.#table.index.firstDueMs(this.#partition) ?? Number.POSITIVE_INFINITY) - nowMs;
  }

  #runIn(delayMs: number): void {
    this.stop();
    if (this.#shard.isActive) this.#timer = this.#context.timers.after(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { counts, time } = this.#context;
    let obstacle: string | undefined;
    const leaderId = this.#leaderId;
    this.stop();
    this.#isRunning = true;
    counts.delivering++;
    while (obstacle === undefined && this.#shard.isActive && this.#waitMs(time.reachedMs()) <= 0) {
      obstacle = await (this.#queue.delivery ? this.#send() : this.#take()).catch((error: Error) => error.message);
    }
    counts.delivering--;
    this.#isRunning = false;
    this.#queue.obstacle = obstacle;
    this.#failuresCount = obstacle === undefined ? 0 : this.#failuresCount + 1;
    if (obstacle === undefined) this.wake(time.reachedMs());
    else if (this.#shard.isActive) this.#retry(leaderId);
  }

  /** The backoff grows while the target's leader is down, and must not delay the first attempt at its successor. */
  #retry(leaderId: number): void {
    const currentId = this.#leaderId;
    if (currentId !== leaderId) this.#failuresCount = 1;
    this.#runIn(backoffMs(this.#failuresCount, 25, tickMs));
    this.#stopWatchingLeader = this.#context.publisher.subscribe(() => {
      if (this.#leaderId !== currentId) this.#retry(currentId);
    });
  }

  get #leaderId(): number {
    return this.#context.replicas.leaderOf(this.#table.topic, this.#partition).leaderId;
  }

  /** Step 1. Returns the reason of a failure. */
  async #take(): Promise<string | undefined> {
    const { publisher, configOf, authorizer, time, counts, newProducerId } = this.#context;
    const topic = topicById(publisher.image, this.#table.topicId);
    // Records that are not taken can still be cancelled.
    if (topic === undefined || this.#leaderId === noLeader) return 'it has no leader';
    this.#producerId ??= await newProducerId();
    await longWorkOf(this.#context).next();
    const config = configOf(topic);
    const nowMs = time.reachedMs();
    const shareBytes = Math.max(deliveryBytes.min, deliveryBytes.all / counts.delivering);
    const entries = this.#table.index.due(
      this.#partition,
      nowMs,
      Math.min(roomIn(config), deliveryBytes.max, shareBytes),
    );
    const contents = await this.#shard.read(entries);
    const mayWrite = (owner: Owner): boolean => authorizer.allows(owner, 'write', 'topic', topic.name);
    const circumstances = { nowMs, config, mayWrite, previous: this.#previous };
    const occurrences: Occurrence[] = [];
    await longWorkOf(this.#context).each(entries, (entry) => {
      occurrences.push(occurrenceOf(entry, contents.get(entry), circumstances));
    });
    return this.#store(this.#admitted(occurrences, circumstances), nowMs) ? undefined : notStored;
  }

  /** Omits what was cancelled or replaced during the read, and what exceeds the size of a batch or a quota. */
  #admitted(occurrences: readonly Occurrence[], { config, nowMs }: Circumstances): Occurrence[] {
    const quota = this.#context.quotas.produce;
    let roomBytes = roomIn(config);
    return occurrences.filter(({ entry, id, record, rest }) => {
      if (!this.#table.index.has(entry)) return false;
      roomBytes -= record?.bytes ?? 0;
      if (roomBytes < 0) return false;
      // A single record was charged when it was scheduled.
      if (rest?.recurrence === undefined) return true;
      const waitMs = quota.waitMs(rest.owner as Owner);
      if (waitMs > throttleMsMax) this.#table.index.set(id, { ...entry, dueMs: nowMs + Math.ceil(waitMs) });
      else quota.use(rest.owner as Owner, entry.bytes);
      return waitMs <= throttleMsMax;
    });
  }

  #store(occurrences: readonly Occurrence[], nowMs: number): boolean {
    if (occurrences.length === 0) return true;
    const target = this.#table;
    const records = occurrences.map(
      ({ id, rest }): ScheduleRecord => ({ kind: 'schedule', target, name: id, value: rest }),
    );
    const failures = occurrences.flatMap(({ failure }) => failure ?? []);
    if (failures[0] !== undefined) records.push(target.lossOf(failures.length, failures[0], nowMs));
    const sent = occurrences.filter(({ record }) => record !== undefined);
    if (sent[0] !== undefined) {
      const capacityBytes = sent.reduce((sum, { record }) => sum + (record?.bytes ?? 0), 128);
      const builder = new BatchBuilder({ capacityBytes });
      builder.setProducer(this.#producerId as number, 0, this.#sequence);
      for (const { record } of sent) if (record) builder.append(record.key, record.value, nowMs, record.headers);
      const repeatingIds = sent.flatMap(({ id, rest }) => (rest === null ? [] : id));
      const value = { batch: builder.close(), firstDueMs: sent[0].entry.dueMs, repeatingIds };
      records.push({ kind: 'delivery', target, name: String(this.#partition), value });
    }
    if (!this.#shard.append(records)) return false;
    for (const { entry, id } of occurrences) if (id === '') target.index.forget(entry);
    this.#sequence = sequenceAfter(this.#sequence, sent.length);
    this.#takenMs = this.#context.clock.monotonicMs();
    return true;
  }

  /** Steps 2 and 3. Returns the reason of a failure. */
  async #send(): Promise<string | undefined> {
    const { brokerId, peers, time, clock, counts } = this.#context;
    const [shard, target, partition] = [this.#shard, this.#table, this.#partition];
    const { batch, offset, count, repeatingIds } = this.#queue.delivery as NonNullable<PartitionQueue['delivery']>;
    if (shard.partition.highWatermark <= offset && (await shard.committed()) !== 'committed') return notStored;
    const leaderId = this.#leaderId;
    if (leaderId === noLeader) return 'it has no leader';
    const request = { topicId: target.topicId, partition, batch };
    const sentMs = time.reachedMs();
    const { errorCode, isDuplicate } = await (leaderId === brokerId
      ? appendDelivery(this.#context, request)
      : peers.call(leaderId, peerMethods.deliverScheduled, request, callTimeoutMs, () => this.#leaderId === leaderId));
    if (errorCode !== errorCodes.NONE) return `its leader responds with ${kafkaError(errorCode).name}`;
    if (!isDuplicate && clock.monotonicMs() - this.#takenMs > promptMs) {
      this.#previous = { ids: new Set(repeatingIds), sentMs };
    }
    if (!shard.append([{ kind: 'delivery', target, name: String(partition), value: null }])) return notStored;
    counts.delivered += count;
    return undefined;
  }
}

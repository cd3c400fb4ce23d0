import {
  type Admin,
  type Client,
  type Consumer,
  type ConsumerRecord,
  NoOffsetForPartitionError,
  OffsetOutOfRangeError,
  type TopicDescription,
  type TopicPartition,
} from '@naru/client';
import { EventLoopShare } from '@naru/client/internal';
import { sleep } from '@naru/runtime';
import { RetriedError } from '../tasks/failure-handling.ts';
import { isRecoverable } from './recoverable-errors.ts';
import type { ChangelogBounds, ReadChangelog, Restoration } from './restoration.ts';
import { isClosing, type ThreadContext, turnMs } from './thread-context.ts';

/** A poll that finds only transaction markers does not return early, and a changelog often ends with a marker. */
const pollMs = { restoring: 20, following: 200 };
/**
 * A write rewrites every page that it touches, so a few large writes are cheaper. However, a write blocks the thread.
 */
const saveIntervalMs = 10_000;
const unsavedBytesMax = 64 * 1_024 * 1_024;
/** How often a standby task looks up the offset up to which it may read an input topic. */
const limitIntervalMs = 10_000;
const retryMs = 500;

interface Reading {
  readonly restoration: Restoration;
  readonly changelog: ReadChangelog;
}

export interface ReaderListener {
  /** A restoration may have caught up. */
  wake(): void;
  onError(error: unknown): void;
}

/** Reads changelogs into the stores of restoring, standby and global tasks, while the other tasks run. */
export class ChangelogReader {
  readonly #context: ThreadContext;
  readonly #listener: ReaderListener;
  readonly #consumer: Consumer;
  /** Looks up end offsets that include open transactions. These may still commit, so a restoration waits for them. */
  readonly #ends: Consumer;
  readonly #admin: Admin;
  /** Maps each restoration to the time at which its bounds were looked up. */
  readonly #restorations = new Map<Restoration, number>();
  readonly #readings = new Map<string, Reading>();
  readonly #reported = new WeakMap<ReadChangelog, number>();
  #isReading = false;
  #savedAtMs = 0;

  constructor(context: ThreadContext, client: Client, listener: ReaderListener) {
    this.#context = context;
    this.#listener = listener;
    this.#consumer = client.consumer({
      autoOffsetReset: 'none',
      isolationLevel: 'read_committed',
      maxPollRecords: 5_000,
    });
    this.#ends = client.consumer({ isolationLevel: 'read_uncommitted' });
    this.#admin = client.admin();
  }

  add(restoration: Restoration): void {
    this.#restorations.set(restoration, this.#nowMs());
    this.#begin(restoration).catch((error) => this.#listener.onError(error));
  }

  /** Stops applying records to the stores of a restoration. */
  remove(restoration: Restoration): void {
    if (!this.#restorations.delete(restoration)) return;
    for (const changelog of restoration.changelogs ?? []) {
      this.#report({ restoration, changelog });
      this.#readings.delete(keyOf(changelog));
    }
    this.#assign();
    restoration.save();
  }

  async #begin(restoration: Restoration): Promise<void> {
    const { logger, runtime } = this.#context;
    const { taskId } = restoration.parts;
    while (this.#restorations.has(restoration)) {
      try {
        // Fetch the committed offsets first, so that the changes committed with them are below the end offsets.
        restoration.committed = await restoration.parts.committed();
        const bounds = await this.#boundsOf(restoration);
        if (this.#restorations.has(restoration)) this.#read(restoration, bounds);
        return;
      } catch (err) {
        if (!this.#restorations.has(restoration)) return;
        if (!isRecoverable(err)) throw err;
        logger.warn({ taskId, err }, 'the task cannot be restored yet');
        await sleep(runtime.timers, retryMs);
      }
    }
  }

  async #boundsOf({ parts: { partitions }, committed }: Restoration): Promise<ChangelogBounds[]> {
    if (partitions.length === 0) return [];
    const places = partitions.map(({ topic, partition }) => ({ topic, partition }));
    const [beginnings, ends] = await Promise.all([this.#ends.beginningOffsets(places), this.#ends.endOffsets(places)]);
    const [topics, { clusterId }] = await Promise.all([
      this.#admin.describeTopics([...new Set(places.map(({ topic }) => topic))]).orThrow(),
      this.#admin.describeCluster(),
    ]);
    return partitions.map((one, index) => {
      const [beginning, end] = [Number(beginnings[index]?.offset), Number(ends[index]?.offset)];
      const limit = one.isInput ? Number(committed.find(({ topic }) => topic === one.topic)?.offset ?? 0) : end;
      const { topicId } = topics.find(({ name }) => name === one.topic) as TopicDescription;
      return { ...one, clusterId, topicId, beginning, end: Math.max(beginning, Math.min(end, limit)) };
    });
  }

  #read(restoration: Restoration, bounds: readonly ChangelogBounds[]): void {
    const misfit = restoration.begin(bounds);
    if (misfit !== undefined) {
      const fields = { taskId: restoration.parts.taskId, topic: misfit.topic };
      this.#context.logger.info(fields, 'the stores do not match their changelog: restoring them from the beginning');
    }
    const { changelogs = [] } = restoration;
    for (const changelog of changelogs) this.#readings.set(keyOf(changelog), { restoration, changelog });
    this.#assign();
    for (const changelog of changelogs) {
      this.#consumer.seek(changelog, changelog.position);
      this.#consumer.resume([changelog]);
      this.#report({ restoration, changelog });
    }
    this.#listener.wake();
    if (!this.#isReading) void this.#readAll();
  }

  #assign(): void {
    if (this.#consumer.health().status === 'closed') return;
    this.#consumer.assign(
      Array.from(this.#readings.values(), ({ changelog: { topic, partition } }) => ({ topic, partition })),
    );
  }

  async #readAll(): Promise<void> {
    const share = EventLoopShare.of(this.#context.runtime);
    this.#isReading = true;
    try {
      while (this.#readings.size > 0 && !isClosing(this.#context)) {
        await this.#poll(share).catch((error) => this.#recover(error));
        await share.turn(turnMs);
      }
    } catch (error) {
      this.#listener.onError(error);
    }
    this.#isReading = false;
  }

  async #poll(share: EventLoopShare): Promise<void> {
    const lagging = [...this.#restorations.keys()].filter(({ isCaughtUp }) => !isCaughtUp);
    const global: ConsumerRecord[] = [];
    let reading: Reading | undefined;
    for (const record of await this.#consumer.poll(lagging.length > 0 ? pollMs.restoring : pollMs.following)) {
      if (reading?.changelog.topic !== record.topic || reading.changelog.partition !== record.partition)
        reading = this.#readings.get(keyOf(record));
      if (reading?.restoration.parts.kind === 'global') global.push(record);
      else reading?.restoration.apply(reading.changelog, record);
    }
    // Only these records reach the application's functions. Other readings could begin again during a pause.
    for (const record of global) {
      if (share.remainingMs <= 0) await share.turn(turnMs);
      if (isClosing(this.#context)) return;
      reading = this.#readings.get(keyOf(record));
      reading?.restoration.apply(reading.changelog, record);
    }
    for (const one of this.#readings.values()) {
      const { restoration, changelog } = one;
      if (changelog.isInput && changelog.position >= changelog.end) this.#consumer.pause([changelog]);
      restoration.advance(changelog, Number(await this.#consumer.position(changelog)));
      this.#report(one);
    }
    this.#maintain();
    if (lagging.some(({ isCaughtUp }) => isCaughtUp)) this.#listener.wake();
  }

  #maintain(): void {
    const nowMs = this.#nowMs();
    const unsavedBytes = [...this.#restorations.keys()].reduce(
      (sum, { parts }) => sum + parts.state.uncommittedBytes,
      0,
    );
    const isDue = unsavedBytes > unsavedBytesMax || nowMs - this.#savedAtMs >= saveIntervalMs;
    if (isDue) this.#savedAtMs = nowMs;
    for (const [restoration, beganAtMs] of [...this.#restorations]) {
      const { kind, partitions } = restoration.parts;
      if (isDue) restoration.save();
      const isAtLimit = kind === 'standby' && restoration.isCaughtUp && partitions.some(({ isInput }) => isInput);
      if (isAtLimit && nowMs - beganAtMs >= limitIntervalMs) this.#beginAgain(restoration);
    }
  }

  async #recover(error: unknown): Promise<void> {
    if (this.#readings.size === 0) return;
    if (error instanceof RetriedError)
      return this.#context.logger.warn({ err: error }, 'the record will be read again');
    if (isRecoverable(error)) return sleep(this.#context.runtime.timers, retryMs);
    // A changelog that was deleted and created again leaves its reader without a position.
    const isMisplaced = error instanceof OffsetOutOfRangeError || error instanceof NoOffsetForPartitionError;
    const reading = isMisplaced ? this.#readings.get(keyOf(error as TopicPartition)) : undefined;
    // Global stores are in use, so they cannot be wiped until the thread restarts.
    if (reading === undefined || reading.restoration.parts.kind === 'global') throw error;
    this.#beginAgain(reading.restoration);
  }

  #beginAgain(restoration: Restoration): void {
    this.remove(restoration);
    restoration.changelogs = undefined;
    this.add(restoration);
  }

  #report({ restoration: { parts }, changelog }: Reading): void {
    const { store, topic, partition, start, end } = changelog;
    const position = Math.min(changelog.position, end);
    if (parts.kind === 'standby' || this.#reported.get(changelog) === position) return;
    this.#reported.set(changelog, position);
    this.#context.onRestore({ taskId: parts.taskId, store, topic, partition, start, position, end });
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`;
}

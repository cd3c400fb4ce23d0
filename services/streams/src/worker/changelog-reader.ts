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
import { StateDirectoryError } from '../stores/engine/errors.ts';
import { RetriedError } from '../tasks/failure-handling.ts';
import { isRecoverable } from './recoverable-errors.ts';
import type { ChangelogBounds, ReadChangelog, Restoration } from './restoration.ts';
import { type ThreadContext, turnMs } from './thread-context.ts';
import { tombstoneRetentions } from './tombstones.ts';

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
  /** The positions after the previous poll. */
  readonly #positions = new WeakMap<ReadChangelog, number>();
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
    const names = [...new Set(places.map(({ topic }) => topic))];
    const atMs = this.#context.runtime.clock.wallMs();
    const [beginnings, ends] = await Promise.all([this.#ends.beginningOffsets(places), this.#ends.endOffsets(places)]);
    const [topics, { clusterId }, retentions] = await Promise.all([
      this.#admin.describeTopics(names).orThrow(),
      this.#admin.describeCluster(),
      tombstoneRetentions(this.#admin, names),
    ]);
    return partitions.map((one, index) => {
      const [beginning, end] = [Number(beginnings[index]?.offset), Number(ends[index]?.offset)];
      const limit = one.isInput ? Number(committed.find(({ topic }) => topic === one.topic)?.offset ?? 0) : end;
      const { topicId } = topics.find(({ name }) => name === one.topic) as TopicDescription;
      const bounds = { beginning, end: Math.max(beginning, Math.min(end, limit)), atMs };
      return { ...one, ...bounds, clusterId, topicId, tombstoneMs: retentions.get(one.topic) as number };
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
      while (this.#readings.size > 0 && !this.#context.lifetime.isClosing) {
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
    const records = await this.#consumer.poll(lagging.length > 0 ? pollMs.restoring : pollMs.following);
    const wallMs = this.#context.runtime.clock.wallMs();
    for (const record of records) {
      if (reading?.changelog.topic !== record.topic || reading.changelog.partition !== record.partition)
        reading = this.#readings.get(keyOf(record));
      if (reading?.restoration.parts.kind === 'global') global.push(record);
      else if (reading !== undefined && this.#mayGoOn(reading, record.offset, wallMs))
        reading.restoration.apply(reading.changelog, record);
      else reading = undefined;
    }
    // Only these records reach the application's functions. Other readings could begin again during a pause.
    for (const record of global) {
      if (share.remainingMs <= 0) await share.turn(turnMs);
      if (this.#context.lifetime.isClosing) return;
      reading = this.#readings.get(keyOf(record));
      if (reading !== undefined && this.#mayGoOn(reading, record.offset, wallMs))
        reading.restoration.apply(reading.changelog, record);
    }
    for (const one of this.#readings.values()) {
      const { restoration, changelog } = one;
      if (changelog.isInput && changelog.position >= changelog.end) this.#consumer.pause([changelog]);
      const position = await this.#consumer.position(changelog);
      if (this.#readings.get(keyOf(changelog)) !== one || !this.#mayGoOn(one, position, wallMs)) continue;
      restoration.advance(changelog, Number(position));
      // Only a position that has moved proves that the lag is recent.
      const hasMoved = changelog.position !== (this.#positions.get(changelog) ?? changelog.start);
      if (hasMoved && this.#consumer.currentLag(changelog) === 0n) changelog.completeAtMs = wallMs;
      this.#positions.set(changelog, changelog.position);
      this.#report(one);
    }
    this.#maintain();
    if (lagging.some(({ isCaughtUp }) => isCaughtUp)) this.#listener.wake();
  }

  /** Begins again if the reader has been cut off for so long that it may miss deletions before this offset. */
  #mayGoOn({ restoration, changelog }: Reading, offset: bigint, wallMs: number): boolean {
    if (!restoration.mayMissTombstones(changelog, Number(offset), wallMs)) return true;
    const finding = `may lack deletions that compaction has removed from ${changelog.topic}`;
    // Global stores are in use, so they cannot be wiped until the thread restarts.
    if (restoration.parts.kind === 'global')
      throw new StateDirectoryError('damaged', `The store ${changelog.store}`, finding);
    this.#beginAgain(restoration);
    return false;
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

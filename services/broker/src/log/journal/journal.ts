import { assert, type Clock, sleep, type Timers } from '@naru/runtime';
import { GroupCommit } from '../group-commit.ts';
import { BypassRule } from './bypass-rule.ts';
import { type Anchor, FrameBuilder, leaseIdBytes } from './journal-format.ts';
import type { JournalLease } from './journal-lease.ts';
import { JournalSpace, type JournalSpaceOptions } from './journal-space.ts';

/**
 * The average amount of journaled data after which a log is written back early. The sync of a segment delays the
 * journal's next sync for as long as the device needs for its data.
 */
const unsyncedBytesMean = 262_144;
/**
 * After a round with this many logs, the next round starts no earlier than `busyIntervalMs` after it. On a fast disk,
 * every request would otherwise get a sync of its own. A client that waits for single writes is not delayed.
 */
const busyLogsMin = 4;
const busyIntervalMs = 2;

const noBytes = new Uint8Array(0);

export interface JournalOptions extends JournalSpaceOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called once, when a write or sync has failed permanently (row 56). */
  readonly onFailure: (error: unknown) => void;
}

export interface JournalCounts {
  writtenBytes: number;
  /** The frames for which the journal or the disk had no space. */
  overflows: number;
}

/**
 * The write-ahead journal of one data directory. It has a copy of the small appends of all logs, so that one sync makes
 * them all durable. It is read only after a crash (`replayJournal`).
 *
 * A log can always sync its own segments instead, and does so while the journal is full, stopped or unavailable. That
 * is the journal's backpressure: acknowledgements slow down, and the same syncs free the journal.
 */
export class Journal {
  readonly bypass: BypassRule;
  readonly counts: JournalCounts = { writtenBytes: 0, overflows: 0 };
  readonly #options: JournalOptions;
  readonly #space: JournalSpace;
  readonly #rounds = new GroupCommit(
    () => this.#round(),
    // Even without a pause, the round waits for the other logs of this turn.
    (round) => Promise.resolve(this.#pause()).then(round),
  );
  readonly #frame = new FrameBuilder();
  /** The logs that have entries in `#frame`, or wait for the next round. */
  #joined = new Set<JournalLease>();
  /** The offsets that the round in progress makes durable. */
  #targets = new Map<JournalLease, number>();
  #running: Promise<void> = Promise.resolve();
  #notBeforeMs = 0;
  #isReclaiming = false;
  #isWritingBack = false;
  #state: 'stopped' | 'running' | 'failed' = 'stopped';

  constructor(options: JournalOptions) {
    this.#options = options;
    this.#space = new JournalSpace(options);
    this.bypass = new BypassRule(options.clock);
  }

  get isAvailable(): boolean {
    return this.#state === 'running' && this.#space.isAvailable;
  }

  get usedBytes(): number {
    return this.#space.usedBytes;
  }

  /** Discards the entries of the last run, so all logs must have been recovered and synced. Throws `DiskError`. */
  async start(): Promise<void> {
    if (this.#options.journalBytes === 0) return this.#space.remove();
    await this.#space.reclaim();
    this.#state = 'running';
  }

  newLeaseId(): Buffer {
    return Buffer.from(this.#options.random.nextBytes(leaseIdBytes));
  }

  /** Copies an append that is smaller than the threshold of `bypass`. */
  add(lease: JournalLease, baseOffset: number, position: number, bytes: Uint8Array, anchor?: Anchor): void {
    assert(lease.state !== 'ended' || bytes.length === 0, 'only its revocation follows the end of a lease');
    if (!this.#frame.hasRoomFor(bytes)) this.#writeFrame();
    if (anchor) this.#frame.add({ leaseId: lease.id, baseOffset, position: anchor.position, bytes: anchor.bytes });
    this.#frame.add({ leaseId: lease.id, baseOffset, position, bytes });
    this.#joined.add(lease);
    lease.unsyncedBytes += bytes.length;
  }

  /** Resolves after the next round that can advance the flushed offset of the log. Never rejects. */
  commit(lease: JournalLease): Promise<void> {
    if (this.#targets.has(lease)) return this.#running;
    this.#joined.add(lease);
    return this.#rounds.flush();
  }

  /** Records the end of a lease, in case its marker file is restored from a copy. Never rejects. */
  async revoke(lease: JournalLease): Promise<void> {
    if (!this.isAvailable) return;
    this.add(lease, 0, 0, noBytes);
    await this.#rounds.flush();
  }

  /** Runs a checkpoint of all logs, and then discards the entries from before it. */
  async around(checkpoint: () => Promise<void>): Promise<void> {
    this.#space.rotate();
    await checkpoint();
    await this.#reclaim();
  }

  /** Syncs all logs that have entries, after which the journal can be removed. Throws `StorageError`. */
  async drain(): Promise<void> {
    this.stop();
    await this.#space.drain();
  }

  /** `drain` must have succeeded. Throws `DiskError`. */
  remove(): Promise<void> {
    return this.#space.remove();
  }

  /** Keeps the files for the next start. */
  close(): Promise<void> {
    this.stop();
    return this.#space.close();
  }

  /** No further entries are written. */
  stop(): void {
    if (this.#state === 'running') this.#state = 'stopped';
  }

  #pause(): Promise<void> | undefined {
    const pauseMs = this.#notBeforeMs - this.#options.clock.monotonicMs();
    return pauseMs > 0 ? sleep(this.#options.timers, pauseMs) : undefined;
  }

  #round(): Promise<void> {
    assert(this.#targets.size === 0, 'one round runs at a time');
    this.#writeFrame();
    for (const lease of this.#joined) if (lease.coversLog) this.#targets.set(lease, lease.endOffset);
    // A long-lived collection that is cleared would allocate its new table in the old generation of the heap.
    this.#joined = new Set();
    if (this.#targets.size >= busyLogsMin) this.#notBeforeMs = this.#options.clock.monotonicMs() + busyIntervalMs;
    this.#running = this.#sync();
    return this.#running;
  }

  async #sync(): Promise<void> {
    try {
      if (this.#state !== 'running') return;
      const synced = this.#space.sync();
      // These syncs start after the journal's sync, so that they queue behind it in the thread pool and on the device.
      this.#writeBack();
      await synced;
      for (const [lease, offset] of this.#targets) lease.committed(offset);
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#targets = new Map();
    }
  }

  #writeFrame(): void {
    const frame = this.#frame;
    if (frame.isEmpty) return;
    let isWritten = false;
    try {
      isWritten = this.#state === 'running' && this.#space.write(frame, this.#joined);
    } catch (error) {
      // The caller may be in the middle of an append, which must complete before its log is closed.
      this.#state = 'stopped';
      queueMicrotask(() => this.#fail(error));
    }
    if (isWritten) this.counts.writtenBytes += frame.sizeBytes;
    else {
      this.counts.overflows++;
      for (const lease of this.#joined) lease.bypassed();
      if (!this.#isReclaiming) void this.#reclaim();
    }
    frame.clear();
  }

  #writeBack(): void {
    if (this.#space.pace() && !this.#isReclaiming) void this.#reclaim();
    if (this.#isWritingBack) return;
    for (const lease of this.#targets.keys()) {
      // The random id varies the limit, because logs with equal traffic would otherwise reach it together.
      if (lease.unsyncedBytes < unsyncedBytesMean * (0.5 + (lease.id[0] as number) / 256)) continue;
      this.#isWritingBack = true;
      const done = (): void => {
        this.#isWritingBack = false;
      };
      // The log reports its own failure.
      lease.writeBack().then(done, done);
      return;
    }
  }

  async #reclaim(): Promise<void> {
    if (this.#state !== 'running') return;
    this.#isReclaiming = true;
    try {
      await this.#space.reclaim();
    } catch (error) {
      if (this.#state === 'running') this.#fail(error);
    }
    this.#isReclaiming = false;
  }

  #fail(error: unknown): void {
    if (this.#state === 'failed') return;
    this.#state = 'failed';
    this.#options.onFailure(error);
  }
}

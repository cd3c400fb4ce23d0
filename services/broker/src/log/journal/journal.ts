import { assert, type Clock, soon, type Timer, type Timers } from '@naru/runtime';
import { BypassRule } from './bypass-rule.ts';
import { type Anchor, FrameBuilder } from './journal-format.ts';
import type { JournalLease } from './journal-lease.ts';
import { JournalSpace, type JournalSpaceOptions } from './journal-space.ts';
import { OverlapRule } from './overlap-rule.ts';

/**
 * The average amount of journaled data after which a log is written back early. The sync of a segment delays the
 * journal's next sync for as long as the device needs for its data.
 */
const unsyncedBytesMean = 262_144;
/**
 * A round with this many logs begins a *pause* of twice the time of a sync, and at most `busyIntervalMs`, in which no
 * other round starts. On a fast disk, every request would otherwise get a sync of its own. A client that waits for
 * single writes is not delayed.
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

/** One sync of the journal. */
class Round {
  /** The offsets that the round makes durable. */
  readonly targets = new Map<JournalLease, number>();
  /** Set when the next round need not wait for the end of this one. */
  mayBeOverlapped = false;
  end!: () => void;
  readonly ended: Promise<void> = new Promise((resolve) => {
    this.end = resolve;
  });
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
  readonly #frame = new FrameBuilder();
  /** The logs that have entries in `#frame`, or wait for the next round. */
  #joined = new Set<JournalLease>();
  readonly #overlap = new OverlapRule();
  /** The rounds in progress, which end in this order. There are at most two. */
  readonly #running: Round[] = [];
  #next = new Round();
  #nextState: 'unwanted' | 'wanted' | 'starting' = 'unwanted';
  #pause: Timer | undefined;
  /** See `gather`. */
  #gathered: (() => void) | undefined;
  /** The duration of the last sync. */
  #syncMs = 0;
  #mayOverlap = false;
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

  get isEnabled(): boolean {
    return this.#options.journalBytes > 0;
  }

  get usedBytes(): number {
    return this.#space.usedBytes;
  }

  /** Discards the entries of the last run, so all logs must have been recovered and synced. Throws `DiskError`. */
  async start(): Promise<void> {
    if (!this.isEnabled) return this.#space.remove();
    await this.#space.reclaim();
    this.#state = 'running';
  }

  /** Copies an append that is smaller than the threshold of `bypass`. */
  add(lease: JournalLease, baseOffset: number, position: number, bytes: Uint8Array, anchor?: Anchor): void {
    assert(lease.state !== 'ended' || bytes.length === 0, 'only its revocation follows the end of a lease');
    if (!this.#frame.hasRoomFor(bytes)) this.#writeFrame();
    if (anchor) this.#frame.add({ leaseId: lease.id, baseOffset, position: anchor.position, bytes: anchor.bytes });
    this.#frame.add({ leaseId: lease.id, baseOffset, position, bytes });
    this.#joined.add(lease);
    lease.unsyncedBytes += bytes.length;
    // The log asks for its next commit only when its last one has ended.
    if (this.#mayOverlap) void this.flush();
  }

  /**
   * During a pause, calls `append` when the pause ends, in time for the next round. Otherwise returns false. All
   * callers must pass the same function.
   */
  gather(append: () => void): boolean {
    if (this.#options.clock.monotonicMs() >= this.#notBeforeMs) return false;
    if (this.#gathered !== undefined) return true;
    this.#gathered = append;
    this.#startIfDue();
    return true;
  }

  /** Resolves after the next round that can advance the flushed offset of the log. Never rejects. */
  commit(lease: JournalLease): Promise<void> {
    for (const { targets, ended } of this.#running) if (targets.has(lease)) return ended;
    if (lease.isCommitted) return Promise.resolve();
    this.#joined.add(lease);
    return this.flush();
  }

  /** Resolves after a round that has all earlier entries. Never rejects. */
  flush(): Promise<void> {
    if (this.#nextState === 'unwanted') this.#nextState = 'wanted';
    this.#startIfDue();
    return this.#next.ended;
  }

  /** Records the end of a lease, in case an earlier state is restored from a copy. Never rejects. */
  async revoke(lease: JournalLease): Promise<void> {
    if (!this.isAvailable) return;
    this.add(lease, 0, 0, noBytes);
    await this.flush();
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

  /** A timer counts whole milliseconds, so a commit or the end of a sync is often the first to see a pause end. */
  #startIfDue(): void {
    const { clock, timers } = this.#options;
    const running = this.#running;
    const isFree = running.length === 0 || (running.length === 1 && running[0]?.mayBeOverlapped === true);
    const isDue = isFree && this.#nextState === 'wanted';
    if (!isDue && this.#gathered === undefined) return;
    const pauseMs = this.#notBeforeMs - clock.monotonicMs();
    if (pauseMs > 0) {
      this.#pause ??= timers.after(pauseMs, this.#endPause);
      return;
    }
    this.#pause?.cancel();
    this.#pause = undefined;
    if (this.#gathered !== undefined) soon(this.#gathered);
    this.#gathered = undefined;
    if (!isDue) return;
    this.#nextState = 'starting';
    // The round waits for the other logs of this turn.
    soon(this.#round);
  }

  readonly #endPause = (): void => {
    this.#notBeforeMs = 0;
    this.#startIfDue();
  };

  readonly #round = (): void => {
    const { clock, timers } = this.#options;
    const [round, previous, nowMs] = [this.#next, this.#running[0], clock.monotonicMs()];
    this.#next = new Round();
    this.#nextState = 'unwanted';
    this.#writeFrame();
    for (const lease of this.#joined) if (lease.coversLog) round.targets.set(lease, lease.endOffset);
    // A long-lived collection that is cleared would allocate its new table in the old generation of the heap.
    this.#joined = new Set();
    if (round.targets.size >= busyLogsMin) this.#notBeforeMs = nowMs + Math.min(busyIntervalMs, 2 * this.#syncMs);
    this.#running.push(round);
    void this.#sync(round, previous, nowMs);
    const delayMs = this.#overlap.delayMs(nowMs);
    this.#mayOverlap = delayMs !== undefined;
    if (delayMs === undefined) return;
    timers.after(delayMs, () => {
      round.mayBeOverlapped = true;
      this.#startIfDue();
    });
  };

  async #sync({ targets, end }: Round, previous: Round | undefined, startedMs: number): Promise<void> {
    let isSynced = false;
    try {
      if (this.#state === 'running') {
        const synced = this.#space.sync();
        // These syncs start after the journal's, so that they queue behind it in the thread pool and on the device.
        this.#writeBack(targets.keys());
        await synced;
        isSynced = true;
        const endedMs = this.#options.clock.monotonicMs();
        if (targets.size > 0) this.#overlap.noteSync(startedMs, endedMs, previous === undefined);
        this.#syncMs = endedMs - startedMs;
      }
    } catch (error) {
      this.#fail(error);
    }
    // The offsets of this round include the entries of the previous one, whose sync can still fail.
    if (previous !== undefined) await previous.ended;
    if (isSynced && this.#state !== 'failed') {
      for (const [lease, offset] of targets) lease.committed(offset);
    }
    this.#running.shift();
    end();
    this.#startIfDue();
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

  #writeBack(leases: Iterable<JournalLease>): void {
    if (this.#space.pace() && !this.#isReclaiming) void this.#reclaim();
    if (this.#isWritingBack) return;
    for (const lease of leases) {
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

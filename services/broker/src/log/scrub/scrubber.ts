import type { Logger } from '@naru/observability';
import { isDiskError, RateLimit, type Runtime, sleep } from '@naru/runtime';
import type { LogDamage } from '../log-types.ts';
import type { PartitionLog } from '../partition-log.ts';
import { ReadBuffer } from '../segment/read-buffer.ts';
import type { Segment } from '../segment/segment.ts';
import { type CompareDigest, DigestQueue } from './digest-queue.ts';
import { nameOf, ScrubPosition } from './scrub-position.ts';
import { checkSegment } from './segment-check.ts';
import { watchSegment } from './segment-watch.ts';

/**
 * The longest sleep, in milliseconds. After each sleep, changed settings take effect and postponed repairs are
 * reconsidered.
 */
const tickMs = 1_000;
/** Shorter delays are accumulated, because waking an idle process costs more than checking a small file. */
const pauseMsMin = 250;
/** A broker that has just started needs its disk to catch up. */
const startDelayMs = 60_000;
const checkpointIntervalMs = 10_000;
/**
 * Small batches and small files cost more CPU time than their size suggests, so they count as at least this many bytes.
 */
const batchCostBytes = 1_024;
const fileCostBytes = 262_144;

/** These settings are read on every use, because they can change at run time. */
export interface ScrubSettings {
  /** `log.scrub.enable`. */
  readonly isEnabled: boolean;
  /** `log.scrub.interval.ms`. */
  readonly intervalMs: number;
  /** `log.scrub.io.max.bytes.per.second`. */
  readonly ioBytesPerSecondMax: number;
}

export interface ScrubberOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers'>;
  readonly logger: Logger;
  /** The data directory, for the checkpoint. */
  readonly directory: string;
  readonly settings: ScrubSettings;
  readonly logs: () => Iterable<PartitionLog>;
  /** Whether the partition remains available while this replica is fetched again. */
  readonly canBeRepaired: (log: PartitionLog) => boolean;
  /** Compares valid batches with those of the other replicas (row 99). */
  readonly compare: CompareDigest;
}

export interface ScrubCounts {
  passes: number;
  readBytes: number;
  corruptSegments: number;
  /** The wall clock time at which the last pass completed, or undefined if no pass has completed yet. */
  lastPassEndMs: number | undefined;
}

interface Finding {
  readonly segment: Segment;
  readonly damage: LogDamage;
  /** False once the log has changed the segment itself. */
  readonly isCurrent: () => boolean;
}

/** Aborts the check of a segment that the log has changed. */
class SegmentChanged extends Error {}

/**
 * Reads all segments of a broker in the background, so that corruption is found while other replicas still have the
 * records (row 72). A finding marks the log as damaged, which takes the replica offline and repairs it. While the
 * partition depends on this replica, the finding is only reported. That is safe because reads check every batch that
 * they serve.
 */
export class Scrubber {
  readonly counts: ScrubCounts = { passes: 0, readBytes: 0, corruptSegments: 0, lastPassEndMs: undefined };
  readonly #options: ScrubberOptions;
  readonly #position: ScrubPosition;
  readonly #buffer = new ReadBuffer();
  readonly #findings = new Map<PartitionLog, Finding>();
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  readonly #rate: RateLimit;
  #savedAtMs = 0;
  #attendedAtMs = 0;

  /** Starts scrubbing. */
  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#rate = new RateLimit(options.runtime, () => options.settings.ioBytesPerSecondMax);
    this.#position = new ScrubPosition(options.runtime.disk, options.directory, options.logger);
    this.#running = this.#run().catch((error: unknown) => {
      if (!this.#stopping.signal.aborted) throw error;
    });
  }

  /** The findings that wait until their replica can be repaired. */
  get postponed(): readonly { readonly partition: string; readonly damage: LogDamage }[] {
    return [...this.#findings].map(([log, { damage }]) => ({ partition: nameOf(log), damage }));
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
    await this.#position.save();
  }

  async #run(): Promise<void> {
    const { settings } = this.#options;
    let startedMs = this.#nowMs;
    await this.#waitUntil(() => this.#nowMs - startedMs >= Math.min(startDelayMs, settings.intervalMs));
    await this.#position.load();
    for (;;) {
      startedMs = this.#nowMs;
      await this.#pass();
      await this.#waitUntil(() => this.#nowMs - startedMs >= settings.intervalMs);
    }
  }

  async #pass(): Promise<void> {
    const { logs, logger, runtime } = this.#options;
    const [startedMs, bytesBefore] = [this.#nowMs, this.counts.readBytes];
    this.#savedAtMs = startedMs;
    for (const log of this.#position.remainingLogs(logs())) await this.#scrubLog(log);
    this.#position.passEnded();
    await this.#position.save();
    this.counts.passes++;
    this.counts.lastPassEndMs = runtime.clock.wallMs();
    const tookMs = Math.round(this.#nowMs - startedMs);
    logger.debug({ readBytes: this.counts.readBytes - bytesBefore, tookMs }, 'finished a scrubbing pass');
  }

  /** Segments that are added meanwhile wait for the next pass: a log may grow faster than it is scrubbed. */
  async #scrubLog(log: PartitionLog): Promise<void> {
    const digests = new DigestQueue(log, this.#options.compare);
    for (const segment of this.#position.remainingSegments(log)) {
      this.#position.moveTo(log, segment);
      if (this.#nowMs - this.#savedAtMs >= checkpointIntervalMs) {
        await this.#position.save();
        this.#savedAtMs = this.#nowMs;
      }
      await this.#throttle(fileCostBytes);
      const finding = await this.#check(log, segment, digests);
      if (finding !== undefined) return this.#found(log, finding);
    }
    digests.cut();
    await digests.drain();
  }

  async #check(log: PartitionLog, segment: Segment, digests: DigestQueue): Promise<Finding | undefined> {
    const isCurrent = watchSegment(log, segment);
    if (!isCurrent()) return undefined;
    try {
      const damage = await checkSegment(segment, {
        buffer: this.#buffer,
        epochOf: (offset) => log.leaderEpochs.epochOf(offset),
        visit: digests.add,
        pace: async (bytes, batches) => {
          await digests.drain();
          this.counts.readBytes += bytes;
          await this.#throttle(Math.max(bytes, batches * batchCostBytes));
          if (!isCurrent()) throw new SegmentChanged();
        },
      });
      if (damage !== undefined) return isCurrent() ? { segment, damage, isCurrent } : undefined;
      // An operator has restored the file, or the disk can read it again.
      if (this.#findings.get(log)?.segment === segment) this.#findings.delete(log);
      return undefined;
    } catch (error) {
      if (error instanceof SegmentChanged) return undefined;
      if (!isDiskError(error)) throw error;
      this.#options.logger.warn({ err: error }, 'could not scrub a segment; the next pass tries again');
      return undefined;
    }
  }

  async #found(log: PartitionLog, finding: Finding): Promise<void> {
    if (this.#findings.get(log)?.segment !== finding.segment) {
      this.counts.corruptSegments++;
      this.#options.logger.error({ partition: nameOf(log), ...finding.damage }, 'scrubbing found a corrupt segment');
    }
    this.#findings.set(log, finding);
    await this.#startRepairs();
  }

  async #startRepairs(): Promise<void> {
    const { canBeRepaired, runtime, logger } = this.#options;
    this.#attendedAtMs = this.#nowMs;
    for (const [log, { damage, isCurrent }] of this.#findings) {
      if (isCurrent() && canBeRepaired(log)) {
        // The repair marks and renames the directory, which may have vanished with its files.
        await runtime.disk.makeDirectory(log.directory).catch((error: unknown) => {
          logger.warn({ err: error }, 'could not restore the directory of a corrupt log');
        });
        if (isCurrent() && canBeRepaired(log)) log.reportDamage(damage);
      }
      if (!isCurrent()) this.#findings.delete(log);
    }
  }

  async #throttle(costBytes: number): Promise<void> {
    const { settings } = this.#options;
    this.#stopping.signal.throwIfAborted();
    if (!settings.isEnabled) await this.#waitUntil(() => true);
    for (let owedMs = this.#rate.charge(costBytes); owedMs >= pauseMsMin; owedMs = this.#rate.charge(0))
      await this.#sleep(Math.min(tickMs, owedMs));
  }

  /** Sleeps at least once, and for as long as scrubbing is disabled. */
  async #waitUntil(isDue: () => boolean): Promise<void> {
    do await this.#sleep(tickMs);
    while (!this.#options.settings.isEnabled || !isDue());
  }

  async #sleep(delayMs: number): Promise<void> {
    await sleep(this.#options.runtime.timers, delayMs, this.#stopping.signal);
    if (this.#nowMs - this.#attendedAtMs >= tickMs) await this.#startRepairs();
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

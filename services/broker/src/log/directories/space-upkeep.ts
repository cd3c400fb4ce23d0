import type { LogDirectory } from '../log-directory.ts';
import type { LogManager } from '../log-manager.ts';
import type { LogManagerOptions } from '../log-manager-options.ts';
import { ignoreShortage } from '../shortage.ts';
import { type DiskMonitor, tickMs } from './disk-monitor.ts';

const intervalMs = 2_000;
/** Operators suspend retention with a long `log.retention.check.interval.ms`, which a full disk must not override. */
const suspendedMs = 3_600_000;

export interface SpaceUpkeepOptions extends Pick<LogManagerOptions, 'highWatermarkOf' | 'retentionIntervalMs'> {
  /** A full follower that has left the ISR can delete only what its leader has deleted. */
  readonly isAnyDiskImpaired: () => boolean;
}

/**
 * Frees a full directory as soon as the settings of its topics permit. The usual intervals of retention and of the
 * removal of files add up to minutes, in which no producer could write.
 */
export class SpaceUpkeep {
  readonly #disk: DiskMonitor;
  readonly #logs: LogManager;
  readonly #options: SpaceUpkeepOptions;
  #wasUrgent = false;
  #wasShort = false;
  #idleMs = intervalMs;
  #running: Promise<void> | undefined;

  constructor(disk: DiskMonitor, logs: LogManager, options: SpaceUpkeepOptions) {
    this.#disk = disk;
    this.#logs = logs;
    this.#options = options;
    disk.onTick = () => this.#tick();
  }

  async stop(): Promise<void> {
    this.#disk.onTick = undefined;
    await this.#running;
  }

  #tick(): void {
    const { budget, isFull } = this.#disk;
    const { directories } = this.#logs;
    if (isFull) for (const remove of budget.delayedRemovals) remove();
    const directory = directories.at(this.#disk.directory);
    if (this.#running !== undefined || directory === undefined) return;
    // Jobs that retention gives up for space should go before producers are refused.
    const isUrgent = isFull || this.#options.isAnyDiskImpaired() || (budget.isShort && !this.#wasShort);
    this.#wasShort = budget.isShort;
    this.#idleMs += tickMs;
    if (this.#idleMs < intervalMs && isUrgent === this.#wasUrgent) return;
    this.#wasUrgent = isUrgent;
    this.#idleMs = 0;
    budget.stored = { logsCount: directory.logs.size, bytes: directory.sizeBytes };
    if (!isUrgent) return;
    this.#running = this.#reclaim(directory)
      .catch((error: unknown) => void directories.failed(error))
      .finally(() => {
        this.#running = undefined;
      });
  }

  async #reclaim(directory: LogDirectory): Promise<void> {
    // Only committed records expire, and after a crash, full replicas may be unable to commit them again.
    await ignoreShortage(directory.checkpointHighWatermarks(this.#options.highWatermarkOf));
    await this.#logs.completeDeletions(directory.logs);
    if (this.#options.retentionIntervalMs < suspendedMs) await this.#logs.applyRetention(directory.logs);
  }
}

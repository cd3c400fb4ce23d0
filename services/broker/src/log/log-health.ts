import type { Logger } from '@naru/observability';
import { type Disk, isDiskError } from '@naru/runtime';
import { currentPath } from './directories/movable-directory.ts';
import { StorageError, UnreadableError } from './log-errors.ts';
import type { LogDamage, LogState } from './log-types.ts';
import { baseOffsetOf } from './segment/segment.ts';
import type { StateFile } from './state/state-file.ts';

export interface LogHealthOptions {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly directory: string;
  readonly state: StateFile;
  readonly onFailure?: (error: StorageError) => void;
  readonly onDamage?: (damage: LogDamage) => void;
}

/**
 * The state of a log: open → damaged → open (after a repair), open or damaged → failed, any state → closed. A failure
 * lasts until the broker restarts, because the kernel may have dropped the pages that it could not write (row 56, ATC
 * '20).
 */
export class LogHealth {
  readonly #options: LogHealthOptions;
  #state: LogState;

  constructor(options: LogHealthOptions, damage: LogDamage | undefined) {
    this.#options = options;
    this.#state = damage === undefined ? { kind: 'open' } : { kind: 'damaged', damage };
    if (damage !== undefined) options.logger.error({ ...damage }, 'log is damaged');
  }

  get state(): LogState {
    return this.#state;
  }

  get damage(): LogDamage | undefined {
    return this.#state.kind === 'damaged' ? this.#state.damage : undefined;
  }

  assertReadable(): void {
    if (this.#state.kind === 'failed') throw this.#state.error;
    if (this.#state.kind === 'closed') throw this.#closedError();
  }

  assertWritable(): void {
    if (this.#state.kind === 'damaged') throw new StorageError('damaged', this.#state.damage.reason);
    this.assertReadable();
  }

  /** Called when a corrupt batch was found. */
  noteDamage(damage: LogDamage): void {
    if (this.#state.kind !== 'open') return;
    this.#state = { kind: 'damaged', damage };
    this.#options.logger.error({ ...damage }, 'log is damaged');
    this.#options.state.note({ damage });
    // Not awaited: if the record is lost, the next read of the batch finds the damage again.
    this.#options.state.save().catch((error) => this.appendFailed(error));
    this.#options.onDamage?.(damage);
  }

  /** Called when a truncation is durable, which removes any damaged part. */
  async repaired(): Promise<void> {
    const { state } = this.#options;
    const isDamaged = this.#state.kind === 'damaged';
    await state.save(isDamaged ? { damage: null } : undefined);
    if (isDamaged) this.#state = { kind: 'open' };
  }

  /**
   * A full disk is a transient error, because a failed append leaves the log unchanged. All other failures are
   * permanent.
   */
  appendFailed(cause: unknown): Error {
    if (isDiskError(cause, 'too-many-files')) return new StorageError('full', cause.message, { cause });
    if (!isDiskError(cause, 'full')) return this.failed(cause);
    return new StorageError('full', `the disk is full: no space left in ${this.#directory}`, { cause });
  }

  /**
   * Returns the error to throw. An error that does not come from the disk is returned unchanged, because it is either a
   * bug or already typed. A missing or unreadable file is damage to this log, not a disk failure (rows 68, 82).
   */
  failed(cause: unknown): Error {
    if (!isDiskError(cause)) return cause as Error;
    if (this.#state.kind === 'failed') return this.#state.error;
    if (this.#state.kind === 'closed') return this.#closedError();
    const { logger, onFailure } = this.#options;
    const directory = this.#directory;
    if (cause.code === 'not-found' || cause instanceof UnreadableError) {
      const offset = baseOffsetOf(cause.path.slice(directory.length + 1)) ?? 0;
      this.noteDamage({ offset, file: cause.path, position: 0, reason: cause.message });
      return new StorageError('damaged', cause.message, { cause });
    }
    const error = new StorageError('failed', `${directory} failed: ${cause.message}`, { cause });
    this.#state = { kind: 'failed', error };
    logger.error({ err: error, directory }, 'log failed');
    onFailure?.(error);
    return error;
  }

  closed(): void {
    this.#state = { kind: 'closed' };
  }

  get #directory(): string {
    return currentPath(this.#options.disk, this.#options.directory);
  }

  #closedError(): StorageError {
    return new StorageError('closed', `${this.#directory} is closed`);
  }
}

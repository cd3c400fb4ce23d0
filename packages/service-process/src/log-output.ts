import { closeSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Timer, Timers } from '@naru/runtime';
import { privateFileMode } from '@naru/runtime/node';

/** The limit for lines that are buffered while writes fail. Further lines are dropped and counted. */
const waitingBytesMax = 1_048_576;
const retryMs = 200;
/** Transient errors when opening a log file. */
const shortages = new Set(['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE']);

/**
 * The destination of a node's log. Lines are written synchronously, so that the last lines are not lost when the
 * process exits. A write that fails because of a full disk or an unread pipe neither throws nor blocks. Lines are kept
 * in a bounded buffer, and lines that do not fit are dropped and counted.
 */
export class LogOutput {
  /** Lines that were dropped since the start of the process. */
  lostCount = 0;
  /** Called when writing has recovered after lines were dropped. */
  onRecovery: (lost: { readonly lines: number; readonly cause: string }) => void = () => {};
  readonly #target: string | number;
  readonly #timers: Timers;
  #descriptor: number | undefined;
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #reportedCount = 0;
  #cause = '';
  #retry: Timer | undefined;
  #isClosed = false;

  /** `target` is a file to append to, or an open descriptor. Throws if the file can never be opened. */
  constructor(target: string | number, timers: Timers) {
    this.#target = target;
    this.#timers = timers;
    try {
      this.#open();
    } catch (error) {
      if (!shortages.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }

  write(line: string): void {
    // A burst can fill a pipe and the buffer before the timer runs.
    if (this.#waitingBytes >= waitingBytesMax) this.#flush();
    if (this.#waitingBytes >= waitingBytesMax) {
      this.lostCount++;
      return;
    }
    const bytes = Buffer.from(line);
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (this.#retry === undefined) this.#flushOrRetry();
  }

  /** Makes a final attempt to write the buffered lines. */
  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#flushOrRetry();
    if (typeof this.#target === 'string' && this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #flushOrRetry(): void {
    if (this.#flush()) this.#reportLoss();
    else if (!this.#isClosed) {
      this.#retry = this.#timers.after(retryMs, () => {
        this.#retry = undefined;
        this.#flushOrRetry();
      });
    }
  }

  /**
   * Returns true if the buffer is empty afterwards. The remainder of a partly written line stays at the front, so that
   * every line is complete.
   */
  #flush(): boolean {
    let writtenCount = 0;
    try {
      const descriptor = this.#open();
      for (let bytes = this.#waiting[0]; bytes !== undefined; bytes = this.#waiting[writtenCount]) {
        const written = writeSync(descriptor, bytes);
        this.#waitingBytes -= written;
        if (written === bytes.length) writtenCount++;
        else this.#waiting[writtenCount] = bytes.subarray(written);
      }
      return true;
    } catch (error) {
      this.#cause = (error as Error).message;
      return false;
    } finally {
      this.#waiting.splice(0, writtenCount);
    }
  }

  #reportLoss(): void {
    const lines = this.lostCount - this.#reportedCount;
    this.#reportedCount = this.lostCount;
    if (lines > 0) this.onRecovery({ lines, cause: this.#cause });
  }

  #open(): number {
    if (typeof this.#target === 'number') return this.#target;
    if (this.#descriptor !== undefined) return this.#descriptor;
    mkdirSync(dirname(this.#target), { recursive: true });
    this.#descriptor = openSync(this.#target, 'a', privateFileMode);
    return this.#descriptor;
  }
}

import process from 'node:process';
import type { Logger } from '@naru/observability';
import { isDiskError, type Runtime, type Timer } from '@naru/runtime';

const retryMs = 1_000;

/**
 * Records the process id so that operators can send signals. If the disk is full, the node runs without the file until
 * space is available.
 */
export class PidFile {
  readonly #path: string;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  #retry: Timer | undefined;
  #writing: Promise<unknown> | undefined;
  #isRemoved = false;

  constructor(path: string, runtime: Runtime, logger: Logger) {
    this.#path = path;
    this.#runtime = runtime;
    this.#logger = logger;
  }

  /** May be called only after the node has locked its directory. */
  async write(): Promise<void> {
    try {
      await this.#replace();
    } catch (error) {
      if (!isDiskError(error, 'full')) throw error;
      this.#logger.warn({ err: error }, 'the pid file will be written when disk space is available');
      // The id of an earlier process may belong to another program by now.
      await this.#runtime.disk.remove(this.#path);
      this.#writeLater();
    }
  }

  async remove(): Promise<void> {
    this.#isRemoved = true;
    this.#retry?.cancel();
    await this.#writing;
    // A broker with several disks may have outlived the disk with this file.
    await this.#runtime.disk.remove(this.#path).catch((error: unknown) => {
      this.#logger.warn({ err: error }, 'could not remove the pid file');
    });
  }

  /**
   * Extends a directory lock error with the id of the process that holds the lock, if that process has written its pid
   * file.
   */
  async explainLock(error: unknown): Promise<never> {
    if (!isDiskError(error, 'locked')) throw error;
    const owner = await this.#runtime.disk.readFile(this.#path).catch(() => new Uint8Array(0));
    const pid = Buffer.from(owner).toString().trim();
    throw pid === '' ? error : new Error(`${error.message} (pid ${pid}); stop that process or use another directory`);
  }

  #writeLater(): void {
    if (this.#isRemoved) return;
    this.#retry = this.#runtime.timers.after(retryMs, () => {
      this.#writing = this.#replace().catch(() => this.#writeLater());
    });
  }

  #replace(): Promise<void> {
    return this.#runtime.disk.replaceFile(this.#path, Buffer.from(`${process.pid}\n`));
  }
}

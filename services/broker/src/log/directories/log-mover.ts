import { isDiskError, RateLimit } from '@naru/runtime';
import { type PartitionName, partitionDirectoryName } from '../files/partition-directory.ts';
import type { LogDirectory } from '../log-directory.ts';
import { StorageError } from '../log-errors.ts';
import type { LogManagerOptions } from '../log-manager-options.ts';
import type { LogRegistry } from '../log-registry.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { DataDirectories } from './data-directories.ts';
import type { CopyPace } from './directory-copy.ts';
import { futureNameOf, LogMove } from './log-move.ts';

const mebibyte = 1_048_576;
/** A move must leave this much free space in its target. */
const reserveBytes = 16 * mebibyte;
/** A log that grows faster than it is copied gives way to the next move after this many passes. */
const passesPerTurn = 8;
/** The data that may be copied while syncs pause grows by 1 MiB with each pass, up to this limit. */
const pausedBytesMax = 32 * mebibyte;
/** The time of one throttled chunk. */
const chunkMs = 100;

/** Runs `work` after all earlier changes of the same partition. */
type Serialize = <Result>(of: PartitionName, work: () => Promise<Result>) => Promise<Result>;

/** Moves logs between the data directories of a broker (KIP-113), one at a time and at a limited rate. */
export class LogMover {
  readonly counts = { copiedBytes: 0, completed: 0, failed: 0 };
  readonly #options: LogManagerOptions;
  readonly #registry: LogRegistry;
  readonly #directories: DataDirectories;
  readonly #serialize: Serialize;
  /** The unfinished moves, in the order of their turns. */
  readonly #moves = new Map<PartitionLog, LogMove>();
  #copying: { readonly move: LogMove; readonly ended: Promise<unknown> } | undefined;
  #isRunning = false;
  #isStopped = false;
  readonly #rate: RateLimit;

  constructor(options: LogManagerOptions, registry: LogRegistry, directories: DataDirectories, serialize: Serialize) {
    this.#options = options;
    this.#rate = new RateLimit(options.runtime, () => this.#bytesPerSecond);
    this.#registry = registry;
    this.#directories = directories;
    this.#serialize = serialize;
  }

  get moves(): readonly LogMove[] {
    return [...this.#moves.values()];
  }

  /**
   * Starts a move and resolves when it would be repeated after a restart. Replaces an unfinished move of the log, so a
   * move to its current directory is a cancellation. Throws `StorageError`.
   */
  move(log: PartitionLog, target: LogDirectory): Promise<void> {
    return this.#serialize(log, async () => {
      if (this.#moves.get(log)?.target === target) return;
      if (this.#registry.dataDirectoryOf(log) === target) return this.cancel(log);
      const freeBytes = await this.#options.runtime.disk.freeBytes(target.path);
      this.#checkMove(log, target, freeBytes);
      const move = new LogMove(this.#options.runtime.disk, this.#registry, log, target);
      // The move is listed at once, so that concurrent requests do not count the same free space.
      const cancelled = this.cancel(log);
      this.#moves.set(log, move);
      try {
        await cancelled;
        await move.begin();
      } catch (error) {
        await this.#failed(move, error);
        throw error;
      }
      this.#options.logger.info({ from: log.directory, to: target.path, bytes: log.sizeBytes }, 'moving a log');
      if (!this.#isRunning) void this.#run();
    });
  }

  /** Ends the move of a log, if there is one. Must be called within a change of the partition. */
  async cancel(log: PartitionLog): Promise<void> {
    const move = this.#moves.get(log);
    if (move === undefined) return;
    this.#moves.delete(log);
    if (this.#copying?.move === move) await this.#copying.ended;
    await move.cleanUp().catch((error: unknown) => {
      this.#options.logger.warn({ err: error }, 'could not clean up after a move; the next start does it');
      this.#blame(error);
    });
  }

  /** Repeats the moves that the last process has not finished. Call this once the dynamic settings are known. */
  async resume(): Promise<void> {
    const { runtime, logger } = this.#options;
    const found = this.#directories.online.flatMap((target) =>
      target.futures.splice(0).map((name) => ({ target, name })),
    );
    if (found.length === 0) return;
    const logs = new Map([...this.#registry.logs].map((log) => [futureNameOf(log), log]));
    const resumed = found.map(async ({ target, name }) => {
      const log = logs.get(name);
      const remove = async (): Promise<void> => {
        if (log === undefined || this.#moves.get(log)?.target !== target)
          await runtime.disk.remove(`${target.path}/${name}`);
      };
      try {
        // The old copy is removed first, because it occupies the space that the new copy needs.
        await (log === undefined ? remove() : Promise.all([this.#serialize(log, remove), this.move(log, target)]));
      } catch (error) {
        this.counts.failed++;
        logger.error({ err: error, path: `${target.path}/${name}` }, 'could not resume the move of a log');
      }
    });
    await Promise.all(resumed);
  }

  /** Unfinished copies remain, so that the next process repeats their moves. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#copying?.ended;
  }

  #checkMove(log: PartitionLog, target: LogDirectory, freeBytes: number): void {
    const name = partitionDirectoryName(log.topic, log.partition);
    if (log.state.kind !== 'open') {
      throw new StorageError('damaged', `the log of ${name} is ${log.state.kind}; move it when it is in sync again`);
    }
    if (this.#registry.findByName(log).some((other) => target.logs.has(other))) {
      throw new StorageError('damaged', `${target.path}/${name} belongs to an earlier topic; choose another directory`);
    }
    let availableBytes = freeBytes - reserveBytes;
    for (const other of this.#moves.values()) {
      if (other.target === target) availableBytes -= Math.max(0, other.log.sizeBytes - other.copy.sizeBytes);
    }
    if (log.sizeBytes <= availableBytes) return;
    throw new StorageError(
      'full',
      `${name} has ${log.sizeBytes} bytes, but ${target.path} has room for ${Math.max(0, availableBytes)}; free some space or choose another directory`,
    );
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (const move of this.#moves.values()) {
      if (this.#isStopped) break;
      await this.#takeTurn(move)
        .catch((error: unknown) => this.#serialize(move.log, () => this.#failed(move, error)))
        .catch((error: unknown) => {
          if (!this.#isStopped) throw error;
        });
      if (!this.#isWanted(move)) continue;
      this.#moves.delete(move.log);
      this.#moves.set(move.log, move);
    }
    this.#isRunning = false;
  }

  async #takeTurn(move: LogMove): Promise<void> {
    const { log, copy } = move;
    // Waits until the move has begun.
    await this.#serialize(log, async () => {});
    for (let i = 0; i < passesPerTurn && this.#isWanted(move); i++) {
      this.#assertWanted(move);
      const pass = copy.pass(this.#paceOf(move));
      this.#copying = { move, ended: pass.catch(() => {}) };
      await pass;
      const bytesMax = Math.min(++move.passesCount * mebibyte, pausedBytesMax);
      if ((await copy.remainingBytes()) <= bytesMax) await this.#serialize(log, () => this.#complete(move, bytesMax));
    }
  }

  async #complete(move: LogMove, bytesMax: number): Promise<void> {
    if (!this.#isWanted(move)) return;
    const { log, source, target } = move;
    try {
      await move.complete(bytesMax, (error) => this.#directories.failed(error, log));
    } catch (error) {
      return this.#failed(move, error);
    }
    if (!move.hasSwitched) return;
    await this.cancel(log);
    this.counts.completed++;
    this.#options.logger.info(
      { topic: log.topic, partition: log.partition, from: source.path, to: target.path },
      'moved a log',
    );
  }

  async #failed(move: LogMove, error: unknown): Promise<void> {
    if (!this.#isWanted(move)) return;
    this.counts.failed++;
    this.#options.logger.error(
      { err: error, from: move.log.directory, to: move.target.path },
      'abandoned the move of a log',
    );
    this.#blame(error);
    await this.cancel(move.log);
  }

  #blame(error: unknown): void {
    if (isDiskError(error, 'io') || isDiskError(error, 'not-permitted')) this.#directories.failed(error);
  }

  #isWanted(move: LogMove): boolean {
    return !this.#isStopped && this.#moves.get(move.log) === move;
  }

  #assertWanted(move: LogMove): void {
    if (!this.#isWanted(move)) throw new StorageError('closed', 'the move was cancelled');
    if (move.log.state.kind !== 'open') throw new StorageError('closed', `the log is ${move.log.state.kind}`);
  }

  get #bytesPerSecond(): number {
    return Math.max(1, this.#options.several?.moveBytesPerSecond() ?? Number.POSITIVE_INFINITY);
  }

  #paceOf(move: LogMove): CopyPace {
    const bytesPerMs = (): number => this.#bytesPerSecond / 1_000;
    return {
      get chunkBytes() {
        return Math.min(mebibyte, Math.ceil(bytesPerMs() * chunkMs));
      },
      copied: async (bytes) => {
        this.counts.copiedBytes += bytes;
        // The rate may have been lowered since the size of this chunk was chosen.
        await this.#rate.take(Math.min(bytes, this.#bytesPerSecond));
        this.#assertWanted(move);
      },
    };
  }
}

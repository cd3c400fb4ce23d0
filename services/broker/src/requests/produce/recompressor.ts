import type { Logger } from '@naru/observability';
import { batchesOf, type Compression, codecProblem, type DecodeBudget, readBatchHeader } from '@naru/record';
import { type TaskMemory, WorkerError, type Workers } from '@naru/runtime';
import type { LogConfig } from '../../log/log-config.ts';
import { recompressTask } from './recompress-task.ts';
import { ThreadSlots } from './thread-slots.ts';
import type { CheckStep } from './validation-queue.ts';

/** By how much all batches that wait for their append may have grown. The budget of requests has their former sizes. */
export const grownBytesMax = 16 * 1024 * 1024;

export interface RecompressorOptions {
  readonly workers: Workers;
  readonly logger: Logger;
  /** `log.recompression.enable`. */
  readonly isEnabled: () => boolean;
}

/**
 * Gives produced batches the codec of their topic's `compression.type`. A batch that cannot get it is stored as it is,
 * so that the setting never refuses a write.
 */
export class Recompressor {
  readonly #options: RecompressorOptions;
  readonly #slots = new ThreadSlots();
  /** The partitions of a topic share their configuration, so each topic is reported once. */
  readonly #reported = { disabled: new WeakSet<LogConfig>(), failed: new WeakSet<LogConfig>() };
  #grownBytes = 0;

  constructor(options: RecompressorOptions) {
    this.#options = options;
  }

  /** Returns the batches to append. Pass `grownBytes` to `release` once they are appended or refused. */
  *apply(
    { topic, config }: { readonly topic: string; readonly config: LogConfig },
    records: Uint8Array,
    budget: DecodeBudget,
  ): Generator<CheckStep, { readonly records: Uint8Array; readonly grownBytes: number }> {
    const wanted = codecOf(config);
    if (!this.#options.isEnabled()) {
      this.#report('disabled', topic, config, "the broker setting 'log.recompression.enable' is false");
      return { records, grownBytes: 0 };
    }
    const parts: Uint8Array[] = [];
    let grownBytes = 0;
    for (const { bytes } of batchesOf(records)) {
      const result =
        readBatchHeader(bytes).compression === wanted
          ? bytes
          : (codecProblem(wanted) ??
            (yield* this.#slots.use(budget, (memory) => this.#convert(bytes, config, budget, memory))));
      const addedBytes = typeof result === 'string' ? 0 : Math.max(0, result.length - bytes.length);
      const isFitting =
        this.#grownBytes + addedBytes <= grownBytesMax &&
        (addedBytes === 0 || records.length + grownBytes + addedBytes <= config['segment.bytes']);
      if (typeof result === 'string' || !isFitting) {
        this.#report('failed', topic, config, typeof result === 'string' ? result : 'it would need too much room');
        parts.push(bytes);
        continue;
      }
      grownBytes += addedBytes;
      this.#grownBytes += addedBytes;
      parts.push(result);
    }
    return { records: parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts), grownBytes };
  }

  release(grownBytes: number): void {
    this.#grownBytes -= grownBytes;
  }

  /** Returns the new batch, or the reason why there is none. */
  async #convert(
    batch: Uint8Array,
    config: LogConfig,
    budget: DecodeBudget,
    memory: TaskMemory,
  ): Promise<Uint8Array | string> {
    if (budget.isSpent) return 'its request exceeds request.max.decoded.bytes';
    const [compression, bytesMax] = [codecOf(config), config['max.message.bytes']];
    const level =
      compression === 'gzip' || compression === 'zstd' ? config[`compression.${compression}.level`] : undefined;
    const decodedBytesMax = Math.min(budget.limitFor(batch.length), compression === 'none' ? bytesMax : Infinity);
    try {
      memory.reserve(batch.length).set(batch);
      const input = { compression, level, decodedBytesMax, bytesMax };
      const result = await this.#options.workers.run(recompressTask, input, { memory: [memory] });
      budget.spentBytes += result.decodedBytes;
      return 'problem' in result ? result.problem : Buffer.from(memory.bytes.subarray(0, result.sizeBytes));
    } catch (error) {
      if (error instanceof WorkerError) return error.message;
      throw error;
    }
  }

  #report(kind: 'disabled' | 'failed', topic: string, config: LogConfig, reason: string): void {
    if (this.#reported[kind].has(config)) return;
    this.#reported[kind].add(config);
    this.#options.logger.warn({ topic, reason }, "a batch is stored without the topic's compression.type");
  }
}

function codecOf(config: LogConfig): Compression {
  return config['compression.type'] === 'uncompressed' ? 'none' : (config['compression.type'] as Compression);
}

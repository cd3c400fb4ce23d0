import { RecordError } from '@naru/record';
import { type Task, TaskMemory, type Workers } from '@naru/runtime';
import type { PlainRules } from './batch-filter.ts';
import { type CleaningMemory, filterBatchesTask, type MapState, mapKeysTask, type Progress } from './cleaning-tasks.ts';

/**
 * The part of a cleaning pass that reads records. It owns the offset map, and does its work on a worker thread. The
 * methods throw `RecordError` and `WorkerError`, after which the map is invalid. Calls must not overlap.
 */
export class RecordFilter {
  readonly #workers: Workers;
  readonly #signal: AbortSignal;
  readonly #memory: CleaningMemory = [new TaskMemory(), new TaskMemory(), new TaskMemory()];
  #map: MapState;

  constructor(workers: Workers, signal: AbortSignal, mapLimits: Omit<MapState, 'size'>) {
    this.#workers = workers;
    this.#signal = signal;
    this.#map = { ...mapLimits, size: 0 };
  }

  /** Returns the offset of the first record for which the map had no room; undefined when all records fit. */
  async mapKeys(batches: readonly Uint8Array[], firstDirtyOffset: number): Promise<number | undefined> {
    for (let done = 0; done < batches.length; ) {
      const input = { map: this.#map, count: batches.length - done, firstDirtyOffset };
      const { count, mapSize, fullAt } = await this.#run(mapKeysTask, input, batches.slice(done));
      this.#map = { ...this.#map, size: mapSize };
      if (fullAt !== undefined) return fullAt;
      done += count;
    }
    return undefined;
  }

  /** Returns the result of `filterBatch` for each batch. */
  async filter(
    entries: readonly { readonly batch: Uint8Array; readonly mustStay: boolean }[],
    rules: PlainRules,
  ): Promise<(Uint8Array | undefined)[]> {
    const kept: (Uint8Array | undefined)[] = [];
    while (kept.length < entries.length) {
      const rest = entries.slice(kept.length);
      const batches = rest.map(({ batch }) => batch);
      const input = { map: this.#map, rules, mustStay: rest.map(({ mustStay }) => mustStay) };
      const { results } = await this.#run(filterBatchesTask, input, batches);
      let at = 0;
      for (const [index, result] of results.entries()) {
        if (typeof result === 'number') {
          // The next task overwrites the memory.
          kept.push(Buffer.from(this.#memory[2].bytes.subarray(at, at + result)));
          at += result;
        } else kept.push(result === 'unchanged' ? batches[index] : undefined);
      }
    }
    return kept;
  }

  async #run<Input, Output extends Progress>(
    task: Task<Input, Output>,
    input: Input,
    batches: readonly Uint8Array[],
  ): Promise<Output> {
    const bytes = this.#memory[1].reserve(batches.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const batch of batches) {
      bytes.set(batch, at);
      at += batch.length;
    }
    const output = await this.#workers.run(task, input, { memory: this.#memory, signal: this.#signal });
    if (output.unreadable !== undefined) throw new RecordError(output.unreadable.code, output.unreadable.message);
    return output;
  }
}

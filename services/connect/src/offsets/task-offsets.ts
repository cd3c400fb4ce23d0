import { ConnectError } from '../api/errors.ts';
import type { SourceFields } from '../api/record.ts';
import type { OffsetStore, StoredOffset } from './store.ts';

/** What a task's worker knows about its right to run the task. */
export interface Tenure {
  /** Aborted if the worker has lost its membership in the group. */
  session(): AbortSignal;
  /** Whether the connector has other tasks by now, or none. */
  isOutdated(): Promise<boolean>;
}

/**
 * The offsets of one run of a source task, for commits without a transaction.
 *
 * A worker that was frozen or cut off commits when it returns. That prevents duplicates if the task has waited for it,
 * but must not replace the offsets of a successor or of an operator.
 */
export class TaskOffsets {
  readonly #store: OffsetStore;
  readonly #connector: string;
  readonly #tenure: Tenure | undefined;
  /** The offset of each key that this run has last read or written. */
  readonly #known = new Map<string, SourceFields>();

  constructor(store: OffsetStore, connector: string, tenure: Tenure | undefined) {
    this.#store = store;
    this.#connector = connector;
    this.#tenure = tenure;
  }

  async read(): Promise<readonly StoredOffset[]> {
    const offsets = await this.#store.read(this.#connector);
    this.#note(offsets);
    return offsets;
  }

  async write(offsets: readonly StoredOffset[]): Promise<void> {
    const session = this.#tenure?.session();
    try {
      await this.#store.write(offsets, session);
    } catch (error) {
      if (!session?.aborted) throw error;
      if ((await this.#tenure?.isOutdated()) || (await this.#hasOtherWriter(offsets))) {
        throw new ConnectError('the offsets are not stored, because the task was replaced while its worker was away');
      }
      await this.#store.write(offsets);
    }
    this.#note(offsets);
  }

  async #hasOtherWriter(offsets: readonly StoredOffset[]): Promise<boolean> {
    const stored = new Map((await this.#store.read(this.#connector)).map(({ key, offset }) => [key, offset]));
    // The interrupted write may have arrived.
    return offsets.some(
      ({ key, offset }) => ![this.#known.get(key), offset].map(textOf).includes(textOf(stored.get(key))),
    );
  }

  #note(offsets: readonly StoredOffset[]): void {
    for (const { key, offset } of offsets) {
      if (offset === null) this.#known.delete(key);
      else this.#known.set(key, offset);
    }
  }
}

function textOf(offset: SourceFields | null | undefined): string {
  return JSON.stringify(offset ?? null);
}

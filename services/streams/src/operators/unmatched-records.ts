import type { OuterJoinKey, OuterJoinStore, Side } from '../stores/join-stores.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import type { JoinWindows } from './windows.ts';

/** The value of `earliest` when there is no unmatched record. */
const never = Number.MAX_SAFE_INTEGER;

/**
 * The records of a left or outer join that have no match yet. Both sides share their timestamps through the task's
 * metadata, which is committed with the offsets.
 */
export class UnmatchedRecords<K, L, R> {
  readonly #context: ProcessorContext<never, never>;
  readonly #store: OuterJoinStore<K, L, R>;
  readonly #windows: JoinWindows;
  readonly #timeName: string;
  readonly #earliestName: string;
  #isChecked = false;

  constructor(
    context: ProcessorContext<never, never>,
    store: StoreDefinition<string, OuterJoinStore<K, L, R>>,
    windows: JoinWindows,
  ) {
    this.#context = context;
    this.#store = context.store(store);
    this.#windows = windows;
    this.#timeName = `${store.name}:time`;
    this.#earliestName = `${store.name}:earliest`;
  }

  /** The store is scanned again when the window of this timestamp has closed. As in Java, the last scan sets it. */
  get earliest(): number {
    return this.#context.metadata.get(this.#earliestName) ?? never;
  }

  /** Records a timestamp, and returns the highest timestamp of both sides. */
  advance(timestamp: number): number {
    if (!this.#isChecked) this.#check();
    const known = this.#context.metadata.get(this.#timeName) ?? -1;
    if (timestamp > known) this.#context.metadata.set(this.#timeName, timestamp);
    return Math.max(known, timestamp);
  }

  add(key: OuterJoinKey<K>, value: L | R): void {
    if (key.time < this.earliest) this.#setEarliest(key.time);
    this.#store.add(key, value);
  }

  remove(key: OuterJoinKey<K>): void {
    this.#store.remove(key);
  }

  /** Removes and returns the records whose windows have closed without a match. */
  *takeClosed(streamTime: number): Iterable<OuterJoinKey<K> & { readonly values: readonly (L | R)[] }> {
    const { before, after, grace } = this.#windows;
    const open = new Set<Side>();
    this.#setEarliest(never);
    for (const { side, time, take } of this.#store.all()) {
      this.#setEarliest(time);
      if (open.size === 2) return;
      if (time + (side === 'left' ? after : before) + grace >= streamTime) open.add(side);
      else yield { side, time, ...take() };
    }
  }

  /** The changelog may contain records that the metadata does not reflect, written by Java or after the last commit. */
  #check(): void {
    this.#isChecked = true;
    const [first] = this.earliest === never ? this.#store.all() : [];
    if (first !== undefined) this.#setEarliest(first.time);
  }

  #setEarliest(time: number): void {
    this.#context.metadata.set(this.#earliestName, time);
  }
}

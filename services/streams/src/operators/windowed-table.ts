import type { Windowed } from '../record.ts';
import type { TableStore } from '../stores/key-value-store.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import { type ReadRow, StoredTable, type TableView } from './table.ts';
import { type Closing, type Lifetime, lifetimeOf } from './window-lifetime.ts';
import type { SessionWindows, SlidingWindows, TimeWindows } from './windows.ts';

export type WindowedStore<K, A> = TableStore<Windowed<K>, A> & { readonly forgottenUntil: number };

/** The operators downstream of a windowed table that constrain the lifetime of its windows. */
export interface Dependents {
  /** See `StoreDefinition.joinedWith`. */
  readonly joinedWith: Set<string>;
  /** The suppressions that emit its windows as final, with the names of their stream times in the task's metadata. */
  readonly suppressions: (Closing & { readonly clock: string })[];
}

/** The table of a windowed aggregation. */
export class WindowedTable<K, A, Store extends WindowedStore<K, A>>
  extends StoredTable<Windowed<K>, A, Store>
  implements Dependents
{
  readonly lifetime: Lifetime;
  /** Forwards only the final result of each window, after the window has closed. */
  readonly emitsFinal: boolean;
  readonly joinedWith = new Set<string>();
  readonly suppressions: Dependents['suppressions'] = [];
  /** Java commits the exclusive end of the last emitted window. */
  readonly #toExclusiveEnd: number;

  constructor(
    define: () => StoreDefinition<string, Store>,
    windows: TimeWindows | SlidingWindows | SessionWindows,
    emitsFinal: boolean,
  ) {
    super(() => ({ ...define(), joinedWith: this.joinedWith }), true);
    this.lifetime = lifetimeOf(windows);
    this.emitsFinal = emitsFinal;
    this.#toExclusiveEnd = windows.kind === 'time' ? 0 : 1;
  }

  /** With `emitsFinal`, the windows that end at or before this time have been emitted. */
  lastEmittedEnd({ metadata }: ProcessorContext<never, never>): number {
    return (metadata.get(this.name) ?? -1) - this.#toExclusiveEnd;
  }

  /** Java uses the same name, so no window is emitted twice when an application switches between the languages. */
  markEmitted({ metadata }: ProcessorContext<never, never>, end: number): void {
    metadata.set(this.name, end + this.#toExclusiveEnd);
  }

  override open(context: ProcessorContext, view: TableView): ReadRow<Windowed<K>, A> {
    const read = super.open(context, view);
    if (!this.emitsFinal || view === 'newest') return read;
    return (key, asOf, moment) =>
      key.window.end <= this.lastEmittedEnd(context) ? read(key, asOf, moment) : undefined;
  }
}

import type { Window, Windowed } from '../record.ts';
import { additionalMs } from './changelog-configs.ts';
import type { KeyedRow } from './key-value-store.ts';
import { LoggedStore } from './logged-store.ts';
import type { Row } from './rows.ts';
import { Segments } from './segments.ts';
import type { StoreCodec } from './store-codec.ts';
import type { JoinedStore, RestoredChange, StoreHost } from './store-definition.ts';
import { nowhere, type Span } from './timed-keys.ts';

/** How far a joined table may lag beyond the retention. Without a limit, an idle table would make the other grow. */
const lagMaxMs = 3_600_000;

/**
 * The base of window and session stores.
 *
 * An expired window is invisible, except to a join of tables. The update of the other side may still be in a cache, in
 * a suppression buffer, or in a window that is open there. A joined store therefore deletes an expired segment only
 * when the caches are empty and no joined store needs it.
 */
export abstract class SegmentedStore<K, V> extends LoggedStore<Windowed<K>, K, V, Segments> implements JoinedStore {
  readonly retention: number;

  constructor(host: StoreHost, codec: StoreCodec<K, V>, retention: number, suffixBytes: number) {
    super(host, codec, new Segments(host, retention, suffixBytes, host.joins !== undefined));
    this.retention = retention;
  }

  /** The time from which the retention of a window is measured. */
  protected abstract retainedFrom(window: Window): number;

  get earliest(): number {
    return this.rows.earliest;
  }

  pendingWindows(): Span {
    return { from: this.rows.earliest, to: this.rows.latest };
  }

  override row(key: Windowed<K>): Row<V> | undefined {
    const row = super.row(key);
    return this.retainedFrom(key.window) < this.earliest ? undefined : row;
  }

  override forwardedRow(key: Windowed<K>): Row<V> | undefined {
    const row = super.forwardedRow(key);
    if (row === undefined && this.#isAbandoned(this.retainedFrom(key.window))) this.host.onExpired?.();
    return row;
  }

  all(): Iterable<KeyedRow<Windowed<K>, V>> {
    return this.read(this.rows.all());
  }

  override put(key: Windowed<K>, value: V | null, timestamp?: number): void {
    const { lastStart, earliest, latest } = this.rows;
    const time = this.retainedFrom(key.window);
    if (value !== null && time < earliest) this.host.onExpired?.();
    // Expiry must not depend on when the cache is flushed, so no update may stay in it alone while windows expire.
    if (time > latest) this.logged.settle();
    super.put(key, value, timestamp);
    if (time > latest || time < earliest) this.logged.settle();
    if (this.host.joins === undefined || this.rows.lastStart === lastStart) return;
    // Nor must the moment at which a lagging table loses a segment.
    const [oldest] = this.rows.expiredSegments();
    if (oldest !== undefined && oldest.to < this.#keptFrom(lagMaxMs)) this.host.joins.requestFlush();
  }

  override restore(change: RestoredChange): void {
    const { lastStart } = this.rows;
    super.restore(change);
    // A joined store may not be restored yet, so it may lag by as much as the changelog retains.
    if (this.rows.lastStart !== lastStart) this.deleteExpired(additionalMs);
  }

  /** Deletes the expired segments that no join needs. No update may be on its way to a join. */
  deleteExpired(lagMs = lagMaxMs): void {
    const { joins, numbers } = this.host;
    if (joins === undefined) return;
    const expired = this.rows.expiredSegments();
    if (expired.length === 0) return;
    const pending = joins.stores().map((store) => store?.pendingWindows(this.retention) ?? nowhere);
    const reached = Math.min(...pending.map(({ to }) => to));
    const keptFrom = this.#keptFrom(lagMs);
    for (const segment of expired) {
      if (pending.some(({ from, to }) => from <= segment.to && segment.from <= to)) continue;
      if (reached < segment.from) {
        if (segment.to >= keptFrom) return;
        if (reached >= (numbers.get('abandonedTo') ?? -1)) numbers.set('abandonedFrom', segment.from);
        numbers.set('abandonedTo', segment.to);
      }
      this.rows.deleteSegment(segment.from);
    }
  }

  #keptFrom(lagMs: number): number {
    const retentions = this.host.joins?.stores().map((store) => store?.retention ?? 0) ?? [];
    return this.rows.lastStart - Math.max(this.retention, ...retentions) - lagMs;
  }

  /** Whether the segments around a time were deleted before a joined store had reached them. */
  #isAbandoned(time: number): boolean {
    const { numbers } = this.host;
    return time <= (numbers.get('abandonedTo') ?? -1) && time >= (numbers.get('abandonedFrom') ?? 0);
  }
}

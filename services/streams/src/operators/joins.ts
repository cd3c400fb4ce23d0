import { isDeepStrictEqual } from 'node:util';
import { deepCopy } from '../deep-copy.ts';
import { type Change, type Lineage, type StreamRecord, withValue } from '../record.ts';
import type { GraceBuffer } from '../stores/grace-buffer.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { because } from './drop-reasons.ts';
import { type Moment, rootOf } from './lineage.ts';
import { type StoredTable, sourcesOf, type Table, type TableReader, type Traceable } from './table.ts';

/** Combines the values of two sides that have the same key. */
export type Joiner<K, L, R, Result> = (left: L, right: R, key: K) => Result;

/** A join of a stream with a table. */
export interface LookupJoin<K, L, F, R, Result> {
  readonly reader: TableReader<F, R>;
  /** Returns the key of the row to join a record with. */
  readonly keyOf: (record: StreamRecord<K, L>) => F | null;
  readonly joiner: Joiner<K, L, R | null, Result>;
  readonly isLeft: boolean;
  /** The store that buffers records during the grace period. */
  readonly buffer?: (() => StoreDefinition<string, GraceBuffer<K, L>>) | undefined;
}

/** Joins each record with the current row, or for a versioned table, with the row as of the record's timestamp. */
export function joinWithTable<K, L, F, R, Result>(
  plan: LookupJoin<K, L, F, R, Result>,
): ProcessorSupplier<K, L, K, Result> {
  const { keyOf, joiner, isLeft } = plan;
  return (context) => {
    const read = plan.reader.open(context, 'newest');
    const buffer = plan.buffer && context.store(plan.buffer());
    const join = (record: StreamRecord<K, L>): void => {
      const key = resultOf(keyOf(record));
      const right = key === null ? undefined : read(key, record.timestamp);
      if (right !== undefined || isLeft)
        context.forward(withValue(record, resultOf(joiner(record.value, right?.value ?? null, record.key))));
      else if (key === null) context.drop(record.key === null ? because.nullKey : because.nullForeignKey);
    };
    return {
      process: (record) => {
        if (record.value === null) context.drop(because.nullValue);
        else if (buffer === undefined || record.key === null) join(record);
        else buffer.delay(record, (due) => (due === record ? join(due) : context.forBuffered?.(due, () => join(due))));
      },
    };
  };
}

/** The sides of a table join that must have a row to produce a result: both, only the left, or neither. */
export interface RequiredSides {
  readonly left: boolean;
  readonly right: boolean;
}

/** The definition of a table-table join. */
export interface TableJoin<K, L, R, Result> {
  readonly left: Table<K, L>;
  readonly right: Table<K, R>;
  readonly required: RequiredSides;
  readonly joiner: Joiner<K, L | null, R | null, Result>;
  /** Materializes the results. If undefined, they are computed on each read. */
  readonly stored: StoredTable<K, Result> | undefined;
}

/** Joins the rows of two tables by key. An update on either side updates the result. */
export class JoinedTable<K, L, R, Result> implements Table<K, Result> {
  readonly leftReader: TableReader<K, L>;
  readonly rightReader: TableReader<K, R>;
  readonly #join: TableJoin<K, L, R, Result>;
  /** True if one update can reach both sides, because they are views of the same table. */
  readonly #isRelated: boolean;
  /** The rows and the result with which an update was last forwarded. */
  readonly #forwarded = new WeakMap<Lineage, { readonly rows: unknown; readonly result: Result | null }>();
  #sendsOldValues = false;

  constructor(join: TableJoin<K, L, R, Result>) {
    this.#join = join;
    this.leftReader = join.left.reader();
    this.rightReader = join.right.reader();
    const [ofLeft, ofRight] = [sourcesOf(join.left), sourcesOf(join.right)];
    this.#isRelated = ofLeft.some((table) => ofRight.includes(table));
    if (this.#isRelated) for (const table of [...ofLeft, ...ofRight]) table.isTraced = true;
    // An unmatched result is deleted together with its row, so the join must know whether the row existed.
    if (!join.required.right) join.left.sendOldValues(true);
    if (!join.required.left) join.right.sendOldValues(true);
  }

  /** The stores that the processor of a side reads. */
  storesOf(side: 'left' | 'right'): readonly StoreDefinition[] {
    return this.#isRelated ? this.#allStores() : (side === 'left' ? this.rightReader : this.leftReader).stores();
  }

  sources(): readonly Traceable[] {
    const { left, right, stored } = this.#join;
    return sourcesOf(left, right, stored);
  }

  /** Handles changes of the left table. */
  leftProcessor(): ProcessorSupplier<K | null, Change<L>, K, Change<Result>> {
    return this.#side(this.rightReader, this.#join.required.right, (left, right, key) =>
      this.#combine(left, right, key),
    );
  }

  /** Handles changes of the right table. */
  rightProcessor(): ProcessorSupplier<K | null, Change<R>, K, Change<Result>> {
    return this.#side(this.leftReader, this.#join.required.left, (right, left, key) => this.#combine(left, right, key));
  }

  /** Forwards the results of both sides, and stores them if the table is materialized. */
  merger(): ProcessorSupplier<K, Change<Result>, K, Change<Result>> {
    return (context) => {
      const write = this.#join.stored?.writer(context) ?? context.forward;
      return { process: (record) => write(record) };
    };
  }

  reader(): TableReader<K, Result> {
    if (this.#join.stored !== undefined) return this.#join.stored.reader();
    return {
      stores: () => this.#allStores(),
      open: (context, view) => {
        const [readLeft, readRight] = [this.leftReader.open(context, view), this.rightReader.open(context, view)];
        return (key, _, moment) => {
          const [left, right] = [readLeft(key, undefined, moment), readRight(key, undefined, moment)];
          const value = this.#combine(left?.value ?? null, right?.value ?? null, key);
          return value === null
            ? undefined
            : { value, timestamp: Math.max(left?.timestamp ?? 0, right?.timestamp ?? 0) };
        };
      },
    };
  }

  sendOldValues(): boolean {
    this.#join.left.sendOldValues(true);
    this.#join.right.sendOldValues(true);
    this.#join.stored?.sendOldValues(true);
    this.#sendsOldValues = true;
    return true;
  }

  #side<Own, Other>(
    reader: TableReader<K, Other>,
    isOtherRequired: boolean,
    combine: (own: Own | null, other: Other | null, key: K) => Result | null,
  ): ProcessorSupplier<K | null, Change<Own>, K, Change<Result>> {
    if (this.#isRelated) return this.#relatedSide();
    return (context) => {
      const read = reader.open(context, 'forwarded');
      return {
        process: ({ key, value: change, timestamp, headers }) => {
          if (key === null || change.isLatest === false)
            return context.drop(key === null ? because.nullKey : because.olderVersion);
          const other = read(key);
          const isNothing = change.newValue === null && change.oldValue === null;
          if (other === undefined && (isOtherRequired || isNothing)) return;
          const value = other?.value ?? null;
          const newValue = combine(change.newValue, this.#sendsOldValues ? deepCopy(value) : value, key);
          const oldValue = this.#sendsOldValues ? combine(change.oldValue, value, key) : null;
          const latest = Math.max(timestamp, other?.timestamp ?? 0);
          context.forward({ key, value: { newValue, oldValue, lineage: change.lineage }, timestamp: latest, headers });
        },
      };
    };
  }

  /**
   * Reads both sides before and after the update, so the first side that receives the update forwards the complete
   * result. The other side forwards a result only if a view with its own store has changed in the meantime.
   */
  #relatedSide(): ProcessorSupplier<K | null, Change<unknown>, K, Change<Result>> {
    return (context) => {
      const [readLeft, readRight] = [
        this.leftReader.open(context, 'forwarded'),
        this.rightReader.open(context, 'forwarded'),
      ];
      const rowsAt = (key: K, moment: Moment) => {
        const [left, right] = [readLeft(key, undefined, moment), readRight(key, undefined, moment)];
        const rows = [left?.value ?? null, right?.value ?? null] as const;
        return { rows, timestamp: Math.max(left?.timestamp ?? 0, right?.timestamp ?? 0) };
      };
      return {
        process: ({ key, value: { isLatest, lineage: given }, timestamp, headers }) => {
          if (key === null || isLatest === false)
            return context.drop(key === null ? because.nullKey : because.olderVersion);
          const lineage = given as Lineage;
          const earlier = this.#forwarded.get(rootOf(lineage));
          const { rows, timestamp: latest } = rowsAt(key, { lineage, side: 'after' });
          if (earlier !== undefined && isDeepStrictEqual(earlier.rows, rows)) return;
          const before =
            earlier === undefined
              ? this.#combine(...rowsAt(key, { lineage, side: 'before' }).rows, key)
              : earlier.result;
          const newValue = this.#combine(...deepCopy(rows), key);
          this.#forwarded.set(rootOf(lineage), { rows, result: deepCopy(newValue) });
          if (newValue === null && before === null) return;
          const value = { newValue, oldValue: this.#sendsOldValues ? before : null, lineage };
          context.forward({ key, value, timestamp: Math.max(timestamp, latest), headers });
        },
      };
    };
  }

  #allStores(): readonly StoreDefinition[] {
    return [...new Set([...this.leftReader.stores(), ...this.rightReader.stores()])];
  }

  #combine(left: L | null, right: R | null, key: K): Result | null {
    const { required, joiner } = this.#join;
    const isMissing = (left === null && (required.left || right === null)) || (right === null && required.right);
    return isMissing ? null : resultOf(joiner(left, right, key));
  }
}

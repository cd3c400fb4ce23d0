import { createHash } from 'node:crypto';
import type { SourceItem } from '../../api/connector.ts';
import type { Origin } from './envelope.ts';
import type { Change, Tuple } from './pgoutput.ts';

/** The form of a table at the time of a record. */
export interface RowForm {
  /** The positions that identify a row in a copy. Without a key, these are all positions or none. */
  readonly positions: readonly number[];
  readonly isUnique: boolean;
  /** The names and types of these columns, and of all columns. */
  readonly keyText: string;
  readonly columnsText: string;
}

interface Table {
  readonly form: RowForm;
  appendDelete(row: Tuple, lsn: number, origin: Origin, items: SourceItem[]): void;
}

const entryBytes = 200;

/** Checksums of rows in any order. */
export class RowSums {
  count = 0;
  keys = 0;
  values = 0;

  add(form: RowForm, row: Tuple, sign: 1 | -1 = 1): void {
    const plus = (sum: number, text: string): number =>
      (sum + 2 ** 48 + sign * createHash('sha256').update(text).digest().readUIntBE(0, 6)) % 2 ** 48;
    this.count += sign;
    this.keys = plus(this.keys, form.keyText + keyOf(form, row));
    this.values = plus(this.values, form.columnsText + JSON.stringify(row));
  }
}

/**
 * The rows that copies have received from a table while its updates and deletes may have been unpublished. The
 * table's snapshot compares them with its own, so that it repeats no row and finds those that were deleted.
 */
export class EarlyRows {
  /** These remain when the rows are too many to keep, as after a bulk load. */
  readonly sums: RowSums = new RowSums();
  readonly #rows = new Map<string, { readonly table: Table; readonly text: string }>();
  readonly #budget: { bytes: number };
  #keyText: string | undefined;
  #isDiscarded = false;

  /** The tables of a task share the budget. */
  constructor(budget: { bytes: number }) {
    this.#budget = budget;
  }

  /** Each key is a JSON array of texts. */
  get keys(): string[] {
    return [...this.#rows.keys()];
  }

  /** Whether all rows are known, and can be compared with those of this form. */
  fits({ form }: Table): boolean {
    return !this.#isDiscarded && form.positions.length > 0 && (this.#keyText ?? form.keyText) === form.keyText;
  }

  note(table: Table, { op, before, after }: Change): void {
    // An update without the old row has kept its key, but its old values cannot be subtracted.
    if (op === 'u' && before === undefined) this.sums.values = Number.NaN;
    else if (after) this.sums.add(table.form, after);
    if (before) this.sums.add(table.form, before, -1);
    if (!this.fits(table) || this.#budget.bytes < 0) this.discard();
    if (this.#isDiscarded) return;
    this.#keyText = table.form.keyText;
    if (before) this.#remove(keyOf(table.form, before));
    if (after === undefined) return;
    const [key, text] = [keyOf(table.form, after), JSON.stringify(after)];
    if (this.#remove(key) && !table.form.isUnique) this.discard();
    else {
      this.#rows.set(key, { table, text });
      this.#budget.bytes -= entryBytes + key.length + text.length;
    }
  }

  /** Returns true once for a row whose last record has exactly these values. */
  takeEqual({ form }: Table, row: Tuple): boolean {
    const key = keyOf(form, row);
    const known = this.#rows.get(key);
    return (
      known?.table.form.columnsText === form.columnsText && known.text === JSON.stringify(row) && this.#remove(key)
    );
  }

  take(key: string): { table: Table; row: Tuple } {
    const { table, text } = this.#rows.get(key)!;
    this.#remove(key);
    return { table, row: JSON.parse(text) };
  }

  discard(): void {
    this.#isDiscarded = true;
    for (const key of this.#rows.keys()) this.#remove(key);
  }

  #remove(key: string): boolean {
    const known = this.#rows.get(key);
    if (known) this.#budget.bytes += entryBytes + key.length + known.text.length;
    return this.#rows.delete(key);
  }
}

const keyOf = ({ positions }: RowForm, row: Tuple): string => JSON.stringify(positions.map((index) => row[index]));

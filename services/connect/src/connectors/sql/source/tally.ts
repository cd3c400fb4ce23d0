import type { SourceFields } from '../../../api/record.ts';
import type { Key } from './horizon.ts';

/** The window covers between one and two times this number of rows, which keeps counting them at each poll cheap. */
const windowRows = 5_000;

/** A count of all rows that takes several polls. */
export interface Recount {
  /** The offset and the total at its start. */
  readonly end: SourceFields;
  readonly total: number;
  /** It has found `rows` up to the key `after`. */
  after: Key | undefined;
  rows: number;
}

/**
 * Counts the rows up to the offset: the latest ones in a window, and all of them. If the database has more, a row has
 * appeared behind the offset, as when an application draws its ids or times outside of the transaction. Deletes and
 * updates only lower the numbers.
 */
export class Tally {
  /** The rows of the window have higher keys than this one. */
  after: Key | undefined;
  rows: number;
  /** The same for all rows, which begin where the source or the operator has begun. */
  readonly #from: Key | undefined;
  #total: number;
  #recount: Recount | undefined;
  #key: Key | undefined;
  /** The next value of `after`, and the rows since then. */
  #middle: Key | undefined;
  #rowsAfterMiddle = 0;

  /** The counts in an offset are void if an operator has changed the position. */
  constructor(key: Key | undefined, offset: SourceFields) {
    const isValid = key !== undefined && offset.__counted === key;
    this.after = isValid ? ((offset.__after as Key | null) ?? undefined) : key;
    this.rows = isValid ? Number(offset.__rows) : 0;
    this.#from = isValid ? ((offset.__from as Key | null) ?? undefined) : key;
    this.#total = isValid ? Number(offset.__total) : 0;
    this.#key = key;
    this.#middle = key;
  }

  get fields(): SourceFields {
    return {
      __after: this.after ?? null,
      __rows: this.rows,
      __from: this.#from ?? null,
      __total: this.#total,
      __counted: this.#key ?? null,
    };
  }

  add(key: Key): void {
    if (this.#rowsAfterMiddle >= windowRows && key !== this.#key) {
      [this.after, this.rows] = [this.#middle, this.#rowsAfterMiddle];
      [this.#middle, this.#rowsAfterMiddle] = [this.#key, 0];
    }
    this.#key = key;
    this.rows++;
    this.#total++;
    this.#rowsAfterMiddle++;
  }

  /** Takes over the database's number for the window. */
  correct(rows: number): void {
    const late = Math.max(0, rows - this.rows);
    this.#rowsAfterMiddle += late;
    this.#total = this.after === this.#from ? rows : this.#total + late;
    this.rows = rows;
    if (this.after !== this.#from || rows <= 2 * windowRows) return;
    [this.after, this.rows] = [this.#key, 0];
    [this.#middle, this.#rowsAfterMiddle] = [this.#key, 0];
  }

  /** Returns the running recount or a new one, unless the window has all rows. */
  recount(end: SourceFields): Recount | undefined {
    if (this.after === this.#from) return undefined;
    this.#recount ??= { end, total: this.#total, after: this.#from, rows: 0 };
    return this.#recount;
  }

  /** Returns whether the fields have changed. After a surplus, the window covers all rows, so its count reports it. */
  endRecount({ total, rows }: Recount): boolean {
    this.#recount = undefined;
    if (rows > total) [this.after, this.rows] = [this.#from, this.#total];
    else this.#total -= total - rows;
    return rows !== total;
  }
}

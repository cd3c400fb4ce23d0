import type { SourceFields } from '../../../api/record.ts';
import type { Key } from './horizon.ts';

/** A tally covers between one and two times this number of rows, which keeps counting them in the database cheap. */
const windowRows = 5_000;

/**
 * Counts the latest rows up to the offset. If the database has more of them, a row has appeared behind the offset, as
 * when an application draws its ids or times outside of the transaction. Deletes and updates only lower the number.
 */
export class Tally {
  /** The rows have higher keys than this one. */
  after: Key | undefined;
  rows: number;
  #key: Key | undefined;
  /** The next value of `after`, and the rows since then. */
  #middle: Key | undefined;
  #rowsAfterMiddle = 0;

  /** The count in an offset is void if an operator has changed the position. */
  constructor(key: Key | undefined, offset: SourceFields) {
    const isValid = key !== undefined && offset.__counted === key;
    this.after = isValid ? ((offset.__after as Key | null) ?? undefined) : key;
    this.rows = isValid ? Number(offset.__rows) : 0;
    this.#key = key;
    this.#middle = key;
  }

  get fields(): SourceFields {
    return { __after: this.after ?? null, __rows: this.rows, __counted: this.#key ?? null };
  }

  add(key: Key): void {
    if (this.#rowsAfterMiddle >= windowRows && key !== this.#key) {
      [this.after, this.rows] = [this.#middle, this.#rowsAfterMiddle];
      [this.#middle, this.#rowsAfterMiddle] = [this.#key, 0];
    }
    this.#key = key;
    this.rows++;
    this.#rowsAfterMiddle++;
  }

  /** Takes over the number of the database. */
  correct(rows: number): void {
    this.#rowsAfterMiddle += Math.max(0, rows - this.rows);
    this.rows = rows;
  }
}

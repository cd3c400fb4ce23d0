import type { SourceFields } from '../../../api/record.ts';
import type { Key } from './horizon.ts';

/** The window covers between one and two times this number of rows, which keeps counting them cheap. */
const windowRows = 5_000;
/** The pause after a count, for each of its rows. It keeps the cost of an idle table near that of its polls. */
const pauseMsPerRow = 5;

/** A count of all rows in several parts. It is stored in the offset, so that restarts cannot keep it from its end. */
export interface Recount {
  /** The position and the total at its start. */
  readonly end: SourceFields;
  readonly total: number;
  /** It has found `rows` up to the key `after`. */
  readonly after: Key | undefined;
  readonly rows: number;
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
  /** The running `Recount` as JSON. */
  #recount: string | null;
  #recountDueMs = Number.NEGATIVE_INFINITY;
  #windowDueMs = Number.NEGATIVE_INFINITY;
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
    this.#recount = isValid ? ((offset.__recount as string | null) ?? null) : null;
    this.#key = key;
    this.#middle = key;
  }

  get fields(): SourceFields {
    return {
      __after: this.after ?? null,
      __rows: this.rows,
      __from: this.#from ?? null,
      __total: this.#total,
      __recount: this.#recount,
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
    // An update hides a late row from the next count, so a table that changes gets no pause.
    this.#windowDueMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns whether the window is to be counted now, and starts the next pause if so. */
  takeWindowTurn(nowMs: number): boolean {
    if (nowMs < this.#windowDueMs) return false;
    this.#windowDueMs = nowMs + Math.min(this.rows, 2 * windowRows) * pauseMsPerRow;
    return true;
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

  /** Returns the running recount or a new one, unless it pauses or the window has all rows. */
  recount({ timestamp, incrementing }: SourceFields, nowMs: number): Recount | undefined {
    if (this.after === this.#from || nowMs < this.#recountDueMs) return undefined;
    if (this.#recount !== null) return JSON.parse(this.#recount);
    return { end: { timestamp, incrementing } as SourceFields, total: this.#total, after: this.#from, rows: 0 };
  }

  /**
   * Adds a part that ends at the key `last`, or else at the end. After a surplus, the window covers all rows, so its
   * count reports it.
   */
  addPart(recount: Recount, part: { readonly rows: number; readonly last: Key | undefined }, nowMs: number): void {
    const rows = recount.rows + part.rows;
    this.#recountDueMs = nowMs + part.rows * pauseMsPerRow;
    this.#recount = part.last === undefined ? null : JSON.stringify({ ...recount, after: part.last, rows });
    if (part.last !== undefined) return;
    if (rows <= recount.total) this.#total -= recount.total - rows;
    else [this.after, this.rows, this.#windowDueMs] = [this.#from, this.#total, nowMs];
  }
}

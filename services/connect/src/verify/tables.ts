import { createHash } from 'node:crypto';
import { ConnectError } from '../api/errors.ts';
import { findColumn } from '../connectors/sql/database.ts';
import { type ComparisonOptions, excerpt, Patience, pauseMs } from './comparison.ts';
import { type ComparedColumn, spellingsOf } from './sql-values.ts';
import { batchRows, type Row, type TableAddress, TableReader } from './table-reader.ts';

export interface TableOptions extends ComparisonOptions {
  /** The columns that identify a row. If it is empty, the primary key does. */
  readonly key: readonly string[];
  readonly excludedColumns: readonly string[];
  readonly signal: AbortSignal;
}

/** A key whose rows were unequal, with the digests of the states that each table has had since. */
interface Suspect {
  readonly row: Row;
  readonly states: Set<string>;
  readonly copiedStates: Set<string>;
}

const suspectsMax = 5_000;
const namedOmissionsMax = 20;
/** Between two readings of the suspects, the scan continues for at least this many times their duration. */
const scanFactor = 4;

/** Compares the rows of a table with those of its copy, and returns what it has compared. It changes neither. */
export async function compareTables(from: TableAddress, to: TableAddress, options: TableOptions): Promise<string> {
  if (from.table === to.table && from.connection['connection.url'] === to.connection['connection.url']) {
    throw new ConnectError('the source and the target are the same table');
  }
  const [source, target] = [new TableReader(from), new TableReader(to)];
  try {
    for (const reader of [source, target]) await reader.open(options.signal);
    if (await source.hasHiddenColumns())
      options.findings.omission('the columns of the source that the user may not read; grant SELECT on the table');
    matchColumns(source, target, options);
    return `rows: ${await new RowComparison(source, target, options).run()}, columns: ${source.columns.length}`;
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}

function matchColumns(
  source: TableReader,
  target: TableReader,
  { key, excludedColumns, findings }: TableOptions,
): void {
  const columnIn = (reader: TableReader, name: string): ComparedColumn => {
    const column = findColumn(reader.columns, name);
    if (column === undefined)
      throw new ConnectError(`the ${reader === source ? 'source' : 'copy'} has no column ${name}`);
    return column;
  };
  const primary = [source, target].map(({ columns }) => columns.filter(({ isKey }) => isKey).map(({ name }) => name));
  const keys = [key, ...primary].find(({ length }) => length > 0)?.map((name) => columnIn(source, name));
  if (keys === undefined) throw new ConnectError('neither table has a primary key: name indexed columns with --key');
  const excluded = excludedColumns.map((name) => columnIn(source, name));
  const columns = [...keys];
  for (const column of source.columns.filter((one) => !keys.includes(one))) {
    if (excluded.includes(column)) findings.remark(`--exclude-columns leaves out the column ${column.name}`);
    else if (findColumn(target.columns, column.name) !== undefined) columns.push(column);
    else {
      findings.difference(`the copy has no column ${column.name}`);
      findings.remark(
        `if ${column.name} is new, a sink with auto.evolve adds it with the next insert, update or repair`,
      );
    }
  }
  for (const { name } of target.columns) {
    if (findColumn(source.columns, name) === undefined) findings.remark(`only the copy has the column ${name}`);
  }
  const copies = columns.map(({ name }) => columnIn(target, name));
  const spellings = columns.map((column, i) => spellingsOf(column, copies[i] as ComparedColumn));
  source.select(
    columns,
    spellings.map(([own]) => own),
    keys.length,
  );
  target.select(
    copies,
    spellings.map(([, copied]) => copied),
    keys.length,
  );
}

/** Looks up the rows of each table in the other one, so the two need not sort their keys in the same way. */
class RowComparison {
  readonly #source: TableReader;
  readonly #target: TableReader;
  readonly #options: TableOptions;
  readonly #suspects = new Map<string, Suspect>();
  readonly #reported = new Set<string>();
  #omitted = 0;
  #deleted = 0;
  #recheckAtMs = 0;

  constructor(source: TableReader, target: TableReader, options: TableOptions) {
    this.#source = source;
    this.#target = target;
    this.#options = options;
  }

  /** Returns the number of rows of the source. */
  async run(): Promise<number> {
    const count = await this.#scan(this.#source, this.#target, false);
    await this.#scan(this.#target, this.#source, true);
    await this.#settle();
    const { findings } = this.#options;
    if (this.#omitted > namedOmissionsMax)
      findings.omission(
        `further rows that changed before they were seen to be equal: ${this.#omitted - namedOmissionsMax}`,
      );
    if (this.#deleted > 0)
      findings.remark(`rows that were deleted meanwhile, and that neither table has: ${this.#deleted}`);
    return count;
  }

  async #scan(table: TableReader, other: TableReader, isKeyOnly: boolean): Promise<number> {
    let count = 0;
    for await (const rows of table.scan(isKeyOnly)) {
      const found = await other.lookUp(rows, isKeyOnly);
      const added: Suspect[] = [];
      for (const row of rows) {
        const others = found.get(row.id);
        if (others?.length === 1 && firstUnequal(row, others[0] as Row) < 0) continue;
        if (this.#reported.has(row.id) || this.#suspects.has(row.id)) continue;
        const cells = row.cells.slice(0, row.key.length);
        const suspect: Suspect = { row: { ...row, cells }, states: new Set(), copiedStates: new Set() };
        this.#suspects.set(row.id, suspect);
        added.push(suspect);
      }
      // A row may not last until the end of a long scan.
      if (this.#options.clock.monotonicMs() >= this.#recheckAtMs) await this.#recheckAll(false);
      else if (added.length > 0) await this.#recheck(added, false);
      count += rows.length;
      this.#options.findings.progress(rows.length);
      if (this.#suspects.size >= suspectsMax) await this.#settle();
    }
    return count;
  }

  /** Reads the suspects again until the copy reaches a state of the source, or the time for that has elapsed. */
  async #settle(): Promise<void> {
    for (const patience = new Patience(this.#options); this.#suspects.size > 0; ) {
      await this.#recheckAll(patience.isOver);
      if (this.#suspects.size > 0) await patience.pause();
    }
  }

  async #recheckAll(isLast: boolean): Promise<void> {
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    for (const waiting = [...this.#suspects.values()]; waiting.length > 0; ) {
      await this.#recheck(waiting.splice(0, batchRows), isLast);
    }
    const endMs = clock.monotonicMs();
    this.#recheckAtMs = endMs + Math.max(pauseMs, scanFactor * (endMs - startMs));
  }

  async #recheck(suspects: readonly Suspect[], isLast: boolean): Promise<void> {
    const keys = suspects.map(({ row }) => row);
    const [found, copied] = [await this.#source.lookUp(keys), await this.#target.lookUp(keys)];
    for (const { row, states, copiedStates } of suspects) {
      const [rows, copies] = [found.get(row.id) ?? [], copied.get(row.id) ?? []];
      const state = stateOf(copies);
      copiedStates.add(state);
      // If a later deletion counted, an empty or wrong copy of short-lived rows would pass.
      if (rows.length > 0 || states.size === 0) states.add(stateOf(rows));
      const isEqual = states.has(state);
      if (!isEqual && !isLast) continue;
      this.#suspects.delete(row.id);
      const isGone = rows.length + copies.length === 0;
      if (isEqual) this.#deleted += Number(isGone);
      else if (isGone) this.#omit(row, 'the row was deleted before the copy was seen to have its values');
      else if (states.size > 2 && copiedStates.size > 2)
        this.#omit(row, 'the row kept changing in both tables, and was never seen to be equal');
      else this.#report(row, rows, copies);
    }
  }

  #omit(key: Row, reason: string): void {
    if (++this.#omitted <= namedOmissionsMax) this.#options.findings.omission(`${this.#nameOf(key)}: ${reason}`);
  }

  #nameOf({ cells }: Row): string {
    return cells.map((cell, i) => `${this.#source.columns[i]?.name}=${excerpt(cell)}`).join(' ');
  }

  #report(key: Row, rows: readonly Row[], copies: readonly Row[]): void {
    const { columns } = this.#source;
    const [[row], [copy]] = [rows, copies];
    let text = `the rows with this key differ; the source has ${rows.length}, and the copy has ${copies.length}`;
    if (row === undefined) text = 'only the copy has the row';
    else if (copy === undefined) text = 'the copy lacks the row';
    else if (rows.length + copies.length === 2) {
      const i = firstUnequal(row, copy);
      text = `${columns[i]?.name} is ${excerpt(row.cells[i])}, and ${excerpt(copy.cells[i])} in the copy`;
    }
    this.#reported.add(key.id);
    this.#options.findings.difference(`${this.#nameOf(key)}: ${text}`);
  }
}

function firstUnequal(row: Row, other: Row): number {
  return row.cells.findIndex((cell, index) => cell !== other.cells[index]);
}

function stateOf(rows: readonly Row[]): string {
  const texts = rows.map(({ cells }) => JSON.stringify(cells)).sort();
  return createHash('sha256').update(texts.join()).digest('binary');
}

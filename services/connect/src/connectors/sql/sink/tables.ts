import type { ClientLogger } from '@naru/client';
import { DataError, RetriableError } from '../../../api/errors.ts';
import { CopyError } from '../../../api/keyed-sink.ts';
import type { LossHandler } from '../../../data/loss.ts';
import type { TimeZone } from '../../../data/time-zone.ts';
import type { ColumnFormats } from '../../../earlier/column-formats.ts';
import { inMicroseconds } from '../../../earlier/sql-formats.ts';
import { type Database, findColumn, primaryKeyOf, quoteTable, type TableColumn } from '../database.ts';
import type { Cell } from './cells.ts';
import { fit } from './fit.ts';
import { finerFraction, Misfit, type Scope } from './misfit.ts';
import { foldedTable, mismatchOf, type Row } from './rows.ts';
import type { Config } from './settings.ts';
import { receivesCount } from './type-changes.ts';

/** What the batches of a task share. */
export interface SinkScope {
  readonly config: Config;
  readonly log: ClientLogger;
  readonly zone: TimeZone;
  readonly onLoss: LossHandler;
  readonly formats: ColumnFormats;
  /** The optional statements that the database has refused. */
  readonly refusedChanges: Set<string>;
  /** The columns that have received times without a zone from change events. */
  readonly localColumns: Set<string>;
}

/** Takes part in the changes of tables. Each method may throw to end the batch. */
export interface TableGuard {
  /** Sees each row before it is placed in its table. */
  inspect?(row: Row, columns: readonly TableColumn[]): Promise<void> | undefined;
  beforeChange(row: Row, altersKey: boolean): Promise<void>;
  /** Sees a value that no wider column would hold. */
  onUnfit?(row: Row, cell: Cell, columns: readonly TableColumn[]): Promise<void>;
}

export class UnfitError extends DataError {
  readonly #cell: Cell;

  constructor(message: string, cell: Cell) {
    super(message);
    this.#cell = cell;
  }

  /** A property would bring the value into the log. */
  get cell(): Cell {
    return this.#cell;
  }
}

export const evolveStep = { kind: 'setting', text: 'auto.evolve=true' } as const;

/** In JSON without a schema, bytes are base64 text, and so can decimals be. Dates and times can be bare numbers. */
const lacksSchema = ({ isEvent, record }: Row): boolean => isEvent && record.valueSchema === undefined;
const noSchema = 'the change event has no schema';
/** In other records, text can also stand for its own bytes. Only the padding tells base64 from words and digits. */
const mayBeBase64 = (row: Row, text: string): boolean =>
  row.record.valueSchema === undefined && (row.isEvent || (text.length % 4 === 0 && /^[A-Za-z\d+/]+==?$/.test(text)));
const addSchemas = 'set value.converter.schemas.enable=true for the source and for this sink';

const utcNames = /^(?:(?:Etc\/)?(?:UTC|UCT|GMT|Zulu|Universal)|\+00:00)$/i;

/** Creates and widens tables. An instance serves one batch, so that it notices the changes that others make. */
export class Tables {
  /** The number of changes to existing tables. Each outdates the parameters of the rows before it. */
  changes = 0;
  readonly #database: Database;
  readonly #scope: SinkScope;
  readonly #guard: TableGuard | undefined;
  readonly #columns = new Map<string, readonly TableColumn[]>();
  /** The statements without which a time is stored in UTC, or rounded as the settings allow. */
  readonly #optionalChanges = new Set<string>();

  constructor(database: Database, scope: SinkScope, guard?: TableGuard) {
    this.#guard = guard;
    this.#database = database;
    this.#scope = scope;
  }

  /**
   * Changes the table until it can hold the row, and gives the cells their columns and parameters. Returns false for a
   * delete from a table that is yet to be created. It must run outside of a transaction, which MySQL would commit.
   * `pending` has the earlier rows of the batch.
   */
  async fit(row: Row, pending: readonly Row[]): Promise<boolean> {
    const { dialect } = this.#database;
    const { config, formats } = this.#scope;
    const all = [...row.keys, ...row.cells];
    if (config['quote.sql.identifiers'] === 'never') {
      row.table = foldedTable(row.table, config, dialect);
      for (const cell of all) cell.name = dialect.fold(cell.name);
    }
    const table = quoteTable(dialect, row.table);
    let columns = this.#columns.get(table) ?? (await this.#describe(table, row));
    if (columns.length === 0 && !config['auto.create']) {
      const message = `the table ${table} does not exist: create it, or set auto.create=true`;
      throw row.isKeyless
        ? new DataError(message)
        : new CopyError(message, [{ kind: 'setting', text: 'auto.create=true' }]);
    }
    if (columns.length === 0 && (row.action === 'delete' || row.action === 'truncate')) return false;
    const inspection = this.#guard?.inspect?.(row, columns);
    if (inspection) await inspection;
    if (row.isKeyless && primaryKeyOf(columns).some(({ name }) => findColumn(row.cells, name)))
      throw new DataError(`the record has no key, which pk.mode=record_key needs for the primary key of ${table}`);
    for (const cell of all) {
      const question = formats.questionOf(table, columns, cell, dialect);
      if (question) await formats.examine(this.#database, question, pending);
    }
    try {
      const sql = this.#place(table, columns, row, all);
      if (sql !== undefined && lacksSchema(row))
        this.#scope.onLoss(
          `${noSchema}, from which ${table} could take its types: ${addSchemas}, or prepare the table`,
        );
      if (sql !== undefined) columns = await this.#evolve(table, row, sql);
    } catch (error) {
      if (error instanceof UnfitError) await this.#guard?.onUnfit?.(row, error.cell, this.#columns.get(table)!);
      throw error;
    }
    const used = new Set<TableColumn>();
    const present = all.filter((cell) => {
      const { column } = cell;
      if (column === undefined) return false;
      if (used.has(column)) throw new DataError(`several fields belong to the column ${column.name} of ${table}`);
      used.add(column);
      cell.name = column.name;
      return column.generation !== 'expression' || row.keys.includes(cell);
    });
    if (present.length === 0 && row.action !== 'truncate') throw new DataError('the record has no field to write');
    row.cells = present.slice(row.keys.length);
    row.hasPartialKey =
      row.keys.every(({ column }) => column?.isKey) && columns.filter(({ isKey }) => isKey).length > row.keys.length;
    return true;
  }

  /** Runs the statement and those that must follow it, and returns the new columns. */
  async #evolve(table: string, row: Row, sql: string): Promise<readonly TableColumn[]> {
    const exists = this.#columns.get(table)!.length > 0;
    const altersKey = row.keys.some(({ value }) => value instanceof Misfit);
    await this.#guard?.beforeChange(row, altersKey);
    const failure = await this.#change(sql);
    if (exists && (failure === undefined || altersKey)) this.changes++;
    // The statement fails harmlessly if another task has just made the same change.
    const columns = await this.#describe(table, row);
    const next = this.#place(table, columns, row, [...row.keys, ...row.cells]);
    if (next !== sql) return next === undefined ? columns : this.#evolve(table, row, next);
    if (failure === undefined) throw new DataError(`the table does not fit the record after ${sql}`);
    if (failure instanceof DataError || failure instanceof RetriableError) throw failure;
    throw new CopyError(failure.message, [{ kind: 'sql', text: sql }]);
  }

  /** Runs a statement that changes a table, and returns its error. */
  async #change(sql: string): Promise<Error | undefined> {
    const { log, refusedChanges } = this.#scope;
    try {
      await this.#database.run(sql);
      return void log.info({ sql }, 'changed a table');
    } catch (cause) {
      const error = Object.assign(cause as Error, { message: `${(cause as Error).message}, in ${sql}` });
      if (this.#optionalChanges.has(sql) && !(error instanceof RetriableError)) {
        refusedChanges.add(sql);
        log.info({ err: error }, 'a column keeps its type');
      }
      return error;
    }
  }

  async #describe(table: string, row: Row): Promise<readonly TableColumn[]> {
    const columns = await this.#database.columns(row.table);
    this.#columns.set(table, columns);
    return columns;
  }

  /** Places each cell in its column, or returns the statement that must run first. */
  #place(table: string, columns: readonly TableColumn[], row: Row, all: readonly Cell[]): string | undefined {
    const { quote, typeName, keyTypeNames, rowId } = this.#database.dialect;
    const { keys } = row;
    const define = (cell: Cell): string => {
      const inKey = keyTypeNames?.(keys.map(({ encoding }) => encoding!.type))[keys.indexOf(cell)];
      return `${quote(cell.name)} ${inKey ?? typeName(cell.encoding!.type, keys.includes(cell))}`;
    };
    if (columns.length === 0) {
      // A null without a schema has no type, so its column is added with its first value.
      const typed = all.filter(({ encoding }) => encoding !== undefined);
      const key = keys.length === 0 ? rowId : `PRIMARY KEY (${keys.map(({ name }) => quote(name))})`;
      const parts = [...typed.map(define), ...(key ? [key] : [])];
      return typed.length === 0 ? undefined : `CREATE TABLE ${table} (${parts.join(', ')})`;
    }
    const scope = { zone: this.#scope.zone, isEvent: row.isEvent };
    // A record that is refused must not change the table, so all cells are checked.
    let change: string | undefined;
    for (const cell of all) {
      cell.column = findColumn(columns, cell.name);
      if (cell.encoding === undefined) continue;
      if (cell.column !== undefined) {
        try {
          const isText = typeof cell.given === 'string' && !cell.isUnchanged;
          if (isText && mayBeBase64(row, cell.given as string) && /blob|bytea|binary/i.test(cell.column.declared))
            this.#scope.onLoss(`without a schema, the column ${cell.name} of ${table} would get base64: ${addSchemas}`);
          const clause = this.#bind(table, cell, cell.column, scope);
          change ??= clause;
        } catch (error) {
          throw error instanceof DataError ? new UnfitError(error.message, cell) : error;
        }
      } else if (keys.includes(cell)) throw mismatchOf(row, `the table ${table} has no key column ${quote(cell.name)}`);
      else if (this.#scope.config['auto.evolve']) change ??= `ADD COLUMN ${define(cell)}`;
      else
        throw mismatchOf(row, `the table ${table} has no column ${quote(cell.name)}: add it, or set auto.evolve=true`, [
          evolveStep,
        ]);
    }
    return change && `ALTER TABLE ${table} ${change}`;
  }

  /** Returns the clause unless the database has refused it, in which case the sink continues without it. */
  #optional(table: string, clause: string | undefined): string | undefined {
    const sql = `ALTER TABLE ${table} ${clause}`;
    this.#optionalChanges.add(sql);
    return this.#scope.refusedChanges.has(sql) ? undefined : clause;
  }

  /**
   * A column without a zone holds zoned times in UTC without loss, unless its readers assume another zone. It keeps its
   * type, and only follows a source whose own column gains a zone. Returns the clause for that.
   */
  #checkZone(table: string, { encoding }: Cell, { name, declared, widen }: TableColumn): string | undefined {
    const { config, localColumns } = this.#scope;
    const kind = encoding?.type.items ?? encoding?.type.kind;
    if (kind === 'timestamp' && config['auto.evolve']) localColumns.add(table + name);
    if (kind !== 'instant' || config['db.timezone'] !== undefined) return undefined;
    const { typeName } = this.#database.dialect;
    if (typeName({ kind }, false) === typeName({ kind: 'timestamp' }, false)) return undefined;
    const follows = config['auto.evolve'] && (config['auto.evolve.time.zone'] || localColumns.has(table + name));
    const clause = follows ? this.#optional(table, widen?.({ kind })) : undefined;
    const { timeZone = 'UTC' } = this.#database;
    if (clause || utcNames.test(timeZone)) return clause;
    throw new CopyError(
      `the column ${name} (${declared}) of ${table} has no zone, and would receive UTC in a database with the zone ` +
        `${timeZone}: set db.timezone, or give the column a zone`,
      [],
    );
  }

  /** Sets the parameter of a cell, or returns the clause that widens its column. */
  #bind(table: string, cell: Cell, column: TableColumn, scope: Scope): string | undefined {
    if (cell.given === null || cell.isUnchanged) return undefined;
    const { config, onLoss, formats } = this.#scope;
    const place = (): string => `the column ${column.name} (${column.declared}) of ${table}`;
    if (receivesCount(column, cell.encoding!.type, config, this.#database.dialect))
      onLoss(`${place()} would receive a date or a time as a number without its unit: change the column`);
    const zoning = scope.isEvent && column.type.kind === 'timestamp' && this.#checkZone(table, cell, column);
    if (zoning) return zoning;
    const fitting = formats.fitOf(table, column, cell, this.#database.dialect) ?? fit;
    try {
      cell.value = fitting(cell.given, cell.encoding!, column.type, scope);
    } catch (error) {
      throw error instanceof DataError ? new DataError(`${place()} cannot be written: ${error.message}`) : error;
    }
    if (!(cell.value instanceof Misfit))
      return column.unpad && config['auto.evolve'] && String(cell.value).endsWith(' ') ? column.unpad : undefined;
    const { problem, value, wider } = cell.value;
    const clause = wider && column.widen?.(wider);
    const mayRound = problem === finerFraction && config['lossy.conversions'] === 'allow';
    if (clause && config['auto.evolve'] && (!mayRound || this.#optional(table, clause))) return clause;
    const fix = clause && !config['auto.evolve'] ? 'set auto.evolve=true' : 'change the column or the value';
    onLoss(`the value for ${place()} ${problem}: ${fix}`);
    cell.value = mayRound ? inMicroseconds(value, cell.encoding!) : value;
    cell.isRounded = mayRound;
    return undefined;
  }
}

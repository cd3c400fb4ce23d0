import { ConnectError, RetriableError } from '../api/errors.ts';
import { type Database, type Dialect, findColumn, quoteTable, type TableColumn } from '../connectors/sql/database.ts';
import type { Cell } from '../connectors/sql/sink/cells.ts';
import type { Fit } from '../connectors/sql/sink/misfit.ts';
import type { Row } from '../connectors/sql/sink/rows.ts';
import type { Config } from '../connectors/sql/sink/settings.ts';
import { type EarlierFormat, earlierFormat, storedBytes } from './sql-formats.ts';

/** The number of values that are read at each end of a table. */
const sampleSize = 500;
/** Only the start of a value is matched, which bounds the time of a pattern. */
const prefixLength = 200;
/** A value that has a single format in this type has one in every type, so its column need not be looked up. */
const anyText = { kind: 'string' } as const;

/** A column that could have either format. */
interface Question {
  readonly table: string;
  readonly column: TableColumn;
  readonly columns: readonly TableColumn[];
  readonly format: EarlierFormat;
}

/** Finds out from the stored values which columns have the format of 0.3.0. A task reads each column once. */
export class ColumnFormats {
  readonly #setting: Config['column.format'];
  readonly #answers = new Map<string, boolean>();
  readonly #interrupted = new Set<string>();

  constructor(config: Config) {
    this.#setting = config['column.format'];
  }

  /** Returns what `examine` must find out before the cell is written, if anything. */
  questionOf(table: string, columns: readonly TableColumn[], cell: Cell, dialect: Dialect): Question | undefined {
    const { name, encoding, given } = cell;
    if (this.#setting === '0.4.0' || given === null || !encoding || !earlierFormat(encoding, anyText, dialect))
      return undefined;
    const column = findColumn(columns, name);
    const format = column && earlierFormat(encoding, column.type, dialect);
    return format && !this.#answers.has(keyOf(table, column, format)) ? { table, column, columns, format } : undefined;
  }

  /** Returns undefined if the column has the current format. */
  fitOf(table: string, column: TableColumn, { encoding }: Cell, dialect: Dialect): Fit | undefined {
    const format = earlierFormat(encoding!, column.type, dialect);
    return format && this.#answers.get(keyOf(table, column, format)) ? format.fit : undefined;
  }

  /** `pending` has the preceding rows of the batch, which are not yet in their tables. */
  async examine(database: Database, question: Question, pending: readonly Row[]): Promise<void> {
    const { table, column, format } = question;
    const key = keyOf(table, column, format);
    const stored = await sample(database, question).catch((error: Error) => {
      // Neither a missing privilege nor a query that always times out may stop a sink that can write.
      if (error instanceof RetriableError && !this.#interrupted.has(key)) {
        this.#interrupted.add(key);
        throw error;
      }
      return [];
    });
    // A lost connection fails here, so that it decides nothing.
    await database.select('SELECT 1');
    const unwritten = pending
      .filter((row) => quoteTable(database.dialect, row.table) === table)
      .flatMap(({ keys, cells }) => [...keys, ...cells].find(({ name }) => name === column.name)?.value ?? []);
    const texts = [...stored, ...unwritten].map((value) =>
      value instanceof Uint8Array ? storedBytes : String(value).slice(0, prefixLength),
    );
    const hasCurrent = texts.some((text) => format.current.test(text));
    const hasEarlier = texts.some((text) => format.earlier.test(text) && !format.current.test(text));
    if (hasEarlier !== hasCurrent) return void this.#answers.set(key, hasEarlier);
    if (hasEarlier && this.#setting === undefined)
      throw new ConnectError(
        `the column ${column.name} (${column.declared}) of ${table} has values in the formats of both 0.3.0 and ` +
          '0.4.0: set column.format to the one that it is to receive',
      );
    this.#answers.set(key, this.#setting === '0.3.0' && (hasEarlier || !format.needsEvidence));
  }
}

function keyOf(table: string, { name, declared }: TableColumn, { earlier }: EarlierFormat): string {
  return `${table}\0${name}\0${declared}\0${earlier.source}`;
}

/** The oldest and the newest rows are usually at the two ends of the primary key, or else of the column itself. */
async function sample({ dialect, select }: Database, { table, column, columns }: Question): Promise<unknown[]> {
  const name = dialect.quote(column.name);
  const key = columns.find(({ isKey }) => isKey);
  // PostgreSQL cannot sort its type `json`.
  const order = key ? dialect.quote(key.name) : `CAST(${name} AS CHAR(40))`;
  const read = (direction: string): Promise<unknown[][]> =>
    select(`SELECT ${name} FROM ${table} WHERE ${name} IS NOT NULL ORDER BY ${order} ${direction} LIMIT ${sampleSize}`);
  const first = await read('ASC');
  return [...first, ...(first.length < sampleSize ? [] : await read('DESC'))].flat();
}

import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import type { SinkRecord } from '../../../api/record.ts';
import { jsonText } from '../../../data/json.ts';
import { type Database, UniqueError } from '../database.ts';
import type { Growth } from './copies.ts';
import type { Refusals } from './refusals.ts';
import type { Row } from './rows.ts';
import type { Config } from './settings.ts';
import { MissingRowError, writeRows } from './statements.ts';

/** A row that a repair has not written yet may be in the way of this one. */
export class StaleConflict extends ConnectError {
  readonly row: Row;

  constructor(row: Row) {
    super('a stale row has the same unique value');
    this.row = row;
  }
}

/**
 * Writes the rows of one transaction. Repeated records, and those of different partitions, can violate a unique index
 * that the source never violated. Such a row gives way to a later record of its key, or waits for the other row to
 * change. So does a repeated update that finds its row deleted.
 */
export class Batch {
  readonly growth: Growth[] = [];
  readonly #database: Database;
  readonly #config: Config;
  readonly #refusals: Refusals;
  readonly #mayPostpone: boolean;
  #rows: readonly Row[] = [];
  readonly #postponed = new Set<SinkRecord>();
  /** The earlier records from which a row has taken values. */
  readonly #merged = new Map<Row, readonly SinkRecord[]>();

  constructor(database: Database, config: Config, refusals: Refusals, mayPostpone: boolean) {
    this.#database = database;
    this.#config = config;
    this.#refusals = refusals;
    this.#mayPostpone = mayPostpone;
  }

  /** Returns the postponed records. */
  async write(rows: readonly Row[]): Promise<SinkRecord[]> {
    this.#rows = rows;
    await this.#write(rows);
    const seen = rows.flatMap((row): Row[] =>
      row.seenTable && row.action === 'upsert'
        ? [{ ...row, action: 'insert', table: row.seenTable, cells: [], copyId: undefined }]
        : [],
    );
    await writeRows(this.#database, seen, this.#config);
    return [...this.#postponed];
  }

  /** Halves refused rows until the single rows that cause it are found. */
  async #write(rows: readonly Row[]): Promise<void> {
    const { run } = this.#database;
    await run('SAVEPOINT part');
    const result = await writeRows(this.#database, rows, this.#config).catch(async (error) => {
      if (!(error instanceof ConnectError) || error instanceof RetriableError) throw error;
      await run('ROLLBACK TO SAVEPOINT part').catch((cause) =>
        Promise.reject(error instanceof DataError ? cause : error),
      );
      return error;
    });
    await run('RELEASE SAVEPOINT part');
    if (Array.isArray(result)) for (const one of result) this.growth.push(one);
    else if (rows.length === 1) {
      const row = rows[0]!;
      if (result instanceof UniqueError && row.seenTable) throw new StaleConflict(row);
      const mayYield = result instanceof UniqueError || result instanceof MissingRowError;
      if (!(mayYield && this.#yields(row))) await this.#refusals.ofRow(row, result, this.#database);
    } else {
      await this.#write(rows.slice(0, rows.length >> 1));
      await this.#write(rows.slice(rows.length >> 1));
    }
  }

  #yields(row: Row): boolean {
    if (row.action !== 'upsert' || (this.#refusals.skipsRecords && !row.isEvent)) return false;
    const records = [...(this.#merged.get(row) ?? []), row.record];
    const later = this.#successorOf(row);
    if (later === undefined) {
      if (!this.#mayPostpone || !row.isEvent) return false;
      for (const record of records) this.#postponed.add(record);
    } else if (later.action === 'upsert') {
      const kept = row.cells.filter(
        (cell) => !cell.isUnchanged && !later.cells.some((one) => one.name === cell.name && !one.isUnchanged),
      );
      later.cells = [...later.cells.filter((one) => !kept.some(({ name }) => name === one.name)), ...kept];
      if (kept.length > 0) this.#merged.set(later, records);
    }
    return true;
  }

  #successorOf(row: Row): Row | undefined {
    const keyOf = ({ keys }: Row): string => jsonText(keys.map(({ value }) => value));
    const key = keyOf(row);
    return this.#rows
      .slice(this.#rows.indexOf(row) + 1)
      .find(
        (one) =>
          one.table.name === row.table.name &&
          one.table.schema === row.table.schema &&
          (one.action === 'truncate' || keyOf(one) === key),
      );
  }
}

import { DataError } from '../../../api/errors.ts';
import { jsonText } from '../../../data/json.ts';
import { type Database, type Dialect, parameters, quoteTable, type TableColumn } from '../database.ts';
import type { Cell } from './cells.ts';
import { type Census, censusOf, censusSql, negated, plus, rowsOnly, takeCensus } from './census.ts';
import type { Growth } from './copies.ts';
import { isChangeEvent, type Row } from './rows.ts';
import type { Config } from './settings.ts';

/** SQLite has the lowest limits of parameters and of the depth of a condition, and MySQL that of bytes. */
const limits = { parameters: 32_766, deletes: 500, bytes: 1_000_000 };

/** A record changes a row that does not exist, and lacks the values to insert it. */
export class MissingRowError extends DataError {}

/**
 * Writes rows in their order. Consecutive rows of the same form share a statement. Returns how each statement has
 * changed the rows of its copy.
 */
export async function writeRows(database: Database, rows: readonly Row[], config: Config): Promise<Growth[]> {
  const batchSize = config['batch.size'];
  const growth: Growth[] = [];
  const write = async (some: Row[]): Promise<void> => {
    const added = await writeRun(database, some, config['lossy.conversions'] !== 'allow');
    const { copyId } = some[0]!;
    if (copyId !== undefined && added.rows !== 0) growth.push([copyId, added]);
  };
  const run: Row[] = [];
  const keys = new Set<string>();
  let bytes = 0;
  for (const row of rows) {
    const all = [...row.keys, ...row.cells];
    const size = all.reduce((sum, { value }) => sum + ((value as { length?: number } | null)?.length ?? 8), 0);
    const rowsMax = Math.min(
      batchSize,
      limits.parameters / all.length,
      row.action === 'delete' ? limits.deletes : batchSize,
    );
    // PostgreSQL refuses an upsert that changes a row twice.
    const key = row.action === 'upsert' ? jsonText(row.keys.map(({ value }) => value)) : undefined;
    const isFull = run.length + 1 > rowsMax || bytes + size > limits.bytes || (key !== undefined && keys.has(key));
    if (run[0] !== undefined && (isFull || !canShare(run[0], row))) {
      await write(run.splice(0));
      keys.clear();
      bytes = 0;
    }
    run.push(row);
    bytes += size;
    if (key !== undefined) keys.add(key);
  }
  if (run.length > 0) await write(run);
  return growth;
}

const isIdentity = ({ column }: Cell): boolean => column?.generation === 'identity';

/**
 * An upsert cannot leave out an unchanged column, because NOT NULL is checked before the conflict is found. Nor can it
 * assign to an identity.
 */
function needsUpdate({ action, cells }: Row): boolean {
  return action === 'update' || (action === 'upsert' && cells.some((cell) => cell.isUnchanged || isIdentity(cell)));
}

function isAlone(row: Row): boolean {
  return row.action === 'delete' ? row.hasPartialKey || row.isKeyless : needsUpdate(row);
}

function canShare(one: Row, other: Row): boolean {
  const same = (a: readonly Cell[], b: readonly Cell[]): boolean =>
    a.length === b.length &&
    a.every(({ name, isUnchanged }, i) => name === b[i]?.name && isUnchanged === b[i].isUnchanged);
  const isSameTable = one.table.name === other.table.name && one.table.schema === other.table.schema;
  const isSameForm = one.action === other.action && same(one.keys, other.keys) && same(one.cells, other.cells);
  return isSameTable && one.copyId === other.copyId && isSameForm && !isAlone(other);
}

/** Binds the cells of a statement, in the order of its text. */
function binder(dialect: Dialect, isExact: boolean) {
  const { values, bind } = parameters(dialect);
  const mark = ({ column, value }: Cell): string => (column?.cast ? column.cast(bind(value)) : bind(value));
  const equal = (cell: Cell): string => `${dialect.quote(cell.name)} = ${mark(cell)}`;
  const same = (cell: Cell): string => {
    const round = cell.isRounded && cell.column?.round;
    if (round) return `${dialect.quote(cell.name)} = ${round(mark(cell))}`;
    const exact = isExact && cell.column?.exact;
    return exact ? `${equal(cell)} AND ${exact(dialect.quote(cell.name))} = ${exact(mark(cell))}` : equal(cell);
  };
  return { values, mark, equal, same };
}

const keyOf = ({ keys }: Row): TableColumn[] => keys.map(({ column }) => column!);

/** Describes the stored rows that have the keys of these. A statement itself does not tell which are new. */
async function present(database: Database, rows: readonly Row[]): Promise<Census> {
  const { dialect } = database;
  const { table, keys } = rows[0]!;
  const isList = keys.length === 1 && !rows.some((row) => row.keys[0]!.isRounded);
  const size = isList ? rows.length : limits.deletes;
  let census = rowsOnly(0);
  for (let start = 0; start < rows.length; start += size) {
    const { values, mark, same } = binder(dialect, false);
    const some = rows.slice(start, start + size);
    const condition = isList
      ? `${dialect.quote(keys[0]!.name)} IN (${some.map((row) => mark(row.keys[0]!))})`
      : some.map((row) => row.keys.map(same).join(' AND ')).join(' OR ');
    const found = `${quoteTable(dialect, table)} WHERE ${condition}`;
    census = plus(census, await takeCensus(database, keyOf(rows[0]!), found, values));
  }
  return census;
}

function missingRow({ action, cells }: Row, table: string): MissingRowError {
  const absent = cells.flatMap(({ name, isUnchanged }) => (isUnchanged ? name : []));
  const [problem, fix] =
    action === 'update'
      ? ['insert.mode=update does not add it', 'set insert.mode=upsert']
      : action === 'delete'
        ? ['has no key', 'write the table again']
        : [`the record lacks the unchanged large value of ${absent}`, 'set REPLICA IDENTITY FULL on the source table'];
  return new MissingRowError(
    `the table ${table} lacks the row of the record, and ${problem}: ${fix}, or accept the loss with ` +
      'lossy.conversions=allow',
  );
}

/** Deletes one of the rows that have all these values. */
async function deleteKeyless({ dialect, run }: Database, row: Row, isExact: boolean): Promise<Census> {
  const table = quoteTable(dialect, row.table);
  const { values, mark, same } = binder(dialect, isExact);
  const identical = (cell: Cell): string => {
    if (cell.given === null) return `${dialect.quote(cell.name)} IS NULL`;
    return cell.isRounded ? same(cell) : dialect.identical(cell.column!, mark(cell));
  };
  const condition = dialect.whereFirst(table, row.cells.map(identical).join(' AND '));
  const deleted = await run(`DELETE FROM ${table} ${condition}`, values);
  if (deleted === 0 && isExact) throw missingRow(row, table);
  return rowsOnly(-deleted);
}

/** Returns the change of the table's rows, which is right only if they belong to a copy. */
async function writeRun(database: Database, rows: readonly Row[], isExact: boolean): Promise<Census> {
  const { dialect, run, select } = database;
  const first = rows[0] as Row;
  const { action, keys, cells, record } = first;
  const table = quoteTable(dialect, first.table);
  const { values, mark, equal, same } = binder(dialect, isExact);
  const where = (): string =>
    `WHERE ${rows.map((row) => [...row.keys, ...row.cells.filter(isIdentity)].map(same).join(' AND ')).join(' OR ')}`;
  const isCounted = first.copyId !== undefined && keys.length > 0;
  const keyNames = keys.map(({ name }) => dialect.quote(name));
  /** Runs a statement, and describes those of its rows that meet a condition. */
  const returning = async (sql: string, condition = ''): Promise<Census> => {
    const written = `WITH naru_connect_written AS (${sql} RETURNING ${keyNames})`;
    const census = `SELECT ${censusSql(dialect, keyOf(first))} FROM naru_connect_written w ${condition}`;
    return censusOf((await select(`${written} ${census}`, values))[0]!, keyOf(first));
  };
  const checked = (count: number): number => {
    if (count <= 1 || !first.hasPartialKey) return count;
    throw new DataError(
      `the key of the record is only a part of the primary key of ${table}, and matches ${count} rows`,
    );
  };
  if (action === 'delete' && first.isKeyless) return deleteKeyless(database, first, isExact);
  if (action === 'truncate') return rowsOnly(-(await run(`DELETE FROM ${table}`)));
  if (action === 'delete') {
    const doomed = `${table} ${where()}`;
    if (isCounted && dialect.hasWritingQueries) {
      const deleted = await returning(`DELETE FROM ${doomed}`);
      return negated({ ...deleted, rows: checked(deleted.rows) });
    }
    const { checksum } = isCounted ? await takeCensus(database, keyOf(first), doomed, values) : rowsOnly(0);
    return negated({ rows: checked(await run(`DELETE FROM ${doomed}`, values)), checksum });
  }
  if (needsUpdate(first)) {
    const changed = cells.filter((cell) => !cell.isUnchanged && !isIdentity(cell));
    const matched =
      changed.length > 0
        ? checked(await run(`UPDATE ${table} SET ${changed.map(equal)} ${where()}`, values.splice(0)))
        : (await select(`SELECT 1 FROM ${table} ${where()}`, values.splice(0))).length;
    if (matched > 0) return rowsOnly(0);
    const absent = cells.filter(({ isUnchanged }) => isUnchanged);
    // A running repair has yet to write the row, unless the record has just given it its key.
    if (absent.length > 0 && first.isInRepair && !(isChangeEvent(record.value) && record.value.op === 'c'))
      return rowsOnly(0);
    if (isExact && (action === 'update' || absent.length > 0)) throw missingRow(first, table);
    if (action === 'update' || absent.some(({ column }) => column?.isRequired)) return rowsOnly(0);
  }
  const tuples = rows.map((row) => `(${[...row.keys, ...row.cells].map(mark)})`);
  const [keyColumns, others] = [keys, cells].map((list) => list.map(({ column }) => column!));
  const mayReplace = action === 'upsert' && !needsUpdate(first);
  const conflict = mayReplace ? dialect.onConflict(keyColumns!, others!, isExact) : '';
  const names = [...keys, ...cells].map(({ name }) => dialect.quote(name));
  const insert = `INSERT INTO ${table} (${names}) ${dialect.values} ${tuples} ${conflict}`;
  if (isCounted && dialect.hasWritingQueries) {
    // The limit keeps the planner from reading the whole table for a join.
    const old = `SELECT 1 FROM ${table} o WHERE ${keyNames.map((name) => `o.${name} = w.${name}`).join(' AND ')} LIMIT 1`;
    return returning(insert, mayReplace ? `WHERE (${old}) IS NULL` : '');
  }
  const before = isCounted && mayReplace ? await present(database, rows) : rowsOnly(0);
  await run(insert, values);
  // Until the table has its source's new key, MySQL adds a row even if one with that key is present.
  return isCounted ? plus(negated(before), await present(database, rows)) : rowsOnly(rows.length);
}

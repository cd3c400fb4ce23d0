import { DataError } from '../../../api/errors.ts';
import { jsonText } from '../../../data/json.ts';
import { type Database, parameters, quoteTable } from '../database.ts';
import type { Cell } from './cells.ts';
import type { Row } from './rows.ts';
import type { Config } from './settings.ts';

/** SQLite has the lowest limits of parameters and of the depth of a condition, and MySQL that of bytes. */
const limits = { parameters: 32_766, deletes: 500, bytes: 1_000_000 };

/**
 * Writes rows in their order. Consecutive rows of the same form share a statement. Returns the rows that are
 * not complete: updates and deletes without a key that have found no row, and new rows that lack an unchanged value.
 */
export async function writeRows(database: Database, rows: readonly Row[], config: Config): Promise<Row[]> {
  const batchSize = config['batch.size'];
  const incomplete: Row[] = [];
  const write = async (some: Row[]): Promise<void> => {
    if (!(await writeRun(database, some, config['lossy.conversions'] !== 'allow'))) incomplete.push(...some);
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
  return incomplete;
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
  return isSameTable && isSameForm && !isAlone(other);
}

/** Returns whether the rows are complete. */
async function writeRun({ dialect, run, select }: Database, rows: readonly Row[], isExact: boolean): Promise<boolean> {
  const first = rows[0] as Row;
  const { action, keys, cells } = first;
  const table = quoteTable(dialect, first.table);
  const { values, bind } = parameters(dialect);
  const mark = ({ column, value }: Cell): string => (column?.cast ? column.cast(bind(value)) : bind(value));
  const equal = (cell: Cell): string => `${dialect.quote(cell.name)} = ${mark(cell)}`;
  const same = (cell: Cell): string => {
    const round = cell.isRounded && cell.column?.round;
    if (round) return `${dialect.quote(cell.name)} = ${round(mark(cell))}`;
    const exact = isExact && cell.column?.exact;
    return exact ? `${equal(cell)} AND ${exact(dialect.quote(cell.name))} = ${exact(mark(cell))}` : equal(cell);
  };
  const where = (): string =>
    `WHERE ${rows.map((row) => [...row.keys, ...row.cells.filter(isIdentity)].map(same).join(' AND ')).join(' OR ')}`;
  const change = async (sql: string): Promise<number> => {
    const count = await run(`${sql} ${where()}`, values.splice(0));
    if (count <= 1 || !first.hasPartialKey) return count;
    throw new DataError(
      `the key of the record is only a part of the primary key of ${table}, and matches ${count} rows`,
    );
  };
  if (action === 'delete' && first.isKeyless) {
    const identical = (cell: Cell): string => {
      if (cell.given === null) return `${dialect.quote(cell.name)} IS NULL`;
      return cell.isRounded ? same(cell) : dialect.identical(cell.column!, mark(cell));
    };
    return (
      (await run(`DELETE FROM ${table} ${dialect.whereFirst(table, cells.map(identical).join(' AND '))}`, values)) > 0
    );
  }
  if (action === 'delete' || action === 'truncate') {
    await (action === 'delete' ? change : run)(`DELETE FROM ${table}`);
    return true;
  }
  if (needsUpdate(first)) {
    const changed = cells.filter((cell) => !cell.isUnchanged && !isIdentity(cell));
    const matched =
      changed.length > 0
        ? await change(`UPDATE ${table} SET ${changed.map(equal)}`)
        : (await select(`SELECT 1 FROM ${table} ${where()}`, values.splice(0))).length;
    if (matched > 0 || action === 'update') return matched > 0;
    // This is no error, because an update that is repeated after a crash can find its row deleted.
    if (cells.some(({ isUnchanged, column }) => isUnchanged && column?.isRequired)) return false;
  }
  const tuples = rows.map((row) => `(${[...row.keys, ...row.cells].map(mark)})`);
  const [keyColumns, others] = [keys, cells].map((list) => list.map(({ column }) => column!));
  const conflict = action === 'upsert' && !needsUpdate(first) ? dialect.onConflict(keyColumns!, others!, isExact) : '';
  const names = [...keys, ...cells].map(({ name }) => dialect.quote(name));
  await run(`INSERT INTO ${table} (${names}) ${dialect.values} ${tuples} ${conflict}`, values);
  return !cells.some(({ isUnchanged }) => isUnchanged);
}

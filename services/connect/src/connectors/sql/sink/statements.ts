import { jsonText } from '../../../data/json.ts';
import { type Database, parameters, quoteTable } from '../database.ts';
import type { Cell } from './cells.ts';
import type { Row } from './rows.ts';

/** SQLite has the lowest limits of parameters and of the depth of a condition, and MySQL that of bytes. */
const limits = { parameters: 32_766, deletes: 500, bytes: 1_000_000 };

/**
 * Writes rows in their order. Consecutive rows of the same form share a statement. Returns the number of records for
 * which `insert.mode=update` has found no row.
 */
export async function writeRows(database: Database, rows: readonly Row[], batchSize: number): Promise<number> {
  const run: Row[] = [];
  const keys = new Set<string>();
  let bytes = 0;
  let unmatched = 0;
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
      unmatched += await writeRun(database, run.splice(0));
      keys.clear();
      bytes = 0;
    }
    run.push(row);
    bytes += size;
    if (key !== undefined) keys.add(key);
  }
  if (run.length > 0) unmatched += await writeRun(database, run);
  return unmatched;
}

/** An upsert cannot leave out an unchanged column, because NOT NULL is checked before the conflict is found. */
function needsUpdate({ action, cells }: Row): boolean {
  return action === 'update' || (action === 'upsert' && cells.some(({ isUnchanged }) => isUnchanged));
}

function canShare(one: Row, other: Row): boolean {
  const same = (a: readonly Cell[], b: readonly Cell[]): boolean =>
    a.length === b.length && a.every(({ name }, i) => name === b[i]?.name);
  const isSameTable = one.table.name === other.table.name && one.table.schema === other.table.schema;
  const isSameForm = one.action === other.action && same(one.keys, other.keys) && same(one.cells, other.cells);
  return isSameTable && isSameForm && !needsUpdate(one) && !needsUpdate(other);
}

async function writeRun({ dialect, run }: Database, rows: readonly Row[]): Promise<number> {
  const first = rows[0] as Row;
  const { action, keys, cells } = first;
  const table = quoteTable(dialect, first.table);
  const { values, bind } = parameters(dialect);
  const execute = (sql: string): Promise<number> => run(sql, values.splice(0));
  const names = (list: readonly Cell[]): string[] => list.map(({ name }) => dialect.quote(name));
  const equal = ({ name, value }: Cell): string => `${dialect.quote(name)} = ${bind(value)}`;
  const where = (): string => `WHERE ${rows.map((row) => row.keys.map(equal).join(' AND ')).join(' OR ')}`;
  if (action === 'delete' || action === 'truncate') {
    await execute(`DELETE FROM ${table} ${action === 'delete' ? where() : ''}`);
    return 0;
  }
  if (needsUpdate(first)) {
    const changed = cells.filter(({ isUnchanged }) => !isUnchanged);
    const matched = await execute(`UPDATE ${table} SET ${(changed.length > 0 ? changed : keys).map(equal)} ${where()}`);
    if (matched > 0) return 0;
    if (action === 'update') return 1;
  }
  const tuples = rows.map((row) => `(${[...row.keys, ...row.cells].map(({ value }) => bind(value))})`);
  const conflict = action === 'upsert' ? dialect.onConflict(names(keys), names(cells)) : '';
  await execute(`INSERT INTO ${table} (${names([...keys, ...cells])}) VALUES ${tuples} ${conflict}`);
  return 0;
}

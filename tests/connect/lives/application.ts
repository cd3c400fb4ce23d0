// Plays the migrations of an application, with generated rows in its tables.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type pg from 'pg';
import { Dice } from '../../schema-registry/oracle/dice.ts';
import { readTables, type Table } from './catalog.ts';
import { type Copy, pulse } from './copy.ts';
import { CopyFailure, settle } from './operator.ts';
import { deleteFrom, insertInto, isRefusal, updateOf } from './writes.ts';

export interface Migration {
  readonly name: string;
  readonly sql: string;
}

export interface MigrationResult {
  readonly name: string;
  readonly outcome: 'unattended' | 'repaired' | CopyFailure['kind'] | 'error';
  /** The reports that the operator has followed, or the failure. */
  readonly details: readonly string[];
  /** Whether the migration has refused the generated rows, so that tables were emptied for it. */
  readonly neededEmptyTables: boolean;
  /** The new or changed tables that have refused all generated rows. */
  readonly unfilled: readonly string[];
}

/** Reads the SQL files below a directory in the order of their numbers, except those that undo a migration. */
export function readMigrations(directory: string): Migration[] {
  const names = globSync('**/*.sql', { cwd: directory }).filter((name) => !/(^|[/._-])down\.sql$/.test(name));
  if (names.length === 0) throw new Error(`${directory} has no SQL files`);
  return names.sort(new Intl.Collator('en', { numeric: true }).compare).map((name) => ({
    name,
    sql: readFileSync(join(directory, name), 'utf8').replace(/^-- *(migrate:|\+goose |\+migrate )down.*/ims, ''),
  }));
}

/** Yields a result for each migration, up to the first after which the copy stays wrong. */
export async function* playMigrations(
  copy: Copy,
  migrations: readonly Migration[],
  seed: number,
): AsyncGenerator<MigrationResult> {
  const dice = new Dice(`rows ${seed}`);
  await copy.start();
  await settle(copy);
  for (const { name, sql } of migrations) {
    copy.journal.push(`-- ${new Date().toISOString()} ${name}`);
    try {
      const before = await tablesOf(copy);
      const emptied = await migrate(copy, sql, before);
      const tables = await tablesOf(copy);
      const changed = tables.filter(
        (table) => emptied.has(table.sql) || !before.some((old) => isDeepStrictEqual(old, table)),
      );
      const unfilled = await fill(copy, tables, changed, dice);
      const details = await settle(copy);
      const outcome = details.length > 0 ? 'repaired' : 'unattended';
      yield { name, outcome, details, neededEmptyTables: emptied.size > 0, unfilled };
    } catch (error) {
      const outcome = error instanceof CopyFailure ? error.kind : 'error';
      yield { name, outcome, details: [(error as Error).message], neededEmptyTables: false, unfilled: [] };
      return;
    }
  }
}

async function tablesOf(copy: Copy): Promise<Table[]> {
  return (await readTables(await copy.session())).filter(({ name, columns }) => name !== pulse && columns.length > 0);
}

/** A migration can rely on rules that only the application knows. Returns the tables that had to be emptied. */
async function migrate(copy: Copy, sql: string, tables: readonly Table[]): Promise<Set<string>> {
  for (const emptied = new Set<string>(); ; ) {
    try {
      // A file is one transaction, in which an index cannot be built concurrently.
      await copy.run(sql.replace(/(?<=INDEX)\s+CONCURRENTLY/gi, ''));
      return emptied;
    } catch (error) {
      if (!isRefusal(error) || emptied.size === tables.length) throw error;
      const named = tables.filter((one) => one.name === (error as pg.DatabaseError).table && !emptied.has(one.sql));
      for (const table of named.length > 0 ? named : tables) emptied.add(table.sql);
      for (const parent of emptied)
        for (const table of tables)
          if (table.columns.some(({ reference }) => reference?.table === parent)) emptied.add(table.sql);
      const deletes = [...emptied].map((table) => `DELETE FROM ${table}`);
      await copy.run(`ROLLBACK; SET LOCAL session_replication_role = replica; ${deletes.join('; ')}`);
    }
  }
}

/** Writes to the changed tables and to a few others. Most rows stay as the migration has left them. */
async function fill(copy: Copy, tables: readonly Table[], changed: readonly Table[], dice: Dice): Promise<string[]> {
  const session = await copy.session();
  const isEmpty = async ({ sql }: Table): Promise<boolean> =>
    (await session.query(`SELECT FROM ${sql} LIMIT 1`)).rowCount === 0;
  const unfilled = new Set(changed);
  await copy.transaction(async () => {
    for (const table of [...changed, ...dice.some(tables, 2)])
      for (const write of [deleteFrom, insertInto, insertInto, insertInto, updateOf])
        await copy.attempt(write(table, dice));
    // A deletion can cascade, and a table can refer to a later one.
    for (let pass = 0, empty = tables; pass < 4; pass++) {
      const remaining: Table[] = [];
      for (const table of empty) {
        if (await isEmpty(table)) remaining.push(table);
        else unfilled.delete(table);
      }
      for (const table of remaining) for (let i = 0; i < 4; i++) await copy.attempt(insertInto(table, dice));
      empty = remaining;
    }
  });
  return [...unfilled].map(({ name }) => name);
}

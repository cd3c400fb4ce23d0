import { randomUUID } from 'node:crypto';
import type { TopicPartition } from '@naru/client';
import { RetriableError } from '../../../api/errors.ts';
import { CopyError, FencedError } from '../../../api/keyed-sink.ts';
import type { Repair } from '../../../api/repairs.ts';
import {
  type Database,
  findColumn,
  PrivilegeError,
  quoteTable,
  type TableColumn,
  type TableName,
} from '../database.ts';
import { rowsOnly, takeCensus } from './census.ts';
import { type Copies, type Copy, type CopyScope, tableOf } from './copies.ts';
import { idOf } from './internal-table.ts';
import type { Row } from './rows.ts';

/**
 * Ends the name of a table of keys that is unlogged, so that no publication includes it. A crash or a failover of the
 * server empties such a table. It starts with a row of nulls, whose absence shows that.
 */
const unlogged = '_unlogged';

/**
 * Removes the rows that a repair does not write again. The written keys are collected in a table of the database, so
 * that the copy stays readable and the memory of the task does not grow. Removing the other rows before the end is
 * always right, because each row that should exist is still to come. Only an operator's repair deletes rows of a table
 * that another writer may have added rows to.
 */
export class StaleRows {
  readonly #scope: CopyScope;
  readonly #copies: Copies;

  constructor(scope: CopyScope, copies: Copies) {
    this.#scope = scope;
    this.#copies = copies;
  }

  /** Says where a row is counted and noted. It must run outside of a transaction. */
  async mark(row: Row): Promise<void> {
    const { topic } = row.record.origin;
    row.isInRepair = this.#scope.writers.topics.get(topic)?.isRepairing ?? false;
    if (row.isInRepair) row.seenTable = await this.#seenTableOf(row);
    row.copyId = (await this.#copies.note(row)).id;
  }

  /** Returns where the key of a row must be noted. */
  async #seenTableOf(row: Row): Promise<TableName | undefined> {
    const { origin } = row.record;
    const copy = this.#copies.cached(row) ?? (await this.#copies.load(origin.topic, row.table));
    if (copy.begun_repair >= this.#repairIdOf(copy)) return copy.seen_table ? this.#named(copy.seen_table) : undefined;
    await this.#begin(
      origin,
      copy,
      row.keys.map(({ column }) => column!),
    );
    return this.#seenTableOf(row);
  }

  /** Deletes the rows that the running repair has not written so far. */
  async sweep(own: TopicPartition, table: TableName): Promise<void> {
    const { session, writers, host } = this.#scope;
    const { dialect, select, columns } = session.database;
    const copy = await this.#copies.load(own.topic, table);
    if (copy.seen_table === '' || copy.begun_repair < this.#repairIdOf(copy)) return;
    const [target, seen] = [table, this.#named(copy.seen_table)].map((name) => quoteTable(dialect, name));
    // A primary key only numbers the rows of this table. The server may have added it to one that 0.5.0 has created.
    const names = (await columns(this.#named(copy.seen_table))).flatMap((one) => (one.isKey ? [] : one.name));
    const keys = names.map(dialect.quote);
    const same = keys.map((key) => `${seen}.${key} = ${target}.${key}`).join(' AND ');
    const isSeen = `EXISTS (SELECT 1 FROM ${seen} WHERE ${same})`;
    const stale = `FROM ${target} WHERE NOT ${isSeen}`;
    const hasLostKeys = async (): Promise<boolean> =>
      copy.seen_table.endsWith(unlogged) &&
      (await select(`SELECT 1 FROM ${seen} WHERE ${keys[0]} IS NULL`)).length === 0;
    if (keys.length === 0 || (await hasLostKeys())) {
      await this.restart(own, copy);
      throw new FencedError([own]);
    }
    const isFilled = await hasRows(session.database, table);
    const mayBeStale = isFilled && !(await host.lacksRecords?.(own.topic));
    const isStale = mayBeStale && (await select(`SELECT 1 ${stale} LIMIT 1`)).length > 0;
    const deletes = isStale && (await this.#mayDelete(copy));
    await writers.exclusively(own, async () => {
      // Behind a pooler, this session survives a crash of the server.
      if (await hasLostKeys()) throw new FencedError([own]);
      const rows = deletes ? await this.#delete(own, copy, `DELETE ${stale}`) : 0;
      const all = await columns(table);
      const key = names.flatMap((name) => findColumn(all, name) ?? []);
      const written = isFilled ? await takeCensus(session.database, key, `${target} WHERE ${isSeen}`) : rowsOnly(0);
      await this.#copies.reshape(copy.id, () => ({ ...written, ...(deletes && { sources: [] }) }));
      await this.#copies.update(copy, { seen_table: '' });
      this.#scope.log.info({ table: target, rows }, 'removing the rows that a repair has not written');
    });
    await this.#drop(copy.seen_table);
  }

  /** Starts the running repair again. The statements of `erasure` discard what the repair will write again. */
  async restart(own: TopicPartition, copy: Copy, erasure: readonly string[] = []): Promise<void> {
    const { session, writers } = this.#scope;
    if (erasure.length > 0 && !(await this.#mayDelete(copy)))
      throw new CopyError(`the rows of ${copy.table_name} do not fit its new key or types`, []);
    await writers.exclusively(own, async () => {
      await writers.rewind(own);
      await this.#copies.forgetRepair(own.topic);
      for (const sql of erasure)
        await (sql.startsWith('DELETE') ? this.#delete(own, copy, sql) : session.database.run(sql));
    });
  }

  async finish(own: TopicPartition, { id, start, end }: Repair): Promise<boolean> {
    const { writers, host } = this.#scope;
    const state = writers.topics.get(own.topic);
    if (!state?.isRepairing) return true;
    if (state.repairId !== id || end === undefined || !(await writers.hasReached(own, end))) return false;
    const copies = await this.#copies.of(own.topic);
    let isComplete = copies.length > 0 || start.every((offset) => offset === 0);
    for (const copy of copies) {
      if (copy.begun_repair >= id) await this.sweep(own, tableOf(copy));
      // The only table of a topic has received nothing if its source is empty. One of several may be an archive.
      else if (copies.length > 1) isComplete = false;
      else if (!(await host.lacksRecords?.(own.topic))) await this.#begin(own, copy, []);
    }
    if (!isComplete)
      await host.ask(own.topic, {
        id: 'rows',
        message: `stale rows of ${own.topic} remain in the tables to which the repair has written no row`,
        steps: [{ kind: 'manual', text: `Empty these tables, and write ${own.topic} to a single table.` }],
      });
    await writers.finishRepair(own);
    return true;
  }

  /** Without a key, or without the privilege to create a table, all rows are deleted at once. */
  async #begin(own: TopicPartition, copy: Copy, keys: readonly TableColumn[]): Promise<void> {
    const { session, writers } = this.#scope;
    const table = quoteTable(session.database.dialect, tableOf(copy));
    const mayBeStale = await hasRows(session.database, tableOf(copy));
    const seen = mayBeStale && keys.length > 0 ? await this.#createSeenTable(table, keys) : '';
    const empties = mayBeStale && seen === '' && (await this.#mayDelete(copy));
    await writers
      .exclusively(own, async () => {
        await this.#copies.update(copy, { begun_repair: BigInt(this.#repairIdOf(copy)), seen_table: seen });
        if (empties) await this.#delete(own, copy, `DELETE FROM ${table}`);
        if (empties || !mayBeStale) await this.#copies.reshape(copy.id, () => ({ rows: 0, sources: [] }));
      })
      .catch(async (error) => {
        // After a transient failure, the transaction may have been committed.
        if (!(error instanceof RetriableError)) await this.#drop(seen);
        throw error;
      });
    await this.#drop(copy.seen_table);
  }

  async #createSeenTable(table: string, keys: readonly TableColumn[]): Promise<string> {
    const { dialect, run, publicationOfNewTables } = this.#scope.session.database;
    const isUnlogged = (await publicationOfNewTables?.(this.#scope.schema)) !== undefined;
    const name = `naru_connect_seen_${idOf(randomUUID())}${isUnlogged ? unlogged : ''}`;
    const [seen, columns] = [quoteTable(dialect, this.#named(name)), keys.map((key) => dialect.quote(key.name))];
    try {
      if (dialect.tableOfKeys) await run(`CREATE TABLE ${seen} ${dialect.tableOfKeys(keys)}`);
      else {
        await run(
          isUnlogged
            ? `CREATE UNLOGGED TABLE ${seen} AS SELECT ${columns} FROM (SELECT) one LEFT JOIN ${table} copy ON false`
            : `CREATE TABLE ${seen} AS SELECT ${columns} FROM ${table} WHERE 1 = 0`,
        );
        await run(`CREATE INDEX ${name}_key ON ${seen} (${columns})`);
      }
      return name;
    } catch (err) {
      await this.#drop(name);
      if (err instanceof RetriableError) throw err;
      if (!(err instanceof PrivilegeError))
        throw new CopyError(`the repair cannot create a table for the keys of ${table}: ${(err as Error).message}`, [
          { kind: 'manual', text: 'Let the database accept new tables whose names begin with naru_connect_seen_.' },
        ]);
      this.#scope.log.warn(
        { err, table },
        'the role may not create tables, so the repair starts by emptying the table',
      );
      return '';
    }
  }

  async #drop(name: string): Promise<void> {
    const { dialect, run } = this.#scope.session.database;
    if (name === '') return;
    await run(`DROP TABLE IF EXISTS ${quoteTable(dialect, this.#named(name))}`).catch((err) =>
      this.#scope.log.warn({ err, table: name }, 'a table that a repair no longer needs could not be dropped'),
    );
  }

  /** Throws unless the rows may be deleted, or an operator has chosen to keep them. */
  async #mayDelete(copy: Copy): Promise<boolean> {
    const { host, config } = this.#scope;
    const other = await this.#copies.otherTopicIn(copy);
    let cause: string;
    if (other !== undefined) cause = `that table also has rows of ${other}`;
    else if (this.#isAutomatic(copy) && config['truncate.enabled'] === false) cause = 'truncate.enabled is false';
    else if (this.#isAutomatic(copy) && !(await this.#copies.hasOnlyOwnRows(copy)))
      cause = 'they may be those of another writer, which only a repair that you request deletes';
    else return this.#checkReferences(copy).then(() => true);
    const message = `${copy.table_name} keeps rows that the source of ${copy.topic} may not have, because ${cause}`;
    await host.ask(copy.topic, { id: 'rows', message, steps: other === undefined ? [] : [ownTable] });
    return false;
  }

  /** Rolls its transaction back if another writer has added a row since `#mayDelete`. */
  async #delete(own: TopicPartition, copy: Copy, sql: string): Promise<number> {
    const rows = await this.#scope.session.database.run(sql);
    await this.#copies.count([[copy.id, rowsOnly(-rows)]]);
    if (this.#isAutomatic(copy) && !(await this.#copies.hasOnlyOwnRows(copy))) throw new FencedError([own]);
    return rows;
  }

  #isAutomatic({ topic }: Copy): boolean {
    return this.#scope.writers.topics.get(topic)?.isAutomatic ?? true;
  }

  /** A delete could cascade to rows of other tables, which the repair would not restore. */
  async #checkReferences(copy: Copy): Promise<void> {
    const { constraints } = this.#scope.session.database;
    if (!this.#scope.config['foreign.key.checks'] || !(await constraints.isReferenced(tableOf(copy)))) return;
    throw new CopyError(`the repair must delete rows of ${copy.table_name}, to which a foreign key refers`, [
      { kind: 'setting', text: 'foreign.key.checks=false' },
    ]);
  }

  #repairIdOf({ topic }: Copy): number {
    return this.#scope.writers.topics.get(topic)?.repairId ?? 0;
  }

  #named(name: string): TableName {
    return { schema: this.#scope.schema, name };
  }
}

const ownTable = {
  kind: 'manual',
  text: 'Give each topic its own table, and delete the entries of naru_connect_tables that no longer apply.',
} as const;

export async function hasRows({ dialect, columns, select }: Database, table: TableName): Promise<boolean> {
  if ((await columns(table)).length === 0) return false;
  return (await select(`SELECT 1 FROM ${quoteTable(dialect, table)} LIMIT 1`)).length > 0;
}

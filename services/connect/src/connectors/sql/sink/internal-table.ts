import { createHash } from 'node:crypto';
import { RetriableError } from '../../../api/errors.ts';
import { parameters, quoteTable, type TableName, UniqueError } from '../database.ts';
import type { Session } from './session.ts';

type Types = Readonly<Record<string, 'string' | 'int64'>>;
export type Entry<T extends Types> = { id: string } & {
  -readonly [Name in keyof T]: T[Name] extends 'int64' ? bigint : string;
};

/** Returns a short id that needs no escaping in a statement. */
export function idOf(...parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 24);
}

/** A table in which the sink keeps its own state. The conditions that it takes contain only ids and numbers. */
export class InternalTable<const T extends Types> {
  readonly #session: Session;
  readonly #name: TableName;
  readonly #types: T;

  constructor(session: Session, name: TableName, types: T) {
    this.#session = session;
    this.#name = name;
    this.#types = types;
  }

  get quoted(): string {
    return quoteTable(this.#session.database.dialect, this.#name);
  }

  get definition(): string {
    const { typeName } = this.#session.database.dialect;
    const columns = Object.entries(this.#types).map(([name, kind]) => `${name} ${typeName({ kind }, false)} NOT NULL`);
    return `CREATE TABLE IF NOT EXISTS ${this.quoted} (id VARCHAR(64) PRIMARY KEY, ${columns.join(', ')})`;
  }

  async exists(): Promise<boolean> {
    return (await this.#session.database.columns(this.#name)).length > 0;
  }

  /** Creates the table unless it exists or another task creates it. Throws if a privilege is missing. */
  async ensure(): Promise<void> {
    const { run } = this.#session.database;
    if (!(await this.exists()))
      await run(this.definition).catch(async (error) => {
        if (error instanceof RetriableError || !(await this.exists())) throw error;
      });
    await run(`INSERT INTO ${this.quoted} SELECT * FROM ${this.quoted} WHERE 1 = 0`);
    await run(`UPDATE ${this.quoted} SET id = id WHERE 1 = 0`);
  }

  async select(condition: string, locks = false): Promise<Entry<T>[]> {
    const { select, dialect } = this.#session.database;
    const names = ['id', ...Object.keys(this.#types)];
    const rows = await select(
      `SELECT ${names} FROM ${this.quoted} WHERE ${condition} ORDER BY id ${locks ? dialect.forUpdate : ''}`,
    );
    const parse = (name: string, text: string): unknown => (this.#types[name] === 'int64' ? BigInt(text) : text);
    return rows.map(
      (row) => Object.fromEntries(names.map((name, i) => [name, parse(name, String(row[i]))])) as Entry<T>,
    );
  }

  /** Does nothing if another task has added the entry. It must run outside of a transaction. */
  async insert(entry: Entry<T>): Promise<void> {
    const { run, dialect } = this.#session.database;
    const { values, bind } = parameters(dialect);
    const sql = `INSERT INTO ${this.quoted} (${Object.keys(entry)}) VALUES (${Object.values(entry).map(bind)})`;
    await run(sql, values).catch((error) => {
      if (!(error instanceof UniqueError)) throw error;
    });
  }

  /** Returns the number of entries that meet the condition. */
  update(condition: string, changes: Partial<Entry<T>>): Promise<number> {
    const { run, dialect } = this.#session.database;
    const { values, bind } = parameters(dialect);
    const assignments = Object.entries(changes).map(([name, value]) => `${name} = ${bind(value)}`);
    return run(`UPDATE ${this.quoted} SET ${assignments} WHERE ${condition}`, values);
  }
}

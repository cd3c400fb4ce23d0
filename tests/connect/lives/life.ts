// The tables and the transactions of one application, which has a schema of its own.
import { Dice } from '../../schema-registry/oracle/dice.ts';
import { readTables, type Table } from './catalog.ts';
import type { Copy } from './copy.ts';
import { columnMigrations, createTable, createTypes, keyMigrations, tableMigrations } from './schema-changes.ts';
import { anyWrite, insertInto } from './writes.ts';

export interface LifeOptions {
  /** The names of migrations that are left out. */
  readonly without: readonly string[];
  readonly publishesAll: boolean;
}

export class Life {
  /** The names of the migrations so far. */
  readonly migrations: string[] = [];
  /** It also begins the name of each table, because the copies of neighbouring lives share a schema. */
  readonly #schema: string;
  readonly #copy: Copy;
  readonly #dice: Dice;
  readonly #options: LifeOptions;
  #tables: Table[] = [];
  #names = 0;

  constructor(seed: number, copy: Copy, options: LifeOptions) {
    this.#schema = `s${seed}`;
    this.#copy = copy;
    this.#dice = new Dice(`life ${seed}`);
    this.#options = options;
  }

  async create(): Promise<void> {
    // The user creates the copy of this table, with its unique index. It has no migrations.
    const accounts = `CREATE TABLE ${this.#schema}_accounts (id int PRIMARY KEY, seat int UNIQUE, balance int)`;
    const tables = ['orders', 'items'].map((name) => createTable(`${this.#schema}_${name}`, this.#dice));
    await this.#copy.target.query(accounts);
    await this.#copy.transaction(async () => {
      await this.#copy.run([`CREATE SCHEMA ${this.#schema}`, createTypes, accounts, ...tables].join('; '));
      await this.#readTables();
      for (const table of this.#tables) await this.#copy.attempt(insertInto(table, this.#dice, 15));
    }, this.#schema);
  }

  /** Runs a transaction in which each statement is a migration with the given probability. */
  play(migrationShare: number): Promise<void> {
    const dice = this.#dice;
    return this.#copy.transaction(async () => {
      for (let statements = 1 + dice.nextInt(4); statements > 0; statements--) {
        if (!dice.chance(migrationShare)) await this.#copy.attempt(anyWrite(dice.pick(this.#tables), dice));
        // A new label cannot be used before its commit.
        else if ((await this.#migrate()) === 'add-label') break;
      }
    }, this.#schema);
  }

  async #migrate(): Promise<string | undefined> {
    const dice = this.#dice;
    const table = dice.pick(this.#tables.filter(({ name }) => !name.endsWith('_accounts')));
    const generate = dice.pick([columnMigrations, columnMigrations, keyMigrations, tableMigrations]);
    const migrations = generate(table, dice, `${this.#schema}_n${++this.#names}`, this.#options.publishesAll);
    const [name, sql] = dice.pick(Object.entries(migrations).filter(([, one]) => one));
    if (this.#options.without.includes(name) || !(await this.#copy.attempt(String(sql)))) return undefined;
    this.migrations.push(name);
    await this.#readTables();
    return name;
  }

  async #readTables(): Promise<void> {
    this.#tables = await readTables(await this.#copy.session(), this.#schema);
  }
}

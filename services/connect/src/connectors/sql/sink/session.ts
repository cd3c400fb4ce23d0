import { CopyError, FencedError } from '../../../api/keyed-sink.ts';
import { openDatabase } from '../connection.ts';
import type { Database } from '../database.ts';
import type { Config } from './settings.ts';

/** The connection of a task, which is opened on demand and replaced after a failure. */
export class Session {
  readonly #config: Config;
  readonly #signal: AbortSignal;
  #database: Database | undefined;

  constructor(config: Config, signal: AbortSignal) {
    this.#config = config;
    this.#signal = signal;
  }

  /** Only valid within `connected`. */
  get database(): Database {
    return this.#database as Database;
  }

  async connected<T>(work: () => Promise<T>): Promise<T> {
    const isNew = this.#database === undefined;
    this.#database ??= await openDatabase(this.#config, 'write', this.#signal);
    const { run, dialect } = this.#database;
    try {
      if (isNew && !this.#config['foreign.key.checks']) await run(dialect.ignoreForeignKeys);
      return await work();
    } catch (error) {
      if (!(error instanceof FencedError || error instanceof CopyError)) await this.close();
      throw error;
    }
  }

  /** The server ends the transaction of a suspended worker, whose locks would otherwise block its successor. */
  async transaction<T>(work: () => Promise<T>): Promise<T> {
    const { run, dialect } = this.database;
    const { begin, after } = dialect.transaction(this.#config['transaction.idle.timeout.ms']);
    for (const sql of begin) await run(sql);
    try {
      const result = await work();
      await run('COMMIT');
      return result;
    } catch (error) {
      // If these statements fail, the connection is lost, which its next use reports.
      await run('ROLLBACK').catch(() => {});
      throw error;
    } finally {
      if (after) await run(after).catch(() => {});
    }
  }

  async close(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    await database?.close();
  }
}

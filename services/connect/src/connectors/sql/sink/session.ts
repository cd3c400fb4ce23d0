import { RetriableError } from '../../../api/errors.ts';
import { CopyError, FencedError } from '../../../api/keyed-sink.ts';
import { openDatabase, parseUrl } from '../connection.ts';
import type { Database } from '../database.ts';
import type { Config } from './settings.ts';

/** The latest work on each SQLite file. A wait for its lock would block the thread, and so the task that holds it. */
const queues = new Map<string, Promise<unknown>>();

/** The connection of a task, which is opened on demand and replaced after a failure. */
export class Session {
  readonly #config: Config;
  readonly #signal: AbortSignal;
  readonly #file: string | undefined;
  #database: Database | undefined;

  constructor(config: Config, signal: AbortSignal) {
    this.#config = config;
    this.#signal = signal;
    const address = parseUrl(config['connection.url']);
    this.#file = address.product === 'sqlite' ? address.path : undefined;
  }

  /** Only valid within `connected`. */
  get database(): Database {
    return this.#database as Database;
  }

  connected<T>(work: () => Promise<T>): Promise<T> {
    const file = this.#file;
    if (file === undefined) return this.#connected(work);
    const result = Promise.resolve(queues.get(file)).then(() => this.#connected(work));
    queues.set(
      file,
      result.then(
        () => {},
        () => {},
      ),
    );
    return result;
  }

  async #connected<T>(work: () => Promise<T>): Promise<T> {
    const isNew = this.#database === undefined;
    this.#database ??= await openDatabase(this.#config, 'write', this.#signal);
    const { set, dialect } = this.#database;
    try {
      if (isNew && !this.#config['foreign.key.checks']) await set(dialect.ignoreForeignKeys);
      return await work();
    } catch (error) {
      if (!(error instanceof FencedError || error instanceof CopyError)) await this.close();
      throw error;
    }
  }

  /** The server ends the transaction of a suspended worker, whose locks would otherwise block its successor. */
  async transaction<T>(work: () => Promise<T>, lockIds: readonly string[] = []): Promise<T> {
    const { run, select, close, dialect } = this.database;
    const locks = lockIds.length > 0 ? dialect.locks?.(lockIds) : undefined;
    const { begin, after } = dialect.transaction(this.#config['transaction.idle.timeout.ms']);
    try {
      for (const sql of begin) await run(sql);
      if (locks && String(await select(locks.take)) !== '1')
        throw new RetriableError('the previous task of a partition has not ended its transaction');
      const result = await work();
      await run('COMMIT');
      return result;
    } catch (error) {
      // If these statements fail, the connection is lost, which its next use reports.
      await run('ROLLBACK').catch(() => {});
      throw error;
    } finally {
      // The end of the session releases the locks too.
      if (locks?.release)
        await run(locks.release).catch((error) => (error instanceof RetriableError ? close() : undefined));
      if (after) await run(after).catch(() => {});
    }
  }

  async close(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    await database?.close();
  }
}

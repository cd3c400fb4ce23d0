import type { Level } from 'level';
import { BatchQueue } from '../batch-queue.ts';
import { type Store, StoreError, type StoreFactory, type StoreOperation } from '../store.ts';
import { nodeDisk } from './disk.ts';
import { findDamage } from './level-log.ts';
import { isSyncOfLevelShallow, syncNewestLog } from './level-sync.ts';
import { OriginalFiles } from './original-files.ts';
import { toStoreError } from './store-error.ts';

/** Entries fetched from LevelDB with one call to the thread pool. */
const iterationEntriesMax = 256;

type Database = Level<string, Uint8Array>;

/**
 * Stores in LevelDB. It silently skips some damaged records whatever its options (row 63), so users of a store must
 * check that their entries are contiguous.
 */
export const nodeStores: StoreFactory = {
  open: async (path) => {
    await nodeDisk.makeDirectory(path);
    // Native code that only coordinators need. A client must run without it.
    const { Level } = await import('level');
    const damage = await findDamage(path);
    if (damage !== undefined) throw new StoreError('corrupt', `the store ${path} is damaged: ${damage}`);
    const original = await OriginalFiles.keep(path);
    // The constructor already starts to open the store.
    const database: Database = new Level<string, Uint8Array>(path, { keyEncoding: 'utf8', valueEncoding: 'view' });
    try {
      await database.open();
    } catch (error) {
      const failure = toStoreError((error as Error).cause ?? error, 'open', path);
      // The files belong to the process that has the store open.
      if (failure.code === 'locked') await original?.drop();
      else await original?.restore();
      throw failure;
    }
    // LevelDB renames CURRENT and deletes the previous manifest without syncing the directory: after a power loss
    // CURRENT may name a manifest that is missing or empty (row 61). This sync makes the names durable before anything
    // is written.
    await nodeDisk.syncDirectory(path);
    return new LevelStore(path, database, original);
  },
};

/** LevelDB's calls run on a thread pool, where one batch could overtake another. The queue preserves their order. */
class LevelStore implements Store {
  readonly #path: string;
  readonly #database: Database;
  readonly #queue: BatchQueue;
  /** Set until the first write: a store that is only read leaves the directory unchanged. */
  #original: OriginalFiles | undefined;
  #closed = false;

  constructor(path: string, database: Database, original: OriginalFiles | undefined) {
    this.#path = path;
    this.#database = database;
    this.#original = original;
    this.#queue = new BatchQueue((operations, sync) => this.#write(operations, sync));
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    try {
      return await this.#database.get(key);
    } catch (error) {
      throw toStoreError(error, 'read', this.#path);
    }
  }

  async batch(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void> {
    this.#checkOpen();
    await this.#queue.add(operations, options.sync);
  }

  async *entries(range: {
    readonly from: string;
    readonly to: string;
    readonly limit?: number;
  }): AsyncIterable<readonly [key: string, value: Uint8Array]> {
    this.#checkOpen();
    const iterator = this.#database.iterator({ gte: range.from, lt: range.to, limit: range.limit ?? -1 });
    try {
      for (;;) {
        const entries = await iterator.nextv(iterationEntriesMax);
        if (entries.length === 0) return;
        yield* entries;
      }
    } catch (error) {
      throw toStoreError(error, 'read', this.#path);
    } finally {
      await iterator.close();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#queue.drained();
    await this.#database.close();
    await this.#original?.restore();
    this.#original = undefined;
  }

  async #write(operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    const original = this.#original;
    this.#original = undefined;
    try {
      await original?.drop();
      await this.#database.batch(operations.map(toLevelOperation), { sync });
      if (sync && isSyncOfLevelShallow) await syncNewestLog(this.#path);
    } catch (error) {
      throw toStoreError(error, 'write', this.#path);
    }
  }

  #checkOpen(): void {
    if (this.#closed) throw new StoreError('closed', `the store ${this.#path} is closed`);
  }
}

type LevelOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

function toLevelOperation(operation: StoreOperation): LevelOperation {
  return operation.kind === 'put'
    ? { type: 'put', key: operation.key, value: operation.value }
    : { type: 'del', key: operation.key };
}

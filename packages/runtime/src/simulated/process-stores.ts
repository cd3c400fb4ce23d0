import { BatchQueue } from '../batch-queue.ts';
import { bytesOfOperations, type Store, StoreError, type StoreFactory, type StoreOperation } from '../store.ts';
import type { SimulatedDisk } from './disk.ts';
import type { SimulatedProcess } from './process.ts';
import { hungPollMs } from './process-disk.ts';
import { StoreContent } from './store-content.ts';

/** The stores of a process on the disk of its machine. Their locks are released when the process exits. */
export class ProcessStores implements StoreFactory {
  readonly #disk: SimulatedDisk;
  readonly #process: SimulatedProcess;
  readonly #open = new Set<StoreContent>();

  constructor(disk: SimulatedDisk, process: SimulatedProcess) {
    this.#disk = disk;
    this.#process = process;
  }

  async open(path: string): Promise<Store> {
    if (!this.#process.alive) return new Promise(() => {});
    const directory = this.#disk.tree.makeDirectory(path);
    directory.store ??= new StoreContent();
    const content = directory.store;
    if (this.#open.has(content))
      throw new StoreError('locked', `cannot open the store ${path}: another process uses it`);
    if (this.#disk.tree.space !== undefined) {
      // LevelDB copies its log into a table before it deletes the log.
      const bytes = content.entries().reduce((sum, [key, value]) => sum + key.length + value.length, 0);
      allocate(this.#disk, path, bytes);
      this.#disk.tree.allocations.set(path, bytes);
    }
    this.#open.add(content);
    await this.#process.wait(this.#disk.syncMs());
    this.#disk.tree.syncNamesTo(path);
    return new SimulatedStore(path, content, this.#disk, this.#process, () => this.#open.delete(content));
  }
}

function allocate({ tree }: SimulatedDisk, path: string, bytes: number): void {
  if (bytes > tree.freeBytes)
    throw new StoreError('full', `cannot write the store ${path}: no space left on the device`);
  tree.allocations.set(path, (tree.allocations.get(path) ?? 0) + bytes);
}

class SimulatedStore implements Store {
  readonly #path: string;
  readonly #content: StoreContent;
  readonly #disk: SimulatedDisk;
  readonly #process: SimulatedProcess;
  readonly #onClose: () => void;
  readonly #queue = new BatchQueue((operations, sync) => this.#write(operations, sync));
  #closed = false;

  constructor(
    path: string,
    content: StoreContent,
    disk: SimulatedDisk,
    process: SimulatedProcess,
    onClose: () => void,
  ) {
    this.#path = path;
    this.#content = content;
    this.#disk = disk;
    this.#process = process;
    this.#onClose = onClose;
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    await this.#process.wait(this.#disk.operationMs());
    const value = this.#content.get(key);
    return value && new Uint8Array(value);
  }

  batch(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void> {
    if (this.#closed) return Promise.reject(this.#closedError());
    const copies = operations.map((operation) =>
      operation.kind === 'put' ? { ...operation, value: new Uint8Array(operation.value) } : operation,
    );
    return this.#queue.add(copies, options.sync);
  }

  async *entries(range: {
    readonly from: string;
    readonly to: string;
    readonly limit?: number;
  }): AsyncIterable<readonly [key: string, value: Uint8Array]> {
    this.#checkOpen();
    const entries = this.#content.range(range.from, range.to, range.limit ?? Number.POSITIVE_INFINITY);
    await this.#process.wait(this.#disk.operationMs());
    for (const [key, value] of entries) yield [key, new Uint8Array(value)];
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#queue.drained();
    await this.#process.wait(this.#disk.operationMs());
    this.#onClose();
  }

  /**
   * Applies the batch immediately and acknowledges it later. A crash in between leaves a batch that was never
   * acknowledged.
   */
  async #write(operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    if (this.#process.alive) {
      if (this.#disk.tree.space !== undefined) allocate(this.#disk, this.#path, bytesOfOperations(operations));
      this.#content.apply(operations);
    }
    await this.#process.wait(sync ? this.#disk.syncMs() : this.#disk.operationMs());
    if (!sync) return;
    while (this.#disk.hasFault(this.#path, 'hung')) await this.#process.wait(hungPollMs);
    if (this.#disk.takeSyncFault(this.#path)) {
      this.#content.forget();
      throw new StoreError('io', `cannot write the store ${this.#path}: the device reports an input/output error`);
    }
    this.#content.sync();
  }

  #checkOpen(): void {
    if (this.#closed) throw this.#closedError();
  }

  #closedError(): StoreError {
    return new StoreError('closed', `the store ${this.#path} is closed`);
  }
}

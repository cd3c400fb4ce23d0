/** An ordered key-value store (LevelDB in production) for state that needs atomic batches: the Raft log and vote. */
export interface StoreFactory {
  /**
   * Opens or creates the store in a directory. Only one process can open it; for others the call fails with
   * `StoreError` `locked`.
   */
  open(path: string): Promise<Store>;
}

export interface Store {
  get(key: string): Promise<Uint8Array | undefined>;
  /**
   * Applies all operations or none; batches are applied in the order of the calls. With `sync` the batch is durable
   * when the promise resolves, but an earlier batch without `sync` may still be lost in a power loss. After a failure
   * all later batches fail, too, because the state on the disk is unknown.
   */
  batch(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void>;
  /**
   * Entries with `from` <= key < `to`, in key order (keys compare as UTF-8 bytes). The iteration sees the state at its
   * start.
   */
  entries(range: {
    readonly from: string;
    readonly to: string;
    readonly limit?: number;
  }): AsyncIterable<readonly [key: string, value: Uint8Array]>;
  close(): Promise<void>;
}

export type StoreOperation =
  | { readonly kind: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: 'delete'; readonly key: string };

/** The size of the keys and values. */
export function bytesOfOperations(operations: readonly StoreOperation[]): number {
  return operations.reduce((sum, each) => sum + each.key.length + (each.kind === 'put' ? each.value.length : 0), 0);
}

export type StoreErrorCode = 'locked' | 'corrupt' | 'full' | 'io' | 'closed';

/** An operational error of a store. The message is one line and names the path. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

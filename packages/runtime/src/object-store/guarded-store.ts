import type { Timers } from '../clock.ts';
import type { StoreLocation } from './location.ts';
import {
  type ByteRange,
  type ListedObject,
  type ObjectBody,
  type ObjectStore,
  ObjectStoreError,
} from './object-store.ts';

/** One kind of store. The signal aborts when nobody waits for the result any more. */
export interface StoreBackend {
  prepare?(signal: AbortSignal): Promise<void>;
  put(key: string, body: Uint8Array | ObjectBody, signal: AbortSignal): Promise<void>;
  get(key: string, range: ByteRange | undefined, signal: AbortSignal): Promise<Buffer>;
  /** `token` is the `next` of the previous page. */
  list(prefix: string, token: string | undefined, signal: AbortSignal, afterKey?: string): Promise<ListingPage>;
  delete(key: string, signal: AbortSignal): Promise<void>;
  close?(): void;
}

export interface ListingPage {
  readonly objects: readonly ListedObject[];
  /** Undefined on the last page. */
  readonly next: string | undefined;
}

/** Keys are also read from stored objects, and must never lead out of the store. */
const keyPattern = /^[\w-][\w.-]*(\/[\w-][\w.-]*)*$/;

/** Adds what all stores have in common: valid keys, deadlines, and errors that name the request. */
export class GuardedStore implements ObjectStore {
  readonly url: string;
  readonly #backend: StoreBackend;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  readonly #pending = new Set<AbortController>();
  #isClosed = false;

  constructor(location: StoreLocation, backend: StoreBackend, timers: Timers) {
    this.url = location.url;
    this.#timeoutMs = location.timeoutMs;
    this.#backend = backend;
    this.#timers = timers;
  }

  prepare(): Promise<void> {
    return this.#request('create a store', async (signal) => this.#backend.prepare?.(signal));
  }

  put(key: string, body: Uint8Array | ObjectBody): Promise<void> {
    return this.#request(`write ${key}`, (signal) => this.#backend.put(validKey(key), body, signal));
  }

  get(key: string, range?: ByteRange): Promise<Buffer> {
    return this.#request(`read ${key}`, (signal) => this.#backend.get(validKey(key), range, signal));
  }

  async *list(prefix: string, afterKey = ''): AsyncIterable<ListedObject> {
    // A prefix is valid if a key can start with it.
    validKey(`${prefix}_`);
    // With any other start, SeaweedFS omits keys that have the prefix, and returns keys that lack it.
    const startsInFolder = (prefix === '' || prefix.endsWith('/')) && afterKey.startsWith(prefix);
    let token: string | undefined;
    do {
      const page = await this.#request('list the objects', (signal) =>
        this.#backend.list(prefix, token, signal, startsInFolder ? afterKey : undefined),
      );
      // Other programs add entries such as the markers of folders, which no request could address.
      yield* page.objects.filter(({ key }) => keyPattern.test(key) && key.startsWith(prefix) && key > afterKey);
      token = page.next;
    } while (token !== undefined);
  }

  delete(key: string): Promise<void> {
    return this.#request(`delete ${key}`, (signal) => this.#backend.delete(validKey(key), signal)).catch((error) => {
      // Google's store responds to a repeated deletion in this way.
      if (error.code !== 'not-found') throw error;
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const request of this.#pending) request.abort(new Error('the store is closed'));
    this.#backend.close?.();
  }

  async #request<Result>(action: string, call: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const request = new AbortController();
    const { signal } = request;
    const deadline = this.#timers.after(this.#timeoutMs, () =>
      request.abort(new Error(`no complete response within ${this.#timeoutMs} ms`)),
    );
    this.#pending.add(request);
    try {
      if (this.#isClosed) throw new Error('the store is closed');
      return await new Promise<Result>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason));
        call(signal).then(resolve, reject);
      });
    } catch (error) {
      const code = error instanceof ObjectStoreError ? error.code : 'unavailable';
      // The original error is not the cause, because it can contain a signed request with its session token.
      throw new ObjectStoreError(code, `cannot ${action} in ${this.url}: ${(error as Error).message}`);
    } finally {
      deadline.cancel();
      this.#pending.delete(request);
    }
  }
}

function validKey(key: string): string {
  if (!keyPattern.test(key)) throw new ObjectStoreError('misconfigured', `${JSON.stringify(key)} is not a valid key`);
  return key;
}

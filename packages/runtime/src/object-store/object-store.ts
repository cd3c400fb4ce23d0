/**
 * Immutable objects outside the cluster, in a bucket or a shared directory. The store may be unreachable or apply a
 * request late, but it keeps and lists what it has confirmed. Every request has a deadline that includes its body, and
 * fails with `ObjectStoreError`.
 *
 * A key consists of names of `[A-Za-z0-9_.-]` that are separated by slashes. No name starts with a dot, and no key is a
 * directory of another key.
 */
export interface ObjectStore {
  readonly url: string;
  /**
   * Turns a directory into a store. No other call does so, because a missing mount would then look like an empty store.
   * A bucket must exist already.
   */
  prepare(): Promise<void>;
  /** Writes an object atomically and durably, and may be repeated. `body` must not change, even after a failure. */
  put(key: string, body: Uint8Array | ObjectBody): Promise<void>;
  /** Returns bytes that belong to the caller. A range that extends beyond the object gives fewer bytes. */
  get(key: string, range?: ByteRange): Promise<Buffer>;
  /**
   * Yields the objects whose keys start with `prefix` and follow `afterKey`, in the order of their keys. If `afterKey`
   * names a folder, it needs its final slash, or SeaweedFS skips that folder.
   */
  list(prefix: string, afterKey?: string): AsyncIterable<ListedObject>;
  /** Succeeds also if the object does not exist. */
  delete(key: string): Promise<void>;
  /** Fails all pending and later requests with `unavailable`. */
  close(): void;
}

/** The content of an object that need not fit into memory. */
export interface ObjectBody {
  readonly length: number;
  /** Yields the same bytes in every call. If it throws, no object is written. */
  read(): AsyncIterable<Uint8Array>;
}

export function chunksOfBody(body: Uint8Array | ObjectBody): AsyncIterable<Uint8Array> | Iterable<Uint8Array> {
  return 'read' in body ? body.read() : [body];
}

export async function wholeBody(body: ObjectBody): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body.read()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

export interface ByteRange {
  readonly start: number;
  /** At least 1. */
  readonly length: number;
}

export interface ListedObject {
  readonly key: string;
  readonly size: number;
  /** Its storage class is an archive. Only a read shows the archive tiers of S3's Intelligent-Tiering. */
  readonly isArchived: boolean;
  /** Changes when the object is overwritten with other content. */
  readonly version?: string | undefined;
}

export type ObjectStoreErrorCode =
  /** The store has responded that it does not have the object. */
  | 'not-found'
  /** The object exists, but cannot be read until an operator has retrieved it from an archive. */
  | 'archived'
  /** The bucket does not exist, or the directory is not a store. */
  | 'no-store'
  /** The credentials are missing or wrong, or do not permit the request. */
  | 'denied'
  /** The request can be repeated. A write may have been applied, or may still be applied. */
  | 'unavailable'
  /** The URL is invalid, or the store's library is not installed. */
  | 'misconfigured';

export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError';
  readonly code: ObjectStoreErrorCode;

  constructor(code: ObjectStoreErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function isObjectStoreError(error: unknown, code?: ObjectStoreErrorCode): error is ObjectStoreError {
  return error instanceof ObjectStoreError && (code === undefined || error.code === code);
}

export type ObjectStatus = 'readable' | 'not-found' | 'archived' | 'wrong-size';

/**
 * Checks an object, but not its content, by reading across its expected end. That is one request for a byte or two, and
 * unlike the response to HEAD, its errors have a reason. Throws `ObjectStoreError` if the store gives no evidence.
 */
export async function checkObject(store: Pick<ObjectStore, 'get'>, key: string, size: number): Promise<ObjectStatus> {
  const start = Math.max(0, size - 1);
  try {
    return start + (await store.get(key, { start, length: 2 })).length === size ? 'readable' : 'wrong-size';
  } catch (error) {
    if (isObjectStoreError(error) && (error.code === 'not-found' || error.code === 'archived')) return error.code;
    throw error;
  }
}

export interface ObjectStoreAccess {
  /** Call it through `objectStoreOf`. The runtime of a client does not have it. */
  readonly openObjectStore?: (url: string) => ObjectStore;
}

/** Opens a store without contacting it. Throws `misconfigured` for an invalid URL. */
export function objectStoreOf(runtime: ObjectStoreAccess, url: string): ObjectStore {
  if (!runtime.openObjectStore) throw new ObjectStoreError('misconfigured', 'this process has no object stores');
  return runtime.openObjectStore(url);
}

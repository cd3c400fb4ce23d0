/**
 * Files and directories.
 *
 * Durability follows a strict reading of POSIX (ALICE, OSDI '14):
 * - written bytes are in the page cache: they survive a killed process, but not a power loss;
 * - `DiskFile.sync` makes the content and size of that file durable, and nothing else;
 * - a created, renamed or removed name is durable after `syncDirectory` of its directory;
 * - after a power loss each unsynced write may be complete, missing or torn, in any combination;
 * - a failed sync is permanent: the kernel may have dropped the dirty pages (ATC '20), so the caller must not
 *   retry it and treat the data as safe.
 */
export interface Disk {
  /** Opens a file for reading and writing. Fails with `not-found` if it is missing and `create` is not set. */
  open(path: string, options?: { readonly create?: boolean }): Promise<DiskFile>;
  /**
   * Like `open`, but synchronous, because no other append may run while a log rolls to a new segment during an append.
   */
  openNow(path: string, options?: { readonly create?: boolean }): DiskFile;
  /** Creates the directory and its missing parents, and makes their names durable. */
  makeDirectory(path: string): Promise<void>;
  /** Names in a directory, sorted, without `.` and `..`. */
  list(path: string): Promise<string[]>;
  /** The properties of a file or directory, or undefined if it does not exist. */
  stat(path: string): Promise<DiskStat | undefined>;
  readFile(path: string): Promise<Uint8Array>;
  /**
   * Replaces a small file atomically and durably: writes `path.tmp`, syncs, renames and syncs the directory. After a
   * crash at any point the file has either the old or the new content.
   */
  replaceFile(path: string, content: Uint8Array): Promise<void>;
  /** Renames a file or directory, replacing a file at `to`. Durable after `syncDirectory` of the parent(s). */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a whole directory. Does nothing if it is missing. */
  remove(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** Free bytes on the file system that holds an existing path. In a simulation the call takes no time. */
  freeBytes(path: string): Promise<number>;
  /** Size of that file system in bytes; Infinity if unlimited. */
  totalBytes(path: string): Promise<number>;
  /**
   * Locks an existing directory against other processes and other owners in this process. Fails with `locked` while
   * another owner holds the lock. The lock is always released when the process exits, so stale locks never need to be
   * removed manually.
   */
  lock(directory: string): Promise<DiskLock>;
  /** Resolves a path, which need not exist. */
  locate?(path: string): Promise<DiskLocation>;
  /** The number of asynchronous calls that can block at the same time. All further calls of the process then wait. */
  readonly threadsCount?: number | undefined;
}

export interface DiskLocation {
  /** The absolute path without symbolic links. */
  readonly realPath: string;
  /** The directory at which the file system of the path is mounted. */
  readonly mountPoint: string;
  /** Equal for two paths of the same directory, including bind mounts. */
  readonly identity: string;
}

/** Name of the lock in a directory, as in Kafka. `lock` does not remove it, so callers of `list` must skip it. */
export const lockName = '.lock';

/** A lock that is held until `release` is called or the process exits. */
export interface DiskLock {
  /** Absent if the disk has no fixed size. */
  readonly reserve?: ReserveFile | undefined;
  release(): Promise<void>;
}

/** A file that only occupies space, and outlives the process. No call throws. See `SpaceReserve`. */
export interface ReserveFile {
  readonly sizeBytes: number;
  /** The file grows only as far as the disk has space. */
  resize(bytes: number): void;
  /** Makes the size durable. Another program could otherwise take the space that a power failure frees. */
  sync(): Promise<void>;
  /** Like `Disk.freeBytes`, but synchronous. Undefined if the measurement fails. */
  freeBytesNow(): number | undefined;
}

export interface DiskStat {
  readonly kind: 'file' | 'directory';
  /** Bytes; 0 for a directory. */
  readonly size: number;
  /** Last modification, milliseconds since the epoch. */
  readonly modifiedMs: number;
}

/** An open file. Only one owner appends; reads may run concurrently. */
export interface DiskFile {
  readonly path: string;
  /** Size in bytes, including all writes through this handle. */
  readonly size: number;
  /**
   * Appends the chunks synchronously to the page cache. This takes 5 µs for 16 KiB, whereas an asynchronous call takes
   * 28 µs. If the call throws `DiskError`, the size is unchanged.
   */
  append(chunks: readonly Uint8Array[]): void;
  /**
   * Writes the chunks beyond `size` on another thread, so that their `append` need not write them. The next append,
   * which need not wait for this call, must begin with these chunks, and reports any failure of the write. When this
   * call has resolved, the caller must call `sync`, which discards the chunks unless they were appended.
   */
  prepareAppend?(chunks: readonly Uint8Array[]): Promise<void>;
  /** Overwrites bytes in place, synchronously. May extend the file. */
  writeAt(position: number, bytes: Uint8Array): void;
  /**
   * Up to `length` bytes from `position`, fewer only at the end of the file. If `into` is given, it must have room for
   * `length` bytes, and the result may be a view of it.
   */
  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /** Like `read`, but synchronous: for data that is known to be in the page cache, and for recovery. */
  readNow(position: number, length: number): Uint8Array;
  /** Truncates the file, or extends it with zeros, to `size` bytes. Durable after `sync`. */
  truncate(size: number): void;
  /**
   * Calls fdatasync, and resolves when everything written before the call is durable. A failure is permanent (see
   * `Disk`).
   */
  sync(): Promise<void>;
  close(): Promise<void>;
  /** Like `close`, but the descriptor is free when the call returns. No read or sync may be in progress. */
  closeNow?(): void;
  /** Equal for two handles of the same file, regardless of the file's name. */
  readonly identity?: unknown;
}

export type DiskErrorCode =
  | 'not-found'
  | 'already-exists'
  | 'full'
  /** The process or the system has no free file descriptor. Nothing was changed, and the call can be repeated. */
  | 'too-many-files'
  | 'not-permitted'
  | 'io'
  | 'locked'
  | 'closed';

/** An operational error of the disk. The message is one line and names the path; `cause` is the system's error. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;

  constructor(code: DiskErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.path = path;
  }
}

export function isDiskError(error: unknown, code?: DiskErrorCode): error is DiskError {
  return error instanceof DiskError && (code === undefined || error.code === code);
}

/** True if the call failed for lack of space or of file descriptors. The disk itself works. */
export function isDiskShortage(error: unknown): error is DiskError {
  return error instanceof DiskError && (error.code === 'full' || error.code === 'too-many-files');
}

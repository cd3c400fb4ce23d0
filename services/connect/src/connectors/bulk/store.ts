/**
 * A file system or an object store. Paths are relative and separated by slashes, and directories are created as
 * needed. A transient failure is a `RetriableError`, after which the operation may or may not take effect.
 */
export interface Store {
  /** Returns the names of the files in a directory in ascending order, or none if the directory is missing. */
  list(directory: string): Promise<string[]>;
  read(path: string): Promise<string>;
  /** Writes a new file. A failure may leave a part of it. */
  write(path: string, content: Uint8Array): Promise<void>;
  /** Writes a file atomically unless it exists. It may leave a temporary file whose path starts with `path`. */
  writeIfAbsent(path: string, content: Uint8Array): Promise<void>;
  /** Makes a file appear at `to` atomically, in place of any file there. It may leave the original. */
  publish(from: string, to: string): Promise<void>;
  /** Deletes a file if it exists. */
  delete(path: string): Promise<void>;
  close(): void;
}

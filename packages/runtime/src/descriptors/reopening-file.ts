import { type Disk, DiskError, type DiskFile, isDiskError } from '../disk.ts';
import type { FileShare, Holder } from './file-share.ts';

/**
 * The limit on the total size of the writes that files without a descriptor keep in memory. Further writes are
 * rejected.
 */
const keptBytesMax = 67_108_864;

export interface FileHome {
  readonly disk: Pick<Disk, 'openNow'>;
  readonly share: FileShare;
  onClosed(file: ReopeningFile): void;
}

interface KeptWrite {
  readonly sizeBytes: number;
  repeat(handle: DiskFile): void;
}

/**
 * A file that appears open to its user while its descriptor is closed and reopened as the share requires.
 *
 * The kernel may discard the error of a failed write-back if no process has the file open (row 56). A write therefore
 * counts as durable only if its descriptor stayed open until a sync succeeded:
 * - A descriptor with unsynced writes is synced before it is closed, and a failure is reported by the user's next call.
 * - A write that cannot wait for a descriptor of the share briefly uses a descriptor of the reserve, so a full disk is
 *   detected immediately. The write is also kept in memory and repeated through the next descriptor of the share.
 */
export class ReopeningFile implements DiskFile, Holder {
  readonly path: string;
  /** The current name, or both the old and the new name during a rename. */
  names: readonly string[];
  readonly #home: FileHome;
  readonly #identity: unknown;
  #handle: DiskFile | undefined;
  #size: number;
  #kept: KeptWrite[] = [];
  /** `#handle` has writes for which no sync has started. */
  #isDirty = false;
  /** Nothing has been written since `#handle` was reopened. */
  #isSizeUnchecked = false;
  #runningCount = 0;
  #onIdle: (() => void) | undefined;
  /** Settles after all syncs that have started, including the syncs of earlier descriptors. */
  #synced: Promise<unknown> | undefined;
  #failure: unknown;
  #isPinned = false;
  /** From `prepareAppend` until its sync, the file may be longer than `size`, and must keep its descriptor. */
  #isPreparing = false;
  #closing: Promise<void> | undefined;

  /** `isCounted` means that a descriptor of the share was acquired for the handle. Otherwise the handle is closed. */
  constructor(home: FileHome, handle: DiskFile, name: string, isCounted: boolean) {
    this.#home = home;
    this.path = handle.path;
    this.names = [name];
    this.#identity = handle.identity;
    this.#size = handle.size;
    if (isCounted) {
      this.#handle = handle;
      this.#place();
    } else closeNow(handle);
  }

  get size(): number {
    return this.#size;
  }

  append(chunks: readonly Uint8Array[]): void {
    const handle = this.#handleForWrite();
    if (handle === undefined) {
      const [position, bytes] = [this.#size, Buffer.concat(chunks)];
      const repeat = (later: DiskFile): void => later.writeAt(position, bytes);
      this.#writeAndKeep((now) => now.append([bytes]), { sizeBytes: bytes.length, repeat });
      return;
    }
    handle.append(chunks);
    this.#size = handle.size;
  }

  async prepareAppend(chunks: readonly Uint8Array[]): Promise<void> {
    const handle = this.#handle && this.#handleForWrite();
    if (handle?.prepareAppend === undefined) return;
    this.#isPreparing = true;
    this.#home.share.forget(this);
    await handle.prepareAppend(chunks);
  }

  writeAt(position: number, bytes: Uint8Array): void {
    // Without a descriptor, the write is repeated after the caller has reused its buffer.
    const kept = this.#handle === undefined ? Buffer.from(bytes) : bytes;
    this.#change(kept.length, (handle) => handle.writeAt(position, kept));
  }

  truncate(size: number): void {
    this.#change(0, (handle) => handle.truncate(size));
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#run((handle) => handle.read(position, length, into));
  }

  readNow(position: number, length: number): Uint8Array {
    const handle = this.#handleNow();
    if (handle === undefined) return this.#briefly((brief) => brief.readNow(position, length));
    this.#place();
    return handle.readNow(position, length);
  }

  sync(): Promise<void> {
    this.#isPreparing = false;
    return this.#run((handle) => this.#sync(handle));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  closeIdle(): void {
    closeNow(this.#detach());
  }

  async closeWhenSynced(): Promise<void> {
    const handle = this.#detach();
    await (this.#isDirty ? this.#sync(handle).catch(() => {}) : this.#synced);
    await handle.close().catch(() => {});
  }

  /** Holds a descriptor of the reserve until `close`, because the file is about to be unlinked. */
  pin(): void {
    if (this.#isPinned) return;
    const { share } = this.#home;
    if (this.#handle !== undefined) {
      this.#isPinned = true;
      share.forget(this);
      share.release();
      return;
    }
    try {
      this.#attach();
      this.#isPinned = true;
      share.forget(this);
    } catch (error) {
      // The next call reports that the file is gone.
      if (!isDiskError(error)) throw error;
    }
  }

  async #close(): Promise<void> {
    const { share, onClosed } = this.#home;
    onClosed(this);
    // Calls that wait for a descriptor were made before this one, so they are served first.
    if (this.#runningCount > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    this.#takeKept();
    if (this.#handle === undefined) return;
    share.forget(this);
    try {
      await this.#detach().close();
    } finally {
      if (!this.#isPinned) share.release();
    }
  }

  async #sync(handle: DiskFile): Promise<void> {
    this.#isDirty = false;
    if (this.#failure !== undefined) throw this.#failure;
    const earlier = this.#synced;
    this.#synced = handle.sync().then(
      () => earlier,
      (error: unknown) => {
        this.#failure ??= error;
        return earlier;
      },
    );
    await this.#synced;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Runs an asynchronous call, which can wait for a descriptor. */
  async #run<Result>(call: (handle: DiskFile) => Promise<Result>): Promise<Result> {
    this.#checkOpen();
    this.#runningCount++;
    try {
      return await (this.#handle === undefined ? this.#whenAttached(call) : this.#start(call, this.#handle));
    } finally {
      this.#runningCount--;
      if (this.#runningCount === 0) this.#onIdle?.();
      this.#place();
      this.#home.share.balance();
    }
  }

  #start<Result>(call: (handle: DiskFile) => Promise<Result>, handle: DiskFile): Promise<Result> {
    this.#place();
    return call(handle);
  }

  /** The call starts in the same step that opens the file, before the descriptor can be reclaimed. */
  async #whenAttached<Result>(call: (handle: DiskFile) => Promise<Result>): Promise<Result> {
    const { share } = this.#home;
    const { result } = await share.take(() => {
      const isAttached = this.#handle !== undefined;
      const started = this.#start(call, this.#handle ?? this.#attach());
      // The caller receives the error, but only in a later step.
      started.catch(() => {});
      if (isAttached) share.release();
      else share.balance();
      return { result: started };
    });
    return result;
  }

  #change(sizeBytes: number, write: (handle: DiskFile) => void): void {
    const handle = this.#handleForWrite();
    if (handle === undefined) {
      this.#writeAndKeep(write, { sizeBytes, repeat: write });
      return;
    }
    write(handle);
    this.#size = handle.size;
  }

  #handleForWrite(): DiskFile | undefined {
    const handle = this.#handleNow();
    if (this.#failure !== undefined) throw this.#failure;
    if (handle === undefined || this.#isDirty) return handle;
    if (this.#isSizeUnchecked) this.#checkSize(handle);
    this.#isSizeUnchecked = false;
    this.#isDirty = true;
    this.#place();
    return handle;
  }

  /** Undefined if the share has no descriptor now. */
  #handleNow(): DiskFile | undefined {
    this.#checkOpen();
    if (this.#handle !== undefined || !this.#home.share.takeNow()) return this.#handle;
    try {
      return this.#attach();
    } catch (error) {
      this.#home.share.release();
      throw error;
    }
  }

  #writeAndKeep(write: (handle: DiskFile) => void, kept: KeptWrite): void {
    const { share } = this.#home;
    if (share.keptBytes >= keptBytesMax) {
      const cause = 'too many writes wait for a file descriptor; raise the limit of open files';
      throw new DiskError('too-many-files', this.path, `cannot write ${this.path}: ${cause}`);
    }
    this.#briefly((handle) => {
      this.#checkSize(handle);
      write(handle);
      this.#size = handle.size;
    });
    share.keptBytes += kept.sizeBytes;
    if (this.#kept.push(kept) > 1) return;
    this.#run(async () => {}).catch((error: unknown) => {
      this.#failure ??= error;
      this.#takeKept();
    });
  }

  #briefly<Result>(call: (handle: DiskFile) => Result): Result {
    const handle = this.#reopen();
    try {
      return call(handle);
    } finally {
      closeNow(handle);
    }
  }

  /** Opens the file with a descriptor that was taken from the share. */
  #attach(): DiskFile {
    const handle = this.#reopen();
    this.#isSizeUnchecked = true;
    try {
      if (this.#kept.length > 0) this.#checkSize(handle);
      for (const { repeat } of this.#takeKept()) {
        repeat(handle);
        this.#isDirty = true;
      }
    } catch (error) {
      this.#failure ??= error;
      this.#takeKept();
    }
    this.#handle = handle;
    this.#place();
    return handle;
  }

  #detach(): DiskFile {
    const handle = this.#handle as DiskFile;
    this.#handle = undefined;
    return handle;
  }

  #reopen(): DiskFile {
    const { disk, share } = this.#home;
    for (const name of this.names) {
      try {
        const handle = share.openNow(() => disk.openNow(name));
        if (handle.identity === this.#identity) {
          share.reopenedCount++;
          return handle;
        }
        closeNow(handle);
      } catch (error) {
        if (!isDiskError(error, 'not-found')) throw error;
      }
    }
    throw new DiskError('not-found', this.path, `cannot open ${this.path} again: it was removed or replaced`);
  }

  #takeKept(): readonly KeptWrite[] {
    const kept = this.#kept;
    this.#kept = [];
    for (const { sizeBytes } of kept) this.#home.share.keptBytes -= sizeBytes;
    return kept;
  }

  #place(): void {
    if (this.#handle === undefined || this.#isPinned || this.#isPreparing) return;
    this.#home.share.place(this, !this.#isDirty && this.#runningCount === 0);
  }

  /**
   * A new handle appends at the actual end of the file, which must match the size that the user of this file expects.
   */
  #checkSize({ size }: DiskFile): void {
    if (size === this.#size) return;
    const cause = `its size has changed from ${this.#size} to ${size} bytes while it was closed`;
    this.#failure ??= new DiskError('io', this.path, `cannot write ${this.path}: ${cause}`);
    throw this.#failure;
  }

  #checkOpen(): void {
    if (this.#closing) throw new DiskError('closed', this.path, `cannot use ${this.path}: it is closed`);
  }
}

/** The handle has no write whose loss only this handle could report, so an error from closing it can be ignored. */
function closeNow(handle: DiskFile): void {
  try {
    if (handle.closeNow === undefined) handle.close().catch(() => {});
    else handle.closeNow();
  } catch (error) {
    if (!isDiskError(error)) throw error;
  }
}

import { createHash } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { ConnectError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { type Line, LineSplitter, type TextConfig } from './lines.ts';

const headBytes = 4_096;
/** Large reads save system calls, and small chunks let the objects of their lines die young. */
const readBytes = 960 * 1_024;
const chunkBytes = 96 * 1_024;

/** For `catch`: returns undefined if the file does not exist. */
export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

/**
 * Reads the lines of a file that may grow. Its offsets identify the file by a digest of its first bytes, because a name
 * can refer to another file after a restart, and inode numbers are reused.
 */
export class TextFile {
  readonly #handle: FileHandle;
  readonly #config: TextConfig;
  #splitter: LineSplitter;
  /** The position of the next read, and the chunks before it that are not split yet. */
  #position = 0;
  #chunks: Buffer[] = [];
  #head: Buffer = Buffer.alloc(0);
  #digest = { bytes: -1, text: '' };

  private constructor(handle: FileHandle, config: TextConfig) {
    this.#handle = handle;
    this.#config = config;
    this.#splitter = new LineSplitter(config);
  }

  /** Returns undefined if the file does not exist. */
  static async open(path: string, config: TextConfig): Promise<TextFile | undefined> {
    // Opening a named pipe would otherwise block one of Node's few threads for file access.
    const handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch(unlessMissing);
    if (handle === undefined) return undefined;
    if ((await handle.stat()).isFile()) return new TextFile(handle, config);
    await handle.close();
    throw new ConnectError(`${path} is not a regular file: name a file, or use DirectorySource for a directory`);
  }

  /** Continues at the offset. Returns false, and continues at the beginning, if the offset is that of another file. */
  async seek(offset: SourceFields | undefined): Promise<boolean> {
    const { position, __head: digest } = offset ?? { position: 0 };
    if (typeof position !== 'number' || !Number.isSafeInteger(position) || position < 0) {
      throw new ConnectError(`the offset ${JSON.stringify(offset)} has no valid position: change or reset the offsets`);
    }
    this.#head = await this.#bytesAt(0, headBytes);
    this.#digest.bytes = -1;
    const isSame = digest === undefined || digest === this.offsetAt(position).__head;
    const fits = isSame && position <= (await this.stat()).size;
    this.#position = fits ? position : 0;
    this.#chunks = [];
    this.#splitter = new LineSplitter(this.#config, this.#position, this.#head);
    return fits;
  }

  /** Returns the next complete lines, none at the end of the file, and undefined if it was truncated or overwritten. */
  async read(): Promise<Line[] | undefined> {
    for (;;) {
      while (this.#chunks.length > 0) {
        const lines = this.#splitter.push(this.#chunks.shift() as Buffer);
        if (lines.length > 0) return lines;
      }
      const available = (await this.stat()).size - this.#position;
      if (available < 0) return undefined;
      const bytes = await this.#bytesAt(this.#position, Math.min(available, readBytes));
      // The head is read last, so that bytes of the new content are never taken for the continuation of the old.
      const head = await this.#bytesAt(0, Math.min(headBytes, this.#position + bytes.length));
      const known = this.#head.subarray(0, this.#position);
      if (!known.equals(head.subarray(0, known.length))) return undefined;
      this.#head = head;
      this.#position += bytes.length;
      if (bytes.length === 0) return [];
      for (let at = 0; at < bytes.length; at += chunkBytes) this.#chunks.push(bytes.subarray(at, at + chunkBytes));
    }
  }

  /** Returns the last line if it has no line break. */
  end(): Line[] {
    return this.#splitter.end();
  }

  /** The digest covers only bytes before the position, so an invalid line can be corrected in place. */
  offsetAt(position: number): SourceFields {
    const bytes = Math.min(position, headBytes);
    if (bytes !== this.#digest.bytes) {
      const text = createHash('sha256').update(this.#head.subarray(0, bytes)).digest('hex').slice(0, 16);
      this.#digest = { bytes, text };
    }
    return { position, __head: this.#digest.text };
  }

  stat(): Promise<Stats> {
    return this.#handle.stat();
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  async #bytesAt(position: number, length: number): Promise<Buffer> {
    const { buffer, bytesRead } = await this.#handle.read(Buffer.allocUnsafe(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  }
}

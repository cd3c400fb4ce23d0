import { createHash } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { ConnectError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { type Line, LineSplitter, type Prefix, type TextConfig } from './lines.ts';

const headBytes = 4_096;
/** Large reads save system calls, and small chunks let the objects of their lines die young. */
const readBytes = 960 * 1_024;
const chunkBytes = 96 * 1_024;
/** Limits how much of a growing file is read again for each time that its end is reached. */
const recheckBytes = 2 * 1_024 * 1_024;

/** For `catch`: returns undefined if the file does not exist. */
export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

/** Returns a text that changes whenever the file does. */
export function versionOf({ ino, size, ctimeMs }: Stats): string {
  return `${ino} ${size} ${ctimeMs}`;
}

/**
 * Reads the lines of a file that may grow. Its offsets have a checksum of all bytes before them, because a name
 * can refer to other content later. A digest of the first bytes tells most files apart without reading them.
 */
export class TextFile {
  readonly #handle: FileHandle;
  readonly #config: TextConfig;
  #splitter: LineSplitter;
  /** The position of the next read, and the chunks before it that are not split yet. */
  #position = 0;
  #chunks: Buffer[] = [];
  #head: Buffer = Buffer.alloc(0);
  /** The last bytes before `#position`. */
  #tail: Buffer = Buffer.alloc(0);
  /** The version of the file whose checksum was last compared, and the number of bytes that the next check may read. */
  #checked = '';
  #allowance = recheckBytes;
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
    const { position, __head: digest, __crc: stored } = offset ?? { position: 0 };
    if (typeof position !== 'number' || !Number.isSafeInteger(position) || position < 0) {
      throw new ConnectError(`the offset ${JSON.stringify(offset)} has no valid position: change or reset the offsets`);
    }
    const stats = await this.stat();
    this.#checked = versionOf(stats);
    this.#head = await this.#bytesAt(0, headBytes);
    this.#digest.bytes = -1;
    const mayFit = position <= stats.size && (digest === undefined || digest === this.#digestAt(position));
    const checksum = mayFit ? await this.#checksumAt(position) : undefined;
    this.#position = position;
    this.#chunks = [];
    this.#splitter = new LineSplitter(this.#config, position, this.#head, checksum);
    this.#tail = await this.#bytesAt(Math.max(0, position - headBytes), Math.min(position, headBytes));
    const fits =
      mayFit && (stored ?? checksum) === checksum && (digest === undefined || (await this.#isBetweenLines()));
    if (!fits) await this.seek(undefined);
    return fits;
  }

  /** Returns the next complete lines, none at the end of the file, and undefined if it was truncated or overwritten. */
  async read(): Promise<Line[] | undefined> {
    for (;;) {
      while (this.#chunks.length > 0) {
        const lines = this.#splitter.push(this.#chunks.shift() as Buffer);
        if (lines.length > 0) return lines;
      }
      const stats = await this.stat();
      const available = stats.size - this.#position;
      if (available < 0) return undefined;
      const bytes = await this.#bytesAt(this.#position, Math.min(available, readBytes));
      // The head is read last, so that bytes of the new content are never taken for the continuation of the old.
      const head = await this.#bytesAt(0, Math.min(headBytes, this.#position + bytes.length));
      const known = this.#head.subarray(0, this.#position);
      if (!known.equals(head.subarray(0, known.length)) || !(await this.#isUnchanged(stats))) return undefined;
      this.#head = head;
      this.#position += bytes.length;
      if (bytes.length === 0) {
        this.#allowance += recheckBytes;
        return [];
      }
      this.#tail = Buffer.concat([this.#tail, bytes.subarray(-headBytes)]).subarray(-headBytes);
      for (let at = 0; at < bytes.length; at += chunkBytes) this.#chunks.push(bytes.subarray(at, at + chunkBytes));
    }
  }

  /** Returns the last line if it has no line break. */
  end(): Line[] {
    return this.#splitter.end();
  }

  /** An offset describes only the bytes before it, so an invalid line can be corrected in place. */
  offsetAt({ end, checksum }: Prefix): SourceFields {
    return { position: end, __head: this.#digestAt(end), __crc: checksum };
  }

  stat(): Promise<Stats> {
    return this.#handle.stat();
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  #digestAt(position: number): string {
    const bytes = Math.min(position, headBytes);
    if (bytes !== this.#digest.bytes) {
      const text = createHash('sha256').update(this.#head.subarray(0, bytes)).digest('hex').slice(0, 16);
      this.#digest = { bytes, text };
    }
    return this.#digest.text;
  }

  async #checksumAt(position: number): Promise<number> {
    let checksum = 0;
    for (let at = 0; at < position; at += readBytes) {
      checksum = crc32(await this.#bytesAt(at, Math.min(readBytes, position - at)), checksum);
    }
    return checksum;
  }

  /** A last line without a line break may have become longer, and an offset of release 0.3 has no checksum. */
  async #isBetweenLines(): Promise<boolean> {
    const { width } = this.#splitter;
    if (this.#position < width) return true;
    const around = await this.#bytesAt(this.#position - width, 2 * width);
    return around.length <= width || around.includes(0x0a) || around.includes(0x0d);
  }

  /** Whether the open file still has the bytes that were read. A change far from its end may be noticed late. */
  async #isUnchanged(stats: Stats): Promise<boolean> {
    const tail = this.#tail;
    if (!tail.equals(await this.#bytesAt(this.#position - tail.length, tail.length))) return false;
    const { end, checksum } = this.#splitter.prefix;
    if (versionOf(stats) === this.#checked || end > this.#allowance) return true;
    this.#checked = versionOf(stats);
    this.#allowance = 0;
    return (await this.#checksumAt(end)) === checksum;
  }

  async #bytesAt(position: number, length: number): Promise<Buffer> {
    const { buffer, bytesRead } = await this.#handle.read(Buffer.allocUnsafe(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  }
}

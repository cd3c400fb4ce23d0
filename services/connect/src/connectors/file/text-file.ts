import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { ConnectError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { type FileStats, isStale, statsOfOpen, unlessMissing, versionOf } from './file-stats.ts';
import { type Line, LineSplitter, type Prefix, type SplitConfig } from './lines.ts';

export const headBytes = 4_096;
/** Large reads save system calls, and small chunks let the objects of their lines die young. */
const readBytes = 960 * 1_024;
export const chunkBytes = 96 * 1_024;
/** Limits how much of a growing file is read again for each time that its end is reached. */
const recheckBytes = 2 * 1_024 * 1_024;

/** A position in a file, with a digest of the first bytes and a checksum of all bytes before it. */
export type FileOffset = { readonly position: number; readonly __head?: string; readonly __crc?: number };

/** A plain or compressed file whose lines can be read from an offset. */
export interface LineFile {
  /** Whether bytes follow the last complete line. */
  readonly hasPartialLine: boolean;
  /** Whether the offset of `resume` follows a line without a line break. */
  readonly isInLine?: boolean;
  /** The time of modification at the last read. */
  readonly modifiedMs?: number | undefined;
  /** Continues at the offset. Returns false if it is that of another file, or with `isWhole` if it splits a line. */
  resume(offset: FileOffset, isWhole?: boolean): Promise<boolean>;
  /** Returns the next complete lines, none at the end of the file, and undefined if it was truncated or overwritten. */
  read(): Promise<Line[] | undefined>;
  /** Returns the last line if it has no line break. */
  end(): Line[];
  offsetAt(prefix: Prefix): FileOffset;
  /** The field `__head` of the offset at a position that has been read. */
  digestAt(position: number): string;
  /** Returns the first bytes. Call it instead of `read`. */
  head(): Promise<Buffer>;
  /** Returns the size and the checksum of the whole content. */
  trailer(): Promise<Prefix>;
  stat(): Promise<FileStats>;
  close(): Promise<void>;
}

/** Returns the fields of a stored offset that describe a position. An operator may have written it. */
export function checkOffset(offset: SourceFields | undefined): FileOffset {
  const { position, __head, __crc } = offset ?? { position: 0 };
  if (typeof position !== 'number' || !Number.isSafeInteger(position) || position < 0) {
    throw new ConnectError(`the offset ${JSON.stringify(offset)} has no valid position: change or reset the offsets`);
  }
  return { position, ...(typeof __head === 'string' && { __head }), ...(typeof __crc === 'number' && { __crc }) };
}

export function digestOf(head: Buffer): string {
  return createHash('sha256').update(head).digest('hex').slice(0, 16);
}

/**
 * Reads the lines of a file that may grow. Its offsets have a checksum of all bytes before them, because a name
 * can refer to other content later. A digest of the first bytes tells most files apart without reading them.
 */
export class TextFile implements LineFile {
  modifiedMs: number | undefined;
  isInLine = false;
  readonly #handle: FileHandle;
  readonly #config: SplitConfig;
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
  /** The number of consecutive reads that have found nothing new. */
  #idleReads = 0;
  #digest = { bytes: -1, text: '' };

  private constructor(handle: FileHandle, config: SplitConfig) {
    this.#handle = handle;
    this.#config = config;
    this.#splitter = new LineSplitter(config);
  }

  /** Returns undefined if the file does not exist. */
  static async open(path: string | Buffer, config: SplitConfig): Promise<TextFile | undefined> {
    // Opening a named pipe would otherwise block one of Node's few threads for file access.
    const handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch(unlessMissing);
    if (handle === undefined) return undefined;
    if ((await statsOfOpen(handle)).isFile) return new TextFile(handle, config);
    await handle.close();
    throw new ConnectError(`${path} is not a regular file: name a file, or use DirectorySource for a directory`);
  }

  /** Continues at the offset. Returns false, and continues at the beginning, if the offset is that of another file. */
  async seek(offset: SourceFields | undefined): Promise<boolean> {
    const fits = await this.resume(checkOffset(offset), true);
    if (!fits) await this.resume({ position: 0 });
    return fits;
  }

  async resume({ position, __head: digest, __crc: stored }: FileOffset, isWhole = false): Promise<boolean> {
    const stats = await this.stat();
    this.#checked = versionOf(stats);
    this.#head = await this.#bytesAt(0, headBytes);
    this.#digest.bytes = -1;
    const mayFit = position <= stats.size && (digest === undefined || digest === this.digestAt(position));
    const checksum = mayFit ? await this.#checksumAt(position) : undefined;
    this.#position = position;
    this.#chunks = [];
    this.#splitter = new LineSplitter(this.#config, position, this.#head, checksum);
    this.#tail = await this.#bytesAt(Math.max(0, position - headBytes), Math.min(position, headBytes));
    const last = this.#tail.subarray(-this.#splitter.width);
    this.isInLine = position > 0 && stored !== undefined && !last.includes(0x0a) && !last.includes(0x0d);
    if (!mayFit || (stored ?? checksum) !== checksum) return false;
    return !isWhole || digest === undefined || (await this.#isBetweenLines());
  }

  async read(): Promise<Line[] | undefined> {
    for (;;) {
      while (this.#chunks.length > 0) {
        const lines = this.#splitter.push(this.#chunks.shift() as Buffer);
        if (lines.length > 0) return lines;
      }
      const stats = await this.stat();
      const available = stats.size - this.#position;
      if (available < 0 || isStale(stats)) return undefined;
      // The times of a file are coarse, so its version is trusted only after the content has been compared twice.
      this.#idleReads = available === 0 && versionOf(stats) === this.#checked ? this.#idleReads + 1 : 0;
      if (this.#idleReads > 2) {
        this.#allowance += recheckBytes;
        return [];
      }
      const bytes = await this.#bytesAt(this.#position, Math.min(available, readBytes));
      // The head is read last, so that bytes of the new content are never taken for the continuation of the old.
      const head = await this.#bytesAt(0, Math.min(headBytes, this.#position + bytes.length));
      const known = this.#head.subarray(0, this.#position);
      if (!known.equals(head.subarray(0, known.length)) || !(await this.#isUnchanged(stats))) return undefined;
      this.#head = head;
      this.modifiedMs = stats.mtimeMs;
      this.#position += bytes.length;
      if (bytes.length === 0) {
        this.#allowance += recheckBytes;
        return [];
      }
      this.#tail = Buffer.concat([this.#tail, bytes.subarray(-headBytes)]).subarray(-headBytes);
      for (let at = 0; at < bytes.length; at += chunkBytes) this.#chunks.push(bytes.subarray(at, at + chunkBytes));
    }
  }

  get hasPartialLine(): boolean {
    return this.#splitter.hasPartialLine;
  }

  end(): Line[] {
    return this.#splitter.end();
  }

  /** An offset describes only the bytes before it, so an invalid line can be corrected in place. */
  offsetAt({ end, checksum }: Prefix): FileOffset {
    return { position: end, __head: this.digestAt(end), __crc: checksum };
  }

  /** An offset that checks only the first bytes, but no more than `size`. */
  async offsetOfHead(size: number): Promise<FileOffset> {
    const head = await this.#bytesAt(0, Math.min(size, headBytes));
    return { position: head.length, __head: digestOf(head) };
  }

  async hasHeadOf({ position, __head: digest }: FileOffset): Promise<boolean> {
    if (position > (await this.stat()).size) return false;
    return digest === undefined || digest === (await this.offsetOfHead(position)).__head;
  }

  /** Whether the first and the last bytes that were read are still there. */
  async isIntact(): Promise<boolean> {
    const head = this.#head.subarray(0, this.#position);
    return head.equals(await this.#bytesAt(0, head.length)) && (await this.#hasTail());
  }

  /** Whether another file has this one's first and last bytes at the same positions. */
  async isBeginningOf(other: TextFile): Promise<boolean> {
    const { size } = await this.stat();
    const length = Math.min(size, headBytes);
    for (const at of [0, size - length])
      if (!(await this.#bytesAt(at, length)).equals(await other.#bytesAt(at, length))) return false;
    return true;
  }

  /** Whether the trailer of a gzip file describes a beginning of this file. */
  async hasTrailer({ end, checksum }: Prefix): Promise<boolean> {
    const { size } = await this.stat();
    if (end > size) return false;
    const length = size - ((size - end) % 2 ** 32);
    const read = this.#splitter.prefix;
    return checksum === (length === read.end ? read.checksum : await this.#checksumAt(length));
  }

  stat(): Promise<FileStats> {
    return statsOfOpen(this.#handle);
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  head(): Promise<Buffer> {
    return this.#bytesAt(0, headBytes);
  }

  async trailer(): Promise<Prefix> {
    const { size } = await this.stat();
    return { end: size, checksum: await this.#checksumAt(size) };
  }

  digestAt(position: number): string {
    const bytes = Math.min(position, headBytes);
    if (bytes !== this.#digest.bytes) this.#digest = { bytes, text: digestOf(this.#head.subarray(0, bytes)) };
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
  async #isUnchanged(stats: FileStats): Promise<boolean> {
    if (!(await this.#hasTail())) return false;
    const { end, checksum } = this.#splitter.prefix;
    if (versionOf(stats) === this.#checked || end > this.#allowance) return true;
    this.#checked = versionOf(stats);
    this.#allowance = 0;
    return (await this.#checksumAt(end)) === checksum;
  }

  async #hasTail(): Promise<boolean> {
    const tail = this.#tail;
    return tail.equals(await this.#bytesAt(this.#position - tail.length, tail.length));
  }

  async #bytesAt(position: number, length: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(length);
    const result = await this.#handle.read(buffer, 0, length, position).catch(unlessMissing);
    return buffer.subarray(0, result?.bytesRead ?? 0);
  }
}

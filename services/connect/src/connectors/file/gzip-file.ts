import { type FileHandle, open } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { crc32, createGunzip, type Gunzip } from 'node:zlib';
import { type FileStats, statsOfOpen, unlessMissing } from './file-stats.ts';
import { type Line, LineSplitter, type Prefix, type SplitConfig } from './lines.ts';
import { chunkBytes, digestOf, type FileOffset, headBytes, type LineFile } from './text-file.ts';

/** Reads the lines of a compressed file. Its offsets are those of the original. */
export class GzipFile implements LineFile {
  /** Set if the content ends early. */
  damage: string | undefined;
  readonly #handle: FileHandle;
  readonly #config: SplitConfig;
  #splitter: LineSplitter;
  #gunzip: Gunzip | undefined;
  #chunks: AsyncIterator<Buffer> | undefined;
  /** The part of a chunk that follows the offset of `seek`. */
  #rest: Buffer | undefined;
  #head: Buffer = Buffer.alloc(0);
  #digest = '';

  private constructor(handle: FileHandle, config: SplitConfig) {
    this.#handle = handle;
    this.#config = config;
    this.#splitter = new LineSplitter(config);
  }

  /** Returns undefined if the file does not exist. */
  static async open(path: string, config: SplitConfig): Promise<GzipFile | undefined> {
    const handle = await open(path).catch(unlessMissing);
    return handle && new GzipFile(handle, config);
  }

  /** The trailer has the original's CRC-32, and its size modulo 4 GiB. */
  async trailer(): Promise<Prefix> {
    const { size } = await this.stat();
    const buffer = Buffer.alloc(8);
    await this.#handle.read(buffer, 0, 8, Math.max(0, size - 8)).catch(unlessMissing);
    return { checksum: buffer.readUInt32LE(0), end: buffer.readUInt32LE(4) };
  }

  /** Call it once, before `read`. */
  async resume({ position, __head: digest, __crc: stored }: FileOffset): Promise<boolean> {
    let checksum = 0;
    for (let at = 0; at < position; ) {
      const bytes = await this.#next();
      if (bytes === undefined) return false;
      checksum = crc32(bytes.subarray(0, position - at), checksum);
      this.#rest = bytes.subarray(position - at);
      at += bytes.length;
      const isHeadComplete = at >= Math.min(position, headBytes);
      if (isHeadComplete && digest !== undefined && digest !== this.digestAt(position)) return false;
    }
    this.#splitter = new LineSplitter(this.#config, position, position > 0 ? this.#head : undefined, checksum);
    return (stored ?? checksum) === checksum;
  }

  async read(): Promise<Line[]> {
    for (;;) {
      const bytes = this.#rest ?? (await this.#next());
      this.#rest = undefined;
      if (bytes === undefined) return [];
      const lines = this.#splitter.push(bytes);
      if (lines.length > 0) return lines;
    }
  }

  get hasPartialLine(): boolean {
    return this.#splitter.hasPartialLine && this.damage === undefined;
  }

  end(): Line[] {
    return this.#splitter.end();
  }

  offsetAt({ end, checksum }: Prefix): FileOffset {
    return { position: end, __head: this.digestAt(end), __crc: checksum };
  }

  stat(): Promise<FileStats> {
    return statsOfOpen(this.#handle);
  }

  close(): Promise<void> {
    this.#gunzip?.destroy();
    return this.#handle.close();
  }

  async head(): Promise<Buffer> {
    while (this.#head.length < headBytes) if ((await this.#next()) === undefined) break;
    return this.#head;
  }

  digestAt(position: number): string {
    if (position < headBytes) return digestOf(this.#head.subarray(0, position));
    this.#digest ||= digestOf(this.#head);
    return this.#digest;
  }

  async #next(): Promise<Buffer | undefined> {
    if (this.#chunks === undefined) {
      // The iterator receives the errors.
      this.#gunzip = pipeline(compressedBytes(this.#handle), createGunzip({ chunkSize: chunkBytes }), () => {});
      this.#chunks = this.#gunzip[Symbol.asyncIterator]();
    }
    try {
      const { value: bytes } = await this.#chunks.next();
      if (bytes !== undefined && this.#head.length < headBytes)
        this.#head = Buffer.concat([this.#head, bytes.subarray(0, headBytes - this.#head.length)]);
      return bytes;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (!code?.startsWith('Z_')) unlessMissing(error as NodeJS.ErrnoException);
      this.damage = message;
      return undefined;
    }
  }
}

/** A stream of the handle would close it. */
async function* compressedBytes(handle: FileHandle): AsyncIterable<Buffer> {
  for (let at = 0; ; ) {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

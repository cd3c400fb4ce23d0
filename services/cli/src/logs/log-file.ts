import { closeSync, fstatSync, openSync, readSync, type Stats, statSync } from 'node:fs';
import { CommandError } from '../command.ts';
import { LineSplitter } from './line-splitter.ts';
import { type LogLine, LogParser } from './log-line.ts';

const chunkBytes = 64 * 1024;
const gzipMagic = 0x1f8b;

/** A log file that may still be written to, rotated or truncated. */
export class LogFile {
  readonly #node: string;
  readonly #path: string;
  #descriptor: number;
  #position = 0;
  /** The position up to which the file is read. `extend` advances it. */
  #end: number;
  #splitter = new LineSplitter();
  #parser: LogParser;

  /** `node` is the node name for lines that do not contain one. */
  constructor(path: string, node: string) {
    this.#path = path;
    this.#node = node;
    this.#parser = new LogParser(node);
    this.#descriptor = openFile(path);
    this.#end = fstatSync(this.#descriptor).size;
    const start = Buffer.alloc(2);
    if (readSync(this.#descriptor, start, 0, 2, 0) === 2 && start.readUInt16BE() === gzipMagic)
      throw new CommandError(`${path} is compressed; use: zcat ${path} | naru logs -`);
  }

  /** The size of the file when it was opened or last extended. */
  get end(): number {
    return this.#end;
  }

  /** Continues at the first line that starts at `position` or later. */
  seek(position: number): void {
    this.#splitter = new LineSplitter();
    this.#parser = new LogParser(this.#node);
    this.#position = position === 0 ? 0 : this.#nextLineStart(position - 1);
  }

  /**
   * Returns the lines up to the end. With `isFinal`, also returns an unterminated last line, which is still being
   * written or was truncated by a failure.
   */
  *lines(isFinal: boolean): Generator<LogLine> {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    while (this.#position < this.#end) {
      const length = Math.min(chunk.length, this.#end - this.#position);
      const bytesRead = readSync(this.#descriptor, chunk, 0, length, this.#position);
      if (bytesRead === 0) break;
      this.#position += bytesRead;
      for (const text of this.#splitter.push(chunk.subarray(0, bytesRead))) yield* this.#parser.parse(text);
    }
    if (isFinal) yield* this.takeRest();
  }

  /** Returns and discards the incomplete last line, if there is one. */
  takeRest(): LogLine[] {
    return this.#parser.parse(this.#splitter.takeRest());
  }

  /**
   * Makes newly written data readable. If the path now refers to a new file, that file is opened after the old file has
   * been read to its end. A file that has shrunk was truncated and is read from its start. Returns the incomplete last
   * line of the previous content.
   */
  extend(): LogLine[] {
    const old = fstatSync(this.#descriptor);
    this.#end = old.size;
    if (old.size < this.#position) return this.#restart();
    const current = statSync(this.#path, { throwIfNoEntry: false });
    if (current === undefined || isSameFile(current, old) || this.#position < old.size) return [];
    const descriptor = openFile(this.#path);
    closeSync(this.#descriptor);
    this.#descriptor = descriptor;
    this.#end = fstatSync(descriptor).size;
    return this.#restart();
  }

  #restart(): LogLine[] {
    this.#position = 0;
    return this.takeRest();
  }

  /** Returns the position after the first line feed at `position` or later. */
  #nextLineStart(position: number): number {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    for (let start = position; start < this.#end; start += chunkBytes) {
      const bytesRead = readSync(this.#descriptor, chunk, 0, chunkBytes, start);
      const index = chunk.subarray(0, bytesRead).indexOf('\n');
      if (index !== -1) return Math.min(start + index + 1, this.#end);
    }
    return this.#end;
  }
}

function isSameFile(a: Stats, b: Stats): boolean {
  return a.ino === b.ino && a.dev === b.dev;
}

function openFile(path: string): number {
  try {
    return openSync(path, 'r');
  } catch (error) {
    throw new CommandError(`cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Longer lines are truncated, so that a file without line breaks cannot exhaust memory. */
export const lineBytesMax = 1024 * 1024;

const lineFeed = 10;

/** Splits a stream of bytes into lines. */
export class LineSplitter {
  /** The pieces of the incomplete last line. */
  #pieces: Buffer[] = [];
  #length = 0;

  /** Returns the lines that `chunk` completes. The chunk may be reused afterwards. */
  *push(chunk: Buffer): Generator<string> {
    let start = 0;
    for (let end = chunk.indexOf(lineFeed); end !== -1; end = chunk.indexOf(lineFeed, start)) {
      this.#keep(chunk.subarray(start, end));
      yield this.takeRest();
      start = end + 1;
    }
    this.#keep(Buffer.from(chunk.subarray(start)));
  }

  /** Returns and discards the incomplete last line, which may be empty. */
  takeRest(): string {
    const line = Buffer.concat(this.#pieces).toString().replace(/\r$/, '');
    this.#pieces = [];
    this.#length = 0;
    return line;
  }

  #keep(piece: Buffer): void {
    const kept = piece.subarray(0, lineBytesMax - this.#length);
    if (kept.length === 0) return;
    this.#pieces.push(kept);
    this.#length += kept.length;
  }
}

import { isAscii, isUtf8 } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { byteOrderMarkOf } from '@naru/runtime/text';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { lineChecksum } from './line-checksum.ts';

/** The settings of all sources that read text. */
export const textSettings = {
  encoding: {
    type: 'string',
    default: 'UTF-8',
    oneOf: ['UTF-8', 'UTF-16LE', 'UTF-16BE', 'windows-1252', 'ISO-8859-1'],
    anyCase: true,
    doc: 'The character set of files without a byte-order mark.',
  },
  'line.max.bytes': {
    type: 'int',
    default: 1_048_576,
    min: 1,
    max: 67_108_864,
    doc: 'The maximum size of a line. A longer line is an error that follows `errors.tolerance`.',
  },
} as const satisfies PluginSettings;

export type TextConfig = PluginConfig<typeof textSettings>;
/** A writer without `O_APPEND` keeps its position when its file is truncated, and so leaves a hole of zero bytes. */
export type SplitConfig = TextConfig & { readonly skipsHoles?: boolean };
type Encoding = TextConfig['encoding'];

/** The bytes of a file before a position. */
export interface Prefix {
  readonly end: number;
  /** Their CRC-32. */
  readonly checksum: number;
}

/** A line, with the prefix that ends after its line break. */
export interface Line extends Prefix {
  /** Undefined if the line exceeds `line.max.bytes`. */
  readonly text: string | undefined;
  /** Whether the bytes are not text in the encoding. */
  readonly isMalformed: boolean;
  /** The line break, which is empty at the end of the file. */
  readonly ending: string;
}

export const encodingProblem =
  "the text has another encoding: set 'encoding', for example to windows-1252 or UTF-16LE, or correct the line";

/** In UTF-16, every second byte of Latin, Greek, Cyrillic, Hebrew or Arabic text is one of a few control characters. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: see above
const misreadUtf16 = /^\0$|^\0?(?:[^\0]\0){3}|^[\0\x03-\x06]?(?:[^\0][\0\x03-\x06])+$/;

/** Fewer zeros than this are part of a line, unless they begin the file. */
const holeUnitsMin = 8;

const noBytes: Buffer = Buffer.alloc(0);

/** Splits the bytes of a file at LF, CRLF and CR. It holds at most `line.max.bytes` between calls. */
export class LineSplitter {
  readonly #bytesMax: number;
  readonly #skipsHoles: boolean;
  #encoding: Encoding;
  /** The bytes of the incomplete line, and their position in the file. */
  #rest = noBytes;
  #position: number;
  #isTooLong = false;
  #checksum: number;

  /** To start in the middle of a file, pass its first bytes as well, because they may name the encoding. */
  constructor(config: SplitConfig, position = 0, head = noBytes, checksum = 0) {
    this.#checksum = checksum;
    this.#bytesMax = config['line.max.bytes'];
    this.#skipsHoles = config.skipsHoles === true;
    this.#encoding = byteOrderMarkOf(head)?.encoding ?? config.encoding;
    this.#position = position;
  }

  /** The bytes that precede the incomplete line. */
  get prefix(): Prefix {
    return { end: this.#position, checksum: this.#checksum };
  }

  get hasPartialLine(): boolean {
    return this.#rest.length > 0;
  }

  /** The size of a code unit. */
  get width(): number {
    return this.#encoding.startsWith('UTF-16') ? 2 : 1;
  }

  /** Returns the lines that these bytes complete. */
  push(bytes: Buffer): Line[] {
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    return this.#split(false);
  }

  /** Returns the last line if it has no complete line break. */
  end(): Line[] {
    return this.#split(true);
  }

  #split(isAtEnd: boolean): Line[] {
    const marked = this.#position === 0 ? byteOrderMarkOf(this.#rest) : undefined;
    if (marked !== undefined) {
      this.#encoding = marked.encoding;
      this.#drop(marked.length);
    }
    // An offset that was stored with another encoding can lie inside of a line break.
    if (this.#position % this.width !== 0 && this.#rest.length > 0) this.#drop(1);
    const bytes = this.#rest;
    const { width } = this;
    // The string has one character for each code unit, so its indexes give positions in the file.
    const units = codeUnits(bytes, this.#encoding);
    const needsDecoding = this.#encoding === 'UTF-8' && !isAscii(bytes);
    const hasZeros = bytes.includes(0);
    const needsCheck = needsDecoding || hasZeros || width === 2;
    const lines: Line[] = [];
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let checksum = this.#checksum;
    let start = 0;
    const add = (stop: number, ending: string, end: number): void => {
      const first = hasZeros ? this.#afterHole(units, start) : start;
      const text = needsDecoding ? bytes.toString('utf8', first, stop) : units.slice(first, stop);
      const isTooLong = this.#isTooLong || (stop - first) * width > this.#bytesMax;
      const isSuspect = needsCheck || (stop > 0 && units.charCodeAt(stop - 1) < 7);
      const isMalformed = isSuspect && !isTooLong && this.#isMalformed(text, start, stop);
      checksum = lineChecksum(view, start * width, end * width, checksum);
      lines.push({
        text: isTooLong ? undefined : text,
        isMalformed,
        ending,
        end: this.#position + end * width,
        checksum,
      });
      this.#isTooLong = false;
      start = end;
    };
    for (let cr = -1, lf = -1; ; ) {
      if (cr < start) cr = indexOrEnd(units, '\r', start);
      if (lf < start) lf = indexOrEnd(units, '\n', start);
      if (lf < cr) add(lf, '\n', lf + 1);
      else if (lf === cr + 1 && lf < units.length) add(cr, '\r\n', lf + 1);
      // A final CR may be the first half of a CRLF.
      else if (cr < units.length - (isAtEnd ? 0 : 1)) add(cr, '\r', cr + 1);
      else break;
    }
    const textStart = this.#afterHole(units, start);
    if (isAtEnd && textStart < units.length) add(units.length, '', units.length);
    // The end of a hole is kept, so that it is recognized again when its line is complete.
    else start = Math.max(start, textStart - holeUnitsMin);
    if ((units.length - 1 - Math.max(start, textStart)) * width > this.#bytesMax) {
      this.#isTooLong = true;
      start = units.length - 1;
    }
    this.#drop(start * width);
    return lines;
  }

  #isMalformed(text: string, start: number, stop: number): boolean {
    if (this.width === 2) return !text.isWellFormed();
    if (misreadUtf16.test(text)) return true;
    return text.includes('\ufffd') && !isUtf8(this.#rest.subarray(start, stop));
  }

  #afterHole(units: string, start: number): number {
    let end = start;
    while (this.#skipsHoles && units.charCodeAt(end) === 0) end++;
    return end - start >= holeUnitsMin || this.#position + start === 0 ? end : start;
  }

  #drop(count: number): void {
    if (count > 0) this.#checksum = crc32(this.#rest.subarray(0, count), this.#checksum);
    this.#rest = count === this.#rest.length ? noBytes : this.#rest.subarray(count);
    this.#position += count;
  }
}

function codeUnits(bytes: Buffer, encoding: Encoding): string {
  // Without `stream`, some releases of Node decode this character set as ISO-8859-1.
  if (encoding === 'windows-1252') return new TextDecoder(encoding).decode(bytes, { stream: true });
  if (encoding !== 'UTF-16BE') return bytes.toString(encoding === 'UTF-16LE' ? 'utf16le' : 'latin1');
  const pairs = Buffer.from(bytes.subarray(0, bytes.length & ~1));
  return pairs.swap16().toString('utf16le');
}

function indexOrEnd(text: string, character: string, from: number): number {
  const index = text.indexOf(character, from);
  return index < 0 ? text.length : index;
}

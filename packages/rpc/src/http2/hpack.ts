import { type HeaderField, huffmanCodeLengths, staticTable } from './hpack-tables.ts';
import { type Headers, Http2Error, headerListBytesMax } from './protocol.ts';

/** The default of SETTINGS_HEADER_TABLE_SIZE, which this implementation never changes. */
const tableBytesMax = 4_096;
const fieldOverheadBytes = 32;
const noDynamicTable = 0x20;
const literalWithoutIndexing = 0;

/**
 * Encodes a header block (RFC 7541) as plain literals. Compression would gain little, because records and frequent
 * calls use streams that stay open.
 */
export function encodeHeaders(headers: Readonly<Record<string, string>>): Buffer {
  let block = String.fromCharCode(noDynamicTable);
  for (const [name, value] of Object.entries(headers)) {
    block += String.fromCharCode(literalWithoutIndexing) + encodeString(name) + encodeString(value);
  }
  return Buffer.from(block, 'latin1');
}

function encodeString(text: string): string {
  if (text.length < 0x7f) return String.fromCharCode(text.length) + text;
  let prefix = '\x7f';
  let rest = text.length - 0x7f;
  for (; rest > 0x7f; rest >>>= 7) prefix += String.fromCharCode(0x80 | (rest & 0x7f));
  return prefix + String.fromCharCode(rest) + text;
}

/** Decodes the header blocks of one connection, all of them and in order, because they share a table. */
export class HeaderDecoder {
  /** The newest field is first. */
  readonly #table: HeaderField[] = [];
  #tableBytes = 0;
  #tableCapacity = tableBytesMax;
  #block: Buffer = Buffer.alloc(0);
  #position = 0;

  /** The values of a repeated name are joined by commas. Throws `Http2Error`. */
  decode(block: Buffer): Headers {
    this.#block = block;
    this.#position = 0;
    const headers: Record<string, string> = Object.create(null);
    let bytes = 0;
    while (this.#position < block.length) {
      const field = this.#nextField();
      if (field === undefined) continue;
      bytes += sizeOf(field);
      if (bytes > headerListBytesMax) throw new Http2Error('enhanceYourCalm', 'the headers are too large');
      const [name, value] = field;
      headers[name] = headers[name] === undefined ? value : `${headers[name]}, ${value}`;
    }
    return headers;
  }

  /** Returns undefined for an update of the table's capacity. */
  #nextField(): HeaderField | undefined {
    const first = this.#block[this.#position] as number;
    if (first >= 0x80) return this.#fieldAt(this.#integer(7));
    if (first >= 0x40) return this.#remember(this.#literal(6));
    if (first < 0x20) return this.#literal(4);
    this.#tableCapacity = this.#integer(5);
    if (this.#tableCapacity > tableBytesMax) throw malformed('the header table is too large');
    this.#evict();
    return undefined;
  }

  #literal(prefixBits: number): HeaderField {
    const index = this.#integer(prefixBits);
    const name = index === 0 ? this.#string() : this.#fieldAt(index)[0];
    return [name, this.#string()];
  }

  #fieldAt(index: number): HeaderField {
    const field = index <= staticTable.length ? staticTable[index - 1] : this.#table[index - staticTable.length - 1];
    if (field === undefined) throw malformed(`the header table has no entry ${index}`);
    return field;
  }

  #remember(field: HeaderField): HeaderField {
    this.#table.unshift(field);
    this.#tableBytes += sizeOf(field);
    this.#evict();
    return field;
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableCapacity) this.#tableBytes -= sizeOf(this.#table.pop() as HeaderField);
  }

  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed('an integer is too large');
  }

  #byte(): number {
    const byte = this.#block[this.#position++];
    if (byte === undefined) throw malformed('the block ends inside a field');
    return byte;
  }

  #string(): string {
    const isHuffman = (this.#block[this.#position] ?? 0) >= 0x80;
    const length = this.#integer(7);
    const start = this.#position;
    this.#position += length;
    if (this.#position > this.#block.length) throw malformed('the block ends inside a string');
    const bytes = this.#block.subarray(start, this.#position);
    return isHuffman ? decodeHuffman(bytes) : bytes.toString('latin1');
  }
}

function sizeOf([name, value]: HeaderField): number {
  return name.length + value.length + fieldOverheadBytes;
}

function malformed(reason: string): Http2Error {
  return new Http2Error('compressionError', `malformed headers: ${reason}`);
}

const endOfString = 256;
/** The symbols by their code. A code has a leading 1 here, which distinguishes codes of different lengths. */
let huffmanSymbols: Map<number, number> | undefined;

function buildHuffmanSymbols(): Map<number, number> {
  const symbols = new Map<number, number>();
  for (let length = 1, code = 2; symbols.size < huffmanCodeLengths.length; length++, code *= 2) {
    for (const [symbol, bits] of huffmanCodeLengths.entries()) if (bits === length) symbols.set(code++, symbol);
  }
  return symbols;
}

function decodeHuffman(bytes: Uint8Array): string {
  huffmanSymbols ??= buildHuffmanSymbols();
  let text = '';
  let code = 1;
  for (const byte of bytes) {
    for (let bit = 7; bit >= 0; bit--) {
      code = 2 * code + ((byte >> bit) & 1);
      const symbol = huffmanSymbols.get(code);
      if (symbol === undefined) continue;
      if (symbol === endOfString) throw malformed('a string contains the end-of-string symbol');
      text += String.fromCharCode(symbol);
      code = 1;
    }
  }
  // The padding consists of at most seven bits, all of which are 1.
  if (code > 0xff || (code & (code + 1)) !== 0) throw malformed('a string has invalid padding');
  return text;
}

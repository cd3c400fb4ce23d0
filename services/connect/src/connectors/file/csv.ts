import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { Schema } from '../../data/schema.ts';

export const csvSettings = {
  'csv.delimiter': {
    type: 'string',
    default: 'auto',
    refuse: (text) => (/^(auto|tab|[^"\s])$/.test(text) ? undefined : 'use auto, tab, or a character such as ;'),
    doc: 'A character, `tab`, or `auto` for the most frequent of comma, semicolon, tab and `|` in the first row.',
  },
  'csv.quotes': {
    type: 'string',
    default: 'auto',
    oneOf: ['auto', 'multiline', 'none'],
    doc: 'With `auto`, a quoted field can span lines unless the delimiter is a tab. With `none`, `"` is plain text.',
  },
  'csv.columns': { type: 'list', default: [], doc: 'The names of the columns, for files without a header row.' },
  'csv.skip.lines': { type: 'int', default: 0, min: 0, doc: 'The number of lines before the first row.' },
} as const satisfies PluginSettings;

export type CsvConfig = PluginConfig<typeof csvSettings> & { readonly 'line.max.bytes': number };

const delimiters = [',', ';', '\t', '|'];
const layoutFix = "check 'csv.delimiter', and set 'csv.skip.lines' if there are lines above the header";

/**
 * Parses CSV line by line. Unlike a parser of streams, it can resume at any row and continue after an invalid one,
 * which offsets and `errors.tolerance` need.
 */
export class CsvParser {
  /** Undefined until the first row has been read. */
  schema: Schema | undefined;
  /** Whether a field of the last line begins with a quotation mark that was taken for text. */
  hasStrayQuote = false;
  readonly #config: CsvConfig;
  /** Empty for a file with one column, and undefined until it is known. */
  #delimiter: string | undefined;
  #columns: readonly string[] = [];
  /** Whether the header has a space after each delimiter. Such spaces are then not part of the values either. */
  #isPadded = false;
  /** The names in the header, which is repeated in files that were joined. */
  #header: readonly string[] = [];
  #linesToSkip: number;
  /** A row whose last field has an open quotation mark. */
  #open: { readonly fields: string[]; readonly length: number } | undefined;

  constructor(config: CsvConfig) {
    const delimiter = config['csv.delimiter'];
    this.#config = config;
    this.#delimiter = delimiter === 'auto' ? undefined : delimiter === 'tab' ? '\t' : delimiter;
    this.#linesToSkip = config['csv.skip.lines'];
  }

  /** Whether the row continues in the next line. */
  get isInRow(): boolean {
    return this.#open !== undefined;
  }

  /** Returns the row that this line completes, if any. Throws a `DataError`, after which a new row begins. */
  parse(line: string, ending: string): Record<string, string | null> | undefined {
    if (this.schema === undefined && !this.isInRow && this.#isPreamble(line)) return undefined;
    this.#delimiter ??= delimiterOf(line);
    const isJoined = line.startsWith('\ufeff') && !this.isInRow;
    const fields = this.#split(isJoined ? line.slice(1) : line, ending, this.#delimiter);
    if (fields === undefined || fields.every((field) => field.trim() === '')) return undefined;
    if (this.schema === undefined) {
      const given = this.#config['csv.columns'];
      this.#setColumns(given.length > 0 ? given : fields.map((name) => name.trim()));
      this.#isPadded = given.length === 0 && fields.length > 1 && fields.slice(1).every((name) => name[0] === ' ');
      if (given.length === 0) return undefined;
    }
    const columns = this.#columns;
    if ((columns.length > 1 || isJoined) && this.#isHeader(fields)) return undefined;
    if (fields.length < columns.length || fields.slice(columns.length).some((field) => field !== '')) {
      const fix = this.#delimiter === '\t' ? `${layoutFix}, or csv.quotes=multiline if fields span lines` : layoutFix;
      throw new DataError(`the row has ${fields.length} fields instead of ${columns.length}: ${fix}`);
    }
    return Object.fromEntries(columns.map((name, index) => [name, fields[index] || null]));
  }

  /** Looks at the first lines of a file for comments or titles, which would become a header and its rows. */
  checkBeginning(lines: readonly string[]): void {
    if (this.#config['csv.columns'].length > 0) return;
    const candidates = this.#delimiter ? [this.#delimiter] : delimiters;
    const isRow = (line: string): boolean =>
      !/^(#|\/\/)/.test(line) && candidates.some((one) => line.replace(/"[^"]*"/g, '').includes(one));
    const skipped = this.#config['csv.skip.lines'];
    const header = lines.findIndex((line, index) => index >= skipped && (isRow(line) || /^(sep=|")/.test(line)));
    const filled = (from: number, to?: number): string[] => lines.slice(from, to).filter((line) => line.trim() !== '');
    if (header < 0 || filled(skipped, header).length < 2 || !filled(header).slice(0, 2).every(isRow)) return;
    throw new DataError(`the header seems to be in line ${header + 1}: set csv.skip.lines=${header}`);
  }

  /** Discards the incomplete row. */
  reset(): void {
    this.#open = undefined;
  }

  #isPreamble(line: string): boolean {
    if (this.#linesToSkip-- > 0 || line.trim() === '') return true;
    // Spreadsheets name the delimiter in this way.
    const [, named] = /^sep=([^"])$/.exec(line) ?? [];
    this.#delimiter ??= named;
    return named !== undefined;
  }

  #isHeader(fields: readonly string[]): boolean {
    const header = this.#header;
    if (!header.every((name) => fields.some((field) => field.trim() === name))) return false;
    if (header.every((name, index) => fields[index]?.trim() === name) && !fields.slice(header.length).some(Boolean))
      return true;
    throw new DataError('the row is a header with other columns: put it and its rows into a file of their own');
  }

  #setColumns(names: readonly string[]): void {
    // Spreadsheets append empty columns, and data frames leave the name of their index empty.
    const used = names.slice(0, names.findLastIndex((name) => name !== '') + 1);
    const columns = used.map((name, index) => name || `column${index + 1}`);
    if (new Set(columns).size < columns.length) {
      throw new DataError("two columns have the same name: rename one, or set 'csv.columns' and 'csv.skip.lines'");
    }
    this.#columns = columns;
    this.#header = used;
    const schema: Schema = { type: 'string', optional: true };
    this.schema = { type: 'struct', fields: columns.map((name) => ({ name, schema })) };
  }

  /** Returns undefined if the line ends inside of a quoted field. */
  #split(line: string, ending: string, delimiter: string): string[] | undefined {
    const { fields, length } = this.#open ?? { fields: [], length: 0 };
    let quoted = fields.pop();
    this.#open = undefined;
    this.hasStrayQuote = false;
    const quotes = this.#config['csv.quotes'];
    // Most programs that write tabs quote nothing, so a field may just begin with a quotation mark.
    const isQuoted = (start: number): boolean => {
      if (line[start] !== '"' || quotes === 'none') return false;
      if (delimiter !== '\t' || quotes === 'multiline') return true;
      const stop = closingQuote(line, start + 1);
      this.hasStrayQuote ||= stop === line.length;
      return stop < line.length && /^ *(\t|$)/.test(line.slice(stop + 1));
    };
    for (let at = 0; at <= line.length; quoted = undefined) {
      let start = at;
      while (quoted === undefined && line[start] === ' ') start++;
      if (quoted !== undefined || isQuoted(start)) {
        if (quoted === undefined) start++;
        const stop = closingQuote(line, start);
        quoted = (quoted ?? '') + line.slice(start, stop).replaceAll('""', '"');
        at = stop + 1;
      }
      if (at > line.length) {
        if (length > this.#config['line.max.bytes']) throw new DataError('a quoted field exceeds line.max.bytes');
        fields.push(quoted + ending);
        this.#open = { fields, length: length + line.length + 1 };
        return undefined;
      }
      const next = delimiter === '' ? -1 : line.indexOf(delimiter, at);
      const plain = line.slice(at, next < 0 ? undefined : next);
      if (delimiter === '' && delimiters.some((one) => plain.includes(one))) {
        throw new DataError(`the row has a delimiter, but the first line has none: ${layoutFix}`);
      }
      if (quoted !== undefined && plain.trim() !== '') {
        throw new DataError('text follows a quoted field: write a quotation mark inside of a field as ""');
      }
      fields.push(quoted ?? (this.#isPadded ? plain.trim() : plain));
      at += plain.length + 1;
    }
    return fields;
  }
}

/** Returns the length of the line if the field continues. */
function closingQuote(line: string, from: number): number {
  let index = line.indexOf('"', from);
  while (index >= 0 && line[index + 1] === '"') index = line.indexOf('"', index + 2);
  return index < 0 ? line.length : index;
}

function delimiterOf(line: string): string {
  const unquoted = line.replace(/"[^"]*"/g, '');
  const counts = delimiters.map((delimiter) => unquoted.split(delimiter).length - 1);
  const most = Math.max(...counts);
  if (most === 0) return '';
  const [first = '', second] = delimiters.filter((_, index) => counts[index] === most);
  if (second === undefined) return first;
  throw new DataError(
    `the delimiter may be ${JSON.stringify(first)} or ${JSON.stringify(second)}: set 'csv.delimiter'`,
  );
}

import { closest } from '@naru/config';
import {
  Composer,
  type CST,
  isAlias,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  type YAMLError,
} from 'yaml';

/** The parser needs about 250 times the size of its input. */
export const fileBytesMax = 4 * 1024 * 1024;
/** The size of a file with its aliases expanded: one for each value and each character. */
const expandedMax = 2 * fileBytesMax;
const depthMax = 16;
const tooDeep = `the values are nested too deeply; the limit is ${depthMax} levels`;
/** Each of these begins a collection or an item. A real file has at least two characters of text for each. */
const indicators = new Set('[{,-?');
const bareIndicatorsMax = 10_000;
const tooSparse = 'too many lists, mappings or items are empty or nearly so; check the program that wrote the file';

/** The reason why a line of the file cannot be applied. */
export class Mistake extends Error {
  readonly line: number;

  constructor({ line }: { readonly line: number }, message: string) {
    super(message);
    this.line = line;
  }
}

export type Fields = ReadonlyMap<string, Value>;

/** Scalars remain text, so that the topic `007` and a 64-bit limit keep their digits. An omitted value is undefined. */
export interface Value {
  readonly line: number;
  readonly content: string | null | undefined | Value[] | Map<string, Value>;
}

/** Returns the documents of a text in YAML or JSON. Throws a `Mistake`. */
export function parseValues(text: string): Value[] {
  const lineCounter = new LineCounter();
  const reader = new ValueReader(lineCounter);
  const tokens = tokensOf(text.replace(/\r+\n?/g, lineEnds), lineCounter);
  // The library would compare every pair of keys.
  return Array.from(new Composer({ uniqueKeys: false }).compose(tokens), ({ errors, warnings, contents }) => {
    const error = errors[0] ?? warnings[0];
    if (error !== undefined) throw new Mistake(lineCounter.linePos(error.pos[0]), syntaxText(error));
    return reader.read(contents, 0);
  });
}

/** Checks the syntax tree while it grows, because each collection or item takes about a kilobyte. */
function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let bareIndicators = 0;
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      // Only the first error is reported, and each further bracket could be another.
      if (token.type === 'error') return yield* parser.end();
    }
    // The stack also has the document and the value at depth 0.
    if (parser.stack.length > depthMax + 2) throw new Mistake(lines.linePos(parser.offset), tooDeep);
    bareIndicators = Math.max(0, bareIndicators + (indicators.has(lexeme) ? 1 : -Math.floor(lexeme.trim().length / 2)));
    if (bareIndicators > bareIndicatorsMax) throw new Mistake(lines.linePos(parser.offset), tooSparse);
  }
  yield* parser.end();
}

/** A file that was converted twice ends its lines with two carriage returns and a line feed. */
function lineEnds(ends: string): string {
  return ends.endsWith('\n') ? '\n' : '\n'.repeat(ends.length);
}

function syntaxText({ code, message }: YAMLError): string {
  if (code === 'BAD_ALIAS') return "a value that begins with * or & needs quotes, such as '*'";
  // The library appends the text that it did not expect.
  const reason = message.replace(/(?:(?<=\w): |(?<=escape sequence) | !).*/s, '');
  return `invalid YAML or JSON; check the indentation and the quotes (${reason})`;
}

class ValueReader {
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, { readonly value: Value; readonly size: number }>();
  #size = 0;

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  read(node: ParsedNode | null, depth: number): Value {
    if (node === null) return { line: 1, content: undefined };
    const { line } = this.#lines.linePos(node.range[0]);
    if (depth > depthMax) throw new Mistake({ line }, tooDeep);
    const before = this.#size++;
    const value = { line, content: this.#contentOf(node, line, depth + 1) };
    if (this.#size > expandedMax) throw new Mistake(value, 'the aliases make the file too large; split it');
    // An anchor is known only after its value, so no value can contain itself.
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, { value, size: this.#size - before });
    return value;
  }

  #contentOf(node: ParsedNode, line: number, depth: number): Value['content'] {
    if (isAlias(node)) {
      const anchor = this.#anchors.get(node.source);
      if (anchor === undefined)
        throw new Mistake({ line }, 'no anchor precedes this alias; a name with * needs quotes');
      this.#size += anchor.size;
      return anchor.value.content;
    }
    if (node.tag !== undefined && !node.tag.endsWith(':str')) throw new Mistake({ line }, 'tags are not supported');
    if (isScalar(node)) {
      this.#size += node.source.length;
      if (node.value === null) return node.source === '' ? undefined : null;
      // Text from a web page would silently name another user or resource.
      const odd = node.type === 'PLAIN' ? /^[‘’“”„]|(?![ \t])[\p{Cc}\p{Cf}\p{Z}]/u.exec(node.source) : null;
      if (odd === null) return node.source;
      const code = odd[0].codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
      throw new Mistake({ line }, `U+${code} is an invisible character or a typographic quote; retype the line`);
    }
    if (isSeq(node)) return node.items.map((item) => this.read(item, depth));
    const fields = new Map<string, Value>();
    for (const pair of node.items) {
      const key = this.read(pair.key, depth);
      const name = textOf(key, 'a key');
      if (fields.has(name)) throw new Mistake(key, `'${keyText(name)}' is already on line ${fields.get(name)?.line}`);
      fields.set(name, { line: key.line, content: this.read(pair.value, depth).content });
    }
    const merged = itemsOf(fields.get('<<')).flatMap((item) => [...fieldsOf(item, 'the value of <<')]);
    fields.delete('<<');
    for (const [name, value] of merged) if (!fields.has(name)) fields.set(name, value);
    return fields;
  }
}

/** Without a space after the colon, the value becomes part of the key. */
function keyText(key: string): string {
  return key.replace(/([:= ]).+/s, '$1…').slice(0, 100);
}

export function textOf(value: Value, what: string): string {
  const { content } = value;
  if (content === undefined || content === null) throw new Mistake(value, `${what} has no value`);
  if (typeof content !== 'string') throw new Mistake(value, `${what} must be a single value`);
  if (!content.isWellFormed() || content.includes('\0')) throw new Mistake(value, `${what} is not valid text`);
  return content;
}

/** A single value stands for a list with one item. */
export function itemsOf(value: Value | undefined): readonly Value[] {
  if (value?.content === undefined || value.content === null) return [];
  return Array.isArray(value.content) ? value.content : [value];
}

/** With `known`, any other key is a mistake, except that keys with the prefix `x-` may hold anchors and notes. */
export function fieldsOf(value: Value | undefined, what: string, known?: readonly string[]): Fields {
  if (value?.content === undefined || value.content === null) return new Map();
  if (!(value.content instanceof Map)) throw new Mistake(value, `${what} must consist of 'key: value' pairs`);
  for (const [key, field] of value.content) {
    if (known === undefined || known.includes(key) || key.startsWith('x-')) continue;
    const similar = closest(keyText(key), known);
    const hint = similar === undefined ? `the keys are ${known.join(', ')}` : `did you mean '${similar}'?`;
    throw new Mistake(field, `unknown key '${keyText(key)}' in ${what}; ${hint}`);
  }
  return value.content;
}

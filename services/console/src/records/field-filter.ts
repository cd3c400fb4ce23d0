// The language of the parameter `where`. An expression is parsed to comparisons, and is never run as code.
import { HttpError } from '@naru/http';
import { Decimal } from '../formats/json.ts';
import { numberPattern } from '../formats/scalars.ts';

export const roots = ['value', 'key', 'headers', 'partition', 'offset', 'timestamp'] as const;
export type Root = (typeof roots)[number];

/** Receives a function that returns the parts of a message. */
export type FieldFilter = (partOf: (root: Root) => unknown) => boolean;

const lengthMax = 1_000;
const comparisonsMax = 20;
const quoted = /"(?:[^"\\]|\\.)*"|'[^']*'/y;
const fieldName = /[\p{L}\p{M}\p{N}_$@-]+/uy;

/** Fails with status 400 and the position of the error. */
export function parseFieldFilter(text: string): FieldFilter {
  if (text.length > lengthMax) throw new HttpError(400, `the filter is longer than ${lengthMax} characters`);
  return new Parser(text).whole();
}

class Parser {
  readonly #text: string;
  #position = 0;
  #comparisons = 0;

  constructor(text: string) {
    this.#text = text.trimEnd();
  }

  whole(): FieldFilter {
    const filter = this.#alternatives();
    return this.#position === this.#text.length ? filter : this.#fail("'and' or 'or'");
  }

  #alternatives(): FieldFilter {
    const groups: FieldFilter[][] = [];
    do {
      const all = [this.#condition()];
      while (this.#take(/and\b|&&/iy)) all.push(this.#condition());
      groups.push(all);
    } while (this.#take(/or\b|\|\|/iy));
    return (partOf) => groups.some((all) => all.every((one) => one(partOf)));
  }

  #condition(): FieldFilter {
    if (this.#take(/not(?=[\s(])/iy)) {
      const inner = this.#condition();
      return (partOf) => !inner(partOf);
    }
    if (this.#take(/\(/y)) {
      const inner = this.#alternatives();
      return this.#take(/\)/y) ? inner : this.#fail("')'");
    }
    if (++this.#comparisons > comparisonsMax) this.#fail(`at most ${comparisonsMax} comparisons`);
    const path = this.#path();
    const root = roots.includes(path[0] as Root) ? (path.shift() as Root) : 'value';
    const operator = this.#take(/[<>]=?|!==?|={1,3}|contains\b|exists\b/iy)?.toLowerCase();
    if (operator === undefined) return this.#fail('=, !=, <, <=, >, >=, contains or exists');
    const test = operator === 'exists' ? undefined : testOf(operator, this.#literal(root));
    return (partOf) => someAt(partOf(root), path, 0, test);
  }

  #path(): string[] {
    const name = (): string => this.#string() ?? this.#take(fieldName) ?? this.#fail('the name of a field');
    const path = [name()];
    for (let mark = this.#take(/[.[]/y); mark !== undefined; mark = this.#take(/[.[]/y)) {
      path.push(name());
      if (mark === '[' && !this.#take(/]/y)) this.#fail("']'");
    }
    return path;
  }

  #literal(root: Root): Literal {
    const string = this.#string();
    const text = string ?? this.#take(/[^\s()"'=<>&|]+/y) ?? this.#fail('a value');
    if (root !== 'timestamp') return { text, number: string === undefined ? numberOf(text) : undefined };
    const number = numberOf(text) ?? Date.parse(text);
    return Number.isNaN(number) ? this.#fail('a time such as 2026-01-31T12:00Z') : { text, number };
  }

  #string(): string | undefined {
    const text = this.#take(quoted);
    try {
      return text?.[0] === '"' ? JSON.parse(text) : text?.slice(1, -1);
    } catch {
      return this.#fail("a string with JSON's escapes");
    }
  }

  #take(pattern: RegExp): string | undefined {
    while (/\s/.test(this.#text[this.#position] ?? '')) this.#position++;
    pattern.lastIndex = this.#position;
    const found = pattern.exec(this.#text)?.[0];
    this.#position += found?.length ?? 0;
    return found;
  }

  #fail(expected: string): never {
    const example = 'value.status = "paid" and value.total > 100';
    throw new HttpError(400, `the filter needs ${expected} at character ${this.#position + 1}. Example: ${example}`);
  }
}

interface Literal {
  readonly text: string;
  readonly number: number | bigint | undefined;
}

/** Receives undefined for an object, which differs from every literal. */
type Test = (scalar: unknown) => boolean;

function numberOf(text: string): number | bigint | undefined {
  if (!numberPattern.test(text)) return undefined;
  return /^-?\d{16,}$/.test(text) ? BigInt(text) : Number(text);
}

function testOf(operator: string, { text, number }: Literal): Test {
  const lower = text.toLowerCase();
  if (operator === 'contains') return (value) => value != null && String(value).toLowerCase().includes(lower);
  return (value) => {
    if (value === undefined || (value === null && text !== 'null')) return operator[0] === '!';
    const found = number === undefined ? String(value) : typeof value === 'number' ? value : numberOf(String(value));
    const wanted = number ?? text;
    if (found === undefined || Number.isNaN(found)) return operator[0] === '!';
    const order = found < wanted ? '<' : found > wanted ? '>' : '=';
    return operator[0] === '!' ? order !== '=' : operator.includes(order);
  };
}

/** An array matches if one of its items does. Without a test, the field only has to exist. */
function someAt(value: unknown, path: readonly string[], step: number, test: Test | undefined, depth = 0): boolean {
  if (value === undefined || depth > 200) return false;
  const name = path[step];
  if (name === undefined && test === undefined) return true;
  if (Array.isArray(value) && !/^\d+$/.test(name ?? '')) {
    return value.some((item) => someAt(item, path, step, test, depth + 1));
  }
  if (value instanceof Decimal) return name === undefined && test!(value.digits);
  if (typeof value !== 'object' || value === null) return name === undefined && test!(value);
  if (name === undefined) return test!(undefined);
  return Object.hasOwn(value, name) && someAt(Object(value)[name], path, step + 1, test, depth + 1);
}

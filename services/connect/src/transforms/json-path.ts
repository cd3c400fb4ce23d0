// The filters of Jayway's JsonPath. They differ from those of RFC 9535, which test the members of an object instead of
// the object itself, and which have neither `=~` nor `in`.
import { ConnectError } from '../api/errors.ts';
import { Decimal } from '../data/decimal.ts';
import { javaPattern } from '../data/java-regex.ts';
import { withScale } from '../data/physical.ts';
import { isFields } from '../data/values.ts';

/** Undefined stands for a missing field. */
type Operand = (data: unknown) => unknown;
type Test = (data: unknown) => boolean;

/** This also keeps the nesting within the stack. */
const lengthMax = 1_000;
const quoted = /^(?:'(?:[^'\\]|\\['"\\])*'|"(?:[^"\\]|\\['"\\])*")/;

/** Whether each operator holds for the sign of a comparison. NaN means that the values are not comparable. */
const operators: Readonly<Record<string, (sign: number) => boolean>> = {
  '==': (sign) => sign === 0,
  '!=': (sign) => sign !== 0,
  '<': (sign) => sign < 0,
  '<=': (sign) => sign <= 0,
  '>': (sign) => sign > 0,
  '>=': (sign) => sign >= 0,
};

function decimalOf(value: unknown): Decimal | undefined {
  if (value instanceof Decimal) return value;
  const text = value instanceof Date ? String(value.getTime()) : typeof value === 'object' ? '' : String(value);
  return /^-?\d{1,400}(?:\.\d{1,400})?(?:e[+-]?\d{1,3})?$/.test(text) ? Decimal.parse(text) : undefined;
}

function compare(a: unknown, b: unknown): number {
  if (a === b) return a === undefined ? Number.NaN : 0;
  if (typeof a === 'string' && typeof b === 'string') return a < b ? -1 : 1;
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (x === undefined || y === undefined) return Number.NaN;
  const scale = Math.max(x.scale, y.scale);
  return Number(withScale(x, scale)!.unscaled - withScale(y, scale)!.unscaled);
}

/** Parses `$.PATH[?(CONDITION)]`. The test returns undefined if there is no object or array at the path. */
export function jsonPathCondition(text: string): (data: unknown) => boolean | undefined {
  if (text.length > lengthMax) throw new ConnectError(`the condition has more than ${lengthMax} characters`);
  const parser = new Parser(text);
  parser.take(/^\$/);
  const path = parser.path();
  parser.need(/^\.?\[\s*\?\s*\(/, "'[?('");
  const test = parser.any();
  parser.need(/^\)\s*\]\s*$/, "an operator or the final ')]'");
  return (data) => {
    const found = path(data);
    return Array.isArray(found) ? found.some(test) : isFields(found) ? test(found) : undefined;
  };
}

class Parser {
  #rest: string;

  constructor(text: string) {
    this.#rest = text.trimStart();
  }

  take(pattern: RegExp): string | undefined {
    const token = pattern.exec(this.#rest)?.[0];
    if (token !== undefined) this.#rest = this.#rest.slice(token.length).trimStart();
    return token;
  }

  need(pattern: RegExp, what: string): string {
    const token = this.take(pattern);
    if (token !== undefined) return token;
    throw new ConnectError(`the condition needs ${what} ${this.#rest ? `before '${this.#rest}'` : 'at its end'}`);
  }

  path(): Operand {
    const steps: string[] = [];
    for (;;) {
      const name = this.take(/^\.[\p{L}\p{N}_$-]+/u);
      if (name === undefined && !this.take(/^\.?\[(?=\s*['"\d])/)) break;
      steps.push(name?.slice(1) ?? String(this.#literal()));
      if (name === undefined) this.need(/^\]/, "']'");
    }
    const member = (data: unknown, step: string): unknown =>
      (isFields(data) || Array.isArray(data)) && Object.hasOwn(data, step) ? Reflect.get(data, step) : undefined;
    return (data) => steps.reduce(member, data);
  }

  any(): Test {
    const groups = this.#list(/^\|\|/, () => this.#list(/^&&/, () => this.#test()));
    return (data) => groups.some((tests) => tests.every((test) => test(data)));
  }

  #list<T>(separator: RegExp, item: () => T): T[] {
    const items = [item()];
    while (this.take(separator)) items.push(item());
    return items;
  }

  #test(): Test {
    if (this.take(/^!/)) {
      const test = this.#test();
      return (data) => !test(data);
    }
    if (this.take(/^\(/)) {
      const test = this.any();
      this.need(/^\)/, "an operator or ')'");
      return test;
    }
    const left = this.#operand();
    const operator = this.take(/^(?:[=!<>]=|[<>]|=~|n?in\b)/i)?.toLowerCase();
    if (operator === undefined) return (data) => left(data) !== undefined;
    if (operator === '=~') {
      const regex = this.need(/^\/(?:[^/\\]|\\.)*\/i?/, 'a regular expression');
      const { whole } = javaPattern(regex.endsWith('i') ? `(?i)${regex.slice(1, -2)}` : regex.slice(1, -1));
      return (data) => typeof (left(data) ?? null) !== 'object' && whole.test(String(left(data)));
    }
    const holds = operators[operator];
    if (holds !== undefined) {
      const right = this.#operand();
      return (data) => holds(compare(left(data), right(data)));
    }
    this.need(/^\[/, "'['");
    const items = this.#list(/^,/, () => this.#literal());
    this.need(/^\]/, "']'");
    return (data) => items.some((item) => compare(left(data), item) === 0) === (operator === 'in');
  }

  #operand(): Operand {
    if (this.take(/^@/)) return this.path();
    const value = this.#literal();
    return () => value;
  }

  #literal(): unknown {
    const text = this.take(quoted);
    if (text !== undefined) return text.slice(1, -1).replace(/\\(.)/g, '$1');
    const word = this.take(/^(?:true|false|null)\b/);
    return word ? JSON.parse(word) : Decimal.parse(this.need(/^-?\d+(?:\.\d+)?/, "'@', a string or a number"));
  }
}

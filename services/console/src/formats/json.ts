import { serdes } from '@naru/client';

/** A number that a double cannot represent exactly. */
export class Decimal {
  readonly digits: string;

  constructor(digits: string) {
    this.digits = digits;
  }
}

/** A number that stands for a date or a time. Filters, downloads and forms use the number. */
export class Moment extends Decimal {
  readonly text: () => string | undefined;

  constructor(digits: string, text: () => string | undefined) {
    super(digits);
    this.text = text;
  }
}

const exact = serdes.json();
const depthMax = 200;

/** Long integers keep their digits, and a byte order mark is ignored. Throws if the text is not JSON. */
export function parseJson(text: string): unknown {
  const json = text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
  if (!/\d{16}/.test(json)) return JSON.parse(json);
  return exact.deserialize(Buffer.from(json), { topic: '', part: 'value', headers: [] });
}

/** Writes a decoded value as JSON, with bytes as `{"base64":"…"}`. Stops at `lengthMax` characters. */
export function printJson(
  root: unknown,
  lengthMax: number,
  spellsTimes = false,
): { readonly json: string; readonly isCut: boolean } {
  let json = '';
  const write = (text: string): boolean => {
    json += text;
    return json.length <= lengthMax;
  };
  const print = (value: unknown, depth: number): boolean => {
    if (spellsTimes && value instanceof Moment) return write(JSON.stringify(value.text()) ?? value.digits);
    if (value instanceof Decimal) return write(value.digits);
    if (value instanceof Uint8Array) return write(`{"base64":"${Buffer.from(value).toString('base64')}"}`);
    if (typeof value === 'bigint') return write(String(value));
    if (typeof value === 'number' && !Number.isFinite(value)) return write(`"${value}"`);
    if (typeof value !== 'object' || value === null || value instanceof Date)
      return write(JSON.stringify(value ?? null));
    if (depth === depthMax) return false;
    if (Array.isArray(value) || value instanceof Set) {
      return write('[') && [...value].every((item, i) => write(i ? ',' : '') && print(item, depth + 1)) && write(']');
    }
    const member = ([name, part]: [unknown, unknown], i: number): boolean =>
      write(`${i ? ',' : ''}${JSON.stringify(String(name))}:`) && print(part, depth + 1);
    return write('{') && (value instanceof Map ? [...value] : Object.entries(value)).every(member) && write('}');
  };
  const isCut = !print(root, 0);
  // A slice would keep the whole text in memory.
  return { json: isCut ? Buffer.from(json.slice(0, lengthMax)).toString() : json, isCut };
}

/** Reverses the way in which `printJson` writes bytes. */
export function withBytes(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(withBytes);
  const members = Object.entries(value);
  if (members.length === 1 && 'base64' in value && typeof value.base64 === 'string') {
    return Buffer.from(value.base64, 'base64');
  }
  return Object.fromEntries(members.map(([name, part]) => [name, withBytes(part)]));
}

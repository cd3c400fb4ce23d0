import { reviveNumbers } from '@naru/config/exact-json';
import { SchemaError } from '../errors.ts';
import { schemaLimits } from '../schema.ts';

/** A JSON object. */
export type JsonObject = { readonly [key: string]: unknown };

/** A number with its spelling. JavaScript would round a default such as 9223372036854775807. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  get isInteger(): boolean {
    return /^-?\d+$/.test(this.text);
  }
}

/** Tests a part of parsed JSON. For the values of an application, see `isRecord`. */
export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof JsonNumber);
}

/** Checks the size of a schema, and removes the byte-order mark with which some editors save files. */
export function schemaText(text: string): string {
  if (Buffer.byteLength(text) > schemaLimits.bytes) {
    throw new SchemaError(`it is longer than ${schemaLimits.bytes} bytes; split it with references`);
  }
  return text.replace(/^\uFEFF/, '');
}

/** Parses a schema that is written in JSON. */
export function parseJson(text: string): unknown {
  const json: unknown = JSON.parse(schemaText(text));
  checkNesting(json);
  return json;
}

export function checkNesting(value: unknown, depth = 1): void {
  if (typeof value !== 'object' || value === null) return;
  if (depth > schemaLimits.nesting) throw new SchemaError(`it is nested more than ${schemaLimits.nesting} levels deep`);
  for (const part of Object.values(value)) checkNesting(part, depth + 1);
}

/** Like `parseJson`, but each number is a `JsonNumber`. */
export function parseExactJson(text: string): unknown {
  return reviveNumbers(parseJson(text), schemaText(text), { number: (_, spelling) => new JsonNumber(spelling) });
}

/** Prints the result of `parseExactJson` without white space. */
export function printJson(value: unknown, spell = (number: JsonNumber): string => number.text): string {
  if (value instanceof JsonNumber) return spell(value);
  if (Array.isArray(value)) return `[${value.map((item) => printJson(item, spell))}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return `{${entries.map(([key, part]) => `${JSON.stringify(key)}:${printJson(part, spell)}`)}}`;
}

/** Returns one spelling for numbers that are equal in Java, where 0.00 is 0.0, but not 0. */
export function numberIdentity({ text, isInteger }: JsonNumber): string {
  if (isInteger) return text === '-0' ? '0' : text;
  return (text.startsWith('-') ? '-' : '') + Math.abs(Number(text)).toExponential();
}

/** Replaces the comments of an Avro or Protobuf schema by spaces, so that the positions in errors remain right. */
export function withoutComments(text: string): string {
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|'[^'\\]*(?:\\.[^'\\]*)*'?|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, (token) =>
    token.startsWith('//') || (token.startsWith('/*') && token.endsWith('*/')) ? token.replace(/./g, ' ') : token,
  );
}

export function mapValues<T>(object: JsonObject, change: (value: unknown, key: string) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, change(value, key)]));
}

/** Returns a copy in which the properties of all objects are sorted. */
export function sortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortedKeys);
  if (!isObject(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, sortedKeys(value[key])]));
}

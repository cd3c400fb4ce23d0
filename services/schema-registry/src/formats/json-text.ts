import { SchemaError } from '../errors.ts';
import { schemaLimits } from '../schema.ts';

/** A JSON object. */
export type JsonObject = { readonly [key: string]: unknown };

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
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

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Begins a string that stands for a number. It is a noncharacter, which Unicode reserves for such internal use. */
const numberMark = '\uFDD0';

/**
 * Returns the JSON text without white space, after `change` has rearranged its value. Numbers keep their spelling,
 * because JavaScript would round a default such as 9223372036854775807. `change` receives them as opaque strings.
 */
export function rewriteJson(text: string, change: (json: unknown) => unknown): string {
  parseJson(text);
  const marked = schemaText(text).replace(stringOrNumber, (token) =>
    token.startsWith('"') ? token : `"${numberMark}${token}"`,
  );
  if (/\uFDD0|\\ufdd0/i.test(text)) throw new SchemaError('it contains the noncharacter U+FDD0');
  return JSON.stringify(change(JSON.parse(marked))).replace(/"\uFDD0([^"]*)"/g, '$1');
}

/** Returns a copy in which the properties of all objects are sorted. */
export function sortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortedKeys);
  if (!isObject(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, sortedKeys(value[key])]));
}

import { isUtf8 } from 'node:buffer';
import type { Format } from '../api/records.ts';
import { parseJson } from './json.ts';
import { readRawProtobuf } from './raw-protobuf.ts';
import { guessScalar, isShortDouble, scalars } from './scalars.ts';
import { textOf } from './text.ts';
import { guessWindow, readWindow, windowBytes } from './windows.ts';

/** A key or value. Text is parsed as JSON only on demand, because most searches do not need that. */
export type Decoded =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'value'; readonly format: string; readonly value: unknown }
  | { readonly kind: 'binary'; readonly problem?: string };

/** Decodes the data of one registered schema. */
export type SchemaReader = (bytes: Buffer) => Decoded;

/** Decoding runs on the broker's event loop, and a larger value would delay its clients. */
export const decodedBytesMax = 2 * 1_048_576;
export const tooLarge = `the console decodes at most ${decodedBytesMax / 1_048_576} MiB of structured data`;

/** Never throws. `schema` is the reader of the schema id with which the bytes begin. */
export function decode(bytes: Buffer, format: Format, isKey: boolean, schema?: SchemaReader): Decoded {
  try {
    return format === 'auto' ? guess(bytes, isKey, schema) : decodeAs(bytes, format, schema);
  } catch (error) {
    return { kind: 'binary', problem: (error as Error).message };
  }
}

function guess(bytes: Buffer, isKey: boolean, schema: SchemaReader | undefined): Decoded {
  const window = isKey ? guessWindow(bytes) : undefined;
  if (window !== undefined) return decodeAs(bytes, window, schema);
  const registered = schema && decode(bytes, 'schema', false, schema);
  // Many longs begin like data with a schema id.
  if (registered !== undefined && (registered.kind !== 'binary' || guessScalar(bytes) === undefined)) return registered;
  const text = textOf(bytes);
  if (text !== undefined && !isShortDouble(bytes)) return { kind: 'text', text };
  return decodeAs(bytes, guessScalar(bytes) ?? 'binary', undefined);
}

function decodeAs(bytes: Buffer, format: Exclude<Format, 'auto'>, schema: SchemaReader | undefined): Decoded {
  switch (format) {
    case 'binary':
      return { kind: 'binary' };
    case 'text':
    case 'json':
      return { kind: 'text', text: bytes.toString() };
    case 'schema':
    case 'protobuf':
      if (bytes.length > decodedBytesMax) throw new Error(tooLarge);
      if (format === 'protobuf') return { kind: 'value', format: 'Protobuf', value: readRawProtobuf(bytes) };
      return schema?.(bytes) ?? { kind: 'binary', problem: 'the data does not begin with a schema id' };
    case 'time-window':
    case 'session-window':
    case 'window-store': {
      const window = readWindow(bytes, format);
      const inner = bytes.subarray(0, -windowBytes[format]);
      const key = structureOf(guess(inner, false, schema)) ?? inner;
      return { kind: 'value', format: 'Windowed', value: { key, ...window } };
    }
    default: {
      const { name, size, read } = scalars[format];
      if (bytes.length === size) return { kind: 'value', format: name, value: read(bytes) };
      return { kind: 'binary', problem: `the format ${name} has ${size} bytes, but the data has ${bytes.length}` };
    }
  }
}

export function looksLikeJson(text: string): boolean {
  return /^\s*(?:\{\s*["}]|\[\s*(?:[[\]{"]|(?:-?[\d.]+|true|false|null)\s*(?:,|\]\s*$)))/.test(text);
}

/** Returns the value that filters examine, or undefined for binary data. */
export function structureOf(decoded: Decoded): unknown {
  if (decoded.kind !== 'text') return decoded.kind === 'value' ? decoded.value : undefined;
  const { text } = decoded;
  try {
    return text.length <= decodedBytesMax && looksLikeJson(text) ? parseJson(text) : text;
  } catch {
    return text;
  }
}

/** Returns why text that is meant to be JSON or UTF-8 is not. */
export function problemOfText(bytes: Buffer, text: string, isJson: boolean): string | undefined {
  if (!isUtf8(bytes)) return 'the data is not valid UTF-8';
  try {
    if (isJson && text.length <= decodedBytesMax) parseJson(text);
    return undefined;
  } catch (error) {
    return `the data is not valid JSON: ${(error as Error).message}`;
  }
}

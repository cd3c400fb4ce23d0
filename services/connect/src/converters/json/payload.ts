// The JSON form of values that have a schema. Each schema is compiled once into a tree of functions.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';
import { decimalText, numberText } from '../../data/java-text.ts';
import type { LossHandler } from '../../data/loss.ts';
import {
  type Conversion,
  fromPhysical,
  nullable,
  pathOf,
  required,
  scaleOf,
  toPhysical,
  towardScale,
} from '../../data/physical.ts';
import { orReadable, readableForm } from '../../data/readable.ts';
import { logicalTypes, type Schema } from '../../data/schema.ts';
import { arrayAt, entriesAt, type Fields, isFields, mismatch, ownField, placeOf, setField } from '../../data/values.ts';

export const decimalSetting = {
  'decimal.format': {
    type: 'string',
    default: 'BASE64',
    oneOf: ['BASE64', 'NUMERIC'],
    anyCase: true,
    doc: 'How decimals are written: as the base64 of the unscaled value, or as a number. Both forms are read.',
  },
} as const;

/** The settings that affect the payload. */
export interface PayloadFormat {
  /** Whether decimals are written as numbers instead of base64. Both forms are always read. */
  readonly hasNumericDecimals: boolean;
  /** Whether null is replaced with the default of its schema. */
  readonly usesDefault: boolean;
  /** Whether a logical type that has a readable form is written in that form. */
  readonly isReadable?: (schema: Schema) => boolean;
  /** Receives the fields of a payload that its schema lacks. */
  readonly onLoss?: LossHandler;
}

/** Returns a function that checks a value against the schema and returns its JSON text. */
export function payloadWriter(schema: Schema, format: PayloadFormat, path = ''): Conversion<string> {
  return nullable(writerOf(schema, format, path), schema, path, { ifNull: 'null', usesDefault: format.usesDefault });
}

function writerOf(schema: Schema, format: PayloadFormat, path: string): Conversion<string> {
  const readable = readableForm(schema);
  if (readable !== undefined && format.isReadable?.(schema)) {
    const check = schema.type === 'struct' ? undefined : toPhysical(schema, path);
    return (value) => {
      check?.(value);
      const result = readable(value);
      return result instanceof Decimal ? decimalText(result) : `"${result}"`;
    };
  }
  if (schema.type === 'struct') {
    const fields = schema.fields!.map(({ name, schema: fieldSchema }, index) => ({
      name,
      label: `${index === 0 ? '' : ','}${JSON.stringify(name)}:`,
      write: payloadWriter(fieldSchema, format, pathOf(path, name)),
    }));
    return (value) => {
      if (!isFields(value)) throw mismatch(path, 'an object', value);
      let text = '{';
      for (const { name, label, write } of fields) text += label + write(ownField(value, name));
      return `${text}}`;
    };
  }
  if (schema.type === 'array') {
    const write = payloadWriter(schema.items!, format, path);
    return (value) => `[${Array.from(arrayAt(path, value), write).join()}]`;
  }
  if (schema.type !== 'map') return simpleWriter(schema, format, path);
  const [writeKey, write] = [payloadWriter(schema.keys!, format, path), payloadWriter(schema.values!, format, path)];
  return (value) => {
    const entries = entriesAt(path, value);
    return schema.keys!.type === 'string'
      ? `{${entries.map(([key, item]) => `${key === null ? '"null"' : writeKey(key)}:${write(item)}`).join()}}`
      : `[${entries.map(([key, item]) => `[${writeKey(key)},${write(item)}]`).join()}]`;
  };
}

function simpleWriter(schema: Schema, format: PayloadFormat, path: string): Conversion<string> {
  if (schema.name === logicalTypes.decimal && format.hasNumericDecimals) {
    return (value) => {
      if (value instanceof Decimal) return decimalText(value);
      throw mismatch(path, 'a Decimal', value);
    };
  }
  const physical = toPhysical(schema, path);
  switch (schema.type) {
    case 'string':
      return (value) => JSON.stringify(physical(value));
    case 'bytes':
      return (value) => `"${(physical(value) as Buffer).toString('base64')}"`;
    case 'float':
    case 'double':
      return (value) => {
        const text = numberText(physical(value) as number, schema);
        return nonFinite.has(text) ? `"${text}"` : text;
      };
    default:
      return (value) => String(physical(value));
  }
}

const nonFinite: ReadonlySet<unknown> = new Set(['NaN', 'Infinity', '-Infinity']);

/** Returns a function that checks parsed JSON against the schema and returns the value. */
export function payloadReader(schema: Schema, format: PayloadFormat, path = ''): Conversion {
  const read = orReadable(readerOf(schema, format, path), schema, path);
  const fallback = schema.default ?? null;
  return (json) => {
    if (json !== null && json !== undefined) return read(json);
    const value = json === null && !format.usesDefault ? null : fallback;
    if (value === null && !schema.optional) throw required(path);
    return value;
  };
}

function readerOf(schema: Schema, format: PayloadFormat, path: string): Conversion {
  if (schema.type === 'struct') {
    const fields = schema.fields!.map(({ name, schema: fieldSchema }) => ({
      name,
      read: payloadReader(fieldSchema, format, pathOf(path, name)),
    }));
    return (json) => {
      if (!isFields(json)) throw mismatch(path, 'an object', json);
      const value: Fields = {};
      let unknown = Object.keys(json).length;
      for (const { name, read } of fields) {
        const part = ownField(json, name);
        if (part !== undefined) unknown--;
        setField(value, name, read(part));
      }
      if (unknown > 0) checkDeclared(json, value, path, format.onLoss);
      return value;
    };
  }
  if (schema.type === 'array') {
    const read = payloadReader(schema.items!, format, path);
    return (json) => arrayAt(path, json).map(read);
  }
  if (schema.type !== 'map') return simpleReader(schema, path);
  const [readKey, read] = [payloadReader(schema.keys!, format, path), payloadReader(schema.values!, format, path)];
  if (schema.keys!.type === 'string') {
    return (json) => {
      if (!isFields(json)) throw mismatch(path, 'an object', json);
      return Object.fromEntries(Object.entries(json).map(([key, item]) => [key, read(item)]));
    };
  }
  return (json) => {
    if (!Array.isArray(json) || !json.every((pair) => Array.isArray(pair) && pair.length === 2)) {
      throw mismatch(path, 'an array of pairs', json);
    }
    return new Map(json.map(([key, item]) => [readKey(key), read(item)]));
  };
}

/** Reports a field of the JSON that is not in the value that was read from it. */
export function checkDeclared(json: Fields, value: Fields, path: string, onLoss: LossHandler | undefined): void {
  for (const name in json) {
    if (!Object.hasOwn(value, name) && json[name] !== null)
      onLoss?.(`${placeOf(pathOf(path, name))} would be dropped, because its schema lacks it: add it to the schema`);
  }
}

/** Returns the reader of a type that is not an array, a map or a struct. */
export function simpleReader(schema: Schema, path: string): Conversion {
  const logical = fromPhysical(schema, path);
  if (schema.type === 'float' || schema.type === 'double') {
    return (json) => logical(json instanceof Decimal || nonFinite.has(json) ? Number(String(json)) : json);
  }
  if (schema.type !== 'bytes') return logical;
  const scale = schema.name === logicalTypes.decimal ? scaleOf(schema) : undefined;
  return (json) => {
    if (scale !== undefined && (typeof json === 'number' || typeof json === 'bigint' || json instanceof Decimal)) {
      const decimal = json instanceof Decimal ? json : Decimal.parse(String(json));
      return towardScale(decimal, scale);
    }
    if (typeof json !== 'string') throw mismatch(path, 'base64 text', json);
    // Node skips invalid characters, which would silently change the bytes.
    const isValid = /^[A-Za-z0-9+/\s]*={0,2}$/.test(json) && json.replace(/\s/g, '').length % 4 === 0;
    if (!isValid) throw new DataError(`${placeOf(path)} is not valid base64`);
    return logical(Buffer.from(json, 'base64'));
  };
}

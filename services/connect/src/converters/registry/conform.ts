import { DataError } from '../../api/errors.ts';
import { type Conversion, nullable, pathOf, toPhysical } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { arrayAt, entriesAt, type Fields, fieldsAt, ownField, setField } from '../../data/values.ts';

/** The settings that change a value before it is written. */
export interface ConformOptions {
  readonly 'ignore.default.for.nullables'?: boolean;
  readonly 'scrub.invalid.names'?: boolean;
}

export const scrubSetting = {
  'scrub.invalid.names': {
    type: 'boolean',
    default: false,
    doc: 'Whether the characters that the format does not allow in names are replaced. Otherwise they are an error.',
  },
} as const;

/** Returns a name that is valid in Avro and Protobuf, with the replacements of Confluent's converters. */
export function identifier(name: string, options: ConformOptions): string {
  // Neither library can represent a field with this name.
  if (/^[A-Za-z_]\w*$/.test(name) && name !== '__proto__') return name;
  if (!options['scrub.invalid.names']) {
    throw new DataError(`the name '${name}' is not valid in this format: rename it, or set scrub.invalid.names=true`);
  }
  const escaped = (text: string): string => Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '_$&');
  const scrubbed = name.replace(/[ .*-]/g, '_').replace(/\W+/g, escaped);
  return /^(\d|$|__proto__$)/.test(scrubbed) ? `x${scrubbed}` : scrubbed;
}

/** Returns the name that a field has in the result of `conformer`. */
export function conformedName(name: string, options: ConformOptions): string {
  return options['scrub.invalid.names'] ? identifier(name, options) : name;
}

/** Returns a function that checks a value against its own schema, fills in defaults, and scrubs the names of fields. */
export function conformer(schema: Schema, options: ConformOptions, path = ''): Conversion {
  const usesDefault = options['ignore.default.for.nullables'] === false;
  return nullable(conformerOf(schema, options, path), schema, path, { ifNull: null, usesDefault });
}

function conformerOf(schema: Schema, options: ConformOptions, path: string): Conversion {
  if (schema.type === 'array') {
    const conform = conformer(schema.items!, options, path);
    return (value) => Array.from(arrayAt(path, value), conform);
  }
  if (schema.type === 'map') {
    const [keys, values] = [conformer(schema.keys!, options, path), conformer(schema.values!, options, path)];
    return (value) => new Map(entriesAt(path, value).map(([key, item]) => [keys(key), values(item)]));
  }
  if (schema.type !== 'struct') {
    const check = toPhysical(schema, path);
    return (value) => {
      check(value);
      return value;
    };
  }
  const fields = schema.fields!.map(({ name, schema: part }) => ({
    name,
    target: conformedName(name, options),
    conform: conformer(part, options, pathOf(path, name)),
  }));
  return (value) => {
    const given = fieldsAt(path, value);
    const result: Fields = {};
    for (const { name, target, conform } of fields) setField(result, target, conform(ownField(given, name)));
    return result;
  };
}

import { defaultOf } from '../formats/avro-defaults.ts';
import { type AvroField, type AvroRecord, type AvroType, branchesOf, type Primitive } from '../formats/avro-schema.ts';
import type { JsonObject } from '../formats/json-text.ts';
import { Output } from './avro-binary.ts';
import { branchFinder, isWrapped } from './avro-unions.ts';
import type { FormatOptions } from './format.ts';
import { fieldOf, isFloat, isInteger, isRecord, isText, kindOf } from './values.ts';

type Write = (output: Output, value: unknown) => void;

/** Is taken while it is in use, because a getter or a default may encode another value meanwhile. */
let spare: Output | undefined;
const spareBytesMax = 1_048_576;

/** Returns a function that checks and encodes values. */
export function encoderOf(type: AvroType, options: FormatOptions): (value: unknown) => Buffer {
  const write = new Writers(options).of(type);
  return (value) => {
    const output = spare ?? new Output();
    spare = undefined;
    try {
      write(output, value);
    } catch (error) {
      if (error instanceof RangeError)
        throw new Error('the value is circular, too deeply nested or too large', { cause: error });
      if (!(error instanceof Mismatch)) throw error;
      throw new Error(
        `${error.path.length === 0 ? 'the value' : `the field '${error.path.join('.')}'`} ${error.message}`,
      );
    }
    const payload = output.finish();
    if (payload.length <= spareBytesMax) spare = output;
    return payload;
  };
}

/** Returns the encoding of a field's default, if it has a valid one. */
export function encodedDefault(field: AvroField): Buffer | undefined {
  const value = defaultOf(field);
  return value === undefined ? undefined : encoderOf(field.type, { wrapUnions: true })(value);
}

/** The path is collected while the error propagates, so that valid values do not pay for it. */
class Mismatch extends Error {
  readonly path: (string | number)[] = [];
}

function reject(value: unknown, expected: string): never {
  throw new Mismatch(`is ${kindOf(value)}, but it must be a valid ${expected}`);
}

function writeAt(step: string | number, write: Write, output: Output, value: unknown): void {
  try {
    write(output, value);
  } catch (error) {
    if (error instanceof Mismatch) error.path.unshift(step);
    throw error;
  }
}

const primitives: Readonly<Record<Primitive, Write>> = {
  null: (_, value) => value === null || reject(value, 'null'),
  boolean: (output, value) => output.boolean(typeof value === 'boolean' ? value : reject(value, 'boolean')),
  int: (output, value) => output.int(typeof value === 'number' && value === (value | 0) ? value : reject(value, 'int')),
  long: (output, value) => output.long(isInteger(value, 64, true) ? (value as bigint) : reject(value, 'long')),
  float: (output, value) => output.float(isFloat(value) ? value : reject(value, 'float')),
  double: (output, value) => output.double(typeof value === 'number' ? value : reject(value, 'double')),
  bytes: (output, value) => output.bytes(value instanceof Uint8Array ? value : reject(value, 'bytes')),
  string: (output, value) => output.string(isText(value) ? value : reject(value, 'string')),
};

class Writers {
  readonly #options: FormatOptions;
  readonly #known = new Map<AvroType, Write>();

  constructor(options: FormatOptions) {
    this.#options = options;
  }

  of(type: AvroType): Write {
    if (!this.#known.has(type)) this.#known.set(type, this.#create(type));
    return this.#known.get(type)!;
  }

  #create(type: AvroType): Write {
    switch (type.kind) {
      case 'record':
        return this.#record(type);
      case 'union':
        return this.#union(type);
      case 'array':
        return arrayWriter(this.of(type.element));
      case 'map':
        return mapWriter(this.of(type.element));
      case 'enum': {
        const indexes = new Map<unknown, number>(type.symbols.map((symbol, index) => [symbol, index]));
        return (output, value) => output.int(indexes.get(value) ?? reject(value, type.name));
      }
      case 'fixed':
        return (output, value) =>
          output.fixed(
            value instanceof Uint8Array && value.length === type.size
              ? value
              : reject(value, `${type.name} of ${type.size} bytes`),
          );
      default:
        return primitives[type.kind];
    }
  }

  #union(type: AvroType): Write {
    const [branches, wraps] = [branchesOf(type), isWrapped(type, this.#options)];
    const [names, writers] = [branches.map(({ name }) => name), branches.map((branch) => this.of(branch))];
    const find = branchFinder(branches, wraps);
    return (output, value) => {
      const index = find(value) ?? reject(value, names.join(' or ') + (wraps ? ', written as { branch: value }' : ''));
      output.int(index);
      if (wraps && value !== null)
        writeAt(names[index]!, writers[index]!, output, (value as JsonObject)[names[index]!]);
      else writers[index]!(output, value);
    };
  }

  #record({ name, fields }: AvroRecord): Write {
    const names = fields.map((field) => field.name);
    const declared = new Set(names);
    const defaults: (Buffer | undefined)[] = [];
    let writers: Write[] | undefined;
    return (output, value) => {
      if (!isRecord(value, fields)) reject(value, name);
      // A record may contain itself, so its fields are compiled at the first use.
      writers ??= fields.map((field) => this.of(field.type));
      const keys = Object.keys(value);
      for (let i = 0; i < keys.length; i++) {
        if (keys[i] === names[i] || declared.has(keys[i]!)) continue;
        throw new Mismatch(`has the property '${keys[i]}', which is not a field of ${name}`);
      }
      for (let i = 0; i < names.length; i++) {
        let part = value[names[i]!];
        if (typeof part === 'function') part = fieldOf(value, names[i]!);
        if (part === undefined) defaults[i] ??= encodedDefault(fields[i]!);
        if (part === undefined && defaults[i]) output.fixed(defaults[i]!);
        else writeAt(names[i]!, writers[i]!, output, part);
      }
    };
  }
}

function arrayWriter(write: Write): Write {
  return (output, value) => {
    if (!Array.isArray(value)) reject(value, 'array');
    if (value.length > 0) output.int(value.length);
    for (let i = 0; i < value.length; i++) writeAt(i, write, output, value[i]);
    output.int(0);
  };
}

function mapWriter(write: Write): Write {
  return (output, value) => {
    if (!isRecord(value)) reject(value, 'map, written as a plain object');
    const keys = Object.keys(value);
    if (keys.length > 0) output.int(keys.length);
    for (const key of keys) {
      writeAt(key, primitives.string, output, key);
      writeAt(key, write, output, value[key]);
    }
    output.int(0);
  };
}

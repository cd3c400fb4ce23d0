import avsc from 'avsc';
// @ts-expect-error The module has no declarations.
import utils from 'avsc/lib/utils.js';
import { isObject, type JsonObject, parseJson } from '../formats/json-text.ts';
import { type Format, type FormatOptions, isInteger, kindOf, longOf, type Source } from './format.ts';

/** An Avro schema. Logical types have the values of their underlying types. */
export interface AvroFormat extends Format {
  readonly type: avsc.Type;
  /** The parsed text of the schema, with the properties that `type` omits. */
  readonly json: unknown;
  /** The parsed texts of the referenced schemas. Each follows its own dependencies. */
  readonly dependencies: readonly unknown[];
  /** Returns a function that decodes payloads of `writer` as values of this schema. */
  resolve(writer: AvroFormat): (payload: Buffer) => unknown;
}

export function compile({ text, dependencies: texts }: Source, options: FormatOptions): AvroFormat {
  const json = parseJson(text);
  const dependencies = [...new Set(texts.values())].map(parseJson);
  const shared = {
    registry: Object.create(null),
    typeHook: typeHook(options),
    omitRecordMethods: true,
    noAnonymousTypes: true,
  };
  const typeOf = (schema: unknown): avsc.Type =>
    avsc.Type.forSchema(schema as avsc.Schema, { ...shared, wrapUnions: options.wrapUnions ? 'always' : 'auto' });
  dependencies.forEach(typeOf);
  const type = typeOf(json);
  Object.values<avsc.Type>(shared.registry).forEach(makeValuesPlain);
  return {
    type,
    json,
    dependencies,
    name: type.name,
    encode(value) {
      if (!type.isValid(value, strict)) type.isValid(value, { ...strict, errorHook: reject });
      return type.toBuffer(value);
    },
    decode: (payload) => decode(type, payload, options.valuesMax),
    toJson: (value) => jsonOf(type, value),
    resolve(writer) {
      const resolver = type.createResolver(writer.type);
      if (type.equals(writer.type)) return writer.decode;
      // Such a payload may lack the length, which only its own format knows.
      if (writer.type.typeName === 'bytes') {
        return (payload) => type.fromBuffer(writer.type.toBuffer(writer.decode(payload)), resolver);
      }
      return (payload) => {
        // A resolver cannot use the bounded reader, so the payload is verified first.
        writer.decode(payload);
        return type.fromBuffer(payload, resolver);
      };
    },
  };
}

/** avsc generates a class for each record and branch, so equal values of two versions would not be deeply equal. */
function makeValuesPlain(type: avsc.Type): void {
  const { recordConstructor, _branchConstructor } = type as unknown as Record<
    string,
    { prototype: object } | undefined
  >;
  for (const generated of [recordConstructor, _branchConstructor])
    if (generated) generated.prototype = Object.prototype;
}

const strict = { noUndeclaredFields: true };

function reject(path: string[], value: unknown, type: avsc.Type): never {
  const place = path.length === 0 ? 'the value' : `the field '${path.join('.')}'`;
  if (type instanceof avsc.types.RecordType && isObject(value)) {
    const unknown = Object.keys(value).find((name) => type.field(name) === undefined);
    throw new Error(`${place} has the property '${unknown}', which is not a field of ${type.name}`);
  }
  const expected = branchesOf(type)?.map((branch) => branch.branchName) ?? [type.branchName];
  const form = type.typeName === 'union:wrapped' ? ', written as { branch: value }' : '';
  throw new Error(`${place} is ${kindOf(value)}, but it must be a valid ${expected.join(' or ')}${form}`);
}

/** Returns the branches of a union, and undefined for other types. */
export function branchesOf(type: avsc.Type): avsc.Type[] | undefined {
  return (type as { types?: avsc.Type[] }).types;
}

/** Gives longs all of their 64 bits, and accepts the schemas that Java accepts. */
function typeHook(options: FormatOptions): NonNullable<avsc.ForSchemaOptions['typeHook']> {
  const long = avsc.types.LongType.__with({
    fromBuffer: (bytes: Buffer) => longOf(bytes.readBigInt64LE(), options),
    toBuffer(value: number | bigint) {
      const bytes = Buffer.allocUnsafe(8);
      bytes.writeBigInt64LE(BigInt(value));
      return bytes;
    },
    fromJSON(value: number | string) {
      if (!/^-?\d+$/.test(String(value))) throw new Error('a long must be an integer');
      // JSON.parse rounds the largest long up to 2^63.
      return longOf(value === 2 ** 63 ? 2n ** 63n - 1n : BigInt(value), options);
    },
    toJSON: String,
    isValid: (value: unknown) => isInteger(value, 64, true),
    compare: (a: bigint, b: bigint) => (a < b ? -1 : a > b ? 1 : 0),
  });
  return (schema: unknown, context) => {
    if (nameOf(schema) === 'long') return long;
    if (Array.isArray(schema)) return unionOf(schema, context);
    if (isObject(schema) && schema.type === 'map') return new ExactMap(schema, context) as unknown as avsc.Type;
    if (!isObject(schema) || !Array.isArray(schema.fields)) return undefined;
    if (schema.fields.some((field) => field?.name === '__proto__'))
      throw new Error('the name __proto__ is not supported');
    if (!schema.fields.some(hasStrayNull)) {
      const isCounted = options.valuesMax !== undefined && (schema.type === 'record' || schema.type === 'error');
      return isCounted ? (new CountedRecord(schema, context) as unknown as avsc.Type) : undefined;
    }
    const fields = schema.fields.map((field) => (hasStrayNull(field) ? { ...field, default: undefined } : field));
    return avsc.Type.forSchema({ ...schema, fields } as avsc.Schema, context);
  };
}

function nameOf(schema: unknown): unknown {
  return isObject(schema) ? schema.type : schema;
}

/** Confluent's registry accepts the default null for any type, so many schemas have it. It counts as no default. */
function hasStrayNull(field: unknown): boolean {
  return isObject(field) && field.default === null && ![field.type].flat().map(nameOf).includes('null');
}

type Copying = { _copy(value: unknown, options?: { wrap?: number }): unknown };
type UnionClass = new (branches: unknown) => Copying & { readonly types: readonly (avsc.Type & Copying)[] };

/** Since Avro 1.12, the default of a union may match any branch. avsc tries only the first one. */
function withAnyDefault(base: unknown, isWrapped: boolean): UnionClass {
  return class extends (base as UnionClass) {
    override _copy(value: unknown, options?: { wrap?: number }): unknown {
      const isDefault = options?.wrap === 2;
      for (const branch of isDefault ? this.types : []) {
        try {
          const copy = branch._copy(value, options);
          return isWrapped ? branch.wrap(copy) : copy;
        } catch {
          // If no branch matches, the base class reports it.
        }
      }
      return super._copy(value, options);
    }
  };
}

const WrappedUnion = withAnyDefault(avsc.types.WrappedUnionType, true);
const UnwrappedUnion = withAnyDefault(avsc.types.UnwrappedUnionType, false);

function unionOf(schema: readonly unknown[], context: avsc.ForSchemaOptions): avsc.Type {
  const branches = schema.map((branch) => avsc.Type.forSchema(branch as avsc.Schema, context));
  branches.forEach(makeValuesPlain);
  const { typeName } = avsc.Type.forSchema(branches as unknown as avsc.Schema, { wrapUnions: context.wrapUnions });
  // avsc does not know that our long is a number.
  const numbers = branches.filter(({ branchName }) => /^(int|long|float|double)$/.test(branchName!));
  const Union = typeName === 'union:wrapped' || numbers.length > 1 ? WrappedUnion : UnwrappedUnion;
  return new Union(branches) as unknown as avsc.Type;
}

interface Tap {
  readonly buf: Buffer;
  readonly pos: number;
  readLong(): number;
  readString(): string;
}

type Reading = { _read(tap: Tap): unknown };
type MapClass = new (
  schema: unknown,
  options: unknown,
) => { valuesType: Reading; _check(...values: unknown[]): boolean };

/** avsc would write a `Map` as an empty map, and would lose the key `__proto__` when it reads one. */
class ExactMap extends (avsc.types.MapType as unknown as MapClass) {
  override _check(value: unknown, ...rest: unknown[]): boolean {
    if (value instanceof Map) throw new Error('a map must be a plain object, not a Map');
    return super._check(value, ...rest);
  }

  _read(tap: Tap): unknown {
    const entries: [string, unknown][] = [];
    for (let count = tap.readLong(); count !== 0; count = tap.readLong()) {
      // A negative count is followed by the size of the block.
      if (count < 0) tap.readLong();
      for (let i = Math.abs(count); i > 0; i--) entries.push([tap.readString(), this.valuesType._read(tap)]);
    }
    return Object.fromEntries(entries);
  }
}

/**
 * avsc trusts the counts in a payload, so a few damaged bytes could make it loop or allocate without end. Our longs do
 * not use `readLong`, which therefore reads only counts, lengths and indexes.
 */
class BoundedTap extends (utils.Tap as new (bytes: Buffer) => Tap) {
  #budget = 65_536 + 256 * this.buf.length;
  valuesLeft = Number.POSITIVE_INFINITY;

  take(values: number): void {
    this.valuesLeft -= values;
    if (this.valuesLeft < 0) throw new Error('it has too many fields and items');
  }

  override readLong(): number {
    const count = super.readLong();
    const size = Math.abs(count);
    this.#budget -= size;
    const isValid = this.#budget >= 0 && size <= 65_536 + this.buf.length && this.pos <= this.buf.length;
    if (!isValid) throw new Error('it is truncated, or a length in it is invalid');
    this.take(size);
    return count;
  }
}

type RecordClass = new (schema: unknown, options: unknown) => { fields: unknown[]; _createReader(): Reading['_read'] };

/** A record occupies no bytes of its own, so the counts in a payload do not limit nested records. */
class CountedRecord extends (avsc.types.RecordType as unknown as RecordClass) {
  override _createReader(): Reading['_read'] {
    const read = super._createReader();
    return (tap) => {
      if (tap instanceof BoundedTap) tap.take(this.fields.length);
      return read(tap);
    };
  }
}

function decode(type: avsc.Type, payload: Buffer, valuesMax = Number.POSITIVE_INFINITY): unknown {
  const tap = new BoundedTap(payload);
  // The lengths of strings are counted too.
  tap.valuesLeft = valuesMax + payload.length;
  const value = (type as unknown as Reading)._read(tap);
  if (tap.pos > payload.length) throw new Error('it is truncated');
  if (tap.pos < payload.length) throw new Error(`${payload.length - tap.pos} bytes follow the value`);
  return value;
}

/** Avro's JSON encoding. Unlike `toString` of avsc, it writes all digits of a long, and numbers that are not finite. */
function jsonOf(type: avsc.Type, value: unknown): string {
  if (value === null) return 'null';
  const object = (entries: [string, avsc.Type, unknown][]): string =>
    `{${entries.map(([name, type, part]) => `${JSON.stringify(name)}:${jsonOf(type, part)}`)}}`;
  const parts = value as JsonObject;
  const branches = branchesOf(type);
  if (branches !== undefined) {
    const isWrapped = type.typeName === 'union:wrapped';
    const branch = branches.find((one) => (isWrapped ? Object.hasOwn(parts, one.branchName!) : one.isValid(value)))!;
    return object([[branch.branchName!, branch, isWrapped ? parts[branch.branchName!] : value]]);
  }
  if (type instanceof avsc.types.RecordType)
    return object(type.fields.map(({ name, type }) => [name, type, parts[name]]));
  if (type instanceof avsc.types.MapType) {
    return object(Object.entries(parts).map(([key, part]) => [key, type.valuesType as avsc.Type, part]));
  }
  if (type instanceof avsc.types.ArrayType)
    return `[${(value as unknown[]).map((item) => jsonOf(type.itemsType, item))}]`;
  if (Buffer.isBuffer(value)) return JSON.stringify(value.toString('latin1'));
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`;
  return typeof value === 'bigint' ? String(value) : JSON.stringify(value);
}

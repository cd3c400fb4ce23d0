import { inspect } from 'node:util';
import type { RegistrySerdeOptions, SchemaType } from '@naru/schema-registry';
import protobuf from 'protobufjs';
import { parseProtobuf } from '../../../../services/schema-registry/src/formats/protobuf-file.ts';
import { avroSchemas } from '../../../schema-registry/oracle/avro-schemas.ts';
import type { Dice } from '../../../schema-registry/oracle/dice.ts';
import { jsonValues } from '../../../schema-registry/oracle/json-schemas.ts';
import { protobufSchemas } from '../../../schema-registry/oracle/protobuf-schemas.ts';

export interface SerdeCase {
  readonly name: string;
  readonly type: SchemaType;
  readonly writer: RegistrySerdeOptions;
  readonly reader: RegistrySerdeOptions;
  readonly value: unknown;
}

export const shown = (value: unknown): string => inspect(value, { depth: null, breakLength: Infinity, compact: true });

/** Returns a value for a scalar type of Avro, Protobuf or Connect. */
export function scalar(dice: Dice, type: string): unknown {
  if (type === 'null') return null;
  if (type.startsWith('bool')) return dice.chance(0.5);
  if (type === 'string') return dice.pick(['', 'a', '007', '서울 "😀"\n']);
  if (type === 'bytes') return Buffer.from(Array.from({ length: dice.nextInt(4) }, () => dice.nextInt(256)));
  if (type === 'float' || type === 'double') return dice.pick([0, 0.1, -1.5, 1e21, dice.nextFloat()]);
  const bits = Number(/\d+/.exec(type)?.[0] ?? (type === 'long' ? 64 : 32));
  const integer = (2n ** BigInt(dice.nextInt(bits)) - 1n) * (/^[uf]/.test(type) || dice.chance(0.5) ? 1n : -1n);
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

/** Release 0.3.0 mistook the members of every object for fields. That has its own cases, so that it hides nothing. */
const members = ['constructor', 'valueOf', 'toString', 'hasOwnProperty', 'toJSON'];
const withoutMembers = (schema: string): string => schema.replace(new RegExp(members.join('|'), 'g'), '$&_');

const few = <T>(dice: Dice, make: () => T): T[] => Array.from({ length: dice.nextInt(3) }, make);

/** Returns a value whose unions are wrapped. */
function avroValue(dice: Dice, schema: unknown, named: ReadonlyMap<unknown, unknown>): unknown {
  const of = (part: unknown): unknown => avroValue(dice, part, named);
  if (Array.isArray(schema)) {
    const branch = dice.pick(schema);
    const name = branch.name ?? branch.type ?? branch;
    return name === 'null' ? null : { [name]: of(branch) };
  }
  const { type = schema, fields, symbols, size, items, values } = Object(schema);
  if (named.has(type)) return of(named.get(type));
  if (fields) return Object.fromEntries(fields.map((one: Record<string, unknown>) => [one.name, of(one.type)]));
  if (type === 'enum') return dice.pick(symbols);
  if (type === 'fixed') return Buffer.alloc(size, dice.nextInt(256));
  if (type === 'array') return few(dice, () => of(items));
  if (type === 'map') return Object.fromEntries(few(dice, () => [scalar(dice, 'string'), of(values)]));
  return scalar(dice, type);
}

function avroCase(dice: Dice): SerdeCase {
  // Comments and the euro sign as a default of bytes are not valid Avro.
  const [schema, later] = avroSchemas(dice).map((text) =>
    withoutMembers(text)
      .replaceAll('€', 'e')
      .replace(/^\/\*.*\n/, ''),
  ) as [string, string];
  const named = new Map<unknown, unknown>();
  const parsed = JSON.parse(schema, (_, part) => {
    if (['record', 'enum', 'fixed'].includes(part?.type)) named.set(part.name, part);
    return part;
  });
  const reader = dice.pick<RegistrySerdeOptions>([{}, { longs: 'bigint' }, { wrapUnions: true }, { schema: later }]);
  const value = avroValue(dice, parsed, named);
  return { name: `${schema} ${shown(reader)}`, type: 'AVRO', writer: { schema, wrapUnions: true }, reader, value };
}

function protobufValue(dice: Dice, type: protobuf.Type, depth: number): object {
  const chosen = type.oneofsArray.map(({ fieldsArray }) => dice.pick(fieldsArray));
  const fields = type.fieldsArray.filter((one) => depth < 4 && (one.partOf ? chosen.includes(one) : dice.chance(0.8)));
  const entries = fields.map((field) => {
    const { resolvedType } = field;
    const element = (): unknown => {
      if (resolvedType instanceof protobuf.Type) return protobufValue(dice, resolvedType, depth + 1);
      return resolvedType ? dice.pick(Object.keys(resolvedType.values)) : scalar(dice, field.type);
    };
    if (!(field instanceof protobuf.MapField)) return [field.name, field.repeated ? few(dice, element) : element()];
    return [field.name, Object.fromEntries(few(dice, () => [scalar(dice, field.keyType), element()]))];
  });
  return Object.fromEntries(entries);
}

function protobufCase(dice: Dice, schema: string): SerdeCase {
  const { declared } = parseProtobuf(schema, new Map());
  const value = protobufValue(dice, declared.find(({ name }) => name === 'M') as protobuf.Type, 0);
  const reader = dice.pick<RegistrySerdeOptions>([{}, { longs: 'bigint' }, { schema }]);
  return {
    name: `${schema.replace(/\s+/g, ' ')} ${Object.keys(reader)}`,
    type: 'PROTOBUF',
    writer: { schema },
    reader,
    value,
  };
}

const wellKnown = ['Any', 'Duration', 'Empty', 'FieldMask', 'ListValue', 'Struct', 'Timestamp', 'UInt64Value', 'Value'];
const imports = ['any', 'duration', 'empty', 'field_mask', 'struct', 'timestamp', 'wrappers'];
const message = (type: string): string =>
  `syntax = "proto3"; ${imports.map((file) => `import "google/protobuf/${file}.proto";`).join(' ')}
  message M { ${type} v = 1; } enum E { Z = 0; a = 1; } message N { int32 a = 1; }`;

const fieldTypes: Readonly<Record<SchemaType, readonly unknown[]>> = {
  AVRO: [
    ...['null', 'boolean', 'int', 'long', 'float', 'double', 'string', 'bytes', ['null', 'string'], ['int', 'long']],
    { type: 'long', logicalType: 'timestamp-millis' },
    { type: 'map', values: 'int' },
    { type: 'array', items: 'int' },
    { type: 'record', name: 'N', fields: [{ name: 'a', type: 'int', default: 0 }] },
  ],
  PROTOBUF: 'bool|int32|uint64|float|double|string|bytes|E|N|repeated int32|map<string, int32>'.split('|'),
  JSON: [
    {},
    ...['integer', 'number', 'string', 'object', 'array'].map((type) => ({ type })),
    ...[{ format: 'date-time' }, { pattern: '^[a-z]+' }, { maxLength: 1 }, { minimum: 1 }, { multipleOf: 0.01 }],
    ...[{ uniqueItems: true }, { required: ['a'] }, { additionalProperties: false }, { enum: [1, 'a', null] }],
  ],
};
const schemaWith: Readonly<Record<SchemaType, (type: unknown) => string | object>> = {
  AVRO: (type) => ({ type: 'record', name: 'M', fields: [{ name: 'v', type }] }),
  PROTOBUF: (type) => message(String(type)),
  JSON: (v) => ({ type: 'object', properties: { v } }),
};
const anyValues: readonly unknown[] = [
  ...[undefined, null, true, 1, -1, -0, 1.5, 2 ** 31, 2 ** 53, 1e300, Number.NaN, 1n, 2n ** 62n, 'a', '1', '\ud800'],
  ...[Buffer.from('a'), Uint8Array.of(1), new Date(0), new Map([['a', 1]]), new Set([1]), [1], {}, { a: 1 }],
  ...[{ a: 1, b: 2 }, { a: 1, b: undefined }, { string: 'a' }, { long: 1 }],
];

/** Returns valid values of generated schemas, and every kind of JavaScript value for every kind of field. */
export function serdeCases(dice: Dice, size: number): SerdeCase[] {
  const times = (count: number, make: () => SerdeCase): SerdeCase[] => Array.from({ length: count * size }, make);
  const matrix = (['AVRO', 'PROTOBUF', 'JSON'] as const).flatMap((type) =>
    fieldTypes[type].flatMap((field) => {
      const writer = { schema: schemaWith[type](field) };
      const values = type === 'JSON' ? [...anyValues, ...jsonValues] : anyValues;
      return values.map((v) => ({ name: `field ${shown(field)}`, type, writer, reader: {}, value: { v } }));
    }),
  );
  return [
    ...times(150, () => avroCase(dice)),
    ...times(50, () => protobufCase(dice, withoutMembers(protobufSchemas(dice, 'p')[0]!))),
    ...wellKnown.flatMap((name) =>
      times(8, () => ({ ...protobufCase(dice, message(`google.protobuf.${name}`)), name })),
    ),
    ...matrix,
    ...members.map((name): SerdeCase => {
      const schema = `syntax = "proto3"; message M { optional int32 ${name} = 1; }`;
      return { name: `field named ${name}`, type: 'PROTOBUF', writer: { schema }, reader: {}, value: {} };
    }),
  ].map((one) => ({ ...one, name: `${one.type} ${one.name} with ${shown(one.value)}` }));
}

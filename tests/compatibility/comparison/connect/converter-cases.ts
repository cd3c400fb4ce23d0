import type { Properties, Schema } from '@naru/connect';
import { logicalIds, schemaOf, typeOf } from '../../../../services/connect/src/data/types.ts';
import type { Dice } from '../../../schema-registry/oracle/dice.ts';
import { scalar, shown } from './serde-cases.ts';

export interface ConverterCase {
  readonly name: string;
  /** A class name, or the format of a converter for a registry. */
  readonly converter: string;
  readonly settings: Properties;
  /** The data as `JsonConverter` writes it, because each version has its own class for decimals. */
  readonly json: string;
}

const variants: Readonly<Record<string, readonly string[]>> = {
  JsonConverter: ['schemas.enable=false', 'decimal.format=NUMERIC', 'replace.null.with.default=false'],
  AVRO: ['connect.meta.data=false', 'enhanced.avro.schema.support=true', 'ignore.default.for.nullables=true'],
  PROTOBUF: ['optional.for.nullables=true', 'optional.for.nullables=false', 'wrapper.for.nullables=true'],
  JSON: ['decimal.format=NUMERIC', 'object.additional.properties=false'],
  StringConverter: [],
  SimpleHeaderConverter: [],
};
const primitives = ['int8', 'int16', 'int32', 'int64', 'float', 'double', 'boolean', 'string', 'bytes'] as const;
const parameters: Readonly<Record<string, Properties>> = { decimal: { scale: '2' }, bits: { length: '16' } };
const withoutSchema = `1|1.0|1e3|0.1|1e21|9007199254740993|0.30000000000000004|0.10000000000000001|1.2345678901234567891
"a"|true|null|[1,0.5]|{"a":{}}`.split(/[|\n]/);

function payloadOf(dice: Dice, schema: Schema): unknown {
  if (schema.type === 'struct') return { scale: dice.nextInt(5), value: payloadOf(dice, { type: 'bytes' }) };
  if (schema.type === 'bytes') return Buffer.of(dice.nextInt(256), dice.nextInt(256)).toString('base64');
  return typeOf(schema).unit ? dice.nextInt(100_000) : scalar(dice, schema.type);
}

/** Returns the schema and the payload of a value in each position that it can have. */
function positionsOf({ fields, ...rest }: Schema, value: unknown): Record<string, readonly [object, unknown]> {
  const type = { ...rest, fields: fields?.map(({ name, schema }) => ({ field: name, ...schema })) };
  const field = (schema: object, v: unknown) =>
    [{ type: 'struct', name: 'a.Row', fields: [{ field: 'v', ...schema }] }, { v }] as const;
  return {
    bare: [type, value],
    required: field(type, value),
    optional: field({ ...type, optional: true }, value),
    null: field({ ...type, optional: true }, null),
    default: field({ ...type, optional: true, default: value }, null),
    array: field({ type: 'array', items: type }, [value]),
    map: field({ type: 'map', keys: { type: 'string' }, values: type }, { k: value }),
  };
}

/** Gives every type in every position to every converter, with its defaults or with one changed setting. */
export function converterCases(dice: Dice, size: number): ConverterCase[] {
  const schemas = [
    ...primitives.map((type): Schema => ({ type })),
    // Only the Avro converter creates the two types with Naru's own names.
    ...logicalIds.filter((id) => !id.endsWith('Instant')).map((id) => schemaOf(id, parameters[id])),
  ];
  const exact = (_: string, part: unknown): unknown => (typeof part === 'bigint' ? Object(JSON).rawJSON(part) : part);
  const typed = schemas.flatMap((one) =>
    Array.from({ length: size }, () => Object.entries(positionsOf(one, payloadOf(dice, one))))
      .flat()
      .map(([position, [schema, payload]]) => ({
        name: `${position} ${one.name ?? one.type} ${shown(payload)}`,
        json: JSON.stringify({ schema, payload }, exact),
      })),
  );
  const untyped = withoutSchema.map((v) => ({ name: `untyped ${v}`, json: `{"schema":null,"payload":{"v":${v}}}` }));
  return [...typed, ...untyped].flatMap(({ name, json }) =>
    Object.entries(variants).map(([converter, choices]) => {
      const changed = dice.chance(0.5) ? dice.some(choices, 1) : [];
      const settings = Object.fromEntries(changed.map((setting) => setting.split('=')));
      return { name: `${converter}(${changed}) ${name}`, converter, settings, json };
    }),
  );
}

import type { LossHandler } from '../../data/loss.ts';
import { isoText } from '../../data/moment.ts';
import { logicalTypes, type Schema } from '../../data/schema.ts';
import { decimalOf, type Kind, nanosecondsOf, typeOf } from '../../data/types.ts';
import { bySchema, type Fields, getField, isFields, setField } from '../../data/values.ts';

/** The mapping of an index or of a field. */
export interface Mapping {
  readonly type?: string;
  readonly format?: string;
  readonly fields?: object;
  readonly properties?: Readonly<Record<string, Mapping | undefined>>;
}

/** The source of a document keeps all digits, also where the index has fewer. */
const fieldTypes: Readonly<Record<Exclude<Kind, 'array' | 'map' | 'struct'>, string>> = {
  ...{ int8: 'byte', int16: 'short', int32: 'integer', int64: 'long', boolean: 'boolean' },
  ...{ float: 'float', double: 'double', decimal: 'double' },
  ...{ string: 'text', json: 'text', uuid: 'text', bytes: 'binary', bits: 'binary' },
  ...{ date: 'date', time: 'date', zonedTime: 'text', timestamp: 'date', instant: 'date' },
  ...{ duration: 'long', interval: 'text' },
};

/** Returns the mapping of a schema. The server would take a `double` whose first value is 1 for an integer. */
export function mappingOf(schema: Schema): Mapping | undefined {
  const { kind } = typeOf(schema);
  if (kind === 'array') return mappingOf(schema.items as Schema);
  if (kind === 'map') return undefined;
  if (kind === 'struct')
    return { properties: Object.fromEntries((schema.fields ?? []).map((one) => [one.name, mappingOf(one.schema)])) };
  const type = fieldTypes[kind];
  return type === 'text' ? { type, fields: { keyword: { type: 'keyword', ignore_above: 256 } } } : { type };
}

/** Whether a schema has times or decimals that JSON would write as bare integers or as objects. */
const needsConversion: (schema: Schema) => boolean = bySchema((schema) => {
  const { kind, unit } = typeOf(schema);
  if (Object.values<unknown>(logicalTypes).includes(schema.name) || kind === 'duration') return false;
  const parts = schema.fields?.map((field) => field.schema) ?? (schema.items ? [schema.items] : []);
  return kind === 'decimal' || unit !== undefined || parts.some(needsConversion);
});

/** Writes times as ISO 8601 text and decimals as numbers, unless the index has mapped their physical form. */
export function documentValue(
  value: unknown,
  schema: Schema,
  mapping: Mapping | undefined,
  onLoss: LossHandler,
): unknown {
  if (value === null || !needsConversion(schema)) return value;
  const type = typeOf(schema);
  if (Array.isArray(value) && schema.items)
    return value.map((item) => documentValue(item, schema.items!, mapping, onLoss));
  if (type.kind === 'decimal') return mapping?.properties ? value : decimalOf(value);
  if (isFields(value) && schema.fields) {
    const result: Fields = { ...value };
    for (const { name, schema: part } of schema.fields)
      if (Object.hasOwn(value, name))
        setField(result, name, documentValue(getField(value, name), part, mapping?.properties?.[name], onLoss));
    return result;
  }
  if (mapping?.format === 'epoch_millis' && type.unit === 'milliseconds') return value;
  if (/long|integer|double|float/.test(mapping?.type ?? '') || /^epoch_\w+$/.test(mapping?.format ?? '')) {
    onLoss(`the index would have a ${type.kind} as a number of ${type.unit}: map its field as a date in a new index`);
    return value;
  }
  const ns = nanosecondsOf(value, type);
  return typeof ns === 'string' ? ns : type.kind === 'date' ? isoText(ns, false) : `${isoText(ns)}Z`;
}

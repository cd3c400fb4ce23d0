import type { SinkRecord } from '../../api/record.ts';
import { nanosecondsParameter } from '../../converters/registry/annotations.ts';
import { pathOf } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { type LogicalId, type Nanoseconds, nanosecondsOf, schemaOf, temporalValue, typeOf } from '../../data/types.ts';
import { arrayAt, bySchema, entriesAt, getField, isFields, setField } from '../../data/values.ts';
import type { ColumnTypes } from './column-types.ts';

const units = ['milliseconds', 'microseconds', 'nanoseconds'];
const typesByKind: Partial<Record<string, readonly LogicalId[]>> = {
  instant: ['timestamp', 'microInstant', 'nanoInstant'],
  time: ['time', 'microTime', 'nanoTime'],
};

/** Returns the type for each of `units`, if the schema is that of a time whose unit is open. */
const typesOf = (schema: Schema): readonly LogicalId[] | undefined =>
  schema.parameters?.[nanosecondsParameter] ? typesByKind[typeOf(schema).kind] : undefined;

const hasTimes: (schema: Schema) => boolean = bySchema((schema) => {
  const parts = schema.fields?.map((field) => field.schema) ?? [schema.items ?? schema.values];
  return typesOf(schema) !== undefined || parts.some((part) => part && hasTimes(part));
});

/**
 * Chooses the units of Protobuf's times, whose schemas have none. A column keeps the unit of earlier files. A new one
 * has nanoseconds only if a value needs them, because they end in the year 2262 and not all readers know them.
 */
export function timeUnits(columns: ColumnTypes | undefined): (record: SinkRecord) => SinkRecord {
  const needsNanoseconds = new Set<string>();
  return (record) => {
    const { topic, value, valueSchema } = record;
    if (valueSchema === undefined || !hasTimes(valueSchema)) return record;
    const needed = new Map<string, number>();
    mapTimes(value, valueSchema, '', (ns, path) => {
      const unit = typeof ns === 'string' || ns % 1_000_000n === 0n ? 0 : ns % 1_000n === 0n ? 1 : 2;
      needed.set(path, Math.max(unit, needed.get(path) ?? 0));
      if (unit === 2 && !columns?.of(topic, path).length) needsNanoseconds.add(`${topic} ${path}`);
    });
    // Files from before the column types were stored have milliseconds.
    const usual = columns?.ignoresPoints(record.origin.topic) ? 0 : 1;
    const typeAt = (time: Schema, path: string): LogicalId => {
      const earlier = units.findLastIndex((unit) => columns?.of(topic, path).some((type) => type.includes(unit)));
      const unit = earlier >= 0 ? earlier : needsNanoseconds.has(`${topic} ${path}`) ? 2 : usual;
      return typesOf(time)![Math.max(unit, needed.get(path) ?? 0)]!;
    };
    return {
      ...record,
      value: mapTimes(value, valueSchema, '', (ns, path, time) => temporalValue(ns, typeAt(time, path))),
      valueSchema: retyped(valueSchema, '', typeAt),
    };
  };
}

/** The parts without times stay the same objects, so that two results are compared quickly. */
function retyped(schema: Schema, path: string, typeAt: (time: Schema, path: string) => LogicalId): Schema {
  if (!hasTimes(schema)) return schema;
  if (typesOf(schema)) return { ...schema, ...schemaOf(typeAt(schema, path)) };
  if (schema.items) return { ...schema, items: retyped(schema.items, `${path}[]`, typeAt) };
  if (schema.values) return { ...schema, values: retyped(schema.values, `${path}[]`, typeAt) };
  const fields = schema.fields!.map((one) => ({ ...one, schema: retyped(one.schema, pathOf(path, one.name), typeAt) }));
  return { ...schema, fields };
}

function mapTimes(
  value: unknown,
  schema: Schema,
  path: string,
  map: (ns: Nanoseconds, path: string, time: Schema) => unknown,
): unknown {
  if (value === null || !hasTimes(schema)) return value;
  if (typesOf(schema)) return map(nanosecondsOf(value, typeOf(schema)), path, schema);
  const mapItem = (item: unknown): unknown => mapTimes(item, (schema.items ?? schema.values)!, `${path}[]`, map);
  if (schema.items) return arrayAt(path, value).map(mapItem);
  if (schema.values) return new Map(entriesAt(path, value).map(([key, item]) => [key, mapItem(item)]));
  if (!isFields(value)) return value;
  const struct = { ...value };
  for (const { name, schema: part } of schema.fields!)
    if (hasTimes(part)) setField(struct, name, mapTimes(getField(value, name), part, pathOf(path, name), map));
  return struct;
}

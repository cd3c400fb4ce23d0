import type { Schema, SchemaType } from '../../data/schema.ts';

/** The types that hold every value of a numeric type. */
const widerTypes: Partial<Record<SchemaType, readonly SchemaType[]>> = {
  int8: ['int64', 'double'],
  int16: ['int64', 'double'],
  int32: ['int64', 'double'],
};

/**
 * Gives each integer of a schema the wider type that it has in an earlier version. A schema that is inferred from JSON
 * has an integer wherever a number happens to be whole.
 */
export function widenedLike(schema: Schema, earlier: Schema | undefined): Schema {
  if (earlier === undefined) return schema;
  if (schema.items) return { ...schema, items: widenedLike(schema.items, earlier.items) };
  if (schema.fields) {
    const known = new Map(earlier.fields?.map((field) => [field.name, field.schema]));
    const fields = schema.fields.map((field) => ({
      ...field,
      schema: widenedLike(field.schema, known.get(field.name)),
    }));
    return { ...schema, fields };
  }
  const isWider = !schema.name && !earlier.name && widerTypes[schema.type]?.includes(earlier.type);
  return isWider ? { ...schema, type: earlier.type } : schema;
}

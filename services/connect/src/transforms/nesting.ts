// Transforms that move data between levels of nesting, or from the value to the key.
import { DataError } from '../api/errors.ts';
import { transform } from '../api/transform.ts';
import type { Field, Schema } from '../data/schema.ts';
import {
  bySchema,
  checkDepth,
  type Fields,
  fieldOrDefault,
  getField,
  isFields,
  problemOf,
  setField,
} from '../data/values.ts';
import { FieldPath, syntaxSetting } from './field-path.ts';
import { defaultSetting, fieldsOf, notEmpty, requireFields, skippingNull, structLike, variants } from './parts.ts';

function pathProblems(setting: string, paths: readonly string[], syntax: 'V1' | 'V2'): Record<string, string> {
  const problem = problemOf(() => paths.map((path) => new FieldPath(path, syntax)));
  return problem === undefined ? {} : { [setting]: problem };
}

/** Kafka's `ExtractField`. */
export const ExtractField = variants({
  config: {
    field: { type: 'string', required: true, doc: 'The field that replaces the whole key or value.' },
    ...syntaxSetting,
    ...defaultSetting,
  },
  validate: (config) => pathProblems('field', [config.field], config['field.syntax.version']),
  create(config) {
    const path = new FieldPath(config.field, config['field.syntax.version']);
    return (value, schema) => ({
      value: path.valueIn(value, schema, config['replace.null.with.default']),
      schema: schema && path.schemaIn(schema),
    });
  },
});

/** Kafka's `HoistField`. */
export const HoistField = variants({
  config: { field: { type: 'string', required: true, doc: 'The name of the only field of the new struct or object.' } },
  create({ field }) {
    const schemaOf = bySchema((schema): Schema => ({ type: 'struct', fields: [{ name: field, schema }] }));
    return (value, schema) => ({ schema: schema && schemaOf(schema), value: { [field]: value } });
  },
});

/** Kafka's `ValueToKey`. */
export const ValueToKey = transform({
  config: {
    fields: { type: 'list', required: true, refuse: notEmpty, doc: 'The fields of the value that form the new key.' },
    ...syntaxSetting,
    ...defaultSetting,
  },
  validate: (config) => pathProblems('fields', config.fields, config['field.syntax.version']),
  create(config) {
    const paths = [...new Set(config.fields)].map((field) => new FieldPath(field, config['field.syntax.version']));
    const schemaOf = bySchema(
      (schema): Schema => ({
        type: 'struct',
        fields: paths.map((path) => ({ name: path.text, schema: path.schemaIn(schema) })),
      }),
    );
    return (record) => {
      const { valueSchema } = record;
      const value = requireFields(record.value, valueSchema);
      const key: Fields = {};
      for (const path of paths)
        setField(key, path.text, path.valueIn(value, valueSchema, config['replace.null.with.default']));
      return { ...record, key, keySchema: valueSchema && schemaOf(valueSchema) };
    };
  },
});

/** A field of the flattened struct, with the names that lead to it in the original. */
interface Leaf extends Field {
  readonly steps: readonly string[];
  /** The schema of the original field, without the defaults of its parents. */
  readonly own: Schema;
}

/** Kafka's `Flatten`. */
export const Flatten = variants({
  config: {
    delimiter: { type: 'string', default: '.', doc: 'The text between the names of a nested field.' },
    ...defaultSetting,
  },
  create({ delimiter, 'replace.null.with.default': usesDefault }) {
    const planOf = bySchema((schema) => {
      const leaves = leavesOf(schema, [], delimiter);
      return {
        leaves,
        schema: structLike(
          schema,
          leaves.map(({ name, schema }) => ({ name, schema })),
        ),
      };
    });
    const flatten = (fields: Fields, prefix: string, result: Fields, depth: number): Fields => {
      checkDepth(depth);
      for (const [step, value] of Object.entries(fields)) {
        const name = prefix === '' ? step : prefix + delimiter + step;
        if (isFields(value) && Object.keys(value).length > 0) flatten(value, name, result, depth + 1);
        else if (Object.hasOwn(result, name)) throw new DataError(`two fields would have the name '${name}'`);
        else setField(result, name, value);
      }
      return result;
    };
    return skippingNull((value, schema) => {
      const fields = requireFields(value, schema);
      if (schema === undefined) return { value: flatten(fields, '', {}, 0) };
      const plan = planOf(schema);
      const result: Fields = {};
      for (const leaf of plan.leaves) setField(result, leaf.name, leafValue(leaf, fields, usesDefault));
      return { schema: plan.schema, value: result };
    });
  },
});

/** A field inherits `optional` and its part of the default from its parents. */
function leavesOf(struct: Schema, parents: readonly string[], delimiter: string): Leaf[] {
  return fieldsOf(struct).flatMap(({ name, schema: own }) => {
    const steps = [...parents, name];
    const fallback = own.default ?? (isFields(struct.default) ? getField(struct.default, name) : null);
    const schema = {
      ...own,
      ...(struct.optional && { optional: true }),
      ...(fallback !== null && { default: fallback }),
    };
    if (schema.type === 'struct') return leavesOf(schema, steps, delimiter);
    if (schema.type === 'map')
      throw new DataError(`the field '${steps.join('.')}' is a map, which cannot be flattened`);
    return [{ name: steps.join(delimiter), schema, steps, own }];
  });
}

function leafValue({ steps, own }: Leaf, root: Fields, usesDefault: boolean): unknown {
  let value: unknown = root;
  for (let at = 0; at < steps.length && value !== null; at++)
    value = fieldOrDefault(
      requireFields(value, undefined),
      steps[at]!,
      at === steps.length - 1 ? own : undefined,
      usesDefault,
    );
  return value;
}

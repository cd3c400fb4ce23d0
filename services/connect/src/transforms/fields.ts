// Transforms that add, remove, rename or mask fields.
import { DataError } from '../api/errors.ts';
import type { ConnectRecord, SinkRecord } from '../api/record.ts';
import { Decimal } from '../data/decimal.ts';
import { unscaledBytes } from '../data/physical.ts';
import { logicalSchemas, type Schema } from '../data/schema.ts';
import { logicalIdOf } from '../data/types.ts';
import { bySchema, int64, isFields, kindOf } from '../data/values.ts';
import { cast } from './cast.ts';
import { columnOf, editNamed, hiding } from './named-fields.ts';
import {
  type Addition,
  defaultSetting,
  editFields,
  notEmpty,
  type Replacement,
  skippingNull,
  variants,
} from './parts.ts';

/** Kafka's `ReplaceField`. */
export const ReplaceField = variants({
  config: {
    exclude: { type: 'list', default: [], doc: 'The fields to remove. It takes precedence over `include`.' },
    include: { type: 'list', default: [], doc: 'The fields to keep. If it is empty, all fields are kept.' },
    renames: {
      type: 'list',
      default: [],
      doc: 'The fields to rename, as `old:new` pairs.',
      refuse: (pairs) => (pairs.every((pair) => /^[^:]*:[^:]+$/.test(pair)) ? undefined : 'each item must be old:new'),
    },
    blacklist: { type: 'list', default: [], doc: 'The name of `exclude` before Kafka 4.0.' },
    whitelist: { type: 'list', default: [], doc: 'The name of `include` before Kafka 4.0.' },
    ...defaultSetting,
  },
  create(config, isKey) {
    const excluded = [...config.exclude, ...config.blacklist];
    const included = config.include.length > 0 ? config.include : config.whitelist;
    const pairs = config.renames.map((pair) => pair.split(':') as [string, string]);
    const change = editNamed([...excluded, ...included, ...pairs.map(([from]) => from)], (fields, isEvent) => {
      const [exclude, include] = [fieldsAmong(excluded, fields), fieldsAmong(included, fields)];
      const lacksRows = isEvent && !include.has('before') && !include.has('after');
      // The included columns need their rows.
      if (lacksRows && include.size > 0 && included.some((item) => !fields.has(item)))
        include.add('before').add('after');
      const renames = new Map(
        pairs.map(([from, to]) => [fields.get(from), from.startsWith(fields.get(from) ?? '') ? to : columnOf(to)]),
      );
      const rename = (name: string): string | undefined =>
        exclude.has(name) || (include.size > 0 && !include.has(name)) ? undefined : (renames.get(name) ?? name);
      return { usesDefault: config['replace.null.with.default'], rename };
    });
    return hiding(change, excluded, { isKey });
  },
});

function fieldsAmong(items: readonly string[], fields: ReadonlyMap<string, string>): Set<string> {
  return new Set(items.flatMap((item) => fields.get(item) ?? []));
}

const inserted = (what: string) =>
  ({
    type: 'string',
    doc: `The name of the field for ${what}. With the suffix \`!\`, its schema is not optional.`,
  }) as const;

/** Kafka's `InsertField`. */
export const InsertField = variants({
  config: {
    'topic.field': inserted('the topic'),
    'partition.field': inserted('the partition'),
    'offset.field': inserted('the offset, which only the records of a sink have'),
    'timestamp.field': inserted('the timestamp'),
    'static.field': inserted('`static.value`'),
    'static.value': { type: 'string', doc: 'The text that `static.field` receives.' },
    ...defaultSetting,
  },
  validate(config) {
    if (config['static.field'] !== undefined && config['static.value'] === undefined) {
      return { 'static.value': "it is required if 'static.field' is set" };
    }
    const isAnySet = Object.entries(config).some(([name, value]) => name.endsWith('.field') && value !== undefined);
    return isAnySet ? {} : { 'static.field': 'set at least one field to insert' };
  },
  create(config) {
    const addition = (field: string | undefined, schema: Schema, value: Addition['value']): Addition[] =>
      field === undefined
        ? []
        : [{ name: field.replace(/[?!]$/, ''), schema: { ...schema, optional: !field.endsWith('!') }, value }];
    const additions = [
      ...addition(config['topic.field'], { type: 'string' }, (record) => record.topic),
      ...addition(config['partition.field'], { type: 'int32' }, (record) => record.partition),
      ...addition(config['offset.field'], { type: 'int64' }, offsetOf),
      ...addition(config['timestamp.field'], logicalSchemas.timestamp, ({ timestamp }, hasSchema) =>
        hasSchema && timestamp !== undefined ? new Date(timestamp) : timestamp,
      ),
      ...addition(config['static.field'], { type: 'string' }, () => config['static.value']),
    ];
    return skippingNull(editFields({ usesDefault: config['replace.null.with.default'], additions }));
  },
});

function offsetOf(record: ConnectRecord): number | bigint {
  if ('origin' in record) return int64((record as SinkRecord).origin.offset);
  throw new DataError("the record of a source has no offset yet: remove 'offset.field'");
}

/** Kafka's `MaskField`. */
export const MaskField = variants({
  config: {
    fields: { type: 'list', required: true, refuse: notEmpty, doc: 'The fields to mask.' },
    replacement: {
      type: 'string',
      refuse: notEmpty,
      doc: 'The replacement for strings and numbers. By default, a value becomes empty, zero or false.',
    },
    ...defaultSetting,
  },
  create({ fields, replacement, 'replace.null.with.default': usesDefault }, isKey) {
    const masked: Replacement['value'] = (value, schema) => {
      if (schema === undefined || logicalIdOf(schema) !== 'variableDecimal')
        return replacement === undefined ? emptyLike(value, schema) : replaced(value, schema, replacement);
      const { scale, unscaled } = Decimal.parse(replacement ?? '0');
      return { scale, value: unscaledBytes(unscaled) };
    };
    const mask: Replacement = {
      // The default of an added column is the value of all older rows.
      schema: (schema) =>
        (schema.default ?? null) === null ? schema : { ...schema, default: masked(schema.default, schema) },
      value: masked,
    };
    const change = editNamed(fields, (named) => ({
      usesDefault,
      keepsOptional: true,
      replacements: new Map(Array.from(named.values(), (name) => [name, mask])),
    }));
    return hiding(change, fields, { isKey, coversRows: true });
  },
});

function emptyLike(value: unknown, schema: Schema | undefined): unknown {
  if (typeof value === 'string') return '';
  if (typeof value === 'number' || typeof value === 'bigint') return 0;
  if (typeof value === 'boolean') return false;
  if (value instanceof Decimal) return new Decimal(0n, 0);
  if (value instanceof Date) return new Date(0);
  if (value instanceof Uint8Array) return Buffer.alloc(0);
  if (value instanceof Map) return new Map();
  if (Array.isArray(value)) return [];
  if (isFields(value) && schema?.type !== 'struct') return {};
  throw new DataError('a struct cannot be masked: flatten it first, or remove it with ReplaceField');
}

function replaced(value: unknown, schema: Schema | undefined, replacement: string): unknown {
  if (typeof value === 'string') return replacement;
  if (value instanceof Decimal) return Decimal.parse(replacement);
  if (typeof value !== 'number' && typeof value !== 'bigint') {
    throw new DataError(`only strings and numbers can be masked with a replacement, but a field is ${kindOf(value)}`);
  }
  const type = schema?.type ?? (typeof value === 'bigint' || Number.isInteger(value) ? 'int64' : 'double');
  return cast(Decimal.parse(replacement), undefined, type, '', () => {});
}

/** Kafka's `SetSchemaMetadata`. */
export const SetSchemaMetadata = variants({
  config: {
    'schema.name': { type: 'string', doc: 'The new name of the schema.' },
    'schema.version': { type: 'int', doc: 'The new version of the schema.' },
    ...defaultSetting,
  },
  validate: (config) =>
    (config['schema.name'] ?? config['schema.version']) === undefined
      ? { 'schema.name': "set it or 'schema.version'" }
      : {},
  create({ 'schema.name': name, 'schema.version': version, 'replace.null.with.default': usesDefault }) {
    const schemaOf = bySchema((schema) => ({
      ...schema,
      ...(name !== undefined && { name }),
      ...(version !== undefined && { version }),
    }));
    const withDefaults = editFields({ usesDefault });
    return (value, schema, record) => {
      if (schema === undefined && value !== null) throw new DataError('the record has no schema: check the converter');
      const isStruct = value !== null && schema?.type === 'struct';
      return {
        schema: schema && schemaOf(schema),
        value: isStruct ? withDefaults(value, schema, record).value : value,
      };
    };
  },
});

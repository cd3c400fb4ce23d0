// Counterparts of the transforms in the package io.confluent.connect.transforms.
import { DataError } from '../api/errors.ts';
import type { ConnectRecord } from '../api/record.ts';
import { type TransformPlugin, transform } from '../api/transform.ts';
import { javaDateFormat } from '../data/java-date-format.ts';
import type { Schema } from '../data/schema.ts';
import { bySchema, getField, kindOf, problemOf } from '../data/values.ts';
import { schemaOfField } from './field-path.ts';
import { jsonPathCondition } from './json-path.ts';
import { basicsOf, notEmpty, requireFields, type Variants, variants } from './parts.ts';
import { TimestampRouter } from './routing.ts';
import { dateOf } from './timestamp-converter.ts';

const filterOf = (part: 'key' | 'value'): TransformPlugin =>
  transform({
    config: {
      'filter.condition': {
        type: 'string',
        required: true,
        doc: "A JSONPath with a filter, such as `$[?(@.total > 100 && @.state == 'paid')]`.",
        refuse: (text) => problemOf(() => jsonPathCondition(text)),
      },
      'filter.type': {
        type: 'string',
        required: true,
        oneOf: ['include', 'exclude'],
        anyCase: true,
        doc: 'Whether the records that match are kept or dropped.',
      },
      'missing.or.null.behavior': {
        type: 'string',
        default: 'fail',
        oneOf: ['fail', 'include', 'exclude'],
        anyCase: true,
        doc: 'What happens to a record in which the path before the filter is missing or null.',
      },
    },
    create({ 'filter.condition': condition, 'filter.type': type, 'missing.or.null.behavior': onMissing }) {
      const test = jsonPathCondition(condition);
      return (record) => {
        const matches = test(record[part]);
        if (matches !== undefined) return matches === (type === 'include') ? record : null;
        if (onMissing !== 'fail') return onMissing === 'include' ? record : null;
        throw new DataError(`the ${part} has no object at the path of filter.condition: set missing.or.null.behavior`);
      };
    },
  });

export const Filter: Variants = { Key: filterOf('key'), Value: filterOf('value') };

const topicFrom = (read: (record: ConnectRecord, field: string) => unknown): TransformPlugin =>
  transform({
    config: {
      field: { type: 'string', default: '', doc: 'The field or the header. By default, it is the whole key or value.' },
      'field.format': { type: 'string', default: 'PLAIN', oneOf: ['PLAIN'], anyCase: true, doc: '`field` is a name.' },
      'skip.missing.or.null': {
        type: 'boolean',
        default: false,
        doc: 'Whether a record without it keeps its topic instead of being an error.',
      },
    },
    create: (config) => (record) => {
      const topic = read(record, config.field) ?? null;
      if (typeof topic !== 'object') return { ...record, topic: String(topic) };
      if (topic === null && config['skip.missing.or.null']) return record;
      throw new DataError(`the new topic is ${kindOf(topic)}: check 'field', or set skip.missing.or.null=true`);
    },
  });

const fieldOf = (data: unknown, field: string): unknown =>
  field === '' || (data ?? null) === null ? data : getField(requireFields(data, undefined), field);

export const ExtractTopic: Variants = {
  Key: topicFrom(({ key }, field) => fieldOf(key, field)),
  Value: topicFrom(({ value }, field) => fieldOf(value, field)),
};

export const ExtractTopic$Header = topicFrom(({ headers }, name) => headers.findLast(({ key }) => key === name)?.value);

export const Drop = variants({
  config: {
    'schema.behavior': {
      type: 'string',
      default: 'nullify',
      oneOf: ['nullify', 'retain', 'validate', 'force_optional'],
      anyCase: true,
      doc: 'Whether the schema is removed, is kept, must be optional, or is made optional.',
    },
  },
  create({ 'schema.behavior': behavior }) {
    const optional = bySchema((schema): Schema => ({ ...basicsOf(schema), optional: true }));
    return (_, schema) => {
      if (schema === undefined || behavior === 'nullify') return { value: null };
      if (behavior === 'validate' && !schema.optional)
        throw new DataError('the schema does not allow null: set schema.behavior=force_optional');
      return { value: null, schema: behavior === 'force_optional' ? optional(schema) : schema };
    };
  },
});

export const TombstoneHandler = transform({
  config: {
    behavior: {
      type: 'string',
      default: 'warn',
      oneOf: ['ignore', 'warn', 'fail'],
      anyCase: true,
      doc: 'Whether a tombstone is dropped, is dropped with a warning, or is an error.',
    },
  },
  create({ behavior }, log) {
    let count = 0;
    return (record) => {
      if ((record.value ?? null) !== null) return record;
      if (behavior === 'fail') throw new DataError('the record is a tombstone: set behavior=ignore to drop it');
      if (behavior === 'warn' && Number.isInteger(Math.log10(++count)))
        log?.warn({ topic: record.topic, count }, 'tombstones are being dropped');
      return null;
    };
  },
});

const datePattern = TimestampRouter.config['timestamp.format'];

export const MessageTimestampRouter = transform({
  config: {
    'message.timestamp.keys': {
      type: 'list',
      required: true,
      refuse: notEmpty,
      doc: 'Fields of the value. The first one that is not null has the time.',
    },
    'message.timestamp.format': {
      ...datePattern,
      default: '',
      doc: "The pattern of Java's `SimpleDateFormat` for that field. By default, it has milliseconds since 1970.",
    },
    'topic.format': TimestampRouter.config['topic.format'],
    'topic.timestamp.format': { ...datePattern, default: 'yyyy.MM.dd', doc: 'The pattern for the time in the topic.' },
  },
  create(config) {
    const { 'message.timestamp.keys': keys, 'message.timestamp.format': pattern } = config;
    const format = pattern === '' ? undefined : javaDateFormat(pattern);
    const route = TimestampRouter.create({ ...config, 'timestamp.format': config['topic.timestamp.format'] });
    return (record) => {
      const fields = requireFields(record.value, record.valueSchema);
      const key = keys.find((name) => getField(fields, name) !== null);
      if (key === undefined) throw new DataError(`the value has no time in the fields ${keys.join(', ')}`);
      const time = fields[key];
      const isText = format === undefined && typeof time === 'string' && /^\d{1,16}$/.test(time);
      const date = isText
        ? dateOf(BigInt(time), undefined)
        : dateOf(time, schemaOfField(record.valueSchema, key), format);
      return { ...record, topic: (route({ ...record, timestamp: date.getTime() }) as ConnectRecord).topic };
    };
  },
});

import { transform } from '../api/transform.ts';
import { javaPattern, javaReplacer } from '../data/java-regex.ts';
import { adjustedNamespace, adjustmentSetting } from '../data/name-adjustment.ts';
import type { Schema } from '../data/schema.ts';
import { bySchema } from '../data/values.ts';
import { fieldsOf, requireFields, structLike } from './parts.ts';
import { patternSetting, replacementProblem } from './routing.ts';

const topicsMax = 10_000;

/** Returns undefined for a text that does not match. */
function replacer(regex: string, replacement: string): (text: string) => string | undefined {
  const pattern = javaPattern(regex);
  const replace = javaReplacer(pattern, replacement);
  return (text) => (pattern.whole.test(text) ? replace(text) : undefined);
}

/** Debezium's `ByLogicalTableRouter`, which writes the events of several tables to one topic under one schema. */
export const ByLogicalTableRouter = transform({
  config: {
    'topic.regex': patternSetting,
    'topic.replacement': { type: 'string', required: true, doc: 'The new topic, in which `$1` is the first group.' },
    'key.enforce.uniqueness': {
      type: 'boolean',
      default: true,
      doc: 'Whether the key receives a field with the old topic, which keeps the rows of the tables apart.',
    },
    'key.field.name': { type: 'string', default: '__dbz__physicalTableIdentifier', doc: 'The name of that field.' },
    'key.field.regex': {
      type: 'string',
      default: '.*',
      refuse: patternSetting.refuse,
      doc: 'A regular expression for the old topic.',
    },
    'key.field.replacement': { type: 'string', default: '$0', doc: 'The value of the field if that matches.' },
    'schema.name.adjustment.mode': adjustmentSetting,
  },
  validate: (config) => ({
    ...replacementProblem('topic.', config['topic.regex'], config['topic.replacement']),
    ...replacementProblem('key.field.', config['key.field.regex'], config['key.field.replacement']),
  }),
  create(config) {
    const topicOf = replacer(config['topic.regex'], config['topic.replacement']);
    const identifierOf = replacer(config['key.field.regex'], config['key.field.replacement']);
    const { 'key.enforce.uniqueness': isUnique, 'key.field.name': field } = config;
    const added = isUnique ? [{ name: field, schema: { type: 'string' } as const }] : [];
    const renamerOf = (topic: string): Record<'key' | 'value', (schema: Schema) => Schema> => {
      const prefix = adjustedNamespace(topic, config['schema.name.adjustment.mode']);
      const envelope = (schema: Schema): Schema => ({
        ...schema,
        name: `${prefix}.Envelope`,
        fields: fieldsOf(schema).map((one) =>
          ['before', 'after'].includes(one.name) ? { ...one, schema: { ...one.schema, name: `${prefix}.Value` } } : one,
        ),
      });
      return {
        key: bySchema((schema) => structLike({ ...schema, name: `${prefix}.Key` }, [...fieldsOf(schema), ...added])),
        value: bySchema((schema) => (schema.name?.endsWith('.Envelope') ? envelope(schema) : schema)),
      };
    };
    const renamers = new Map<string, ReturnType<typeof renamerOf>>();
    return (record) => {
      const { key = null, keySchema, valueSchema } = record;
      const topic = topicOf(record.topic);
      if (topic === undefined) return record;
      const rename = renamers.get(topic) ?? renamerOf(topic);
      if (renamers.size < topicsMax) renamers.set(topic, rename);
      const identifier = identifierOf(record.topic) ?? record.topic;
      return {
        ...record,
        topic,
        key: key !== null && isUnique ? { ...requireFields(key, keySchema), [field]: identifier } : key,
        keySchema: key !== null && keySchema ? rename.key(keySchema) : undefined,
        valueSchema: valueSchema && rename.value(valueSchema),
      };
    };
  },
});

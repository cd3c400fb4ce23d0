import type { Settings } from '@naru/config';

const strategies = ['TopicNameStrategy', 'RecordNameStrategy', 'TopicRecordNameStrategy'] as const;

const strategy = {
  type: 'string',
  default: 'TopicNameStrategy',
  oneOf: [...strategies, ...strategies.map((name) => `io.confluent.kafka.serializers.subject.${name}`)],
} as const;

/** The settings that determine with which schema id a record is written. They have the names of Confluent's. */
export const serializerSettings = {
  'auto.register.schemas': {
    type: 'boolean',
    default: true,
    doc: 'Whether the schema is registered if the subject does not have it.',
  },
  'normalize.schemas': {
    type: 'boolean',
    default: false,
    doc: 'Whether differences without meaning are ignored when a schema is registered or looked up.',
  },
  'use.latest.version': {
    type: 'boolean',
    default: false,
    doc: "Whether the subject's latest version is used instead of the given schema. It needs auto.register.schemas=false.",
  },
  'use.schema.id': {
    type: 'int',
    default: -1,
    doc: 'The id of the schema that is used instead of the given schema. It needs auto.register.schemas=false.',
  },
  'key.subject.name.strategy': { ...strategy, doc: 'Determines the subject of keys.' },
  'value.subject.name.strategy': { ...strategy, doc: 'Determines the subject of values.' },
} as const satisfies Settings;

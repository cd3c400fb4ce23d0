// Transforms that choose the topic of a record or drop it, and the predicates.
import { DataError } from '../api/errors.ts';
import { predicate, transform } from '../api/transform.ts';
import { javaDateFormat } from '../data/java-date-format.ts';
import { javaPattern, javaReplacer } from '../data/java-regex.ts';
import { problemOf } from '../data/values.ts';
import { notEmpty } from './parts.ts';

export const patternSetting = {
  type: 'string',
  required: true,
  doc: "A regular expression in Java's syntax that must match the whole name of the topic.",
  refuse: (pattern: string) => notEmpty(pattern) ?? problemOf(() => javaPattern(pattern)),
} as const;

/** Validates the setting whose name is the prefix and `replacement`. */
export function replacementProblem(prefix: string, regex: string, replacement: string): Record<string, string> {
  const problem = problemOf(() => javaReplacer(javaPattern(regex), replacement));
  return problem === undefined ? {} : { [`${prefix}replacement`]: problem };
}

/** Kafka's `RegexRouter`. */
export const RegexRouter = transform({
  config: {
    regex: patternSetting,
    replacement: { type: 'string', required: true, doc: 'The new topic, in which `$1` stands for the first group.' },
  },
  validate: ({ regex, replacement }) => replacementProblem('', regex, replacement),
  create({ regex, replacement }) {
    const pattern = javaPattern(regex);
    const replace = javaReplacer(pattern, replacement);
    return (record) => (pattern.whole.test(record.topic) ? { ...record, topic: replace(record.topic) } : record);
  },
});

/** Kafka's `TimestampRouter`. */
export const TimestampRouter = transform({
  config: {
    'topic.format': {
      type: 'string',
      default: `\${topic}-\${timestamp}`,
      doc: `The new topic, with the placeholders \`\${topic}\` and \`\${timestamp}\`.`,
    },
    'timestamp.format': {
      type: 'string',
      default: 'yyyyMMdd',
      doc: "The pattern of Java's `SimpleDateFormat` for the record's timestamp, in UTC.",
      refuse: (pattern) => problemOf(() => javaDateFormat(pattern)),
    },
  },
  create(config) {
    const format = javaDateFormat(config['timestamp.format']);
    const pieces = config['topic.format'].split(/\$\{(topic|timestamp)\}/);
    return (record) => {
      if (record.timestamp === undefined) throw new DataError('the record has no timestamp to route it by');
      const time = format.format(new Date(record.timestamp));
      const parts = pieces.map((piece, index) => (index % 2 === 0 ? piece : piece === 'topic' ? record.topic : time));
      return { ...record, topic: parts.join('') };
    };
  },
});

/** Kafka's `Filter`, which drops every record that its predicate selects. */
export const Filter = transform({ config: {}, create: () => () => null });

/** Kafka's `TopicNameMatches`. */
export const TopicNameMatches = predicate({
  config: { pattern: patternSetting },
  create({ pattern }) {
    const { whole } = javaPattern(pattern);
    return (record) => whole.test(record.topic);
  },
});

/** Kafka's `HasHeaderKey`. */
export const HasHeaderKey = predicate({
  config: { name: { type: 'string', required: true, refuse: notEmpty, doc: 'The name of the header.' } },
  create:
    ({ name }) =>
    (record) =>
      record.headers.some(({ key }) => key === name),
});

/** Kafka's `RecordIsTombstone`. */
export const RecordIsTombstone = predicate({ config: {}, create: () => (record) => (record.value ?? null) === null });

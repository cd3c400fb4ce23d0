import { sslSettings } from '@naru/config';
import type { SslValues } from '@naru/runtime/certificates';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { lossSetting } from '../../data/loss.ts';
import { unavailableSettings } from '../unavailable-values.ts';

const tlsPrefix = 'elastic.https.';
const tlsSettings = Object.fromEntries(Object.entries(sslSettings).map(([key, one]) => [tlsPrefix + key, one])) as {
  readonly [Key in keyof typeof sslSettings as `elastic.https.${Key}`]: (typeof sslSettings)[Key];
};

export const searchSettings = {
  'connection.url': {
    type: 'list',
    required: true,
    doc: 'The URLs of servers of one cluster. After a failure, the next one is used.',
  },
  'connection.username': { type: 'string', doc: 'The user for basic authentication.' },
  'connection.password': { type: 'string', isSecret: true, doc: 'The password for basic authentication.' },
  'connection.api.key': { type: 'string', isSecret: true, doc: 'An encoded API key of Elasticsearch.' },
  'topic.index.map': {
    type: 'list',
    default: [],
    refuse: (list: readonly string[]) =>
      list.every((one) => /^[\w.-]+\s*:\s*[^-_+.:\s][^\\/*?"<>|\s#:]*$/.test(one))
        ? undefined
        : 'list pairs such as TOPIC:INDEX',
    doc: 'Pairs TOPIC:INDEX for the topics whose index has another name.',
  },
  'key.ignore': {
    type: 'boolean',
    default: false,
    doc: "Whether the id of a document is topic+partition+offset instead of the record's key.",
  },
  'topic.key.ignore': { type: 'list', default: [], doc: 'The topics for which key.ignore is true.' },
  'schema.ignore': {
    type: 'boolean',
    default: false,
    doc: "Whether the server infers the mapping of a new index instead of receiving it from the record's schema.",
  },
  'topic.schema.ignore': { type: 'list', default: [], doc: 'The topics for which schema.ignore is true.' },
  'write.method': {
    type: 'string',
    oneOf: ['insert', 'upsert'],
    anyCase: true,
    default: 'insert',
    doc: 'Whether a record replaces its document, or is merged into it.',
  },
  'external.version.enable': {
    type: 'boolean',
    default: true,
    doc: "Whether the record's offset is the version of its document, which keeps older records from replacing it.",
  },
  'behavior.on.null.values': {
    type: 'string',
    oneOf: ['fail', 'delete', 'ignore'],
    anyCase: true,
    default: 'fail',
    doc: 'Whether a tombstone is an error, which follows errors.tolerance, deletes its document, or is skipped.',
  },
  'behavior.on.malformed.documents': {
    type: 'string',
    oneOf: ['fail', 'warn', 'ignore'],
    anyCase: true,
    default: 'fail',
    doc: 'With fail, a document that the server refuses follows errors.tolerance. Otherwise it is skipped, with warn as a gap.',
  },
  'batch.size': { type: 'int', default: 2_000, min: 1, doc: 'The maximum number of records in a request.' },
  'bulk.size.bytes': {
    type: 'long',
    default: 5 << 20,
    min: 1,
    doc: 'The maximum size of a request of several records.',
  },
  'read.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'The time limit of a request.' },
  'type.name': { type: 'string', withoutEffect: 'current servers have no mapping types', doc: 'The mapping type.' },
  'elastic.security.protocol': {
    type: 'string',
    oneOf: ['PLAINTEXT', 'SSL'],
    anyCase: true,
    doc: 'With SSL, only https URLs are accepted. An https URL always uses TLS.',
  },
  ...lossSetting,
  ...unavailableSettings,
  ...tlsSettings,
} as const satisfies PluginSettings;

export type SearchConfig = PluginConfig<typeof searchSettings>;

export function sslOf(config: SearchConfig): SslValues {
  const entries = Object.entries(config).filter(([key]) => key.startsWith(tlsPrefix));
  return Object.fromEntries(entries.map(([key, value]) => [key.slice(tlsPrefix.length), value]));
}

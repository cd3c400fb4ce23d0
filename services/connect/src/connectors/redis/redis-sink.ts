import { type SinkConnector, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SinkRecord } from '../../api/record.ts';
import { entriesOf, mismatch } from '../../data/values.ts';
import { keyBytes, valueBytes } from '../key-bytes.ts';
import { Connection, connectionSettings } from './connection.ts';

const topicPlaceholder = `\${topic}`;
const typeOfCommand = { HSET: 'hash', SET: 'string', XADD: 'stream' } as const;

const settings = {
  ...connectionSettings,
  'redis.type': {
    type: 'string',
    oneOf: ['hash', 'string', 'stream'],
    anyCase: true,
    default: 'stream',
    doc: 'Whether a record replaces a hash, replaces a string, or is appended to a stream.',
  },
  'redis.command': {
    type: 'string',
    oneOf: ['HSET', 'SET', 'XADD'],
    anyCase: true,
    doc: 'Selects the type by its command, and takes precedence over redis.type.',
  },
  'redis.keyspace': {
    type: 'string',
    default: topicPlaceholder,
    doc: `The name of the stream, or the prefix of the keys, which may be empty. ${topicPlaceholder} is the topic.`,
  },
  'redis.key': { type: 'string', doc: 'Another name for redis.keyspace, over which it takes precedence.' },
  'redis.separator': { type: 'string', default: ':', doc: "The text between the prefix and the record's key." },
  'redis.key.ttl': {
    type: 'int',
    default: -1,
    min: -1,
    doc: 'The seconds after its last record at which a key expires. With -1 or 0, it does not expire.',
  },
  'redis.stream.maxlen': { type: 'long', min: 1, doc: 'Trims streams to about this number of entries.' },
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;
type Command = [name: string, argv: (Buffer | string | number)[]];

/** Writes records to hashes, strings or streams. */
export const RedisSink: SinkConnector = sink({
  config: settings,
  start({ config, signal, errors }) {
    const connection = new Connection(config, signal);
    return {
      async put(records) {
        const refused = new Map<SinkRecord, DataError>();
        const queued = records.flatMap((record) => {
          try {
            return commandsOf(record, config).map((command) => ({ record, command }));
          } catch (error) {
            if (!(error instanceof DataError)) throw error;
            refused.set(record, error);
            return [];
          }
        });
        // In a transaction, no reader sees a hash half replaced, and a full server refuses all records or none.
        const replies = await connection.run((redis) =>
          queued.reduce((multi, { command }) => multi.call(...command), redis.multi()).exec(),
        );
        for (const [index, { record }] of queued.entries()) {
          const error = replies?.[index]?.[0];
          if (error) refused.set(record, new DataError(`Redis refuses the record: ${error.message}`));
        }
        for (const [record, error] of refused) errors.report(record, error);
      },
      stop: () => connection.close(),
    };
  },
});

function commandsOf({ topic, key, value }: SinkRecord, config: Config): Command[] {
  const { 'redis.command': command, 'redis.key.ttl': ttl, 'redis.stream.maxlen': length } = config;
  const type = command === undefined ? config['redis.type'] : typeOfCommand[command];
  const keyspace = (config['redis.key'] ?? config['redis.keyspace']).replaceAll(topicPlaceholder, () => topic);
  const expiry = (name: Buffer | string): Command[] => (ttl > 0 ? [['expire', [name, ttl]]] : []);
  if (type === 'stream') {
    const fields = value === null ? [] : fieldsOf(entriesOf(value) ?? [['value', value]]);
    if (fields.length === 0) throw new DataError('a stream entry needs a field that is not null: use a Filter');
    return [['xadd', [keyspace, ...(length ? ['MAXLEN', '~', length] : []), '*', ...fields]], ...expiry(keyspace)];
  }
  const id = keyBytes(key);
  if (id === undefined) throw new DataError(`a ${type} needs a record with a key: set one with ValueToKey`);
  const name = Buffer.concat([Buffer.from(keyspace && keyspace + config['redis.separator']), id]);
  const deletion: Command = ['del', [name]];
  if (value === null) return [deletion];
  if (type === 'string') return [['set', [name, valueBytes(value)]], ...expiry(name)];
  const entries = entriesOf(value);
  if (entries === undefined) throw mismatch('', 'an object to become a hash', value);
  const fields = fieldsOf(entries);
  return fields.length === 0 ? [deletion] : [deletion, ['hset', [name, ...fields]], ...expiry(name)];
}

/** Returns names and values in turn. Redis has no null, so such fields are left out. */
function fieldsOf(entries: readonly [unknown, unknown][]): Buffer[] {
  return entries.flatMap((entry) => (entry[1] === null || entry[1] === undefined ? [] : entry.map(valueBytes)));
}

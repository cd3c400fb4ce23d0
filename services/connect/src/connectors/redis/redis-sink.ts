import { type SinkConnector, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SinkRecord } from '../../api/record.ts';
import { entriesOf, mismatch } from '../../data/values.ts';
import { keyBytes, valueBytes } from '../key-bytes.ts';
import { UnavailableValues, unavailableSettings } from '../unavailable-values.ts';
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
  ...unavailableSettings,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;
type Command = [name: string, argv: (Buffer | string | number)[]];

/** Deletes all fields of a hash except the arguments, and returns how many of these are missing. */
const keepOnly = `local kept, missing = {}, #ARGV
for _, name in ipairs(ARGV) do kept[name] = true end
if redis.call('type', KEYS[1]).ok ~= 'hash' then redis.call('del', KEYS[1]) end
for _, name in ipairs(redis.call('hkeys', KEYS[1])) do
  if kept[name] then missing = missing - 1 else redis.call('hdel', KEYS[1], name) end
end
return missing`;

/** Writes records to hashes, strings or streams. */
export const RedisSink: SinkConnector = sink({
  config: settings,
  async start(context) {
    const { config, signal, errors } = context;
    const unavailable = new UnavailableValues(context);
    const connection = new Connection(config, signal);
    await connection.prepare();
    return {
      isRepeatable: typeOf(config) !== 'stream',
      async put(records) {
        const refused = new Map<SinkRecord, DataError>();
        const queued = records.flatMap((record) => {
          try {
            return commandsOf(record, config, unavailable).map((command) => ({ record, command }));
          } catch (error) {
            if (!(error instanceof DataError)) throw error;
            refused.set(record, error);
            return [];
          }
        });
        // In a transaction, no reader sees a hash half replaced, and a full server refuses all records or none.
        const replies = await connection.run(async (redis) => {
          const all = await queued.reduce((multi, { command }) => multi.call(...command), redis.multi()).exec();
          // Redis accepts any bytes, so a refusal is caused by its state, such as a key of another type.
          for (const [error] of all ?? []) if (error) throw error;
          return all;
        });
        for (const [index, { record, command }] of queued.entries()) {
          if (command[0] === 'eval' && replies?.[index]?.[1] !== 0) unavailable.warnOfMissing(record);
        }
        for (const [record, error] of refused) errors.report(record, error);
      },
      stop: () => connection.close(),
    };
  },
});

function typeOf({ 'redis.command': command, 'redis.type': type }: Config): Config['redis.type'] {
  return command === undefined ? type : typeOfCommand[command];
}

function commandsOf({ topic, key, value }: SinkRecord, config: Config, unavailable: UnavailableValues): Command[] {
  const { 'redis.key.ttl': ttl, 'redis.stream.maxlen': length } = config;
  const type = typeOf(config);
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
  if (type === 'string') {
    unavailable.refuse(value, 'set redis.type=hash');
    return [['set', [name, valueBytes(value)]], ...expiry(name)];
  }
  const entries = entriesOf(value);
  if (entries === undefined) throw mismatch('', 'an object to become a hash', value);
  const kept: Buffer[] = [];
  const written = entries.filter(([field, one]) => {
    const isKept = unavailable.isPlaceholder(one);
    if (isKept) kept.push(valueBytes(field));
    else unavailable.refuse(one, 'use ExtractNewRecordState');
    return !isKept;
  });
  const fields = fieldsOf(written);
  const clear: Command = kept.length === 0 ? deletion : ['eval', [keepOnly, 1, name, ...kept]];
  return fields.length === 0 ? [clear, ...expiry(name)] : [clear, ['hset', [name, ...fields]], ...expiry(name)];
}

/** Returns names and values in turn. Redis has no null, so such fields are left out. */
function fieldsOf(entries: readonly [unknown, unknown][]): Buffer[] {
  return entries.flatMap((entry) => (entry[1] === null || entry[1] === undefined ? [] : entry.map(valueBytes)));
}

import { type SinkConnector, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import { fencingSetting, type KeyedContext, type KeyedTask, keyed, notBeyond } from '../../api/keyed-sink.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SinkRecord, TopicOffset } from '../../api/record.ts';
import { readable } from '../../data/readable.ts';
import { entriesOf, mismatch } from '../../data/values.ts';
import { keyBytes, valueBytes } from '../key-bytes.ts';
import { UnavailableValues, unavailableSettings } from '../unavailable-values.ts';
import { Connection, connectionSettings } from './connection.ts';
import { type Command, Fence } from './fence.ts';

const topicPlaceholder = `\${topic}`;
/** How often an idle sink checks that Redis still has its keys. */
const checkMs = 10_000;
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
  ...fencingSetting,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;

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
  async start(context: KeyedContext<Config>): Promise<KeyedTask> {
    const { config, signal, errors, host, clock, log } = context;
    const unavailable = new UnavailableValues(context);
    const connection = new Connection(config, signal);
    const fence = new Fence(connection, context);
    await connection.prepare();
    const write = async (records: readonly SinkRecord[], ends: readonly TopicOffset[]): Promise<SinkRecord[]> => {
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
      // The dead letters of converters must be stored before the offsets pass them.
      await errors.flush();
      // In a transaction, no reader sees a hash half replaced, and a full server refuses all records or none.
      const replies = await fence.write(
        queued.map(({ command }) => command),
        notBeyond(ends, [...refused.keys()]),
      );
      for (const [index, { record, command }] of queued.entries()) {
        if (command[0] === 'eval' && replies[index] !== 0) unavailable.warnOfMissing(record);
      }
      if (refused.size === 0) return [];
      // The offsets pass the refused records only when these have been skipped.
      for (const [record, error] of refused) errors.report(record, error);
      await errors.flush();
      if (ends.length > 0) await fence.write([], ends);
      return [];
    };
    const task = {
      put: async (records: readonly SinkRecord[]) => void (await write(records, [])),
      stop: () => connection.close(),
    };
    if (typeOf(config) === 'stream') return task;
    let checkAtMs = 0;
    return {
      ...task,
      async idle() {
        if (clock.monotonicMs() < checkAtMs) return;
        await fence.check().catch((err) => log.debug({ err }, 'cannot check whether Redis was emptied'));
        checkAtMs = clock.monotonicMs() + checkMs;
      },
      close: (partitions) => fence.release(partitions),
      [keyed]: true,
      isRepeatable: true,
      write,
      claim: config['fencing.enabled'] ? (claims) => fence.claim(claims, host!) : undefined,
      copyOf: (topic) => `the keys of ${topic} in Redis`,
    };
  },
});

function typeOf({ 'redis.command': command, 'redis.type': type }: Config): Config['redis.type'] {
  return command === undefined ? type : typeOfCommand[command];
}

function commandsOf(record: SinkRecord, config: Config, unavailable: UnavailableValues): Command[] {
  const type = typeOf(config);
  const { topic, key, value: given, valueSchema } = type === 'hash' ? record : unavailable.withoutDeleted(record);
  const value = readable(given, valueSchema);
  const { 'redis.key.ttl': ttl, 'redis.stream.maxlen': length } = config;
  const keyspace = (config['redis.key'] ?? config['redis.keyspace']).replaceAll(topicPlaceholder, () => topic);
  const expiry = (name: Buffer | string): Command[] => (ttl > 0 ? [['expire', [name, ttl]]] : []);
  if (type === 'stream') {
    unavailable.refuse(value, 'leave unavailable.value.placeholder empty to append it');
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

import { isUtf8 } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import { type Fields, setField } from '../../data/values.ts';
import { Connection, connectionSettings } from './connection.ts';
import { rankOf, StreamLosses } from './stream-losses.ts';

const streamPlaceholder = `\${stream}`;
/** Shorter than the shortest `redis.timeout`. */
const blockMs = 500;
const text: Schema = { type: 'string' };
const valueSchema: Schema = {
  type: 'struct',
  name: 'com.redis.kafka.connect.stream.Value',
  fields: [
    { name: 'id', schema: text },
    { name: 'body', schema: { type: 'map', keys: text, values: text } },
    { name: 'stream', schema: text },
  ],
};

/** Reads a stream. The source offset is the id of the last entry, so Redis keeps no state for the connector. */
export const RedisStreamSource: SourceConnector = source({
  config: {
    ...connectionSettings,
    'redis.stream.name': { type: 'string', required: true, doc: 'The key of the stream.' },
    'redis.stream.offset': {
      type: 'string',
      default: '0-0',
      refuse: (id: string) => (/^(\$|\d{1,20}(-\d{1,20})?)$/.test(id) ? undefined : 'use the id of an entry, or $'),
      doc: 'The id after which a new connector starts, or $ for the end of the stream.',
    },
    'redis.stream.encoding': {
      type: 'string',
      oneOf: ['utf8', 'base64'],
      default: 'utf8',
      doc: 'How the values of fields become text. Binary values need base64.',
    },
    topic: { type: 'string', default: streamPlaceholder, doc: `The topic. ${streamPlaceholder} is the stream's key.` },
    'batch.size': { type: 'int', default: 500, min: 1, doc: 'The maximum number of entries that are read at once.' },
  },
  validate: (config) =>
    /^[\w.-]{1,249}$/.test(topicOf(config))
      ? {}
      : { topic: `'${topicOf(config)}' is not a valid topic: set topic to letters, digits, '.', '_' and '-'` },
  supportsExactlyOnce: () => true,
  async *read({ config, offsets, errors, warnings, signal, requestCommit }) {
    const { 'redis.stream.name': stream, 'redis.stream.encoding': encoding, 'batch.size': count } = config;
    const [partition, topic] = [{ stream }, topicOf(config)];
    const connection = new Connection(config, signal);
    let id = String(offsets.get(partition)?.offset ?? config['redis.stream.offset']);
    let checksum = offsets.get(partition)?.__crc;
    const losses = new StreamLosses(connection, stream, warnings);
    losses.added = (offsets.get(partition)?.__added as number | null) ?? undefined;
    try {
      if (id === '$') {
        // The end is determined once and stored, or a restart would skip the entries that were added meanwhile.
        const [last] = await connection.run((redis) => redis.xrevrange(stream, '+', '-', 'COUNT', 1));
        id = last?.[0] ?? '0-0';
        yield { partition, offset: { offset: id } };
        requestCommit();
      }
      for (;;) {
        const reply = await connection.run((redis) =>
          redis.xreadBuffer('COUNT', count, 'BLOCK', blockMs, 'STREAMS', stream, id),
        );
        if (checksum !== undefined && (await isReplaced(connection, stream, id, checksum))) {
          const message =
            'the stream was created again and is read from its beginning, so its last entries may be missing';
          warnings?.reportGap({ id: 'recreated', message, place: `after ${id} of ${stream} (checksum ${checksum})` });
          [id, checksum, losses.added] = ['0-0', undefined, undefined];
          yield { partition, offset: { offset: id } };
          continue;
        }
        const entries = reply?.[0]?.[1] ?? [];
        await losses.check(
          id,
          entries.map(([entry]) => String(entry)),
          entries.length < count,
        );
        const items: SourceItem[] = [];
        for (const [entry, fields] of entries) {
          id = String(entry);
          const body = bodyOf(fields, encoding);
          checksum = checksumOf(fields);
          if (losses.added !== undefined) losses.added++;
          const position = { partition, offset: { offset: id, __crc: checksum, __added: losses.added ?? null } };
          if (typeof body === 'string') {
            yield items.splice(0);
            errors.report(new DataError(`the entry ${id} ${body}`));
            items.push(position);
          } else {
            const record = { topic, key: id, keySchema: text, value: { id, body, stream }, valueSchema };
            items.push({ ...position, ...record });
          }
        }
        if (items.length > 0) yield items;
      }
    } finally {
      connection.close();
    }
  },
});

function checksumOf(fields: readonly Buffer[]): number {
  return fields.reduce((sum, field) => (field.length === 0 ? sum : crc32(field, sum)), 0);
}

/** An application that chooses its own ids can use them again after it has deleted the stream. */
function isReplaced(connection: Connection, stream: string, id: string, checksum: unknown): Promise<boolean> {
  return connection.run(async (redis) => {
    const [entry] = await redis.xrevrangeBuffer(stream, id, '-', 'COUNT', 1);
    if (entry === undefined) return false;
    if (String(entry[0]) === id) return checksumOf(entry[1]) !== checksum;
    // The entry is gone although older ones remain. Redis 7 knows whether it may have been deleted singly.
    const info = (await redis.xinfo('STREAM', stream)) as unknown[];
    const limits = ['last-generated-id', 'max-deleted-entry-id'].filter((name) => info.includes(name));
    return limits.some((name) => rankOf(info[info.indexOf(name) + 1]) < rankOf(id));
  });
}

function topicOf(config: { readonly topic: string; readonly 'redis.stream.name': string }): string {
  return config.topic.replaceAll(streamPlaceholder, () => config['redis.stream.name']);
}

/** Returns the problem instead if the body would differ from the entry. */
function bodyOf(fields: readonly Buffer[], encoding: 'utf8' | 'base64'): Fields | string {
  if (fields.some((field, i) => i % 2 === 0 && !isUtf8(field))) return 'has a name that is not UTF-8: delete it';
  if (encoding === 'utf8' && !fields.every((field) => isUtf8(field)))
    return 'is not UTF-8: set redis.stream.encoding=base64';
  const body: Fields = {};
  for (let i = 0; i < fields.length; i += 2) setField(body, String(fields[i]), fields[i + 1]?.toString(encoding));
  return 2 * Object.keys(body).length === fields.length ? body : 'has several fields of one name: delete it';
}

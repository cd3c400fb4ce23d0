import type { Admin, OffsetSpec, Producer } from '@naru/client';
import { HttpError } from '@naru/http';
import type { NewContent, NewRecord, WrittenRecord } from './api-types.ts';
import { bytesOf } from './records/content.ts';

/** Writes one record, and returns its partition and offset. */
export async function produce(producer: Producer, topic: string, body: unknown): Promise<WrittenRecord> {
  const { partition, key, value, headers } = newRecordIn(body);
  const sent = await producer.send({
    topic,
    ...(partition === undefined ? {} : { partition }),
    key: bytesOf(key),
    value: bytesOf(value),
    headers: headers.map(([name, content]) => [name, bytesOf(content)] as const),
  });
  return { partition: sent.partition, offset: Number(sent.offset) };
}

export async function createTopic(admin: Admin, body: unknown): Promise<{ readonly name: string }> {
  const fields = fieldsIn(body);
  const name = textIn(fields, 'name');
  const partitions = optionalCount(fields, 'partitions');
  const replicationFactor = optionalCount(fields, 'replicationFactor');
  await admin.createTopics([{ name, partitions, replicationFactor }]).orThrow();
  return { name };
}

/** Resets the offsets of an empty group to the beginning or end of a topic, or to a timestamp. */
export async function resetOffsets(admin: Admin, body: unknown): Promise<{ readonly partitions: number }> {
  const fields = fieldsIn(body);
  const [group, topic] = [textIn(fields, 'group'), textIn(fields, 'topic')];
  const spec = offsetSpecIn(fields.to);
  const [described] = await admin.describeGroups([group]);
  if (described !== undefined && described.members.length > 0) {
    throw new HttpError(409, `the group ${group} has ${described.members.length} members: stop them first`);
  }
  const [found] = await admin.describeTopics([topic]).orThrow();
  const partitions = found !== undefined && 'partitions' in found ? found.partitions : [];
  const places = partitions.map(({ partition }) => ({ topic, partition }));
  const [wanted, ends] = await Promise.all([
    admin.listOffsets(places.map((place) => ({ ...place, spec }))),
    admin.listOffsets(places.map((place) => ({ ...place, spec: 'latest' as const }))),
  ]);
  // A time after the last record means the end.
  const offsets = places.map((place, i) => ({ ...place, offset: wanted[i]?.offset ?? ends[i]?.offset ?? 0n }));
  await admin.alterGroupOffsets(group, offsets).orThrow();
  return { partitions: offsets.length };
}

type Fields = Readonly<Record<string, unknown>>;

function fieldsIn(body: unknown): Fields {
  if (typeof body === 'object' && body !== null && !Array.isArray(body)) return body as Fields;
  throw new HttpError(400, 'the body must be an object');
}

function textIn(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value === 'string' && value !== '') return value;
  throw new HttpError(400, `${name} is missing`);
}

function optionalCount(fields: Fields, name: string): number | undefined {
  const value = fields[name];
  if (value === undefined || value === null) return undefined;
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 2 ** 31) return value;
  throw new HttpError(400, `${name} must be a whole number`);
}

function offsetSpecIn(value: unknown): OffsetSpec {
  if (value === 'earliest' || value === 'latest') return value;
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return { timestamp: value };
  throw new HttpError(400, "to must be 'earliest', 'latest' or a time in milliseconds");
}

function newRecordIn(body: unknown): NewRecord {
  const fields = fieldsIn(body);
  const partition = optionalCount(fields, 'partition');
  const headers = Array.isArray(fields.headers) ? fields.headers : [];
  return {
    ...(partition === undefined ? {} : { partition }),
    key: contentIn(fields.key, 'key'),
    value: contentIn(fields.value, 'value'),
    headers: headers.map((header) => {
      if (!Array.isArray(header) || typeof header[0] !== 'string') {
        throw new HttpError(400, 'each header must be a name and a value');
      }
      return [header[0], contentIn(header[1], 'a header')];
    }),
  };
}

function contentIn(value: unknown, what: string): NewContent | null {
  if (value === undefined || value === null) return null;
  const { kind, text } = fieldsIn(value);
  if (typeof text !== 'string' || (kind !== 'text' && kind !== 'binary')) {
    throw new HttpError(400, `${what} must be null or {"kind": "text" or "binary", "text": …}`);
  }
  if (kind === 'binary' && !/^(?:[\da-f]{2})*$/i.test(text)) {
    throw new HttpError(400, `${what} must consist of pairs of hexadecimal digits`);
  }
  return { kind, text };
}

import { HttpError } from '@naru/http';
import { hiddenSecret } from '../api/applications.ts';
import { type NewContent, type NewRecord, type WrittenRecord, writtenFormats } from '../api/records.ts';
import type { ApiRequest } from '../api-route.ts';
import { topicNamed } from '../cluster/topics.ts';
import { parseJson, withBytes } from '../formats/json.ts';
import type { Registry } from '../formats/registry.ts';
import { scalars } from '../formats/scalars.ts';
import { withoutSecrets } from './connector-records.ts';
import type { Part } from './message.ts';

/** Writes the record in the body of the request. */
export async function produce(request: ApiRequest, registry: Registry): Promise<WrittenRecord> {
  const { view, access, topic, body } = request;
  const record = newRecordIn(body, topicNamed(view, topic).partitions.length);
  const encode = async (part: Part): Promise<Buffer | null> => {
    const content = record[part];
    const bytes = bytesOf(content, `the ${part}`);
    if (content?.kind !== 'schema') return bytes;
    return registry.use((codecs) => codecs.write(topic, part, withBytes(parseJson(content.text))));
  };
  const parts = { key: await encode('key'), value: await encode('value') };
  if (withoutSecrets(parts) !== parts && parts.value?.includes(hiddenSecret)) {
    throw new HttpError(400, `this record would replace settings with ${hiddenSecret}: edit the connector on its page`);
  }
  const sent = await access.producer.send({
    ...record,
    topic,
    ...parts,
    headers: record.headers.map(([name, content]) => [name, bytesOf(content, `the header ${name}`)] as const),
  });
  const written = { partition: sent.partition, offset: Number(sent.offset) };
  request.audit(written);
  return written;
}

/** Fails with status 400 if the text does not have the format. */
export function bytesOf(content: NewContent | null, what: string): Buffer | null {
  if (content === null) return null;
  const { kind, text } = content;
  if (kind === 'text') return Buffer.from(text);
  if (kind === 'binary') {
    const digits = text.replace(/\s/g, '');
    if (digits.length % 2 === 0 && !/[^\da-f]/i.test(digits)) return Buffer.from(digits, 'hex');
    throw new HttpError(400, `${what} must consist of pairs of hexadecimal digits`);
  }
  if (kind === 'json' || kind === 'schema') {
    try {
      parseJson(text);
      return Buffer.from(text);
    } catch (error) {
      // The parser's message can quote the record, which must not reach the audit log.
      const place = / at position \d+/.exec((error as Error).message)?.[0] ?? '';
      throw new HttpError(400, `${what} is not valid JSON${place}`);
    }
  }
  const { name, size, pattern, write } = scalars[kind];
  if (!pattern.test(text.trim())) throw new HttpError(400, `${what} is not a valid ${name}`);
  try {
    const bytes = Buffer.alloc(size);
    write(text.trim(), bytes);
    return bytes;
  } catch {
    throw new HttpError(400, `${what} is outside the range of the format ${name}`);
  }
}

function newRecordIn(body: unknown, partitions: number): NewRecord {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw new HttpError(400, 'the body must be an object');
  const { partition, key, value, headers } = Object(body);
  if (partition != null && !(Number.isInteger(partition) && partition >= 0 && partition < partitions)) {
    throw new HttpError(400, `partition must be a whole number from 0 to ${partitions - 1}`);
  }
  const isHeader = (one: unknown): boolean =>
    Array.isArray(one) && typeof one[0] === 'string' && one[1]?.kind !== 'schema';
  if (headers != null && !(Array.isArray(headers) && headers.every(isHeader))) {
    throw new HttpError(400, 'each header must be a name and a value without a schema');
  }
  return {
    ...(partition != null && { partition }),
    key: contentIn(key, 'key'),
    value: contentIn(value, 'value'),
    headers: (headers ?? []).map(([name, content]: [string, unknown]) => [name, contentIn(content, 'a header')]),
  };
}

function contentIn(value: unknown, what: string): NewContent | null {
  if (value === undefined || value === null) return null;
  const { kind, text } = Object(value);
  if (typeof text === 'string' && writtenFormats.includes(kind)) return { kind, text };
  throw new HttpError(
    400,
    `${what} must be null or {"kind": …, "text": …}, with the kind ${writtenFormats.join(', ')}`,
  );
}

import { isUtf8 } from 'node:buffer';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { jsonText, parseJson } from '../../data/json.ts';
import type { LossHandler } from '../../data/loss.ts';
import { bufferOf, type Fields, isFields, mismatch } from '../../data/values.ts';
import { keyBytes } from '../key-bytes.ts';
import type { UnavailableValues } from '../unavailable-values.ts';
import { documentValue, type Mapping } from './mapping.ts';
import type { SearchConfig } from './settings.ts';

/** One operation of a bulk request. */
export interface Action {
  readonly record: SinkRecord;
  readonly index: string;
  readonly id: string;
  readonly lines: string;
  readonly fields?: unknown;
  /** Whether the document lacks values that the server is expected to have. */
  readonly isPartial?: boolean;
}

/** What the documents of a task have in common. */
export interface DocumentScope {
  readonly config: SearchConfig;
  readonly unavailable: UnavailableValues;
  readonly onLoss: LossHandler;
}

/** An empty or longer id would make the server refuse the whole request. */
const idBytesMax = 512;

/**
 * Returns the operation for a record, or undefined if it needs none. `part` counts the earlier records that a transform
 * has made of the same record. `mapping` is that of the index, if the record has a schema. Throws a `DataError`.
 */
export function actionOf(
  record: SinkRecord,
  part: number,
  { config, unavailable, onLoss }: DocumentScope,
  mapping: Mapping | undefined,
): Action | undefined {
  const { topic, partition, offset } = record.origin;
  const ignoresKey = config['key.ignore'] || config['topic.key.ignore'].includes(record.topic);
  const onNull = config['behavior.on.null.values'];
  if (record.value === null) {
    if (onNull === 'fail') throw new DataError('the record is a tombstone: set behavior.on.null.values');
    if (onNull === 'ignore' || ignoresKey) return undefined;
  }
  const index = indexOf(record, config);
  const id = ignoresKey ? `${topic}+${partition}+${offset}${part === 0 ? '' : `+${part}`}` : idOf(record.key);
  const isUpsert = config['write.method'] === 'upsert';
  // An equal version must be accepted, because the parts of a record have the same offset.
  const isVersioned = config['external.version.enable'] && !isUpsert && !ignoresKey;
  const version = isVersioned ? { version: offset, version_type: 'external_gte' } : {};
  const target = jsonText({ _index: index, _id: id, ...version });
  if (record.value === null) return { record, index, id, lines: `{"delete":${target}}\n` };
  if (record.value instanceof Uint8Array && !isUtf8(record.value))
    onLoss('bytes that are not UTF-8 would be replaced: correct their producer');
  const whole = { ...record, value: documentOf(record.value) };
  const fields = (isUpsert && !ignoresKey ? whole : unavailable.withoutDeleted(whole)).value as Fields;
  if (ignoresKey) unavailable.refuse(fields, 'leave unavailable.value.placeholder empty to write it');
  const isPartial = !ignoresKey && unavailable.find(fields) !== undefined;
  if (isPartial && !isUpsert) unavailable.refuse(fields, 'set write.method=upsert');
  const present = isPartial ? unavailable.without(fields) : fields;
  const written = mapping && record.valueSchema ? documentValue(present, record.valueSchema, mapping, onLoss) : present;
  const document = jsonText(written);
  const lines = isUpsert
    ? `{"update":${target}}\n{"doc":${document},"doc_as_upsert":true}\n`
    : `{"index":${target}}\n${document}\n`;
  return { record, index, id, lines, fields: written, isPartial };
}

/** Refuses names that the server would read as a pattern, a list or an expression, or that are reserved for itself. */
export function indexOf(record: SinkRecord, config: SearchConfig): string {
  const pair = config['topic.index.map'].find((one) => one.split(':', 1)[0]?.trim() === record.topic);
  const topic = pair?.split(':')[1]?.trim() ?? record.topic;
  const index = topic.toLowerCase().replace(/^[-_+]+/, '');
  if (/^(?!\.)[^\\/*?"<>|\s,#:\p{C}]{1,255}$/u.test(index)) return index;
  throw new DataError(`the topic ${JSON.stringify(topic)} is not a valid index name: rename it with RegexRouter`);
}

function idOf(key: unknown): string {
  const bytes = keyBytes(key) ?? Buffer.alloc(0);
  // Decoding binary keys as text could give two of them the same id.
  const id = bytes.toString(isUtf8(bytes) ? 'utf8' : 'base64');
  if (id !== '' && Buffer.byteLength(id) <= idBytesMax) return id;
  throw new DataError(`the key must have 1 to ${idBytesMax} bytes to be the id of a document: set key.ignore=true`);
}

function documentOf(value: unknown): Fields {
  const text = value instanceof Uint8Array ? bufferOf(value).toString() : value;
  const document = typeof text === 'string' ? parseJson(text, true) : text;
  if (isFields(document)) return document;
  throw mismatch('', 'an object', document);
}

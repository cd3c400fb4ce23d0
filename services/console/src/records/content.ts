import type { Content, Format, RecordView } from '../api/records.ts';
import { type Decoded, decode, looksLikeJson, problemOfText } from '../formats/decode.ts';
import { printJson } from '../formats/json.ts';
import { textOf, withoutPartOfCharacter } from '../formats/text.ts';
import type { Message, PartFormats } from './message.ts';

/** The maximum number of bytes of a key or value in a list of records. */
export const listedBytes = 2_048;

/** Copies a message. `bytesMax` limits the key and the value, and the limits of the headers are proportional to it. */
export function recordView({ record, key, value }: Message, formats: PartFormats, bytesMax: number): RecordView {
  const { partition, offset, timestampMs, transaction, error } = record;
  const headerBytes = Math.ceil(bytesMax / 4);
  const headers = record.headers.slice(0, Math.min(10_000, Math.ceil(bytesMax / 41)));
  const areHeadersCut = headers.length < record.headers.length || headers.some(([name]) => name.length > headerBytes);
  return {
    partition,
    offset,
    timestampMs,
    key: key && contentOf(record.key!, key, formats.key, bytesMax),
    value: value && contentOf(record.value!, value, formats.value, bytesMax),
    headers: headers.map(([name, bytes]) => [
      Buffer.from(name.slice(0, headerBytes)).toString(),
      bytes && contentOf(bytes, decode(bytes, 'auto', false), 'auto', headerBytes),
    ]),
    ...(areHeadersCut && { areHeadersCut }),
    ...(transaction && { transaction }),
    ...(error && { error }),
  };
}

export function contentOf(bytes: Buffer, decoded: Decoded, format: Format, bytesMax: number): Content {
  const isCut = bytes.length > bytesMax;
  const shown = bytes.subarray(0, bytesMax);
  const characters = isCut ? withoutPartOfCharacter(shown) : shown;
  const text = decoded.kind === 'text' ? characters.toString() : format === 'binary' ? undefined : textOf(characters);
  const kind = text === undefined ? 'binary' : 'text';
  const raw: Content = { bytes: bytes.length, isCut, kind, text: text ?? shown.toString('hex') };
  if (decoded.kind === 'value') {
    const printed = printJson(decoded.value, bytesMax);
    const readable = printJson(decoded.value, printed.isCut ? bytesMax : Number.POSITIVE_INFINITY, true).json;
    return { ...raw, decoded: { format: decoded.format, ...printed, ...(readable !== printed.json && { readable }) } };
  }
  const isJson = decoded.kind === 'text' && (format === 'json' || (format === 'auto' && looksLikeJson(decoded.text)));
  const problem = decoded.kind === 'text' ? problemOfText(bytes, decoded.text, isJson) : decoded.problem;
  if (problem !== undefined) return { ...raw, problem: problem.slice(0, 500) };
  return isJson ? { ...raw, decoded: { format: 'JSON', isCut } } : raw;
}

/** The approximate size of a view in memory. */
export function sizeOf({ key, value, headers }: RecordView): number {
  const of = (content: Content | null): number =>
    100 +
    (content?.text.length ?? 0) +
    (content?.decoded?.json?.length ?? 0) +
    (content?.decoded?.readable?.length ?? 0);
  return headers.reduce((sum, [name, content]) => sum + name.length + of(content), of(key) + of(value));
}

import type { Content, RecordView } from '../../api/records.ts';
import { compactJson } from './syntax.ts';

/** A key or value as a person would type it. Binary data has hexadecimal digits. */
export function plainText({ text, decoded }: Content): string {
  if (decoded?.json === undefined) return text;
  return decoded.json[0] === '"' && !decoded.isCut ? JSON.parse(decoded.json) : decoded.json;
}

export function isTruncated(content: Content | null): boolean {
  return (content?.decoded ?? content)?.isCut ?? false;
}

/** A producer can choose a timestamp that is not a date. */
export function isoTime(timestampMs: number): string {
  return new Date(timestampMs).toJSON() ?? String(timestampMs);
}

function jsonOf(content: Content | null): string {
  if (content === null) return 'null';
  const json = content.decoded && (content.decoded.json ?? content.text);
  if (json !== undefined && isJson(json)) return compactJson(json);
  return JSON.stringify(content.kind === 'text' ? content.text : { hex: content.text });
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text.trimStart());
    return true;
  } catch {
    return false;
  }
}

function headersOf({ headers }: RecordView): string {
  return `[${headers.map(([name, content]) => `[${JSON.stringify(name)},${jsonOf(content)}]`)}]`;
}

function problemOf({ error, key, value, headers, areHeadersCut }: RecordView): string | undefined {
  const isCut = areHeadersCut || [key, value, ...headers.map(([, content]) => content)].some(isTruncated);
  return error ?? value?.problem ?? key?.problem ?? (isCut ? 'the message is truncated' : undefined);
}

/** JSON in a key or value is embedded as text, so that its numbers keep all digits. */
export function jsonLine(record: RecordView): string {
  const { partition, offset, timestampMs, transaction, key, value } = record;
  const about = { partition, offset, timestamp: isoTime(timestampMs), transaction: transaction?.outcome };
  const start = JSON.stringify({ ...about, problem: problemOf(record) }).slice(0, -1);
  return `${start},"key":${jsonOf(key)},"value":${jsonOf(value)},"headers":${headersOf(record)}}\n`;
}

/** The byte order mark makes Excel read UTF-8. */
export const csvHeader = '\ufeffpartition,offset,timestamp,key,value,headers,transaction,problem\r\n';

/** What a spreadsheet would run as a formula. A leading apostrophe is included so that the escape can be reversed. */
const formula = /^[\s'=+@＝＋－＠-]/;
/** What it would convert to another number or to a date. */
const numeric = /^[\d.][\d.,:/ eE+%-]*$/;

export function csvLine(record: RecordView): string {
  const { partition, offset, timestampMs, transaction, key, value, headers } = record;
  const cell = (text: string | undefined): string => {
    if (text === undefined) return '';
    const isChanged = formula.test(text) || (numeric.test(text) && !/^(0|[1-9]\d{0,10})$/.test(text));
    return `"${isChanged ? "'" : ''}${text.replaceAll('"', '""')}"`;
  };
  const [keyText, valueText] = [key, value].map((content) =>
    content === null ? undefined : (content.kind === 'binary' && !content.decoded ? '0x' : '') + plainText(content),
  );
  const texts = [
    keyText,
    valueText,
    headers.length ? headersOf(record) : undefined,
    transaction?.outcome,
    problemOf(record),
  ];
  return `${[partition, offset, isoTime(timestampMs), ...texts.map(cell)]}\r\n`;
}

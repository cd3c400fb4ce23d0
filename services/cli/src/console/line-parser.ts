import { isUtf8 } from 'node:buffer';
import type { ProducerRecord } from '@naru/client';
import { CommandError } from '../command.ts';
import { UsageError } from '../flags.ts';
import { checkProperties } from './known-properties.ts';

const readerProperties = {
  'parse.key': 'false',
  'key.separator': '\t',
  'parse.headers': 'false',
  'headers.delimiter': '\t',
  'headers.separator': ',',
  'headers.key.separator': ':',
  'ignore.error': 'false',
  /** The text that means null; empty for none. */
  'null.marker': '',
};
type ReaderProperties = typeof readerProperties;

/** Pairs of separators that must differ. Otherwise a line would be ambiguous. */
const distinct: readonly (readonly [keyof ReaderProperties, keyof ReaderProperties])[] = [
  ['headers.delimiter', 'headers.separator'],
  ['headers.delimiter', 'headers.key.separator'],
  ['headers.separator', 'headers.key.separator'],
  ['null.marker', 'key.separator'],
  ['null.marker', 'headers.separator'],
  ['null.marker', 'headers.delimiter'],
  ['null.marker', 'headers.key.separator'],
];

export const readerPropertyNames = Object.keys(readerProperties).join(', ');

/**
 * Returns a parser for lines of the form `headers<delimiter>key<separator>value` (Kafka: LineMessageReader). The
 * properties `parse.headers` and `parse.key` enable the headers and the key.
 */
export function lineParser(given: Readonly<Record<string, string>>, topic: string): (line: Buffer) => ProducerRecord {
  const property = validProperties(given);
  const withHeaders = isTrue(property['parse.headers']);
  const withKey = isTrue(property['parse.key']);
  const isLenient = isTrue(property['ignore.error']);
  const orNull = nullable(property['null.marker']);
  let number = 0;
  return (line) => {
    number++;
    let rest = line;
    const takeUntil = (delimiter: string, what: string): Buffer | undefined => {
      const at = rest.indexOf(delimiter);
      if (at === -1 && isLenient) return undefined;
      if (at === -1) throw new CommandError(`No ${what} found on line number ${number}: '${line}'`);
      const piece = rest.subarray(0, at);
      rest = rest.subarray(at + Buffer.byteLength(delimiter));
      return piece;
    };
    const headerText = withHeaders ? takeUntil(property['headers.delimiter'], 'headers delimiter') : undefined;
    const key = withKey ? takeUntil(property['key.separator'], 'key separator') : undefined;
    const headers = headerText === undefined || orNull(headerText) === null ? undefined : headerText;
    return {
      topic,
      value: orNull(rest),
      ...(key === undefined ? {} : { key: orNull(key) }),
      ...(headers === undefined ? {} : { headers: headerPairs(headers, property, number) }),
    };
  };
}

function headerPairs(bytes: Buffer, property: ReaderProperties, lineNumber: number): [string, Buffer | null][] {
  const orNull = nullable(property['null.marker']);
  const separator = property['headers.key.separator'];
  const nameOf = (name: Buffer): string => {
    if (isUtf8(name)) return name.toString();
    throw new CommandError(`The header key '${name}' on line number ${lineNumber} is not valid UTF-8`);
  };
  // In Latin-1, each byte is one character.
  const pairs = bytes.toString('latin1').split(Buffer.from(property['headers.separator']).toString('latin1'));
  return pairs.map((text) => {
    const pair = Buffer.from(text, 'latin1');
    const at = pair.indexOf(separator);
    if (at === -1) {
      if (isTrue(property['ignore.error'])) return [nameOf(pair), null];
      throw new CommandError(`No header key separator found in pair '${pair}' on line number ${lineNumber}`);
    }
    const name = pair.subarray(0, at);
    if (orNull(name) === null) {
      throw new CommandError(`Header keys should not be equal to the null marker '${name}' as they can't be null`);
    }
    return [nameOf(name), orNull(pair.subarray(at + Buffer.byteLength(separator)))];
  });
}

function validProperties(given: Readonly<Record<string, string>>): ReaderProperties {
  checkProperties('reader', Object.keys(given), Object.keys(readerProperties));
  const property = { ...readerProperties, ...given };
  for (const [one, other] of distinct) {
    if (property[one] === property[other]) throw new UsageError(`${one} and ${other} must not be equal`);
  }
  return property;
}

function nullable(marker: string): (bytes: Buffer) => Buffer | null {
  const markerBytes = Buffer.from(marker);
  return (bytes) => (marker !== '' && bytes.equals(markerBytes) ? null : bytes);
}

/** Parses a boolean like Java's tools: anything but `true` is false. */
export function isTrue(text: string): boolean {
  return text.trim().toLowerCase() === 'true';
}

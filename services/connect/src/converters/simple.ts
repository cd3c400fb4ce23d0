// Converters for a single string, number, boolean or byte array.
import { serdes } from '@naru/client';
import { type ConversionLoss, type ConverterPlugin, converter } from '../api/converter.ts';
import { DataError } from '../api/errors.ts';
import { javaText } from '../data/java-text.ts';
import { shortestFloat, toPhysical } from '../data/physical.ts';
import type { Schema, SchemaType } from '../data/schema.ts';
import { int64 } from '../data/values.ts';

const optionalString: Schema = { type: 'string', optional: true };

/** Kafka's `StringConverter`. */
export const StringConverter = converter({
  config: {
    'converter.encoding': {
      type: 'string',
      default: 'UTF-8',
      oneOf: ['UTF-8', 'UTF8', 'UTF-16', 'UTF-16BE', 'UTF-16LE', 'ISO-8859-1', 'US-ASCII'],
      anyCase: true,
      doc: 'The character set.',
    },
  },
  create({ 'converter.encoding': name }, part) {
    const { encode, decode } = charsets[name];
    const isUnicode = name.startsWith('UTF');
    let report: ((loss: ConversionLoss) => void) | undefined;
    const onReplaced = (topic: string): void =>
      report?.({
        topic,
        problem: `StringConverter replaces what is not ${name} in a ${part}: use another encoding or ByteArrayConverter`,
      });
    return {
      reportLosses(listener) {
        report = listener;
      },
      fromConnect(topic, { schema, value }) {
        if (value === null || value === undefined) return null;
        const text = javaText(value, schema);
        const bytes = encode(text);
        if ((!isUnicode || !text.isWellFormed()) && decode(bytes) !== text) onReplaced(topic);
        return bytes;
      },
      toConnect(topic, bytes) {
        const value = bytes && decode(bytes);
        if (value?.includes('\ufffd') && !encode(value).equals(bytes as Buffer) && !name.startsWith('UTF-16'))
          onReplaced(topic);
        return { schema: optionalString, value };
      },
    };
  },
});

interface Charset {
  encode(text: string): Buffer;
  decode(bytes: Buffer): string;
}

const utf8: Charset = { encode: (text) => Buffer.from(text), decode: (bytes) => bytes.toString() };
const utf16le: Charset = {
  encode: (text) => Buffer.from(text, 'utf16le'),
  decode: (bytes) => bytes.toString('utf16le'),
};
const utf16be: Charset = {
  encode: (text) => utf16le.encode(text).swap16(),
  decode: (bytes) => utf16le.decode(Buffer.from(bytes.subarray(0, bytes.length & ~1)).swap16()),
};

/** As in Java, a character outside the character set is written as a question mark. */
const singleByte = (outside: RegExp): Charset => ({
  encode: (text) => Buffer.from(text.replace(outside, '?'), 'latin1'),
  decode: (bytes) => bytes.toString('latin1').replace(outside, '\ufffd'),
});

const charsets = {
  'UTF-8': utf8,
  UTF8: utf8,
  'UTF-16LE': utf16le,
  'UTF-16BE': utf16be,
  'UTF-16': {
    encode: (text) => utf16be.encode(text && `\ufeff${text}`),
    decode: (bytes) =>
      (bytes[0] === 0xff && bytes[1] === 0xfe ? utf16le : utf16be).decode(bytes).replace(/^\ufeff/, ''),
  },
  'ISO-8859-1': singleByte(/[\u0100-\u{10ffff}]/gu),
  'US-ASCII': singleByte(/\P{ASCII}/gu),
} satisfies Record<string, Charset>;

/** The serdes of primitive types do not use their context. */
interface PrimitiveSerde {
  serialize(value: unknown, context?: unknown): Uint8Array | null;
  deserialize(bytes: Buffer, context?: unknown): unknown;
}

function converterOf(
  type: SchemaType,
  serde: PrimitiveSerde,
  normalize = (value: never): unknown => value,
): ConverterPlugin {
  const ownSchema: Schema = { type, optional: true };
  const checked = toPhysical(ownSchema, '');
  return converter({
    config: {},
    create: () => ({
      fromConnect(_topic, { schema, value }) {
        if (schema !== undefined && schema.type !== type) {
          throw new DataError(`the converter writes only the type ${type}, but the schema has the type ${schema.type}`);
        }
        return value === null || value === undefined ? null : serde.serialize(checked(value));
      },
      toConnect(_topic, bytes) {
        try {
          return { schema: ownSchema, value: bytes && normalize(serde.deserialize(bytes) as never) };
        } catch (error) {
          throw new DataError((error as Error).message);
        }
      },
    }),
  });
}

/** Kafka's `ByteArrayConverter`. */
export const ByteArrayConverter = converterOf('bytes', serdes.bytes());
/** Kafka's `BooleanConverter`. */
export const BooleanConverter = converterOf('boolean', serdes.boolean());
/** Kafka's `ShortConverter`. */
export const ShortConverter = converterOf('int16', serdes.short());
/** Kafka's `IntegerConverter`. */
export const IntegerConverter = converterOf('int32', serdes.integer());
/** Kafka's `LongConverter`. */
export const LongConverter = converterOf('int64', serdes.long(), int64);
/** Kafka's `FloatConverter`. */
export const FloatConverter = converterOf('float', serdes.float(), shortestFloat);
/** Kafka's `DoubleConverter`. */
export const DoubleConverter = converterOf('double', serdes.double());

// Converters for a single string, number, boolean or byte array.
import { serdes } from '@naru/client';
import { byteOrderMarkOf } from '@naru/runtime/text';
import { type ConverterPlugin, converter } from '../api/converter.ts';
import { DataError } from '../api/errors.ts';
import { javaText } from '../data/java-text.ts';
import { converterLosses, lossSetting } from '../data/loss.ts';
import { shortestFloat, toPhysical } from '../data/physical.ts';
import { readable } from '../data/readable.ts';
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
    'lossy.conversions': {
      ...lossSetting['lossy.conversions'],
      doc: "With `allow`, what is not in the character set is replaced, and logical types have Java's text.",
    },
  },
  create({ 'converter.encoding': name, 'lossy.conversions': mode }, part) {
    const { encode, decode, outside } = charsets[name] as Charset;
    const onLoss = converterLosses(mode, part);
    const invalid = `the ${part} is not valid in ${name}: set converter.encoding, use ByteArrayConverter`;
    return {
      fromConnect(_topic, { schema, value }) {
        if (value === null || value === undefined) return null;
        const text = javaText(mode === 'allow' ? value : readable(value, schema), schema);
        if (outside === undefined ? !text.isWellFormed() : text.search(outside) >= 0) onLoss(invalid);
        return encode(outside === undefined ? text : text.replace(outside, '?'));
      },
      toConnect(_topic, bytes) {
        try {
          return { schema: optionalString, value: bytes && decode(bytes, true) };
        } catch {
          onLoss(invalid);
          return { schema: optionalString, value: decode(bytes as Buffer, false) };
        }
      },
    };
  },
});

interface Charset {
  /** The characters that it lacks. */
  readonly outside?: RegExp;
  encode(text: string): Buffer;
  /** Invalid bytes are an error if `isStrict`, and otherwise become U+FFFD. */
  decode(bytes: Buffer, isStrict: boolean): string;
}

function unicode(name: string, encode: Charset['encode']): Charset {
  const [strict, lenient] = [true, false].map((fatal) => new TextDecoder(name, { fatal, ignoreBOM: true }));
  return { encode, decode: (bytes, isStrict) => (isStrict ? strict : lenient)!.decode(bytes) };
}

const utf8 = unicode('UTF-8', (text) => Buffer.from(text));
const utf16le = unicode('UTF-16LE', (text) => Buffer.from(text, 'utf16le'));
const utf16be = unicode('UTF-16BE', (text) => utf16le.encode(text).swap16());

const singleByte = (outside: RegExp): Charset => ({
  outside,
  encode: (text) => Buffer.from(text, 'latin1'),
  decode(bytes, isStrict) {
    const text = bytes.toString('latin1');
    if (isStrict && text.search(outside) >= 0) throw new RangeError('a byte is outside the character set');
    return text.replace(outside, '\ufffd');
  },
});

const charsets: Readonly<Record<string, Charset>> = {
  'UTF-8': utf8,
  UTF8: utf8,
  'UTF-16LE': utf16le,
  'UTF-16BE': utf16be,
  'UTF-16': {
    encode: (text) => utf16be.encode(text && `\ufeff${text}`),
    decode: (bytes, isStrict) =>
      (byteOrderMarkOf(bytes)?.encoding === 'UTF-16LE' ? utf16le : utf16be)
        .decode(bytes, isStrict)
        .replace(/^\ufeff/, ''),
  },
  'ISO-8859-1': singleByte(/[\u0100-\u{10ffff}]/gu),
  'US-ASCII': singleByte(/\P{ASCII}/gu),
};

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

import { decodeText } from '@naru/runtime/text';
import { converter } from '../../api/converter.ts';
import { DataError } from '../../api/errors.ts';
import { jsonText, parseJson } from '../../data/json.ts';
import { converterLosses, lossSetting } from '../../data/loss.ts';
import type { Conversion } from '../../data/physical.ts';
import { logicalTypes, type Schema, type SchemaAndValue } from '../../data/schema.ts';
import { typeOf } from '../../data/types.ts';
import { bySchema, isFields, problemOf } from '../../data/values.ts';
import { decimalSetting, type PayloadFormat, payloadReader, payloadWriter } from './payload.ts';
import { schemaOfJson, schemaText } from './schema.ts';

/** Kafka's `JsonConverter`. */
export const JsonConverter = converter({
  config: {
    'schemas.enable': {
      type: 'boolean',
      default: true,
      doc: 'Whether each key or value is an envelope with the fields `schema` and `payload`. Set it to false for plain JSON.',
    },
    'schema.content': {
      type: 'string',
      doc: 'A schema in JSON. If it is set and `schemas.enable` is true, a sink reads plain JSON with this schema.',
      refuse: (text) => problemOf(() => text && readerOf(text, { hasNumericDecimals: false, usesDefault: true })),
    },
    'schemas.cache.size': { type: 'int', default: 1000, min: 0, doc: 'The number of parsed schemas that are kept.' },
    'decimal.format': {
      type: 'string',
      oneOf: decimalSetting['decimal.format'].oneOf,
      anyCase: true,
      doc: `${decimalSetting['decimal.format'].doc} The default is \`BASE64\` in an envelope, and \`NUMERIC\` in plain JSON.`,
    },
    'replace.null.with.default': {
      type: 'boolean',
      default: false,
      doc: 'Whether null is replaced with the default value of its schema.',
    },
    'lossy.conversions': {
      ...lossSetting['lossy.conversions'],
      doc: 'With `allow`, plain JSON has dates and times as bare numbers and decimals as base64, and a sink drops fields that the schema lacks.',
    },
  },
  create(config, part) {
    const { 'schemas.enable': hasEnvelope, 'decimal.format': decimals, 'lossy.conversions': mode } = config;
    const isReadable = (schema: Schema): boolean => {
      const isChosen = decimals === 'BASE64' ? typeOf(schema).kind === 'decimal' : schema.name === logicalTypes.decimal;
      return !hasEnvelope && mode !== 'allow' && !(decimals !== undefined && isChosen);
    };
    const format: PayloadFormat = {
      hasNumericDecimals: decimals === 'NUMERIC',
      usesDefault: config['replace.null.with.default'],
      isReadable,
      onLoss: converterLosses(mode, part),
    };
    const writerOf = bySchema((schema): Conversion<string> => {
      const start = `{"schema":${schemaText(schema, format)},"payload":`;
      const write = payloadWriter(schema, format);
      return hasEnvelope ? (value) => `${start}${write(value)}}` : write;
    });
    const content = hasEnvelope ? config['schema.content'] : undefined;
    const fixed = content ? readerOf(content, format) : hasEnvelope ? undefined : withoutSchema;
    const envelopes = new EnvelopeReader(format, config['schemas.cache.size']);
    return {
      fromConnect(_topic, { schema, value }) {
        if (schema !== undefined) return Buffer.from(writerOf(schema)(value ?? null));
        if (value === null || value === undefined) return null;
        return Buffer.from(hasEnvelope ? `{"schema":null,"payload":${jsonText(value)}}` : jsonText(value));
      },
      toConnect(_topic, bytes) {
        if (bytes === null || (!hasEnvelope && isBlank(bytes))) return { value: null };
        return fixed === undefined ? envelopes.read(bytes) : readPayload(fixed, textOf(bytes));
      },
    };
  },
});

interface Reader {
  readonly schema: Schema | undefined;
  readonly hasDecimals: boolean;
  readonly read: Conversion;
}

const withoutSchema: Reader = { schema: undefined, hasDecimals: false, read: (json) => json };

function readerOf(text: string, format: PayloadFormat): Reader {
  const json = parseJson(text, true);
  if (json === null) return withoutSchema;
  const schema = schemaOfJson(json, format);
  return { schema, hasDecimals: text.includes(logicalTypes.decimal), read: payloadReader(schema, format) };
}

function isBlank(bytes: Buffer): boolean {
  return (bytes[0] ?? 0) <= 0x20 && /^[ \t\r\n]*$/.test(bytes.toString('latin1'));
}

function readPayload({ schema, hasDecimals, read }: Reader, text: string): SchemaAndValue {
  return { schema, value: read(parseJson(text, hasDecimals)) };
}

/** Invalid bytes are an error, because replacing them would change data. */
export function textOf(bytes: Buffer, start = 0, end = bytes.length): string {
  try {
    return decodeText(end - start === bytes.length ? bytes : bytes.subarray(start, end), { encoding: 'UTF-8' });
  } catch {
    throw new DataError('the bytes are not JSON, because they are not UTF-8');
  }
}

const schemaLabel = '{"schema":';
const payloadLabel = Buffer.from(',"payload":');
const cachedCharactersMax = 4_000_000;

/** Reads envelopes. The schema is usually longer than the payload, so it is recognized by its text and parsed once. */
class EnvelopeReader {
  readonly #format: PayloadFormat;
  readonly #countMax: number;
  readonly #readers = new Map<string, Reader>();
  #characters = 0;
  /** The bytes before the payload of the previous envelope, and the reader of its schema. */
  #last: { readonly start: Buffer; readonly reader: Reader } | undefined;

  constructor(format: PayloadFormat, countMax: number) {
    this.#format = format;
    this.#countMax = countMax;
  }

  read(bytes: Buffer): SchemaAndValue {
    try {
      const known = this.#recognize(bytes);
      if (known !== undefined) return readPayload(known.reader, textOf(bytes, known.start.length, bytes.length - 1));
    } catch {
      // The envelope is invalid or has another layout. Parsing all of it tells which.
    }
    const text = textOf(bytes);
    const envelope = parseJson(text, text.includes(logicalTypes.decimal));
    if (!isFields(envelope) || Object.keys(envelope).sort().join() !== 'payload,schema') {
      throw new DataError(
        'with schemas.enable=true, the JSON must have exactly the fields "schema" and "payload": ' +
          'set schemas.enable=false on the converter to read plain JSON',
      );
    }
    const { schema, read } = this.#readerOf(jsonText(envelope.schema));
    return { schema, value: read(envelope.payload) };
  }

  /** Finds the schema of an envelope that is laid out as this converter and Java's write it. */
  #recognize(bytes: Buffer): { readonly start: Buffer; readonly reader: Reader } | undefined {
    if (bytes[bytes.length - 1] !== 0x7d) return undefined;
    const last = this.#last;
    if (
      last !== undefined &&
      bytes.length > last.start.length &&
      last.start.compare(bytes, 0, last.start.length) === 0
    ) {
      return last;
    }
    const end = bytes.indexOf(payloadLabel);
    if (end < 0 || bytes.toString('latin1', 0, schemaLabel.length) !== schemaLabel) return undefined;
    const reader = this.#readerOf(textOf(bytes, schemaLabel.length, end));
    this.#last = { start: Buffer.from(bytes.subarray(0, end + payloadLabel.length)), reader };
    return this.#last;
  }

  #readerOf(text: string): Reader {
    let reader = this.#readers.get(text);
    if (reader !== undefined) return reader;
    reader = readerOf(text, this.#format);
    if (this.#readers.size >= this.#countMax || this.#characters > cachedCharactersMax) {
      this.#readers.clear();
      this.#characters = 0;
    }
    this.#readers.set(text, reader);
    this.#characters += text.length;
    return reader;
  }
}

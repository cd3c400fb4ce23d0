import { parseAvro } from '../formats/avro-parser.ts';
import { printAvro } from '../formats/avro-printer.ts';
import { type AvroType, isNamed } from '../formats/avro-schema.ts';
import type { JsonObject } from '../formats/json-text.ts';
import { decoderOf } from './avro-decoder.ts';
import { encoderOf } from './avro-encoder.ts';
import { branchFinder, isWrapped } from './avro-unions.ts';
import type { Format, FormatOptions, Source } from './format.ts';

/** An Avro schema. Logical types have the values of their underlying types. */
export interface AvroFormat extends Format {
  readonly type: AvroType;
  /** The schema as JSON, in which each type is defined at its first use, including those of the references. */
  readonly json: unknown;
  /** Returns a function that decodes payloads of `writer` as values of this schema. */
  resolve(writer: AvroFormat): (payload: Buffer) => unknown;
}

export function compile({ text, dependencies }: Source, options: FormatOptions): AvroFormat {
  const schema = parseAvro(text, dependencies);
  const { root: type } = schema;
  return {
    type,
    json: JSON.parse(printAvro(schema, { resolved: true })),
    name: isNamed(type) ? type.name : undefined,
    encode: encoderOf(type, options),
    decode: decoderOf(type, type, options),
    toJson: (value) => jsonOf(type, value, options),
    resolve(writer) {
      const decode = decoderOf(type, writer.type, options);
      if (writer.type.kind !== 'bytes') return decode;
      // Such a payload may lack the length, which only its own format knows.
      const encode = encoderOf(writer.type, options);
      return (payload) => decode(encode(writer.decode(payload)));
    },
  };
}

/** Avro's JSON encoding, with all digits of a long, and with strings for the numbers that are not finite. */
function jsonOf(type: AvroType, value: unknown, options: FormatOptions): string {
  if (value === null) return 'null';
  const member = (name: string, inner: AvroType, part: unknown): string =>
    `${JSON.stringify(name)}:${jsonOf(inner, part, options)}`;
  const parts = value as JsonObject;
  if (type.kind === 'union') {
    const wraps = isWrapped(type, options);
    const branch = type.branches[branchFinder(type.branches, wraps)(value)!]!;
    return `{${member(branch.name, branch, wraps ? parts[branch.name] : value)}}`;
  }
  if (type.kind === 'record')
    return `{${type.fields.map((field) => member(field.name, field.type, parts[field.name]))}}`;
  if (type.kind === 'map') return `{${Object.entries(parts).map(([key, part]) => member(key, type.element, part))}}`;
  if (type.kind === 'array') return `[${(value as unknown[]).map((item) => jsonOf(type.element, item, options))}]`;
  if (value instanceof Uint8Array) return JSON.stringify(Buffer.from(value).toString('latin1'));
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`;
  return typeof value === 'bigint' ? String(value) : Object.is(value, -0) ? '-0.0' : JSON.stringify(value);
}

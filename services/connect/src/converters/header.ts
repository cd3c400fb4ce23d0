import { isUtf8 } from 'node:buffer';
import { converter } from '../api/converter.ts';
import { dateText, javaText } from '../data/java-text.ts';
import { dayMs } from '../data/physical.ts';
import { logicalSchemas, type Schema, type SchemaAndValue } from '../data/schema.ts';
import { checkDepth, entriesOf, getField, int64, isFields } from '../data/values.ts';

/**
 * Kafka's `SimpleHeaderConverter`. Unlike Java's, it infers a type only if the value is written back as the same bytes,
 * so `007` remains a string, and a header that is not UTF-8 remains bytes.
 */
export const SimpleHeaderConverter = converter({
  config: {},
  create: () => ({
    fromConnect(_topic, { schema, value }) {
      if (value === null || value === undefined) return null;
      if (value instanceof Uint8Array && schema === undefined) return value;
      return Buffer.from(textOf(value, schema, 0));
    },
    toConnect(_topic, bytes) {
      if (bytes === null || !isUtf8(bytes)) return { value: bytes };
      const text = bytes.toString();
      const candidates = /^(?:true|false|-?\d[\d.:TEZ-]{0,24})$/.test(text) ? readingsOf(text) : [];
      return (
        candidates.find(({ schema, value }) => textOf(value, schema, 0) === text) ?? { schema: string, value: text }
      );
    },
  }),
});

const string: Schema = { type: 'string' };
const boolean: Schema = { type: 'boolean' };
const fractions: readonly Schema[] = [{ type: 'float' }, { type: 'double' }];
const integers = ([8, 16, 32, 64] as const).map((bits) => ({ bits, schema: { type: `int${bits}` } satisfies Schema }));

/** Returns the values that a short text may denote, with the narrowest type first. */
function readingsOf(text: string): SchemaAndValue[] {
  if (text === 'true' || text === 'false') return [{ schema: boolean, value: text === 'true' }];
  if (/^-?\d+$/.test(text)) {
    const value = BigInt(text);
    const fitting = integers.find(({ bits }) => BigInt.asIntN(bits, value) === value);
    return fitting === undefined ? [] : [{ schema: fitting.schema, value: int64(value) }];
  }
  if (!Number.isNaN(Number(text))) return fractions.map((schema) => ({ schema, value: Number(text) }));
  const isTime = text[2] === ':';
  const value = new Date(isTime ? `1970-01-01T${text}` : text);
  if (Number.isNaN(value.getTime())) return [];
  return [{ schema: logicalSchemas[isTime ? 'time' : value.getTime() % dayMs === 0 ? 'date' : 'timestamp'], value }];
}

/** Java's `Values.convertToString`, which resembles JSON. */
function textOf(value: unknown, schema: Schema | undefined, depth: number): string {
  if (value instanceof Date) return dateText(value);
  checkDepth(depth);
  const inner = (part: unknown, partSchema?: Schema): string => {
    const text = textOf(part, partSchema, depth + 1);
    return typeof part === 'string' || part instanceof Uint8Array ? `"${text.replace(/["\\]/g, '\\$&')}"` : text;
  };
  if (Array.isArray(value)) return `[${value.map((item) => inner(item, schema?.items)).join()}]`;
  const members =
    schema?.fields !== undefined && isFields(value)
      ? schema.fields.map(
          (one) => `${inner(one.name)}:${inner(getField(value, one.name) ?? one.schema.default, one.schema)}`,
        )
      : entriesOf(value)?.map(([key, item]) => `${inner(key, schema?.keys)}:${inner(item, schema?.values)}`);
  return members === undefined ? javaText(value, schema) : `{${members.join()}}`;
}

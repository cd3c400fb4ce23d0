import { Decimal } from './decimal.ts';
import { dateText, javaText } from './java-text.ts';
import { dayMs } from './physical.ts';
import { logicalSchemas, type Schema, type SchemaAndValue } from './schema.ts';
import { checkDepth, entriesOf, fieldOrDefault, int64, isFields } from './values.ts';

const string: Schema = { type: 'string' };
const boolean: Schema = { type: 'boolean' };
const hugeInteger = logicalSchemas.decimal(0);
const fractions: readonly Schema[] = [{ type: 'float' }, { type: 'double' }];
const integers = ([8, 16, 32, 64] as const).map((bits) => ({ bits, schema: { type: `int${bits}` } satisfies Schema }));

/** Infers a boolean, a number or a date, but only if `headerText` restores the text. So `007` remains a string. */
export function parseHeaderText(text: string): SchemaAndValue {
  const candidates = /^(?:true|false|-?\d[\d.:TEZ-]{0,24})$/.test(text) ? readingsOf(text) : [];
  return candidates.find(({ schema, value }) => headerText(value, schema) === text) ?? { schema: string, value: text };
}

/** Returns the values that a short text may denote, with the narrowest type first. */
function readingsOf(text: string): SchemaAndValue[] {
  if (text === 'true' || text === 'false') return [{ schema: boolean, value: text === 'true' }];
  if (/^-?\d+$/.test(text)) {
    const value = BigInt(text);
    const fitting = integers.find(({ bits }) => BigInt.asIntN(bits, value) === value);
    if (fitting === undefined) return [{ schema: hugeInteger, value: new Decimal(value, 0) }];
    return [{ schema: fitting.schema, value: int64(value) }];
  }
  if (!Number.isNaN(Number(text))) return fractions.map((schema) => ({ schema, value: Number(text) }));
  const isTime = text[2] === ':';
  const value = new Date(isTime ? `1970-01-01T${text}` : text);
  if (Number.isNaN(value.getTime())) return [];
  return [{ schema: logicalSchemas[isTime ? 'time' : value.getTime() % dayMs === 0 ? 'date' : 'timestamp'], value }];
}

/** Returns the text of a header's value as Java's `Values.convertToString` does. It resembles JSON. */
export function headerText(value: unknown, schema: Schema | undefined, depth = 0): string {
  if (value instanceof Date) return dateText(value);
  checkDepth(depth);
  const inner = (part: unknown, partSchema?: Schema): string => {
    const text = headerText(part, partSchema, depth + 1);
    return typeof part === 'string' || part instanceof Uint8Array ? `"${text.replace(/["\\]/g, '\\$&')}"` : text;
  };
  if (Array.isArray(value)) return `[${value.map((item) => inner(item, schema?.items)).join()}]`;
  const members =
    schema?.fields !== undefined && isFields(value)
      ? schema.fields.map(
          (one) => `${inner(one.name)}:${inner(fieldOrDefault(value, one.name, one.schema, false), one.schema)}`,
        )
      : entriesOf(value)?.map(([key, item]) => `${inner(key, schema?.keys)}:${inner(item, schema?.values)}`);
  return members === undefined ? javaText(value, schema) : `{${members.join()}}`;
}

import { reviveNumbers } from '@naru/config/exact-json';
import { DataError } from '../api/errors.ts';
import { parseJson } from '../data/json.ts';
import type { Field, Schema, SchemaAndValue, SchemaType } from '../data/schema.ts';
import { checkDepth, isFields } from '../data/values.ts';

const fieldsMax = 10_000;
const mayHaveWholeDouble = /\d(?:\.0+|e[+-]?\d+)\s*[,\]}]/i;

const scalars: readonly (readonly [SchemaType, (value: unknown) => boolean])[] = [
  ['string', (value) => typeof value === 'string'],
  ['boolean', (value) => typeof value === 'boolean'],
  ['int32', (value) => typeof value === 'number' && (value | 0) === value],
  [
    'int64',
    (value) => Number.isSafeInteger(value) || (typeof value === 'bigint' && BigInt.asIntN(64, value) === value),
  ],
  ['double', (value) => typeof value === 'number'],
];

/**
 * Parses JSON, and gives it the schema that Debezium does. It has none if no schema describes it exactly, as with an
 * array of mixed types or a number that a double would round.
 */
export function expandJson(
  text: string,
  name: string,
  onNull: 'ignore' | 'optional_bytes' | 'optional_string',
): SchemaAndValue {
  const schemaOf = (all: readonly unknown[], path: string, depth: number): Schema | undefined => {
    checkDepth(depth);
    const values = all.filter((value) => value !== null);
    if (values.length === 0) return { type: onNull === 'optional_bytes' ? 'bytes' : 'string', optional: true };
    if (values.every(Array.isArray)) {
      const items = schemaOf(values.flat(), path, depth + 1);
      return items && { type: 'array', optional: true, items };
    }
    if (!values.every(isFields)) {
      const [type] = scalars.find(([, fits]) => values.every(fits)) ?? [];
      return type && { type, optional: true };
    }
    const members = new Map<string, unknown[]>();
    for (const object of values)
      for (const [key, value] of Object.entries(object)) {
        if (value === null && onNull === 'ignore') delete object[key];
        else if (members.get(key)?.push(value) === undefined) members.set(key, [value]);
      }
    if (members.size > fieldsMax) throw new DataError(`the payload has an object with more than ${fieldsMax} fields`);
    const fields = [...members].map(([key, some]) => ({
      name: key,
      schema: schemaOf(some, `${path}.${key}`, depth + 1),
    }));
    const isComplete = fields.every((field): field is Field => field.schema !== undefined);
    return isComplete ? { type: 'struct', name: path, optional: true, fields } : undefined;
  };
  const value = parseJson(text);
  const schema = schemaOf([value], name, 0);
  if (schema === undefined || !mayHaveWholeDouble.test(text)) return { value, schema };
  // JavaScript cannot tell `30.00` from an integer, so the schema is taken from a copy that has a fraction there.
  const spelled = reviveNumbers(parseJson(text), text, { number: (one, digits) => (/[.e]/i.test(digits) ? 0.5 : one) });
  return { value, schema: schemaOf([spelled], name, 0) ?? schema };
}

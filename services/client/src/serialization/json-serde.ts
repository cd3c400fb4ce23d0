import { ConfigError } from '../errors.ts';
import { withOwnBytes } from '../rules/own-bytes.ts';
import { fromUtf8 } from './exact-text.ts';
import { type Conversion, checkRestored, exactText, exactValue } from './json-exact.ts';
import type { Serde } from './serde.ts';
import { type StandardSchema, validated } from './standard-schema.ts';

/** Options of `serdes.json`. */
export interface JsonOptions {
  /**
   * The names of the properties, at any depth, whose integers are always read as `bigint`. The name `''` stands for the
   * whole value. By default, an integer is a `bigint` only if a number would change its digits.
   */
  readonly bigints?: readonly string[] | undefined;
  /**
   * `false` uses plain `JSON.stringify` and `JSON.parse`, which round long integers, and write `{}` for a `Set` or
   * `Map` and `null` for `NaN`. Default: true.
   */
  readonly exact?: boolean | undefined;
}

/**
 * JSON as UTF-8. Integers keep all digits, and a value that JSON cannot represent, such as a `Set`, a `Map` or `NaN`,
 * is rejected. With a schema (of any library that implements Standard Schema: zod, valibot, arktype, …), values are
 * validated before they are written and after they were read. The output of the schema is written or returned.
 */
export function json<T = unknown>(schema?: StandardSchema<T> | JsonOptions, options?: JsonOptions): Serde<T> {
  const own = isSchema(schema) ? schema : undefined;
  const { bigints = [], exact = true } = checkedOptions((isSchema(schema) ? options : (schema ?? options)) ?? {});
  const valid = (value: unknown): T => (own === undefined ? (value as T) : validated(own, value));
  const parse = (text: string): T => valid(exact ? exactValue(text, bigints) : JSON.parse(text));
  return withOwnBytes<Serde<T>>({
    serialize: (value, context) => {
      // Streams sets `isReadBack` for stores and repartition topics, where a `Date` must not return as a string.
      const isReadBack = Object(context).isReadBack === true;
      // The bytes of a key identify its row and its partition, so they must be the same as in other topics.
      const isKey = isReadBack && context.part === 'key';
      const conversions: Conversion[] = [];
      const text = exact ? exactText(valid(value), conversions, isReadBack && !isKey) : JSON.stringify(valid(value));
      if (text === undefined) throw new TypeError(`a ${typeof value} cannot be written as JSON`);
      const expected = isKey ? conversions.filter((one) => typeof one.value === 'bigint') : conversions;
      if (isReadBack && expected.length > 0) checkRestored(expected, parse(text));
      return Buffer.from(text);
    },
    deserialize: (read) => parse(fromUtf8(read, 'JSON in another encoding needs a deserializer of its own')),
  });
}

function isSchema<T>(given: StandardSchema<T> | JsonOptions | undefined): given is StandardSchema<T> {
  return '~standard' in Object(given);
}

function checkedOptions(options: JsonOptions): JsonOptions {
  const { bigints = [], exact = true, ...others } = options;
  const [unknown] = Object.keys(others);
  if (typeof options !== 'object' || unknown !== undefined)
    throw new ConfigError(
      `serdes.json has no option '${unknown ?? options}': pass a Standard Schema, or the options 'bigints' and 'exact'`,
    );
  if (typeof exact !== 'boolean') throw new ConfigError("the option 'exact' of serdes.json must be a boolean");
  if (!Array.isArray(bigints) || (bigints.length > 0 && !exact))
    throw new ConfigError("the option 'bigints' of serdes.json must be a list of property names, and requires 'exact'");
  return options;
}

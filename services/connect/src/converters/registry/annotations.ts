// The annotations in which Confluent's converters keep what only one side of a mapping can express.
import type { Field, Schema } from '../../data/schema.ts';
import { type Fields, isFields } from '../../data/values.ts';
import { annotated, type Binding } from './binding.ts';

export const precisionParameter = 'connect.decimal.precision';
/** Marks a time whose field can have nanoseconds in other records, whatever the unit of its type. */
export const nanosecondsParameter = 'naru.time.nanoseconds';

/** Returns the parameters that describe an enum. `marker` depends on the format. */
export function enumParameters(marker: string, name: string, symbols: [string, unknown][]): Record<string, string> {
  return Object.fromEntries([[marker, name], ...symbols.map(([symbol, tag]) => [`${marker}.${symbol}`, String(tag)])]);
}

/** Returns the symbols of an enum with their tags, or undefined if the schema is not an enum. */
export function enumSymbols(marker: string, { parameters = {} }: Schema): [string, string][] | undefined {
  const entries = Object.entries(parameters).filter(([key]) => key.startsWith(`${marker}.`));
  return entries.length === 0 ? undefined : entries.map(([key, tag]) => [key.slice(marker.length + 1), tag]);
}

/** Returns the annotations that Avro and JSON Schema have in common. Those of the wrong type are left out. */
export function annotationsOf(json: Fields, name: unknown, doc: unknown): Partial<Schema> {
  const { 'connect.version': version, 'connect.parameters': given } = json;
  const parameters = Object.entries(isFields(given) ? given : {}).filter(([, value]) => typeof value === 'string');
  return {
    ...(typeof name === 'string' && { name }),
    ...(typeof doc === 'string' && { doc }),
    ...(Number.isSafeInteger(version) && { version: version as number }),
    ...(parameters.length > 0 && { parameters: Object.fromEntries(parameters) as Record<string, string> }),
  };
}

/** Adds a default. Registries accept defaults that do not match their types, which must not make data unreadable. */
export function withDefault(binding: Binding, native: unknown): Binding {
  // The parser of the schema has rounded such a number.
  const isRounded = binding.schema.type === 'int64' && !Number.isSafeInteger(native);
  if (native === undefined || native === null || isRounded) return binding;
  try {
    return annotated(binding, { default: binding.read(native) });
  } catch {
    return binding;
  }
}

/** Returns `name`, followed by the lowest number that makes it unique if it is taken. */
export function unusedName(name: string, taken: Set<string>): string {
  let unused = name;
  for (let number = 2; taken.has(unused); number++) unused = `${name}${number}`;
  taken.add(unused);
  return unused;
}

/** Whether a map can be written with its keys as names. Other maps are arrays of entries. */
export function hasTextKeys({ keys }: Schema): boolean {
  return keys?.type === 'string' && !keys.optional;
}

/** Returns the fields of the entries of a map. */
export function entryFields({ keys, values }: Schema): Field[] {
  return [
    { name: 'key', schema: keys! },
    { name: 'value', schema: values! },
  ];
}

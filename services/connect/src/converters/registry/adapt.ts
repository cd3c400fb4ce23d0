// A registered schema may represent a value differently than the record's own schema does. The table of types tells
// what both mean, so the value is converted, or refused if the registered type means something else.
import { DataError } from '../../api/errors.ts';
import type { LossHandler } from '../../data/loss.ts';
import { isoText } from '../../data/moment.ts';
import { type Conversion, pathOf, shortestFloat, toPhysical, unscaledBytes } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import {
  decimalOf,
  type Kind,
  type LogicalId,
  logical,
  logicalIdOf,
  nanosecondsOf,
  temporalValue,
  typeOf,
  unitNs,
} from '../../data/types.ts';
import { entriesAt, type Fields, getField, placeOf, setField } from '../../data/values.ts';
import { type ConformOptions, conformedName } from './conform.ts';

export interface AdaptOptions extends ConformOptions {
  readonly onLoss: LossHandler;
  /** Whether the format stores Connect's `Time` and `Timestamp` with nanoseconds. It then receives an `ExactDate`. */
  readonly hasNanoseconds: boolean;
}

/** A `Date` with the nanoseconds after its last millisecond. */
export type ExactDate = Date & { readonly nanoseconds?: number };

/** Temporal kinds can be converted to each other if they count from the same origin. */
const origins: Partial<Record<Kind, 'epoch' | 'midnight'>> = {
  ...{ date: 'epoch', timestamp: 'epoch', instant: 'epoch' },
  ...{ time: 'midnight', zonedTime: 'midnight', duration: 'midnight' },
};

/** Returns the conversion of a value that `conformer` has returned, or undefined if it needs none. */
export function adapter(from: Schema, to: Schema, options: AdaptOptions, path = ''): Conversion | undefined {
  const isComposite = ['struct', 'array', 'map'].includes(typeOf(from).kind);
  const convert = (isComposite ? compositeAdapter : simpleAdapter)(from, to, options, path);
  return convert && ((value) => (value === null ? null : convert(value)));
}

function compositeAdapter(from: Schema, to: Schema, options: AdaptOptions, path: string): Conversion | undefined {
  const [items, keys, values] = (['items', 'keys', 'values'] as const).map(
    (part) => from[part] && to[part] && adapter(from[part], to[part], options, path),
  );
  if (items) return (array) => (array as unknown[]).map(items);
  if (keys || values)
    return (map) => new Map(entriesAt(path, map).map(([key, item]) => [keys?.(key) ?? key, values?.(item) ?? item]));
  const targets = new Map(to.fields?.map(({ name, schema }) => [name, schema]));
  const changes = (from.fields ?? []).flatMap((field) => {
    const name = conformedName(field.name, options);
    const target = targets.get(name) ?? to.values;
    const convert = target && adapter(field.schema, target, options, pathOf(path, name));
    return convert ? { name, convert } : [];
  });
  if (changes.length === 0) return undefined;
  return (struct) => {
    const fields = { ...(struct as Fields) };
    for (const { name, convert } of changes) setField(fields, name, convert(getField(fields, name)));
    return fields;
  };
}

function simpleAdapter(from: Schema, to: Schema, options: AdaptOptions, path: string): Conversion | undefined {
  const [source, target] = [logicalIdOf(from), logicalIdOf(to)];
  const [given, wanted] = [typeOf(from).kind, typeOf(to).kind];
  if (wanted === 'float' && given !== 'float') return floatAdapter(given, options, path);
  if (source === target) return undefined;
  if (source === 'variableDecimal' && to.type !== 'struct') return decimalOf;
  if (source === 'decimal' && target === 'variableDecimal') {
    return (value) => ({ scale: decimalOf(value).scale, value: unscaledBytes(decimalOf(value).unscaled) });
  }
  // A type without a name claims no unit, and text states its own.
  if (!source || !target || (from.type === 'string' && to.type === 'string')) return undefined;
  if (origins[given] && origins[given] === origins[wanted] && target !== 'zonedTime')
    return temporalAdapter(source, target, options, path);
  return () => {
    throw new DataError(
      `${placeOf(path)} has the type ${given}, but the registered schema has the type ${wanted}: ` +
        'register a version with the right type, and restart the task',
    );
  };
}

function floatAdapter(given: Kind, { onLoss }: AdaptOptions, path: string): Conversion {
  const numberOf = toPhysical({ type: 'float' }, path) as Conversion<number>;
  return (value) => {
    const number = numberOf(given === 'decimal' ? decimalOf(value) : value);
    if (!Object.is(Math.fround(number), number) && shortestFloat(number) !== number)
      onLoss(`${placeOf(path)} is rounded to the float of the registered schema: register a double`);
    return number;
  };
}

/** A time without a zone counts as UTC. */
function temporalAdapter(source: LogicalId, target: LogicalId, options: AdaptOptions, path: string): Conversion {
  const { unit } = logical[target];
  const keepsRest = options.hasNanoseconds && (target === 'time' || target === 'timestamp');
  return (value) => {
    const ns = nanosecondsOf(value, logical[source]);
    if (typeof ns === 'string') return unit ? temporalValue(ns, target) : ns;
    if (unit === undefined) return `${isoText(ns)}Z`;
    const rest = ((ns % unitNs[unit]) + unitNs[unit]) % unitNs[unit];
    const whole = temporalValue(ns - rest, target);
    if (keepsRest) return Object.assign(whole, { nanoseconds: Number(rest) });
    if (rest > 0n)
      options.onLoss(`${placeOf(path)} is shortened to the ${unit} of the registered schema: register a finer type`);
    return whole;
  };
}

// The value of a logical type is a number whose meaning depends on a scale or a unit.
import { type AvroType, decimalScaleOf } from './avro-schema.ts';

export interface Measure {
  readonly label: string;
  /** Only the units of one quantity can be converted to each other. */
  readonly quantity: 'decimal' | 'moment' | 'time' | 'text';
  /** The value counts `multiple` divided by ten to the power of `scale`. */
  readonly multiple: bigint;
  readonly scale: number;
}

/** Converters name these types in the annotation `connect.name`, or in the title of a JSON schema. */
const connectPackages = /^(?:io\.debezium\.time|naru\.time|org\.apache\.kafka\.connect\.data)\./.source;
const connectTime = new RegExp(`${connectPackages}(?<unit>Micro|Nano)?(?<base>Date|Timestamp|Instant|Time|Duration)$`);
const avroTime = /^(?:local-)?(?<base>date$|time(?:stamp)?(?=-))(?:-(?<unit>milli|micro|nano)s)?$/;
const scales: Readonly<Record<string, number>> = { milli: 3, micro: 6, nano: 9 };

const textMeasure: Measure = { label: 'string', quantity: 'text', multiple: 1n, scale: 0 };

export function decimalMeasure(scale: number): Measure {
  return { label: `a decimal with the scale ${scale}`, quantity: 'decimal', multiple: 1n, scale };
}

/** Returns undefined unless the label is the name of a date or a time in Connect. */
export function connectMeasure(label: unknown): Measure | undefined {
  return timeMeasure(label, connectTime);
}

function timeMeasure(label: unknown, pattern: RegExp): Measure | undefined {
  if (typeof label !== 'string') return undefined;
  const { base, unit = 'milli' } = pattern.exec(label)?.groups ?? {};
  if (base === undefined) return undefined;
  if (/date/i.test(base)) return { label, quantity: 'moment', multiple: 86_400n, scale: 0 };
  const quantity = /stamp|Instant/.test(base) ? 'moment' : 'time';
  return { label, quantity, multiple: 1n, scale: scales[unit.toLowerCase()]! };
}

export function avroMeasure(type: AvroType): Measure | undefined {
  const { kind, json } = type;
  if (kind === 'string') return textMeasure;
  const scale = decimalScaleOf(type);
  if (scale !== undefined) return decimalMeasure(scale);
  if (kind !== 'int' && kind !== 'long') return undefined;
  return timeMeasure(json.logicalType, avroTime) ?? connectMeasure(json['connect.name']);
}

/** Whether the same number means something else. A type without a measure claims no meaning. */
export function differ(one: Measure | undefined, other: Measure | undefined): boolean {
  return one !== undefined && other !== undefined && (one.quantity !== other.quantity || one.scale !== other.scale);
}

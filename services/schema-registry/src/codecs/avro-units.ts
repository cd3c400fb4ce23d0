// A logical type has the value of its underlying type, so that value depends on a scale or a unit. If the writer's
// differs from the reader's, the value is converted, or refused unless that is exact.
import { type AvroType, decimalScaleOf } from '../formats/avro-schema.ts';
import type { FormatOptions } from './format.ts';
import { longOf } from './values.ts';

interface Measure {
  readonly label: string;
  /** Only the units of one quantity can be converted to each other. */
  readonly quantity: 'decimal' | 'moment' | 'time' | 'text';
  /** The value counts `multiple` divided by ten to the power of `scale`. */
  readonly multiple: bigint;
  readonly scale: number;
}

/** Converters name Debezium's types only in the annotation `connect.name`. */
const debeziumTime = /^io\.debezium\.time\.(?<unit>Micro|Nano)?(?<base>Date|Timestamp|Time|Duration)$/;
const avroTime = /^(?:local-)?(?<base>date$|time(?:stamp)?(?=-))(?:-(?<unit>milli|micro|nano)s)?$/;
const scales: Readonly<Record<string, number>> = { milli: 3, micro: 6, nano: 9 };
/** PostgreSQL's largest scale. It limits the cost of a conversion. */
const shiftMax = 16_383;

function measureOf(type: AvroType): Measure | undefined {
  const { kind, json } = type;
  if (kind === 'string') return { label: kind, quantity: 'text', multiple: 1n, scale: 0 };
  const scale = decimalScaleOf(type);
  if (scale !== undefined)
    return { label: `a decimal with the scale ${scale}`, quantity: 'decimal', multiple: 1n, scale };
  const label = json.logicalType ?? json['connect.name'];
  if ((kind !== 'int' && kind !== 'long') || typeof label !== 'string') return undefined;
  const { base, unit = 'milli' } = (avroTime.exec(label) ?? debeziumTime.exec(label))?.groups ?? {};
  if (base === undefined) return undefined;
  if (/date/i.test(base)) return { label, quantity: 'moment', multiple: 86_400n, scale: 0 };
  return { label, quantity: /stamp/.test(base) ? 'moment' : 'time', multiple: 1n, scale: scales[unit.toLowerCase()]! };
}

/** Returns the conversion of a decoded value of `writer` to the unit of `reader`, or undefined if it needs none. */
export function unitConversion(
  reader: AvroType,
  writer: AvroType,
  place: string,
  options: FormatOptions,
): ((value: unknown) => unknown) | undefined {
  const [from, to] = reader === writer ? [] : [measureOf(writer), measureOf(reader)];
  if (!from || !to || (from.quantity === to.quantity && from.scale === to.scale)) return undefined;
  const refuse = (): never => {
    throw new Error(
      `${place} was written as ${from.label}, and the given schema cannot hold it as ${to.label}: ` +
        "read it with the writer's schema",
    );
  };
  const shift = to.scale - from.scale;
  if (from.quantity !== to.quantity || Math.abs(shift) > shiftMax) return refuse;
  const factor = from.multiple * 10n ** BigInt(Math.max(shift, 0));
  const divisor = to.multiple * 10n ** BigInt(Math.max(-shift, 0));
  return (value) => {
    const product = integerOf(value) * factor;
    const count = product / divisor;
    const size = sizeOf(reader, count);
    if (product % divisor !== 0n || BigInt.asIntN(8 * size, count) !== count) refuse();
    if (to.quantity !== 'decimal') return reader.kind === 'int' ? Number(count) : longOf(count, options);
    const digits = BigInt.asUintN(8 * size, count).toString(16);
    return Buffer.from(digits.padStart(2 * size, '0'), 'hex');
  };
}

function integerOf(value: unknown): bigint {
  if (!Buffer.isBuffer(value)) return BigInt(value as number);
  return BigInt.asIntN(8 * value.length, BigInt(`0x0${value.toString('hex')}`));
}

/** Returns the number of bytes that the type has for an integer. */
function sizeOf(type: AvroType, count: bigint): number {
  if (type.kind === 'bytes') return ((count < 0n ? ~count : count).toString(2).length >> 3) + 1;
  return type.kind === 'fixed' ? type.size : type.kind === 'int' ? 4 : 8;
}

// A logical type has the value of its underlying type, so that value depends on a scale or a unit. If the writer's
// differs from the reader's, the value is converted, or refused unless that is exact.
import type { AvroType } from '../formats/avro-schema.ts';
import { avroMeasure, differ } from '../formats/measure.ts';
import type { FormatOptions } from './format.ts';
import { longOf } from './values.ts';

/** PostgreSQL's largest scale. It limits the cost of a conversion. */
const shiftMax = 16_383;

/** Returns the conversion of a decoded value of `writer` to the unit of `reader`, or undefined if it needs none. */
export function unitConversion(
  reader: AvroType,
  writer: AvroType,
  place: string,
  options: FormatOptions,
): ((value: unknown) => unknown) | undefined {
  const [from, to] = reader === writer ? [] : [avroMeasure(writer), avroMeasure(reader)];
  if (!from || !to || !differ(from, to)) return undefined;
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

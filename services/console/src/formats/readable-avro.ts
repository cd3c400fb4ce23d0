import { type AvroType, decimalScaleOf } from '@naru/schema-registry/codecs';
import { Decimal, Moment } from './json.ts';
import { shortFloat } from './scalars.ts';

type Members = Record<string, unknown>;

/** The branches of each union by their names. A union can have thousands. */
const branches = new WeakMap<AvroType, Map<string, AvroType>>();

/**
 * Makes a value with wrapped unions readable: it unwraps them, and gives decimals and floats the digits that were
 * written. Objects are changed in place.
 */
export function readableAvro(type: AvroType, value: unknown): unknown {
  if (value === null) return null;
  const members = value as Members;
  switch (type.kind) {
    case 'union': {
      const [name, inner] = Object.entries(members)[0]!;
      if (!branches.has(type)) branches.set(type, new Map(type.branches.map((one) => [one.name, one])));
      return readableAvro(branches.get(type)!.get(name)!, inner);
    }
    case 'record':
      for (const field of type.fields) members[field.name] = readableAvro(field.type, members[field.name]);
      return members;
    case 'map':
      for (const key of Object.keys(members)) members[key] = readableAvro(type.element, members[key]);
      return members;
    case 'array':
      return (value as unknown[]).map((item) => readableAvro(type.element, item));
    case 'float':
      return shortFloat(value as number);
    case 'int':
    case 'long': {
      const { logicalType } = type.json;
      const timeText = typeof logicalType === 'string' && timeFormatOf(logicalType);
      return timeText ? new Moment(String(value), () => timeText(BigInt(value as number))) : value;
    }
    default:
      return decimalOf(value, decimalScaleOf(type));
  }
}

/** Formats the values of a logical type in ISO 8601. A value outside the type's range has no text. */
function timeFormatOf(logicalType: string): ((value: bigint) => string | undefined) | undefined {
  const iso = (seconds: bigint): string | undefined => new Date(Number(seconds) * 1_000).toJSON()?.slice(0, -5);
  if (logicalType === 'date') return (days) => iso(days * 86_400n)?.slice(0, -9);
  const [, kind, unit] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(logicalType) ?? [];
  if (kind === undefined) return undefined;
  const digits = unit === 'millis' ? 3 : unit === 'micros' ? 6 : 9;
  const perSecond = 10n ** BigInt(digits);
  return (value) => {
    const fraction = ((value % perSecond) + perSecond) % perSecond;
    const whole = iso((value - fraction) / perSecond);
    const text = whole && `${whole}.${String(fraction).padStart(digits, '0')}${kind === 'timestamp' ? 'Z' : ''}`;
    return kind === 'time' ? text?.split(/^1970-01-01T/)[1] : text;
  };
}

function decimalOf(bytes: unknown, scale: number | undefined): unknown {
  const hasScale = scale !== undefined && scale >= 0 && scale <= 200;
  if (!Buffer.isBuffer(bytes) || bytes.length > 64 || !hasScale) return bytes;
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString('hex')}`));
  const digits = String(unscaled < 0 ? -unscaled : unscaled).padStart(scale + 1, '0');
  return new Decimal(
    (unscaled < 0 ? '-' : '') + (scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits),
  );
}

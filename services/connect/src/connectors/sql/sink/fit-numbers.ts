import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { exactDouble, isSameNumber, shortestFloat, withScale } from '../../../data/physical.ts';
import type { ColumnType, ValueType } from '../database.ts';
import { type Encoding, inferred } from './cells.ts';
import { type Fit, Misfit, notA, type Scope, textOf } from './misfit.ts';

const anyNumber = /^\s*[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d{1,4})?\s*$/i;
const printedNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]\d+)?$/;
/** The polling source has PostgreSQL's text for money. */
const money = /^-?\$\d+(?:,\d{3})*(?:\.\d+)?$/;
const nonFinite = /^(?:NaN|[+-]?Inf(?:inity)?)$/i;

/** Returns a `Decimal`, the text of a number that is not finite, or a `Misfit`. A time is the number that it has. */
function numberOf(given: unknown, encoding: Encoding, scope: Scope): Decimal | string | Misfit {
  if (given instanceof Decimal) return given;
  const value = typeof given === 'object' ? encoding.encode(given, scope.zone) : given;
  const text = Buffer.isBuffer(value) ? '' : String(typeof value === 'boolean' ? Number(value) : value);
  if ((scope.isEvent ? printedNumber : anyNumber).test(text)) return Decimal.parse(text.trim());
  if (money.test(text) && !scope.isEvent) return Decimal.parse(text.replace(/[$,]/g, ''));
  return nonFinite.test(text) ? text : notA('a number', value, encoding, scope);
}

function digitsOf({ unscaled }: Decimal): number {
  return String(unscaled < 0n ? -unscaled : unscaled).length;
}

function decimalFor(number: Decimal, { type }: Encoding, column: ColumnType): ValueType {
  const scale = Math.max(number.scale, type.scale ?? 0, column.scale ?? 0, 0);
  return { kind: 'decimal', scale, precision: Math.max(digitsOf(number) - number.scale, 0) + scale };
}

export const fitInteger: Fit = (given, encoding, column, scope) => {
  const { bits = 63, isUnsigned } = column;
  const [limit, least] = [2 ** bits, isUnsigned ? 0 : -(2 ** bits)];
  if (Number.isSafeInteger(given) && (given as number) >= least && (given as number) < limit) return given;
  const number = numberOf(given, encoding, scope);
  if (!(number instanceof Decimal)) return number;
  const whole = withScale(number, 0)?.unscaled;
  if (whole === undefined) return new Misfit('has a fraction', String(number), decimalFor(number, encoding, column));
  if (whole >= least && whole < limit) return whole;
  const isLong = bits < 63 && BigInt.asIntN(64, whole) === whole;
  return new Misfit('is out of range', whole, isLong ? { kind: 'int64' } : decimalFor(number, encoding, column));
};

/** MySQL adds a century to a short year. */
export const fitYear: Fit = (given, encoding, column, scope) => {
  const year = fitInteger(given, encoding, column, scope);
  if (year instanceof Misfit) return new Misfit(year.problem, year.value);
  return Number(year) === 0 ? '0000' : Number(year) > 1900 ? year : new Misfit('is out of range', year);
};

export const fitDecimal: Fit = (given, encoding, column, scope) => {
  const number = numberOf(given, encoding, scope);
  if (!(number instanceof Decimal)) return number;
  const { scale, precision } = column;
  const scaled = scale === undefined ? number : withScale(number, scale);
  if (scaled !== undefined && (precision === undefined || digitsOf(scaled) <= precision)) return String(scaled);
  const problem = scaled === undefined ? 'has too many decimal places' : 'is out of range';
  return new Misfit(problem, String(number), decimalFor(number, encoding, column));
};

export const fitFloat: Fit = (given, encoding, column, scope) => {
  const number = typeof given === 'number' ? given : numberOf(given, encoding, scope);
  if (typeof number === 'string' || number instanceof Misfit) return number;
  const double = number instanceof Decimal ? exactDouble(number) : number;
  // Without a schema, 17 digits can be the text of a double. Other numbers must be read back as they are.
  const isStrict = number instanceof Decimal && !(given instanceof Decimal && encoding === inferred(given));
  if (double === undefined || (isStrict && !isSameNumber(Decimal.parse(String(double)), number)))
    return new Misfit('has too many digits', String(number), decimalFor(number as Decimal, encoding, column));
  const text = given === '-0' ? given : textOf(double);
  if (!Number.isFinite(double)) return text;
  const isSingle = column.kind === 'float';
  const wasSingle = encoding.kind === 'float' || (encoding.kind === 'double' && Math.fround(double) === double);
  if (isSingle && !wasSingle && shortestFloat(double) !== double)
    return new Misfit('has too many digits', text, { kind: 'double' });
  if (
    column.scale !== undefined &&
    Decimal.parse(String(isSingle ? shortestFloat(double) : double)).scale > column.scale
  )
    return new Misfit('has too many decimal places', text, { kind: 'double' });
  // MySQL compares and checks a FLOAT as a double.
  return isSingle && double !== 0 ? Math.fround(double) : text;
};

/** SQLite keeps any value in a numeric column, but turns text that looks like a number into an integer or a double. */
export const fitAffinity: Fit = (given, encoding, column, scope) => {
  const value = encoding.kind === 'duration' ? given : encoding.encode(given, scope.zone);
  // SQLite would store null.
  if (Number.isNaN(value)) return 'NaN';
  if (typeof value !== 'bigint' && !(typeof value === 'string' && anyNumber.test(value))) return value;
  const number = numberOf(value, encoding, scope);
  if (!(number instanceof Decimal)) return number;
  const whole = column.bits === undefined ? undefined : withScale(number, 0)?.unscaled;
  if (whole !== undefined && BigInt.asIntN(64, whole) === whole) return whole;
  return exactDouble(number) ?? new Misfit('has too many digits', value);
};

/** Bytes without a logical type are big-endian, as MySQL returns them. Text consists of binary digits. */
export const fitBits: Fit = (given, encoding, { length, isFixed }, scope) => {
  const value = encoding.encode(given, scope.zone);
  const isBytes = Buffer.isBuffer(value);
  let digits = isBytes ? `0x0${value.toString('hex')}` : String(typeof value === 'boolean' ? Number(value) : value);
  if (isBytes || (/^(?:int|decimal)/.test(encoding.kind) && /^\d+$/.test(digits)))
    digits = BigInt(digits)
      .toString(2)
      .padStart(isFixed ? (length ?? 0) : isBytes ? 8 * value.length : 0, '0');
  if (/[^01]/.test(digits)) throw new DataError('the value is neither a natural number nor a string of bits');
  const fits = length === undefined || (isFixed ? digits.length === length : digits.length <= length);
  return fits ? digits : new Misfit('has another number of bits', digits, { kind: 'bits' });
};

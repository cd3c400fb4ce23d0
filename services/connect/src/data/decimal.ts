import { DataError } from '../api/errors.ts';

/** A larger exponent would make the text of a short number arbitrarily long. PostgreSQL allows 131,072 digits. */
const exponentMax = 131_072;

/** An exact decimal number: `unscaled` divided by ten to the power of `scale`. */
export class Decimal {
  /** The digits without the decimal point. */
  readonly unscaled: bigint;
  /** The number of digits after the decimal point. */
  readonly scale: number;

  /** `new Decimal(1250n, 2)` is 12.50. */
  constructor(unscaled: bigint, scale: number) {
    this.unscaled = unscaled;
    this.scale = scale;
  }

  /** Parses text such as `-12.50` or `1e-3`. Throws a `DataError` for other text. */
  static parse(text: string): Decimal {
    const [, sign, whole = '', fraction = '', exponent = '0'] =
      /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/.exec(text) ?? [];
    if (whole + fraction === '' || Math.abs(Number(exponent)) > exponentMax) {
      throw new DataError('the text is not a decimal number, or its exponent is too large');
    }
    return new Decimal(BigInt(`${sign}${whole}${fraction}`), fraction.length - Number(exponent));
  }

  /** Returns the number without an exponent. */
  toString(): string {
    if (this.scale <= 0) return String(this.unscaled * 10n ** BigInt(-this.scale));
    const digits = String(this.unscaled < 0n ? -this.unscaled : this.unscaled).padStart(this.scale + 1, '0');
    return `${this.unscaled < 0n ? '-' : ''}${digits.slice(0, -this.scale)}.${digits.slice(-this.scale)}`;
  }

  /** `JSON.stringify` writes the number as a string, which keeps all its digits. */
  toJSON(): string {
    return this.toString();
  }
}

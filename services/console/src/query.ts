import { HttpError } from '@naru/http';

/** Parses the parameters of a request. Fails with status 400 and a description of the valid values. */
export class Query {
  readonly #values: URLSearchParams;

  constructor(values: URLSearchParams) {
    this.#values = values;
  }

  /** Returns an empty string if the parameter is absent. */
  text(name: string): string {
    return this.#values.get(name) ?? '';
  }

  needed(name: string): string {
    const value = this.#values.get(name);
    if (value === null) throw new HttpError(400, `the parameter ${name} is missing`);
    return value;
  }

  flag(name: string): boolean {
    return this.oneOf(name, ['false', 'true']) === 'true';
  }

  /** The first value is the default. */
  oneOf<Value extends string>(name: string, values: readonly Value[]): Value {
    const given = this.text(name);
    const found = given === '' ? values[0] : values.find((value) => value === given);
    if (found === undefined) throw new HttpError(400, `${name} must be ${values.join(', ')}, not '${given}'`);
    return found;
  }

  count(name: string, limits: { readonly default: number; readonly min?: number; readonly max: number }): number {
    const given = this.text(name);
    if (given === '') return limits.default;
    const { min = 0, max } = limits;
    const value = /^\d{1,16}$/.test(given) ? Number(given) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new HttpError(400, `${name} must be a whole number from ${min} to ${max}, not '${given}'`);
  }
}

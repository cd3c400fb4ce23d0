import { HttpError } from '@naru/http';

const textLengthMax = 32_767;
const itemsMax = 1_000;

/** Parses the fields of a JSON object. Fails with status 400 and a description of the valid values. */
export class Fields {
  readonly #values: ReadonlyMap<string, unknown>;

  constructor(value: unknown, what = 'the body') {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw invalid(what, 'a JSON object');
    this.#values = new Map(Object.entries(value));
  }

  get names(): string[] {
    return [...this.#values.keys()];
  }

  /** Rejects all other fields. A misspelled `partition` must not extend a change to the whole topic. */
  only(...names: readonly string[]): this {
    const unknown = this.names.find((name) => !names.includes(name));
    if (unknown === undefined) return this;
    throw new HttpError(400, `unknown field '${unknown}'; the fields are: ${names.join(', ') || 'none'}`);
  }

  value(name: string): unknown {
    return this.#values.get(name);
  }

  /** Whether the field is present and not null. */
  has(name: string): boolean {
    return (this.value(name) ?? null) !== null;
  }

  text(name: string, lengthMax: number = textLengthMax): string {
    const value = this.value(name) ?? '';
    if (value === '') throw new HttpError(400, `${name} is missing`);
    if (typeof value === 'string' && value.length <= lengthMax) return value;
    throw invalid(name, `a string of at most ${lengthMax} characters`);
  }

  oneOf<Value extends string>(name: string, values: readonly Value[]): Value {
    const found = values.find((value) => value === this.value(name));
    if (found === undefined) throw invalid(name, `one of ${values.join(', ')}`);
    return found;
  }

  count(name: string, max: number = 2 ** 31 - 1): number {
    const value = this.value(name);
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max) return value;
    throw invalid(name, `a whole number from 0 to ${max}`);
  }

  optionalCount(name: string, max?: number): number | undefined {
    return this.has(name) ? this.count(name, max) : undefined;
  }

  object(name: string): Fields {
    return new Fields(this.value(name), name);
  }

  list(name: string): readonly unknown[] {
    const value = this.value(name);
    if (Array.isArray(value) && value.length <= itemsMax) return value;
    throw invalid(name, `a list of at most ${itemsMax} items`);
  }
}

function invalid(name: string, expected: string): HttpError {
  return new HttpError(400, `${name} must be ${expected}`);
}

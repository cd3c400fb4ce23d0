import type { TimeZone } from '../../../data/time-zone.ts';
import type { ColumnType, ValueType } from '../database.ts';
import type { Encoding } from './cells.ts';

/** If this loss is allowed, the row is found by its rounded value. */
export const finerFraction = 'has a finer fraction of a second';

/** Says that a column would not keep a value. */
export class Misfit {
  /** Continues "the value". */
  readonly problem: string;
  /** The parameter if the loss is allowed. */
  readonly value: unknown;
  /** A type that holds both this value and those that the column already has. */
  readonly wider: ValueType | undefined;

  constructor(problem: string, value: unknown, wider?: ValueType) {
    this.problem = problem;
    this.value = value;
    this.wider = wider;
  }
}

export interface Scope {
  readonly zone: TimeZone;
  /** Whether the value comes from a change event, in which a string is the value of a text column. */
  readonly isEvent: boolean;
}

/** Returns the parameter with which a column stores exactly the given value, which is not null, or a `Misfit`. */
export type Fit = (given: unknown, encoding: Encoding, column: ColumnType, scope: Scope) => unknown;

/** Stray text in a topic must not turn a column into text, but a column of the source that became text does. */
export function notA(what: string, value: unknown, { kind }: Encoding, { isEvent }: Scope): Misfit {
  return new Misfit(`is not ${what}`, value, isEvent && kind === 'string' ? { kind } : undefined);
}

/** `String` would drop the sign of a negative zero. */
export function textOf(value: unknown): string {
  return Object.is(value, -0) ? '-0' : String(value);
}

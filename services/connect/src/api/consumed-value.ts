// What the worker offers the built-in sinks that infer types, for which the spelling of a number matters.
import type { TopicOffset } from './record.ts';

/** A sink task sets it to true, and the origins of its records then have the bytes of the consumed value under it. */
export const consumedValue: unique symbol = Symbol('consumedValue');

export function consumedValueOf(origin: TopicOffset): Buffer | null | undefined {
  return (origin as { readonly [consumedValue]?: Buffer | null })[consumedValue];
}

import type { Serializer } from './serde.ts';

/** Both functions of `serdes.nothing()`, which are called only for values other than null. */
export function rejectValue(): never {
  throw new TypeError('only null is expected here');
}

/** Whether the serializer accepts only null. */
export function isNothing(serializer: Serializer<never> | undefined): boolean {
  return serializer?.serialize === rejectValue;
}

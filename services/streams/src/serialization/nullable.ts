import type { Serde } from '@naru/client';

/** Wraps a serde for keys or values that may be null, so that the types of the stream's functions include null. */
export function nullable<T>(serde: Serde<T>): Serde<T | null> {
  return serde as Serde<T | null>;
}

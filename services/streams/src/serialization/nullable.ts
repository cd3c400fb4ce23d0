import type { Serde } from '@naru/client';
import type { AsyncDeserializer, AsyncSerdeOf, AsyncSerializer } from './serde-of.ts';

/** Wraps a serde for keys or values that may be null, so that the types of the stream's functions include null. */
export function nullable<T>(serde: Serde<T>): Serde<T | null>;
/** The same for an asynchronous serde. */
export function nullable<T>(serde: AsyncSerializer<T> & AsyncDeserializer<T>): AsyncSerdeOf<T | null>;
export function nullable(serde: object): object {
  return serde;
}

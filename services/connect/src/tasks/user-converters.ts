import { copyOfBytes } from '@naru/client/internal';
import type { Awaitable } from '../api/connector.ts';
import type { Converter } from '../api/converter.ts';
import { DataError } from '../api/errors.ts';
import type { SchemaAndValue } from '../data/schema.ts';
import { copyOf } from './own-copies.ts';

/** A user's code may overwrite the consumed bytes, which a retry or a dead letter needs. */
export function withOwnInput(converter: Converter): Converter {
  return {
    reportLosses: (report) => converter.reportLosses?.(report),
    fromConnect: (topic, data) => converter.fromConnect(topic, data),
    toConnect: (topic, bytes) => converter.toConnect(topic, copyOfBytes(bytes)),
  };
}

/**
 * Returns the wrapper for the converters that users have written for one task. They may share a buffer, so each result
 * is copied before the next call starts.
 */
export function converterGuard(): (converter: Converter) => Converter {
  let pending: Promise<unknown> | undefined;
  const inTurn = <T>(call: () => Awaitable<T>, take: (result: T) => T): Awaitable<T> => {
    const result = pending === undefined ? call() : pending.then(call, call);
    if (typeof (result as Promise<T> | undefined)?.then !== 'function') return take(result as T);
    const taken: Promise<T> = Promise.resolve(result)
      .then(take)
      .finally(() => {
        if (pending === taken) pending = undefined;
      });
    pending = taken;
    return taken;
  };
  return (converter) => ({
    ...withOwnInput(converter),
    fromConnect: (topic, data) =>
      inTurn(
        () => converter.fromConnect(topic, data),
        (bytes) => {
          // A forgotten `return` would otherwise write tombstones.
          if (bytes !== undefined || data.value === null) return copyOf(bytes ?? null) as Uint8Array | null;
          throw new DataError('fromConnect must return bytes, or null for a tombstone');
        },
      ),
    toConnect: (topic, bytes) =>
      inTurn(
        () => converter.toConnect(topic, copyOfBytes(bytes)),
        (data): SchemaAndValue => {
          if (bytes === null || 'value' in Object(data)) return { schema: data?.schema, value: copyOf(data?.value) };
          throw new DataError('toConnect must return { value } or { schema, value }');
        },
      ),
  });
}

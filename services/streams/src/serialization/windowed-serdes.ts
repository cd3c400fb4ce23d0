import { type Duration, milliseconds } from '../duration.ts';
import type { Windowed } from '../record.ts';
import { toBytes } from './bytes.ts';
import { int64, readInt64 } from './int64.ts';
import type { SerdeOf } from './serde-of.ts';

/**
 * A serde for keys of tumbling, hopping and sliding windows. The window end is not serialized, so `size` is required.
 */
export function timeWindowed<K>(key: SerdeOf<K>, size: Duration): SerdeOf<Windowed<K>> {
  const length = milliseconds(size);
  return endingWithWindow(8, {
    serialize: (windowed: Windowed<K>, context) =>
      Buffer.concat([toBytes(key, windowed.key as never, context) ?? Buffer.alloc(0), int64(windowed.window.start)]),
    deserialize: (bytes, context) => {
      const start = readInt64(bytes, -8);
      return { key: key.deserialize(bytes.subarray(0, -8), context), window: { start, end: start + length } };
    },
  });
}

/** A serde for keys of session windows. */
export function sessionWindowed<K>(key: SerdeOf<K>): SerdeOf<Windowed<K>> {
  return endingWithWindow(16, {
    serialize: ({ key: inner, window: { start, end } }: Windowed<K>, context) =>
      Buffer.concat([toBytes(key, inner as never, context) ?? Buffer.alloc(0), int64(end, start)]),
    deserialize: (bytes, context) => ({
      window: { start: readInt64(bytes, -8), end: readInt64(bytes, -16) },
      key: key.deserialize(bytes.subarray(0, -16), context),
    }),
  });
}

/** Serde → the number of bytes that the window adds to a key. */
const windowBytes = new WeakMap<object, number>();

function endingWithWindow<K>(bytes: number, serde: SerdeOf<Windowed<K>>): SerdeOf<Windowed<K>> {
  windowBytes.set(serde, bytes);
  return serde;
}

/** For a serde of windowed keys, returns a function that removes the window from a serialized key. */
export function withoutWindow(serde: object): ((key: Buffer) => Buffer) | undefined {
  const bytes = windowBytes.get(serde);
  return bytes === undefined ? undefined : (key) => key.subarray(0, -bytes);
}

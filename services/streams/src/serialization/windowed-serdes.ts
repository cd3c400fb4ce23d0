import { mayShareBytes, withOwnBytes } from '@naru/client/internal';
import { andThen } from '../awaitable.ts';
import { type Duration, milliseconds } from '../duration.ts';
import type { Window, Windowed } from '../record.ts';
import { serialized } from './bytes.ts';
import { int64, readInt64 } from './int64.ts';
import type { AsyncSerdeOf, SerdeOf } from './serde-of.ts';

/**
 * A serde for keys of tumbling, hopping and sliding windows. The window end is not serialized, so `size` is required.
 */
export function timeWindowed<K>(key: SerdeOf<K>, size: Duration): SerdeOf<Windowed<K>>;
/** The result is asynchronous if the serde of the keys is. */
export function timeWindowed<K>(key: AsyncSerdeOf<K>, size: Duration): AsyncSerdeOf<Windowed<K>>;
export function timeWindowed<K>(key: AsyncSerdeOf<K>, size: Duration): AsyncSerdeOf<Windowed<K>> {
  const length = milliseconds(size);
  return endingWithWindow(key, 8, {
    write: ({ start }) => int64(start),
    read: (bytes) => {
      const start = readInt64(bytes, -8);
      return { start, end: start + length };
    },
  });
}

/** A serde for keys of session windows. */
export function sessionWindowed<K>(key: SerdeOf<K>): SerdeOf<Windowed<K>>;
/** The result is asynchronous if the serde of the keys is. */
export function sessionWindowed<K>(key: AsyncSerdeOf<K>): AsyncSerdeOf<Windowed<K>>;
export function sessionWindowed<K>(key: AsyncSerdeOf<K>): AsyncSerdeOf<Windowed<K>> {
  return endingWithWindow(key, 16, {
    write: ({ start, end }) => int64(end, start),
    read: (bytes) => ({ start: readInt64(bytes, -8), end: readInt64(bytes, -16) }),
  });
}

/** Serde → the number of bytes that the window adds to a key. */
const windowBytes = new WeakMap<object, number>();

function endingWithWindow<K>(
  inner: AsyncSerdeOf<K>,
  length: number,
  format: { write(window: Window): Buffer; read(bytes: Buffer): Window },
): AsyncSerdeOf<Windowed<K>> {
  const serde: AsyncSerdeOf<Windowed<K>> = {
    serialize: ({ key, window }: Windowed<K>, context) =>
      andThen(serialized(inner, key as never, context), (bytes) =>
        Buffer.concat([bytes ?? Buffer.alloc(0), format.write(window)]),
      ),
    deserialize: (bytes, context) => {
      const window = format.read(bytes);
      return andThen(inner.deserialize(bytes.subarray(0, -length), context), (key) => ({ key, window }));
    },
  };
  windowBytes.set(serde, length);
  return mayShareBytes(inner) ? serde : withOwnBytes(serde);
}

/** For a serde of windowed keys, returns a function that removes the window from a serialized key. */
export function withoutWindow(serde: object): ((key: Buffer) => Buffer) | undefined {
  const bytes = windowBytes.get(serde);
  return bytes === undefined ? undefined : (key) => key.subarray(0, -bytes);
}

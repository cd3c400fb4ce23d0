import type { Serde } from '@naru/client';
import { type Awaitable, withBoth } from '../awaitable.ts';
import type { Change } from '../record.ts';
import { deserialized, serialized } from './bytes.ts';
import type { AsyncDeserializer, AsyncSerializer } from './serde-of.ts';

/** Java's formats of a change, identified by the last byte. */
const onlyOld = 0;
const onlyNew = 1;
const both = 2;

/** Serializes table updates for a repartition topic, in Java's format. */
export function changeSerde<V>(inner: Serde<V>): AsyncSerializer<Change<V>> & AsyncDeserializer<Change<V>> {
  return {
    serialize: ({ newValue, oldValue }, context) =>
      withBoth(serialized(inner, newValue, context), () => serialized(inner, oldValue, context), changeBytes),
    deserialize: (bytes, context) => {
      const format = bytes.at(-1);
      const body = bytes.subarray(0, -1);
      const read = (added: Buffer | null, removed: Buffer | null): Awaitable<Change<V>> =>
        withBoth(
          deserialized(inner, added, context),
          () => deserialized(inner, removed, context),
          (newValue, oldValue) => ({ newValue, oldValue }),
        );
      if (format === onlyOld) return read(null, body);
      if (format === onlyNew) return read(body, null);
      if (format !== both) throw new RangeError(`a change of a table must end with byte 0, 1 or 2, not ${format}`);
      const { start, end } = lengthPrefixed(body);
      return read(body.subarray(start, end), body.subarray(end));
    },
  };
}

function changeBytes(added: Buffer | null, removed: Buffer | null): Buffer {
  if (added !== null && removed !== null) return Buffer.concat([zigzag(added.length), added, removed, Buffer.of(both)]);
  const present = added ?? removed;
  if (present === null) throw new TypeError('a change has neither a new nor an old value');
  return Buffer.concat([present, Buffer.of(added === null ? onlyOld : onlyNew)]);
}

/** Encodes a length as Kafka's signed variable-length integer. */
function zigzag(length: number): Buffer {
  const bytes: number[] = [];
  let rest = length * 2;
  while (rest >= 0x80) {
    bytes.push((rest % 0x80) | 0x80);
    rest = Math.floor(rest / 0x80);
  }
  return Buffer.of(...bytes, rest);
}

/** Returns the start and end of a length-prefixed value. */
function lengthPrefixed(bytes: Buffer): { readonly start: number; readonly end: number } {
  let [value, factor, start] = [0, 1, 0];
  for (;;) {
    const byte = bytes[start++];
    if (byte === undefined || start > 5) throw new RangeError('a change of a table has no valid length');
    value += (byte & 0x7f) * factor;
    factor *= 0x80;
    if (byte < 0x80) break;
  }
  const end = start + value / 2;
  if (value % 2 !== 0 || end > bytes.length) throw new RangeError('a change of a table is truncated');
  return { start, end };
}

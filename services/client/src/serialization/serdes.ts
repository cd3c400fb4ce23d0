// These serdes are compatible with those in org.apache.kafka.common.serialization, byte for byte. Numbers are
// big-endian.

import { ConfigError } from '../errors.ts';
import { withOwnBytes } from '../rules/own-bytes.ts';
import { textEncoding } from './exact-text.ts';
import { rejectValue } from './only-null.ts';
import type { Serde } from './serde.ts';

/** Text; default: UTF-8. Throws for bytes that are not valid in the encoding, and for text that it cannot represent. */
export function string(encoding: BufferEncoding = 'utf8'): Serde<string> {
  const text = textEncoding(encoding);
  if (text === undefined)
    throw new ConfigError(`serdes.string has no encoding '${encoding}'; use one such as 'latin1'`);
  return withOwnBytes<Serde<string>>({
    serialize: (value) => text.encode(expectType('string', value)),
    deserialize: text.decode,
  });
}

/** Java's Short: 2 bytes. Throws for a number outside of its range. */
export const short = (): Serde<number> => whole('short', 2);

/** Java's Integer: 4 bytes. Throws for a number outside of its range. */
export const integer = (): Serde<number> => whole('integer', 4);

function whole(name: string, size: 2 | 4): Serde<number> {
  const limit = 2 ** (size * 8 - 1);
  return withOwnBytes<Serde<number>>({
    serialize: (value) => {
      if (!Number.isInteger(value) || value < -limit || value >= limit) {
        throw new RangeError(
          `${String(value)} is not ${withArticle(name)}: it must be a whole number from ${-limit} to ${limit - 1}`,
        );
      }
      const bytes = Buffer.allocUnsafe(size);
      bytes.writeIntBE(value, 0, size);
      return bytes;
    },
    deserialize: (bytes) => sized(name, bytes, size).readIntBE(0, size),
  });
}

/** Buffer's own methods for longs compute with bigints, which takes several times as long. */
const longView = new DataView(new ArrayBuffer(8));

/** Java's Long: 8 bytes. Returns bigint; accepts a bigint or a whole number. */
export function long(): Serde<bigint> & {
  /** Throws for a number that is not a safe integer, and for a bigint of more than 64 bits. */
  serialize(value: bigint | number): Buffer;
} {
  return withOwnBytes<ReturnType<typeof long>>({
    serialize: (value: bigint | number) => {
      const number = typeof value === 'number' && Number.isSafeInteger(value) ? BigInt(value) : value;
      if (typeof number !== 'bigint' || BigInt.asIntN(64, number) !== number) {
        throw new RangeError(`${String(value)} is not a long: it must be a bigint of 64 bits or a whole number`);
      }
      const bytes = Buffer.allocUnsafe(8);
      longView.setBigInt64(0, number);
      bytes.writeInt32BE(longView.getInt32(0), 0);
      bytes.writeInt32BE(longView.getInt32(4), 4);
      return bytes;
    },
    deserialize: (bytes) => {
      longView.setInt32(0, sized('long', bytes, 8).readInt32BE(0));
      longView.setInt32(4, bytes.readInt32BE(4));
      return longView.getBigInt64(0);
    },
  });
}

/** Java's Float: 4 bytes, which keep about seven digits. */
export function float(): Serde<number> {
  return withOwnBytes<Serde<number>>({
    serialize: (value) => {
      const bytes = Buffer.allocUnsafe(4);
      bytes.writeFloatBE(expectType('number', value));
      return bytes;
    },
    deserialize: (bytes) => sized('float', bytes, 4).readFloatBE(),
  });
}

/** Java's Double: 8 bytes. */
export function double(): Serde<number> {
  return withOwnBytes<Serde<number>>({
    serialize: (value) => {
      const bytes = Buffer.allocUnsafe(8);
      bytes.writeDoubleBE(expectType('number', value));
      return bytes;
    },
    deserialize: (bytes) => sized('double', bytes, 8).readDoubleBE(),
  });
}

/** Java's Boolean: one byte, 1 or 0. */
export function boolean(): Serde<boolean> {
  return withOwnBytes<Serde<boolean>>({
    serialize: (value) => Buffer.of(expectType('boolean', value) ? 1 : 0),
    deserialize: (bytes) => {
      const [byte] = sized('boolean', bytes, 1);
      if (byte !== 0 && byte !== 1) throw new RangeError(`a boolean is the byte 0 or 1, not ${byte}`);
      return byte === 1;
    },
  });
}

/** Bytes, unchanged. Bytes that are read are a view of the fetched data. */
export function bytes(): Serde<Uint8Array> & {
  /** Returns a view, not a copy. */
  deserialize(bytes: Buffer): Buffer;
} {
  return {
    serialize: (value) => {
      if (value instanceof Uint8Array) return value;
      throw new TypeError(`bytes must be a Uint8Array or Buffer, not ${typeof value}`);
    },
    deserialize: (read: Buffer) => read,
  };
}

const uuidText = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;

/** A UUID as text of 36 characters, as Java's UUIDSerializer writes it. */
export function uuid(): Serde<string> {
  const check = (text: string): string => {
    if (typeof text === 'string' && uuidText.test(text)) return text.toLowerCase();
    throw new TypeError(`${JSON.stringify(text)} is not a UUID such as 123e4567-e89b-12d3-a456-426614174000`);
  };
  return withOwnBytes<Serde<string>>({
    serialize: (value) => Buffer.from(check(value)),
    deserialize: (read) => check(read.toString()),
  });
}

export { type JsonOptions, json } from './json-serde.ts';

/** Accepts only null, for topics whose keys or values are always null. */
export function nothing(): Serde<null> {
  return { serialize: rejectValue, deserialize: rejectValue };
}

function expectType<T extends 'string' | 'number' | 'boolean'>(
  type: T,
  value: unknown,
): T extends 'string' ? string : T extends 'number' ? number : boolean {
  if (typeof value === type) return value as never;
  throw new TypeError(`a ${type} is expected, not ${value instanceof Uint8Array ? 'bytes' : `a ${typeof value}`}`);
}

function withArticle(name: string): string {
  return `${name === 'integer' ? 'an' : 'a'} ${name}`;
}

function sized(name: string, read: Buffer, size: number): Buffer {
  if (read.length === size) return read;
  throw new RangeError(`${withArticle(name)} has ${size} bytes, not ${read.length}`);
}

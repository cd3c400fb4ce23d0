// The messages of foreign-key joins, in Java's format.
import type { Serde } from '@naru/client';
import { fromBytes, toBytes } from './bytes.ts';
import { int32 } from './int64.ts';

/** Ordered by their numeric codes. */
export const instructions = ['unsubscribe', 'unsubscribe-and-respond', 'respond', 'respond-if-present'] as const;

export type Instruction = (typeof instructions)[number];

/** A request from a left row to the task that has the right row. */
export interface Subscription {
  readonly instruction: Instruction;
  /** The hash of the left value, or null if the row was deleted. */
  readonly hash: Buffer | null;
  readonly leftKey: Buffer;
  /** The partition of the left row. Version 0 of the format omits it. */
  readonly partition: number | undefined;
}

/** The response to a subscription, which carries the right value to a left row. */
export interface SubscriptionResponse<R> {
  /** The hash from the subscription. */
  readonly hash: Buffer | null;
  readonly right: R | null;
  /** The destination partition. It is not serialized. */
  readonly partition?: number | undefined;
}

/** Set in the first byte, beside the version. */
const withoutHash = 0x80;
const hashBytes = 16;
const empty = Buffer.alloc(0);

/** Version, instruction, hash, left key, int32 partition. */
export const subscriptionSerde: Serde<Subscription> = {
  serialize: ({ instruction, hash, leftKey, partition }) => {
    const [version, end] = partition === undefined ? [0, empty] : [1, int32(partition)];
    const head = Buffer.of(version | (hash === null ? withoutHash : 0), instructions.indexOf(instruction));
    return Buffer.concat([head, hash ?? empty, leftKey, end]);
  },
  deserialize: (bytes) => {
    const { version, hash, rest } = split(bytes, { headBytes: 2, newestVersion: 1 });
    const instruction = instructions[bytes.readUInt8(1)];
    if (instruction === undefined) throw new RangeError(`a subscription has the unknown instruction ${bytes[1]}`);
    if (version === 0) return { instruction, hash, leftKey: rest, partition: undefined };
    const partition = rest.length < 4 ? -1 : rest.readInt32BE(rest.length - 4);
    if (partition < 0) throw new RangeError('a subscription has no valid partition');
    return { instruction, hash, leftKey: rest.subarray(0, -4), partition };
  },
};

/** Version, hash, right value. The format cannot distinguish an empty value from a missing row. */
export function responseSerde<R>(inner: Serde<R>): Serde<SubscriptionResponse<R>> {
  return {
    serialize: ({ hash, right }, context) =>
      Buffer.concat([
        Buffer.of(hash === null ? withoutHash : 0),
        hash ?? empty,
        toBytes(inner, right, context) ?? empty,
      ]),
    deserialize: (bytes, context) => {
      const { hash, rest } = split(bytes, { headBytes: 1, newestVersion: 0 });
      return { hash, right: rest.length === 0 ? null : fromBytes(inner, rest, context) };
    },
  };
}

/**
 * Returns the key of a stored subscription. Without a left key, returns the prefix shared by all subscriptions of the
 * foreign key.
 */
export function subscriptionKey(foreignKey: Buffer, leftKey: Buffer = empty): Buffer {
  return Buffer.concat([int32(foreignKey.length), foreignKey, leftKey]);
}

function split(
  bytes: Buffer,
  { headBytes, newestVersion }: { readonly headBytes: number; readonly newestVersion: number },
): { readonly version: number; readonly hash: Buffer | null; readonly rest: Buffer } {
  const first = bytes[0] ?? 0;
  const version = first & ~withoutHash;
  if (version > newestVersion)
    throw new RangeError(`a message of a foreign-key join has the unknown version ${version}`);
  const end = first & withoutHash ? headBytes : headBytes + hashBytes;
  if (bytes.length < end) throw new RangeError(`a message of a foreign-key join has only ${bytes.length} bytes`);
  return { version, hash: end === headBytes ? null : bytes.subarray(headBytes, end), rest: bytes.subarray(end) };
}

// The messages of the floor for single records. Each begins with its kind and a number, and has a fixed size.

export const kinds = {
  /** From a writer to the leader. The number is the partition. */
  write: 1,
  /** The same record, from the leader to a follower. */
  copy: 2,
  /** To a leader: how many of its copies are synced. To a writer: the length of its partition. */
  synced: 3,
  /** The first message of a connection between two nodes. */
  hello: 4,
} as const;

/** About the size of a produce request with one record of 200 bytes. */
const recordBytes = 320;
const shortBytes = 8;

export function sizeOf(kind: number): number {
  return kind <= kinds.copy ? recordBytes : shortBytes;
}

export function messageOf(kind: number, value: number): Buffer {
  const message = Buffer.allocUnsafe(sizeOf(kind));
  message.writeInt32LE(kind, 0);
  message.writeInt32LE(value, 4);
  return message;
}

export function numberIn(message: Buffer): number {
  return message.readInt32LE(4);
}

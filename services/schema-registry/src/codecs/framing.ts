import { SchemaError } from '../errors.ts';

/** Identifies the schema of a record. */
export interface Frame {
  /** The id of the schema, or its GUID. */
  readonly id: number | string;
  /** The path to a Protobuf message: its index in the file, followed by its indexes in the enclosing messages. */
  readonly indexes: readonly number[] | undefined;
  /** The number of bytes before the payload. */
  readonly length: number;
}

/** Protobuf does not permit messages that are nested more deeply. */
const indexesMax = 32;

/** Returns the bytes that precede a payload: 0, the id in four bytes, and for Protobuf the message indexes. */
export function writeFrame(id: number, indexes?: readonly number[]): Buffer {
  const bytes = [0, id >>> 24, id >>> 16, id >>> 8, id];
  // The first message is the common case, so its path is written as an empty list.
  const isFirst = indexes?.length === 1 && indexes[0] === 0;
  for (const number of indexes === undefined ? [] : isFirst ? [0] : [indexes.length, ...indexes]) {
    let zigzag = number * 2;
    for (; zigzag > 0x7f; zigzag >>>= 7) bytes.push(zigzag | 0x80);
    bytes.push(zigzag);
  }
  return Buffer.from(bytes);
}

/** Reads the start of a key or value, or the header in which newer clients send a GUID. Throws `SchemaError`. */
export function readFrame(bytes: Buffer, hasIndexes: boolean, isHeader = false): Frame {
  const hasGuid = isHeader && bytes[0] === 1;
  let position = hasGuid ? 17 : 5;
  if ((bytes[0] !== 0 && !hasGuid) || bytes.length < position) {
    throw new SchemaError(
      'the data does not begin with the magic byte 0 and a schema id, so it was not written with a schema registry',
    );
  }
  const id = hasGuid
    ? bytes.toString('hex', 1, 17).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
    : bytes.readInt32BE(1);
  if (!hasIndexes) return { id, indexes: undefined, length: position };
  const readNumber = (max: number): number => {
    for (let zigzag = 0, shift = 0; shift < 28 && position < bytes.length; shift += 7) {
      const byte = bytes[position++]!;
      zigzag |= (byte & 0x7f) << shift;
      if (byte > 0x7f) continue;
      if (zigzag % 2 === 0 && zigzag / 2 <= max) return zigzag / 2;
      break;
    }
    throw new SchemaError(`the message indexes after the schema id ${id} are invalid, so the data is not Protobuf`);
  };
  const count = readNumber(indexesMax);
  const indexes = count === 0 ? [0] : Array.from({ length: count }, () => readNumber(Number.POSITIVE_INFINITY));
  return { id, indexes, length: position };
}

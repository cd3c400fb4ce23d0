import { guessScalar, scalars } from './scalars.ts';
import { textOf } from './text.ts';

const depthMax = 16;
const fieldsMax = 50_000;

/** Decodes a Protobuf message without its schema. Fields are named by their numbers, and their types are guessed. */
export function readRawProtobuf(bytes: Buffer): object {
  const budget = { fields: fieldsMax };
  const message = messageOf(bytes, 0, budget);
  if (message !== undefined) return message;
  throw new Error(budget.fields < 0 ? `the message has more than ${fieldsMax} fields` : 'the data is not Protobuf');
}

function messageOf(bytes: Buffer, depth: number, budget: { fields: number }): object | undefined {
  let position = 0;
  const varint = (): bigint | undefined => {
    for (let value = 0n, shift = 0n; shift < 70n && position < bytes.length; shift += 7n) {
      const byte = bytes[position++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    return undefined;
  };
  const readValue = (wireType: number): unknown => {
    if (wireType === 0) return varint();
    const length = wireType === 2 ? Number(varint()) : wireType === 1 ? 8 : wireType === 5 ? 4 : -1;
    if (!(length >= 0 && position + length <= bytes.length)) return undefined;
    const part = bytes.subarray(position, position + length);
    position += length;
    if (wireType !== 2) {
      const bigEndian = Buffer.from(part).reverse();
      return scalars[guessScalar(bigEndian)!].read(bigEndian);
    }
    // The tags of the first three fields are control characters, with which text rarely begins.
    const text = textOf(part);
    if (text !== undefined && !(part[0]! < 0x20)) return text;
    return (depth < depthMax ? messageOf(part, depth + 1, budget) : undefined) ?? text ?? part;
  };
  const fields = new Map<number, unknown[]>();
  while (position < bytes.length) {
    const tag = Number(varint());
    const value = tag >= 8 && tag < 2 ** 32 && --budget.fields >= 0 ? readValue(tag & 7) : undefined;
    if (value === undefined) return undefined;
    if (!fields.get(tag >>> 3)?.push(value)) fields.set(tag >>> 3, [value]);
  }
  return Object.fromEntries([...fields].map(([id, values]) => [id, values.length === 1 ? values[0] : values]));
}

import assert from 'node:assert';
import type { Serde } from '@naru/client';
import {
  instructions,
  responseSerde,
  subscriptionSerde,
} from '../../../services/streams/src/serialization/subscription-serdes.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const context = { topic: 'join', part: 'value' as const, headers: [] };
const responses = responseSerde<Buffer>({ serialize: (bytes) => bytes, deserialize: (bytes) => bytes });
const content = Buffer.from('row');

function survives<T>(serde: Serde<T>, input: Buffer): boolean {
  const message = decoded(() => serde.deserialize(input, context), RangeError);
  if (message !== undefined) assert.deepStrictEqual(serde.serialize(message, context), input);
  return message !== undefined;
}

/** The subscriptions and responses of foreign-key joins. */
export const target: FuzzTarget = {
  seeds: [null, Buffer.alloc(16, 7)].flatMap((hash) => [
    ...instructions.map(
      (instruction) =>
        subscriptionSerde.serialize({ instruction, hash, leftKey: content, partition: 3 }, context) as Buffer,
    ),
    responses.serialize({ hash, right: content }, context) as Buffer,
  ]),
  bytesMax: 64,
  check: (input) => [survives(subscriptionSerde, input), survives(responses, input)].includes(true),
};

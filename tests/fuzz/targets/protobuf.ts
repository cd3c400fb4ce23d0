import { Assert, type AssertStrict } from 'node:assert';
import {
  brokerMethods,
  controllerMethods,
  coordinatorMethods,
  groupMethods,
  peerMethods,
  quorumMethods,
  replicationMethods,
  scheduleMethods,
  shareMethods,
} from '@naru/rpc';
import { decoded, type FuzzTarget } from '../target.ts';

/**
 * The authentication message comes first, because it is the only one that unauthenticated clients reach on a SASL
 * listener.
 */
const codecs = [
  brokerMethods,
  coordinatorMethods,
  quorumMethods,
  groupMethods,
  replicationMethods,
  controllerMethods,
  peerMethods,
  scheduleMethods,
  shareMethods,
].flatMap((methods) => Object.values(methods).flatMap(({ request, response }) => [request, response]));

/** An absent field of bytes is decoded as a Uint8Array and an empty one as a Buffer, which is the same value. */
const assert: AssertStrict = new Assert({ skipPrototype: true });

/** The first byte selects the message. */
export const target: FuzzTarget = {
  seeds: codecs.map((codec, index) => {
    const message = withValues(codec.decode(new Uint8Array(0)) as object);
    return Buffer.concat([Buffer.from([index]), ...codec.encode(message as never)]);
  }),
  check: (input) => {
    const codec = codecs[input[0] ?? 0];
    if (codec === undefined) return false;
    // Protobuf's own reader throws plain errors.
    const message = decoded(() => codec.decode(input.subarray(1)), Error, RangeError);
    if (message === undefined) return false;
    const again = codec.decode(Buffer.concat(codec.encode(message as never)));
    assert.deepStrictEqual(again, message);
    return true;
  },
};

/** Fills in the fields of an empty message, except lists and nested messages. */
function withValues(empty: object): object {
  const values = Object.entries(empty).map(([name, value]) => {
    if (value instanceof Uint8Array) return [name, Buffer.from('bytes')];
    return [name, { number: 3, string: 'text', boolean: true }[typeof value as string] ?? value];
  });
  return Object.fromEntries(values);
}

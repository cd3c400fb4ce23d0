import assert from 'node:assert';
import { RpcError } from '@naru/rpc';
import { MessageUnframer, messagePrefix } from '../../../packages/rpc/src/wire/message-framing.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const messageBytesMax = 104_857_600;

/** The first byte selects the size of the chunks in which the remaining bytes arrive. */
export const target: FuzzTarget = {
  seeds: [Buffer.concat([Buffer.from([3]), framed(['one', '', 'three'].map((text) => Buffer.from(text)))])],
  bytesMax: 1_200,
  check: (input) => {
    const [step = 0] = input;
    const stream = input.subarray(1);
    const whole = messagesOf([stream]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < stream.length; at += step + 1) pieces.push(stream.subarray(at, at + step + 1));
    assert.deepStrictEqual(messagesOf(pieces), whole);
    if (!whole.isComplete) return false;
    assert.deepStrictEqual(framed(whole.messages), stream);
    return true;
  },
};

function messagesOf(pieces: readonly Buffer[]): { readonly messages: readonly Buffer[]; readonly isComplete: boolean } {
  const messages: Buffer[] = [];
  const unframer = new MessageUnframer(messageBytesMax, 'unimplemented', (bytes) => messages.push(Buffer.from(bytes)));
  const isRight = pieces.every((piece) => decoded(() => unframer.push(piece) ?? true, RpcError));
  return { messages, isComplete: isRight && unframer.idle };
}

function framed(messages: readonly Buffer[]): Buffer {
  return Buffer.concat(messages.flatMap((message) => [messagePrefix(message.length), message]));
}

import { Readable } from 'node:stream';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { shortenMessages } from './shorten.ts';

const headBytes = 4;
const isOdd = (body: Uint8Array): boolean => (body[headBytes - 1] ?? 0) % 2 === 1;
const messages = fc.array(fc.tuple(fc.constantFrom('d', 'E'), fc.uint8Array({ maxLength: 90, size: 'max' })));

test('only unwanted messages are shortened, wherever the reads end', () => {
  const property = fc.property(messages, fc.integer({ min: 1, max: 60 }), (sent, readBytes) => {
    const received: Buffer[] = [];
    const socket = new Readable({ read() {} }).on('data', (chunk) => received.push(chunk));
    shortenMessages(socket, headBytes, isOdd);
    const input = Buffer.from(sent.flatMap(([tag, body]) => [tag.charCodeAt(0), 0, 0, 0, body.length + 4, ...body]));
    for (let at = 0; at < input.length; at += readBytes) socket.emit('data', input.subarray(at, at + readBytes));
    let output = Buffer.concat(received);
    for (const [tag, body] of sent) {
      const length = output.readUInt32BE(1) - 4;
      if (tag === 'd' && isOdd(body)) expect(length >= headBytes && length < headBytes + readBytes).toBe(true);
      else expect(length).toBe(body.length);
      expect([output[0], ...output.subarray(5, 5 + length)]).toEqual([tag.charCodeAt(0), ...body.subarray(0, length)]);
      output = output.subarray(5 + length);
    }
    expect(output).toHaveLength(0);
  });
  fc.assert(property);
});

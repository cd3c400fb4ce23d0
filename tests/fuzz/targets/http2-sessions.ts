import assert from 'node:assert';
import { Http2Session } from '../../../packages/rpc/src/http2/session.ts';
import type { Http2Stream } from '../../../packages/rpc/src/http2/stream.ts';
import type { FuzzTarget } from '../target.ts';

const ignore = (): void => {};

/** The first byte selects the size of the chunks in which a client's remaining bytes reach a server. */
export const target: FuzzTarget = {
  seeds: [Buffer.concat([Buffer.from([3]), clientBytes()])],
  bytesMax: 1_200,
  check: (input) => {
    const [step = 0] = input;
    const bytes = input.subarray(1);
    const whole = eventsOf([bytes]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += step + 1) pieces.push(bytes.subarray(at, at + step + 1));
    assert.strictEqual(eventsOf(pieces), whole);
    return whole !== '' && whole !== 'refused';
  },
};

function clientBytes(): Buffer {
  const written: Buffer[] = [];
  const write = (chunks: readonly Uint8Array[]): boolean => written.push(Buffer.concat(chunks)) > 0;
  const session = new Http2Session('client', { handle: ignore, write, end: ignore, destroy: ignore }, 2, {
    onClose: ignore,
  });
  const stream = session.request({ ':method': 'POST', ':path': '/a' });
  stream.write(Buffer.from('body'));
  stream.end({ trailer: 'value' });
  session.request({ ':path': '/b' }).reset(8);
  session.ping();
  session.writePending();
  return Buffer.concat(written);
}

/** The session may only close its connection. It must not throw. */
function eventsOf(pieces: readonly Buffer[]): string {
  let events = '';
  const add = (event: string): void => {
    events += event;
  };
  const onStream = (stream: Http2Stream, headers: object): void => {
    add(JSON.stringify([stream.id, headers]));
    stream.handler = {
      onHeaders: (trailers) => add(JSON.stringify(trailers)),
      onData: (bytes) => add(Buffer.from(bytes).toString('hex')),
      onEnd: () => add('end'),
      onSent: ignore,
      onClose: ignore,
    };
    stream.write(Buffer.from('response'));
  };
  const connection = { handle: ignore, write: () => true, end: ignore, destroy: ignore };
  const session = new Http2Session('server', connection, 2, { onStream, onClose: ignore });
  for (const piece of pieces) session.onData(piece);
  session.writePending();
  return session.isClosed ? 'refused' : events;
}

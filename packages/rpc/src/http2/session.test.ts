import { releaseBytes, takeBytes } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { FrameReader } from './frame-reader.ts';
import { encodeIntegers } from './frame-writer.ts';
import { encodeHeaders } from './hpack.ts';
import { connectionPreface, frameFlags, frameTypes, resetCodes, streamWindowBytes } from './protocol.ts';
import { Http2Session } from './session.ts';
import type { Http2Stream } from './stream.ts';

const { data, headers, reset, settings, ping, windowUpdate, continuation } = frameTypes;
const request = encodeHeaders({ ':path': '/a' });
const settled = () => new Promise(setImmediate);

function frame(type: number, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const header = Buffer.from([0, 0, 0, type, flags]);
  header.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([header, encodeIntegers(stream), payload]);
}

const open = (id: number) => frame(headers, frameFlags.endHeaders, id, request);
const times = (count: number, make: (index: number) => Buffer[]) =>
  Array.from({ length: count }, (_, index) => make(index)).flat();

/** A server whose client is the test. */
function serve({ isReading = true } = {}) {
  const streams: Http2Stream[] = [];
  const seen = { events: [] as string[], received: '', errors: [] as string[], isDestroyed: false, isEnded: false };
  const sent = { data: [] as Buffer[], control: [] as string[] };
  const reader = new FrameReader(Buffer.alloc(0), {
    onData: (_, bytes) => sent.data.push(Buffer.from(bytes)),
    onHeaders: () => {},
    onControl: (type, _, id, payload) => sent.control.push(`${type} ${id} ${payload.toString('hex')}`),
  });
  const connection = {
    handle: () => {},
    write: (chunks: readonly Uint8Array[]) => {
      for (const chunk of chunks) reader.push(chunk);
      return isReading;
    },
    end: () => Object.assign(seen, { isEnded: true }),
    destroy: () => Object.assign(seen, { isDestroyed: true }),
  };
  const session = new Http2Session('server', connection, 2, {
    onStream: (stream) => {
      streams.push(stream);
      stream.handler = {
        onHeaders: () => {},
        onData: (bytes) => Object.assign(seen, { received: seen.received + Buffer.from(bytes).toString() }),
        onEnd: () => seen.events.push('end'),
        onSent: () => {},
        onClose: (code) => seen.events.push(`close ${code}`),
      };
    },
    onError: (error) => seen.errors.push(error.message),
    onClose: () => {},
  });
  const receive = (...frames: Buffer[]) => session.onData(Buffer.concat(frames));
  receive(connectionPreface, frame(settings, 0, 0));
  return { session, streams, seen, sent, receive };
}

describe('an HTTP/2 session', () => {
  test('reads padding, priorities, continued headers and unknown frames, byte by byte', () => {
    const { seen, receive } = serve();
    const { padded, priority, endHeaders, endStream } = frameFlags;
    const first = Buffer.concat([Buffer.from([2]), Buffer.alloc(5), request.subarray(0, 3), Buffer.alloc(2)]);
    const bytes = Buffer.concat([
      frame(headers, padded | priority, 1, first),
      frame(continuation, endHeaders, 1, request.subarray(3)),
      frame(0xee, 0, 1, Buffer.from('unknown')),
      frame(data, padded, 1, Buffer.from('\x01ab\x00')),
      frame(data, endStream, 1, Buffer.from('cd')),
    ]);
    for (const byte of bytes) receive(Buffer.of(byte));
    expect(seen).toMatchObject({ received: 'abcd', events: ['end'], errors: [] });
  });

  test('sends only what both windows allow, and keeps queued bytes that their owner has released', async () => {
    const { streams, sent, receive } = serve();
    receive(open(1));
    const bytes = takeBytes(100_000).fill(7);
    streams[0]?.write(bytes);
    releaseBytes(bytes);
    const sentAfter = async (...frames: Buffer[]) => {
      receive(...frames);
      await settled();
      return Buffer.concat(sent.data).length;
    };
    expect(await sentAfter()).toBe(65_535);
    expect(await sentAfter(frame(windowUpdate, 0, 1, encodeIntegers(10_000)))).toBe(65_535);
    expect(await sentAfter(frame(windowUpdate, 0, 0, encodeIntegers(1_000_000)))).toBe(75_535);
    expect(await sentAfter(frame(settings, 0, 0, Buffer.from('000400100000', 'hex')))).toBe(100_000);
    expect(Buffer.concat(sent.data).equals(Buffer.alloc(100_000, 7))).toBe(true);
    expect(Math.max(...sent.data.map(({ length }) => length))).toBe(16_384);
  });

  test('delivers the data of a paused stream after the peer has ended it and reset it without an error', async () => {
    const { streams, seen, receive } = serve();
    receive(open(1));
    streams[0]?.pause();
    receive(frame(data, frameFlags.endStream, 1, Buffer.from('ab')), frame(reset, 0, 1, encodeIntegers(0)));
    await settled();
    expect(seen).toMatchObject({ received: '', events: [] });
    streams[0]?.resume();
    await settled();
    expect(seen).toMatchObject({ received: 'ab', events: ['end', 'close undefined'] });
  });

  test('refuses streams above the limit or after close, and ends the connection after the last stream', async () => {
    const { session, streams, seen, sent, receive } = serve();
    receive(open(1), open(3), open(5), frame(data, 0, 5, Buffer.from('late')));
    streams[0]?.reset(resetCodes.cancel);
    session.close();
    receive(open(7));
    await settled();
    expect(sent.control).toEqual(expect.arrayContaining(['3 5 00000007', '3 7 00000007']));
    expect(seen).toMatchObject({ received: '', isEnded: false, errors: [] });
    streams[1]?.reset(resetCodes.cancel);
    await settled();
    expect([streams.length, seen.isEnded]).toEqual([2, true]);
  });

  test.each<[string, () => Buffer[]]>([
    ['was not opened', () => [frame(data, 0, 1)]],
    ['was not opened', () => [open(2)]],
    ['follows the end', () => [open(1), frame(data, frameFlags.endStream, 1), frame(data, 0, 1)]],
    ['not contiguous', () => [frame(headers, 0, 1, request), frame(ping, 0, 0, Buffer.alloc(8))]],
    ['not contiguous', () => [frame(continuation, 0, 1)]],
    ['headers are too large', () => [frame(headers, 0, 1), ...times(20, () => [frame(continuation, 0, 1)])]],
    ['shorter than its padding', () => [open(1), frame(data, frameFlags.padded, 1, Buffer.of(9))]],
    ['has 16777215 bytes', () => [Buffer.from('ffffff000000000001', 'hex')]],
    ['has 3 bytes', () => [frame(ping, 0, 0, Buffer.alloc(3))]],
    ['has 6 bytes', () => [frame(settings, frameFlags.ack, 0, Buffer.alloc(6))]],
    ['names stream 1', () => [frame(ping, 0, 1, Buffer.alloc(8))]],
    ['names stream 3', () => [frame(settings, 0, 3)]],
    ['ENABLE_PUSH is 2', () => [frame(settings, 0, 0, Buffer.from('000200000002', 'hex'))]],
    ['window is too large', () => [frame(windowUpdate, 0, 0, encodeIntegers(0x7fff_ffff))]],
    ['frame size 1 is invalid', () => [frame(settings, 0, 0, Buffer.from('000500000001', 'hex'))]],
    ['too many streams', () => times(50_000, (i) => [open(2 * i + 1), frame(reset, 0, 2 * i + 1, encodeIntegers(8))])],
  ])('closes the connection: %s', (reason, frames) => {
    const { seen, receive } = serve();
    receive(Buffer.concat(frames()));
    expect(seen).toMatchObject({ errors: [expect.stringContaining(reason)], isDestroyed: true });
  });

  test('closes the connection of a peer that ignores the window of a paused stream', () => {
    const { streams, seen, receive } = serve();
    receive(open(1));
    streams[0]?.pause();
    receive(...times(4, () => [frame(data, 0, 1, Buffer.alloc(streamWindowBytes / 4))]));
    expect(seen.errors).toEqual([]);
    receive(frame(data, 0, 1, Buffer.alloc(1)));
    expect(seen.errors).toEqual(['a stream exceeded its window']);
  });

  test('closes the connection of a peer that sends pings but does not read', async () => {
    const { seen, receive } = serve({ isReading: false });
    await settled();
    receive(Buffer.concat(times(11_000, () => [frame(ping, 0, 0, Buffer.alloc(8))])));
    expect(seen.errors).toEqual(['the peer does not read']);
  });
});

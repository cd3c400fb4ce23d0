import assert from 'node:assert';
import { apis, encodeRequest, FrameSplitter, ProtocolError } from '@naru/kafka-protocol';
import { RequestFrames } from '../../../services/broker/src/listeners/kafka/request-frames.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const frameBytesMax = 1_000;

const requests = [1, 2].map((id) => Buffer.concat(encodeRequest(apis.apiVersions, 0, id, 'client', {})));

/** The first byte selects the size of the chunks in which the remaining bytes arrive. */
export const target: FuzzTarget = {
  seeds: [Buffer.concat([Buffer.from([3]), ...requests])],
  bytesMax: 1_200,
  check: (input) => {
    const [step = 0] = input;
    const stream = input.subarray(1);
    const whole = framesOf([stream]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < stream.length; at += step + 1) pieces.push(stream.subarray(at, at + step + 1));
    assert.deepStrictEqual(framesOf(pieces), whole);
    assert.deepStrictEqual(framesOf(pieces, new RequestFrames(frameBytesMax)), whole);
    return whole.length > 0 && whole.at(-1) !== 'refused';
  },
};

function framesOf(
  pieces: readonly Buffer[],
  splitter: FrameSplitter | RequestFrames = new FrameSplitter(frameBytesMax),
): (string | undefined)[] {
  const frames: (string | undefined)[] = [];
  for (const piece of pieces) {
    splitter.push(piece);
    const isRight = decoded(() => {
      for (let frame = splitter.next(); frame !== undefined; frame = splitter.next())
        frames.push(Buffer.from(frame).toString('latin1'));
      return true;
    }, ProtocolError);
    if (isRight === undefined) return [...frames, 'refused'];
  }
  return frames;
}

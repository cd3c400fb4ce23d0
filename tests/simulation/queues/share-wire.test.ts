import { stream as bindStream, createRpc, shareMethods, type shares } from '@naru/rpc';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { withShareWire } from './share-wire.ts';

const address = { host: 'b1', port: 9092 };
const noError = { errorCode: 0, errorMessage: '' };
const acquired = [{ firstOffset: 24, lastOffset: 24, deliveryCount: 1, isSuspect: false, isExhausted: false }];
const delivery: shares.ShareFetchResponse = {
  ...noError,
  requestId: 1,
  isDelivery: true,
  lockDurationMs: 1_000,
  hasMore: false,
  partitions: [{ ...noError, topicId: 'id', partition: 0, leaderId: -1, leaderEpoch: -1, records: [], acquired }],
};

// The leader counts such a delivery, so the checkers would otherwise attribute the count to the previous one.
test('Q4: a delivery is observed even if its connection is lost in the same turn', async () => {
  const sim = createSimulation({ seed: 1 });
  const observed: number[] = [];
  const runtime = withShareWire(sim.addNode('b1').runtime, ['w1'], () => ({
    requested: () => ({
      acknowledged: () => {},
      delivered: (records) => observed.push(...records.map(({ offset }) => offset)),
    }),
    ended: () => {},
  }));
  const leader = bindStream(shareMethods.shareFetch, (stream, { connection }) =>
    stream.handle({
      onMessage: () => {
        stream.send(delivery);
        connection?.destroy();
      },
      onClose: () => {},
    }),
  );
  await sim.complete(createRpc(runtime).serve(address, [leader]));
  const channel = await sim.complete(createRpc(sim.addNode('w1').runtime).connect(address));
  const stream = channel.open(shareMethods.shareFetch);
  const received: string[] = [];
  stream.handle({ onMessage: () => received.push('delivery'), onClose: () => received.push('close') });
  stream.send({ start: undefined, requestId: 1, added: [], forgotten: [], acknowledgements: [], demand: undefined });
  await sim.runFor(1_000);
  expect(received).toEqual(['close']);
  expect(observed).toEqual([24]);
});

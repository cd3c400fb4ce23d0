import { expect, test } from 'vitest';
import { callCases } from '../contracts/call-cases.ts';
import { createStepwiseRuntime } from '../contracts/stepwise-runtime.ts';
import { metadata, metadataRequest, type TransportWorld } from '../contracts/transport-world.ts';
import { within } from '../contracts/within-world.ts';
import { brokerMethods } from '../definitions.ts';
import { RpcError } from '../status.ts';

const make = async (): Promise<TransportWorld> => ({
  server: createStepwiseRuntime(),
  client: createStepwiseRuntime(),
  address: { host: '127.0.0.1', port: 0 },
  run: (task) => task(),
  close: async () => {},
  sharesCalls: true,
});

callCases(make);

test(
  'calls that are open fail when the server closes, and are aborted there',
  within(make, async (pair) => {
    const signals: AbortSignal[] = [];
    pair.onCall = (_, { signal }) => {
      signals.push(signal);
      return new Promise(() => {});
    };
    const channel = await pair.start();
    const calls = [1, 2, 3].map(() => channel.call(brokerMethods.metadata, metadataRequest()));
    const results = Promise.allSettled(calls);
    while (signals.length < 3) await pair.pass(1);
    await pair.server.close();
    for (const result of await results) expect(result).toMatchObject({ reason: { code: 'unavailable' } });
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true]);
  }),
);

test(
  'large requests and responses arrive whole, beside small ones',
  within(make, async (pair) => {
    const channel = await pair.start();
    const names = ['x'.repeat(200_000), 'small', 'y'.repeat(60_000)];
    const answers = await Promise.all(names.map((name) => channel.call(brokerMethods.metadata, metadataRequest(name))));
    expect(answers.map(({ clusterId }) => clusterId)).toEqual(names);
  }),
);

test(
  'a response above the limit fails only its own call',
  within(make, async (pair) => {
    pair.onCall = ({ topics: [name] }) => metadata(name === 'large' ? 'x'.repeat(20_000) : 'small');
    const channel = await pair.start({ messageBytesMax: 10_000 });
    const [large, small] = await Promise.allSettled(
      ['large', 'small'].map((name) => channel.call(brokerMethods.metadata, metadataRequest(name))),
    );
    expect(large).toMatchObject({ reason: { code: 'resource-exhausted' } });
    expect(small).toMatchObject({ value: { clusterId: 'small' } });
  }),
);

test(
  'more calls than streams are allowed all get their response',
  within(make, async (pair) => {
    const channel = await pair.start({ concurrentStreamsMax: 20 });
    const names = Array.from({ length: 200 }, (_, i) => `t${i}`);
    const answers = await Promise.all(names.map((name) => channel.call(brokerMethods.metadata, metadataRequest(name))));
    expect(answers.map(({ clusterId }) => clusterId)).toEqual(names);
  }),
);

test(
  'an idle connection is closed although its shared stream is open, and not while a call runs',
  within(make, async (pair) => {
    const channel = await pair.start({ keepaliveMs: 50, idleMsMax: 150 });
    pair.onCall = () => pair.pass(600).then(() => metadata('slow'));
    expect(await channel.call(brokerMethods.metadata, metadataRequest())).toMatchObject({ clusterId: 'slow' });
    await new Promise<void>((resolve) => channel.onClose(resolve));
  }),
);

test(
  'a rejected shared stream fails its calls with the reason; the next call tries again',
  within(make, async (pair) => {
    let isAllowed = false;
    const admit = (): number => {
      if (!isAllowed) throw new RpcError('unauthenticated', 'log in first');
      return 100_000;
    };
    const host = pair.serverRpc.host(pair.services);
    const listener = await pair.world.server.network.listen(pair.world.address, (connection) =>
      host.accept(connection, [], { admit }),
    );
    const channel = await pair.clientRpc.connect(listener.address);
    channel.shareCalls();
    await expect(channel.call(brokerMethods.metadata, metadataRequest())).rejects.toMatchObject({
      code: 'unauthenticated',
    });
    isAllowed = true;
    expect(await channel.call(brokerMethods.metadata, metadataRequest('t'))).toMatchObject({ clusterId: 't' });
    isAllowed = false;
    // Each call is admitted, not only the stream.
    await expect(channel.call(brokerMethods.metadata, metadataRequest())).rejects.toMatchObject({
      code: 'unauthenticated',
    });
    await channel.close();
    await listener.close();
    await host.close();
  }),
);

import { type Connection, formatAddress } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { brokerMethods } from '../definitions.ts';
import { RpcError } from '../status.ts';
import { metadata, metadataRequest, type Pair, produceRequest, type TransportWorld } from './transport-world.ts';
import { within } from './within-world.ts';

export function connectionCases(make: () => Promise<TransportWorld>): void {
  describe('connections', () => {
    connectCases(make);
    closeCases(make);
    limitCases(make);
    waitingCallCases(make);
    idleCases(make);
    hostCases(make);
  });
}

function connectCases(make: () => Promise<TransportWorld>): void {
  test(
    'a refused connection is "unavailable" and names the address',
    within(make, async (pair) => {
      await pair.start();
      const { address } = pair.server;
      await pair.server.close();
      const failure = await pair.clientRpc.connect(address, { timeoutMs: 500 }).catch((error: unknown) => error);
      expect(failure).toBeInstanceOf(RpcError);
      expect(failure).toMatchObject({ code: 'unavailable' });
      expect(String(failure)).toContain(formatAddress(address));
    }),
  );

  test(
    'a server that accepts the connection but never responds is "unavailable" after the timeout',
    within(make, async (pair) => {
      const held: Connection[] = [];
      const listener = await pair.world.server.network.listen(pair.world.address, (connection) => {
        connection.handle({ onData: () => {}, onClose: () => {} });
        held.push(connection);
      });
      await expect(pair.clientRpc.connect(listener.address, { timeoutMs: 100 })).rejects.toMatchObject({
        code: 'unavailable',
        message: expect.stringContaining('100 ms'),
      });
      for (const connection of held) connection.destroy();
      await listener.close();
    }),
  );
}

function closeCases(make: () => Promise<TransportWorld>): void {
  test(
    'when the client closes the connection, open calls and streams end once with "unavailable" on both sides',
    within(make, async (pair) => {
      pair.onCall = () => new Promise(() => {});
      const channel = await pair.start();
      let closes = 0;
      channel.onClose(() => {
        closes += 1;
      });
      const { stream, recorder } = pair.open();
      stream.send(produceRequest(1));
      const call = channel.call(brokerMethods.metadata, metadataRequest()).catch((error: unknown) => error);
      await pair.accepted(1);
      await channel.close();
      expect(await recorder.closed()).toMatchObject({ code: 'unavailable' });
      expect(await call).toMatchObject({ code: 'unavailable' });
      expect(await pair.recorders[0]?.closed()).toMatchObject({ code: 'unavailable' });
      expect([closes, channel.closed, recorder.closes.length, pair.recorders[0]?.closes.length]).toEqual([
        1,
        true,
        1,
        1,
      ]);
      channel.onClose(() => {
        closes += 1;
      });
      await expect(channel.call(brokerMethods.metadata, metadataRequest())).rejects.toMatchObject({
        code: 'unavailable',
      });
      expect(await pair.open().recorder.closed()).toMatchObject({ code: 'unavailable' });
      expect(closes).toBe(2);
    }),
  );

  test(
    'when the server closes, open streams and calls end with "unavailable" and new connections are refused',
    within(make, async (pair) => {
      pair.onCall = () => new Promise(() => {});
      const channel = await pair.start();
      const { recorder } = pair.open();
      const call = channel.call(brokerMethods.metadata, metadataRequest()).catch((error: unknown) => error);
      await pair.accepted(1);
      const gone = new Promise<void>((resolve) => channel.onClose(resolve));
      await pair.server.close();
      expect(await recorder.closed()).toMatchObject({ code: 'unavailable' });
      expect(await call).toMatchObject({ code: 'unavailable' });
      expect(await pair.recorders[0]?.closed()).toMatchObject({ code: 'unavailable' });
      await gone;
      await expect(pair.clientRpc.connect(pair.server.address)).rejects.toMatchObject({ code: 'unavailable' });
    }),
  );
}

function limitCases(make: () => Promise<TransportWorld>): void {
  test(
    'a stream beyond the limit of a connection is "resource-exhausted" until another one closes',
    within(make, async (pair) => {
      await pair.start({ concurrentStreamsMax: 3 });
      const opened = [pair.open(), pair.open(), pair.open()];
      expect(await pair.open().recorder.closed()).toMatchObject({ code: 'resource-exhausted' });
      await pair.accepted(3);
      opened[0]?.stream.fail();
      await pair.recorders[0]?.closed();
      // The transport may free the slot after it has reported the end of the stream.
      while (pair.streams.length < 4) {
        pair.open();
        await pair.pass(10);
      }
    }),
  );

  test(
    'calls leave some streams of a connection free for producers',
    within(make, async (pair) => {
      pair.onCall = () => new Promise(() => {});
      const channel = await pair.start({ concurrentStreamsMax: 32 });
      const calls = Array.from({ length: 100 }, () =>
        channel.call(brokerMethods.metadata, metadataRequest()).catch((error: unknown) => error),
      );
      pair.open();
      await pair.accepted(1);
      await channel.close();
      for (const call of calls) expect(await call).toMatchObject({ code: 'unavailable' });
    }),
  );

  test(
    'a connection beyond the limit is closed; the others stay open',
    within(make, async (pair) => {
      const channel = await pair.start({ connectionsMax: 1 });
      await expect(pair.clientRpc.connect(pair.server.address, { timeoutMs: 500 })).rejects.toMatchObject({
        code: 'unavailable',
      });
      expect(await channel.call(brokerMethods.metadata, metadataRequest('still'))).toMatchObject({
        clusterId: 'still',
      });
    }),
  );
}

function waitingCallCases(make: () => Promise<TransportWorld>): void {
  test(
    'calls beyond the stream limit wait for a free stream and are sent in order',
    within(make, async (pair) => {
      const asked: string[] = [];
      const respond: (() => void)[] = [];
      pair.onCall = ({ topics }) => {
        asked.push(topics.join());
        return new Promise((resolve) => respond.push(() => resolve(metadata(topics.join()))));
      };
      const channel = await pair.start({}, { concurrentStreamsMax: 2 });
      const names = ['a', 'b', 'c', 'd', 'e'];
      const calls = names.map((name) => channel.call(brokerMethods.metadata, metadataRequest(name)));
      for (const [i, name] of names.entries()) {
        while (respond.length <= i) await pair.pass(1);
        expect(asked.length).toBeLessThanOrEqual(i + 2);
        respond[i]?.();
        expect(await calls[i]).toMatchObject({ clusterId: name });
      }
      expect(asked).toEqual(names);
    }),
  );

  test(
    'a waiting call ends with its deadline, its signal or the connection, and is never sent',
    within(make, async (pair) => {
      let asked = 0;
      pair.onCall = () => {
        asked += 1;
        return new Promise(() => {});
      };
      const channel = await pair.start({}, { concurrentStreamsMax: 1 });
      const call = (options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<unknown> =>
        channel.call(brokerMethods.metadata, metadataRequest(), options).catch((error: unknown) => error);
      const first = call();
      const controller = new AbortController();
      const [late, aborted, waiting] = [call({ timeoutMs: 20 }), call({ signal: controller.signal }), call()];
      controller.abort();
      expect(await aborted).toMatchObject({ code: 'cancelled' });
      expect(await late).toMatchObject({ code: 'deadline-exceeded' });
      await channel.close();
      expect(await first).toMatchObject({ code: 'unavailable' });
      expect(await waiting).toMatchObject({ code: 'unavailable' });
      expect(asked).toBe(1);
    }),
  );

  test(
    'the time that a call waits for a stream counts towards its deadline',
    within(make, async (pair) => {
      pair.onCall = () => new Promise(() => {});
      const channel = await pair.start({}, { concurrentStreamsMax: 1 });
      const call = (timeoutMs: number): Promise<unknown> =>
        channel.call(brokerMethods.metadata, metadataRequest(), { timeoutMs }).catch((error: unknown) => error);
      // The first call keeps the only stream, so the second call must expire while it is still waiting.
      const [first, second] = [call(3_600_000), call(100)];
      expect(await second).toMatchObject({ code: 'deadline-exceeded' });
      await channel.close();
      expect(await first).toMatchObject({ code: 'unavailable' });
    }),
  );
}

function idleCases(make: () => Promise<TransportWorld>): void {
  test(
    'a connection without calls and streams is closed after "idleMsMax", one with a stream is not',
    within(make, async (pair) => {
      const busy = await pair.start({ keepaliveMs: 100, idleMsMax: 200 });
      const { stream } = pair.open();
      await pair.accepted(1);
      // The idle connection is opened later and has made a call, so the busy one would reach the limit first.
      const idle = await pair.clientRpc.connect(pair.server.address);
      await idle.call(brokerMethods.metadata, metadataRequest());
      await new Promise<void>((resolve) => idle.onClose(resolve));
      expect(busy.closed).toBe(false);
      stream.send(produceRequest(1));
      await pair.recorders[0]?.received(1);
      const gone = new Promise<void>((resolve) => busy.onClose(resolve));
      stream.fail();
      await gone;
      expect(await pair.clientRpc.connect(pair.server.address)).toMatchObject({ closed: false });
    }),
  );
}

/** Listens like a broker's client port: reads four bytes, then selects the protocol of the connection. */
async function shared(pair: Pair, body: (address: { host: string; port: number }) => Promise<void>): Promise<void> {
  const host = pair.serverRpc.host(pair.services);
  const listener = await pair.world.server.network.listen(pair.world.address, (connection) => {
    const head: Uint8Array[] = [];
    let handedOver = false;
    connection.handle({
      onData: (bytes) => {
        head.push(bytes);
        if (handedOver || Buffer.concat(head).length < 4) return;
        handedOver = true;
        if (Buffer.concat(head).toString('latin1', 0, 4) === 'PRI ') host.accept(connection, head);
        else connection.destroy();
      },
      onClose: () => {},
    });
  });
  try {
    await body(listener.address);
  } finally {
    await host.close();
    await listener.close();
  }
}

function hostCases(make: () => Promise<TransportWorld>): void {
  test(
    'a connection that was accepted and partly read elsewhere is served (one port, two protocols)',
    within(make, (pair) =>
      shared(pair, async (address) => {
        const channel = await pair.clientRpc.connect(address);
        expect(await channel.call(brokerMethods.metadata, metadataRequest('shared'))).toMatchObject({
          clusterId: 'shared',
        });
        const produce = channel.open(brokerMethods.produce);
        const received = new Promise<void>((resolve) => {
          produce.handle({ onMessage: () => {}, onClose: () => resolve() });
        });
        produce.send(produceRequest(1, Buffer.alloc(500_000, 1)));
        await pair.accepted(1);
        await pair.recorders[0]?.received(1);
        await channel.close();
        await received;
      }),
    ),
  );

  test(
    'a connection that was accepted elsewhere but not read is served',
    within(make, async (pair) => {
      const host = pair.serverRpc.host(pair.services);
      const { network } = pair.world.server;
      const listener = await network.listen(pair.world.address, (connection) => host.accept(connection, []));
      const channel = await pair.clientRpc.connect(listener.address);
      expect(await channel.call(brokerMethods.metadata, metadataRequest('unread'))).toMatchObject({
        clusterId: 'unread',
      });
      await channel.close();
      await host.close();
      await listener.close();
    }),
  );

  test(
    'the owner of a served connection can still destroy it, as a broker does when a client does not authenticate',
    within(make, async (pair) => {
      const host = pair.serverRpc.host(pair.services);
      const accepted: Connection[] = [];
      const listener = await pair.world.server.network.listen(pair.world.address, (connection) => {
        accepted.push(connection);
        host.accept(connection, []);
      });
      const channel = await pair.clientRpc.connect(listener.address);
      accepted[0]?.destroy();
      await new Promise<void>((resolve) => channel.onClose(resolve));
      expect(channel.closed).toBe(true);
      await host.close();
      await listener.close();
    }),
  );

  test(
    'a closing host closes the connections that it was given',
    within(make, async (pair) => {
      let gone: Promise<void> | undefined;
      await shared(pair, async (address) => {
        const channel = await pair.clientRpc.connect(address);
        gone = new Promise((resolve) => channel.onClose(resolve));
      });
      await gone;
    }),
  );
}

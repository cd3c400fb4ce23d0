import { apis, encodeResponse, FrameSplitter, Reader, readRequestStart } from '@naru/kafka-protocol';
import { createRpc } from '@naru/rpc';
import { type Address, type Connection, formatAddress } from '@naru/runtime';
import { createClientRuntime } from '@naru/runtime/node';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Transport } from '../cluster/transport.ts';
import { parseCommonConfig } from '../config.ts';
import { ConnectionPool } from './connection-pool.ts';

const runtime = createClientRuntime();
const timeoutMs = 60_000;
const beat = { groupId: 'g', generationId: 1, memberId: 'm' };

type Reply = (correlationId: number) => readonly Uint8Array[];
const properly: Reply = (id) => encodeResponse(apis.heartbeat, 2, id, { errorCode: 27 });

/** A broker that knows Heartbeat up to version 2. It closes the first `grpcRefusals` gRPC connections. */
async function startBroker(reply: Reply, grpcRejections = 0): Promise<{ address: Address; visits: string[] }> {
  const visits: string[] = [];
  const grpc = createRpc(runtime).host([]);
  const accept = (socket: Connection): void => {
    const frames = new FrameSplitter(1_000);
    const onData = (bytes: Uint8Array): void => {
      if (bytes[0] !== 0) {
        if (visits.filter((one) => one === 'grpc').length < grpcRejections) socket.destroy();
        else grpc.accept(socket, [bytes]);
        visits.push('grpc');
        return;
      }
      frames.push(bytes);
      const { apiKey, apiVersion, correlationId } = readRequestStart(new Reader(frames.next() as Uint8Array));
      const offer = { errorCode: 0, apiKeys: [{ apiKey: apis.heartbeat.key, minVersion: 0, maxVersion: 2 }] };
      const isGreeting = apiKey === apis.apiVersions.key;
      if (isGreeting) visits.push('kafka');
      socket.write(
        isGreeting ? encodeResponse(apis.apiVersions, apiVersion, correlationId, offer) : reply(correlationId),
      );
    };
    socket.handle({ onData, onClose: () => {} });
  };
  const listener = await runtime.network.listen({ host: '127.0.0.1', port: 0 }, accept);
  onTestFinished(() => grpc.close().then(() => listener.close()));
  return { address: listener.address, visits };
}

function poolOf(address: Address): ConnectionPool {
  const pool = new ConnectionPool(address, {
    runtime,
    clientId: 'test',
    connectTimeoutMs: timeoutMs,
    requestTimeoutMs: timeoutMs,
    authenticate: undefined,
  });
  onTestFinished(() => pool.close());
  return pool;
}

describe('connections', () => {
  test('many calls share a few connections, in a version that the broker has', async () => {
    const { address, visits } = await startBroker(properly);
    const pool = poolOf(address);
    const calls = Array.from({ length: 50 }, () => pool.use({}, (one) => one.call(apis.heartbeat, beat)));
    for (const response of await Promise.all(calls)) expect(response.errorCode).toBe(27);
    expect(visits).toHaveLength(6);
  });

  test('a request that cannot be sent fails alone', async () => {
    const pool = poolOf((await startBroker(properly)).address);
    const tooNew = pool.use({}, (one) => one.call(apis.heartbeat, beat, { min: 3 }));
    await expect(tooNew).rejects.toThrow('does not offer Heartbeat in versions 3 to 4');
    const tooLong = pool.use({}, (one) => one.call(apis.heartbeat, { ...beat, groupId: 'g'.repeat(40_000) }));
    await expect(tooLong).rejects.toMatchObject({ name: 'SerializationError' });
    expect(await pool.use({}, (one) => one.call(apis.heartbeat, beat))).toMatchObject({ errorCode: 27 });
  });

  test('a call that waits at the broker delays no other, and can be aborted', async () => {
    let count = 0;
    const pool = poolOf((await startBroker((id) => (count++ === 0 ? [] : properly(id)))).address);
    const stop = new AbortController();
    const calls = [1, 2].map(() => pool.use({ signal: stop.signal }, (one) => one.call(apis.heartbeat, beat)));
    await Promise.race(calls);
    stop.abort();
    await expect(Promise.all(calls)).rejects.toMatchObject({ code: 'cancelled' });
    expect(await pool.use({}, (one) => one.call(apis.heartbeat, beat))).toMatchObject({ errorCode: 27 });
  });

  test.each<[string, Reply]>([
    ['is too large', () => [Buffer.from('7fffffff', 'hex')]],
    ['is cut short', () => [Buffer.from('000000020000', 'hex')]],
    ['belongs to another request', (id) => properly(id + 1)],
  ])('a response that %s ends the pool', async (_, reply) => {
    const pool = poolOf((await startBroker(reply)).address);
    await expect(pool.use({}, (one) => one.call(apis.heartbeat, beat))).rejects.toThrow('a response cannot be parsed');
    expect(pool.isClosed).toBe(true);
  });
});

test.each([
  ['Naru', 0, 'naru', 'grpc grpc'],
  ['a Naru broker that restarts', 1, 'naru', 'grpc kafka grpc grpc'],
  ['Apache Kafka', 99, 'kafka', 'grpc kafka grpc kafka kafka'],
])('%s is recognized once for all parts of a client', async (_, grpcRejections, protocol, expected) => {
  const { address, visits } = await startBroker(properly, grpcRejections);
  const config = parseCommonConfig({ bootstrapServers: formatAddress(address) });
  const known = new Map();
  for (let part = 0; part < 2; part++) {
    const transport = new Transport(runtime, config, undefined, known);
    await (await transport.connect(address, timeoutMs)).close();
    expect(transport.protocol).toBe(protocol);
  }
  expect(visits.join(' ')).toBe(expected);
});

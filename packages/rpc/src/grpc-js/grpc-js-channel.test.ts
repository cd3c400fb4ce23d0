import type { Address, Connection, Listener } from '@naru/runtime';
import { createNodeRuntime, type NodeConnection } from '@naru/runtime/node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { unary } from '../binding.ts';
import { metadata, metadataRequest } from '../contracts/transport-world.ts';
import { createRpcWith } from '../create-rpc.ts';
import { brokerMethods } from '../definitions.ts';
import type { RpcChannel } from '../rpc.ts';

const runtime = createNodeRuntime();
const rpc = createRpcWith('grpc-js', runtime, { clientId: '나루' });

async function listen(onConnection: (connection: Connection) => void): Promise<Listener> {
  const listener = await runtime.network.listen({ host: '127.0.0.1', port: 0 }, onConnection);
  onTestFinished(() => listener.close());
  return listener;
}

/** Starts a server that responds with the caller's client ID. */
async function serve(): Promise<{ readonly address: Address; readonly accepted: NodeConnection[] }> {
  const host = rpc.host([unary(brokerMethods.metadata, (_, { clientId }) => metadata(clientId))]);
  const accepted: NodeConnection[] = [];
  const { address } = await listen((connection) => {
    accepted.push(connection as NodeConnection);
    host.accept(connection, []);
  });
  onTestFinished(() => host.close());
  return { address, accepted };
}

const call = (channel: RpcChannel): Promise<unknown> => channel.call(brokerMethods.metadata, metadataRequest());
const closed = (channel: RpcChannel): Promise<void> => new Promise((resolve) => channel.onClose(resolve));

test('proxy variables in the environment do not redirect a connection', async () => {
  const proxy = await listen((connection) => connection.destroy());
  for (const name of ['grpc_proxy', 'https_proxy', 'http_proxy'])
    vi.stubEnv(name, `http://127.0.0.1:${proxy.address.port}`);
  for (const name of ['no_grpc_proxy', 'no_proxy']) vi.stubEnv(name, '');
  onTestFinished(() => void vi.unstubAllEnvs());
  const channel = await rpc.connect((await serve()).address);
  expect(await call(channel)).toMatchObject({ clusterId: '나루' });
});

test('each channel has its own connection, and does not reconnect when the connection is lost', async () => {
  const { address, accepted } = await serve();
  const first = await rpc.connect(address);
  const second = await rpc.connect(address);
  accepted[0]?.socket.destroy();
  await closed(first);
  await expect(call(first)).rejects.toMatchObject({ code: 'unavailable' });
  expect(await call(second)).toMatchObject({ clusterId: '나루' });
  expect(accepted).toHaveLength(2);
});

test('keepalive fails the calls of a server that stops responding, and closes the connection', async () => {
  const emptySettingsFrame = Buffer.from('000000040000000000', 'hex');
  const { address } = await listen((connection) => {
    connection.handle({ onData: () => {}, onClose: () => {} });
    connection.write([emptySettingsFrame]);
  });
  const channel = await rpc.connect(address, { limits: { keepaliveMs: 50 } });
  await expect(call(channel)).rejects.toMatchObject({ code: 'unavailable' });
  await closed(channel);
});

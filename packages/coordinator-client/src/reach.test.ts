import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createRpcWith, RpcError } from '@naru/rpc';
import { createNodeRuntime } from '@naru/runtime/node';
import { expect, test } from 'vitest';
import { CoordinatorReach, reasonOf } from './reach.ts';

test('without a response the text names the addresses and the system’s reasons', () => {
  const reach = new CoordinatorReach();
  expect(reach.trouble).toBeUndefined();
  reach.trying('a:1');
  expect(reach.trouble).toBe('cannot reach the coordinators a:1: no response yet; retrying');
  reach.failed(
    'a:1',
    'no-response',
    reasonOf(new RpcError('unavailable', 'cannot connect to a:1: connection refused (ECONNREFUSED)')),
  );
  reach.trying('b:1');
  reach.failed('b:1', 'no-response', 'connection refused');
  expect(reach.trouble).toBe('cannot reach the coordinators a:1, b:1: connection refused; retrying');
  reach.settled();
  expect(reach.trouble).toBeUndefined();
});

test('coordinators that respond without a leader lack a majority', () => {
  const reach = new CoordinatorReach();
  reach.trying('a:1');
  reach.failed('a:1', 'no-leader', 'does not know a leader');
  reach.trying('b:1');
  reach.failed('b:1', 'no-response', 'connection refused');
  expect(reach.trouble).toContain(
    'have no leader, which requires a running majority: a:1: does not know a leader; b:1: connection refused',
  );
});

test('a gRPC server without the service is not a coordinator', () => {
  expect(reasonOf(new RpcError('unimplemented', 'unknown method'))).toBe('it is not a coordinator');
});

test.each(['grpc-js', 'built-in'] as const)('%s recognizes a server that uses another protocol', async (transport) => {
  await using server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end('This is not HTTP/2.\n'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const reason = await createRpcWith(transport, createNodeRuntime()).connect(address).then(String, reasonOf);
  expect(reason).toContain('may be ZooKeeper');
});

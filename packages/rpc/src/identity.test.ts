import dns from 'node:dns';
import { createClientRuntime } from '@naru/runtime/node';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createRpcWith } from './create-rpc.ts';
import { connectToPeer, identityService, verifyPeer } from './identity.ts';

const self = { kind: 'broker', clusterId: 'own', nodeId: 1 } as const;

describe.each(['built-in', 'grpc-js'] as const)('on the sockets of %s', (transport) => {
  const rpc = createRpcWith(transport, createClientRuntime());
  const serve = async (services = [identityService(() => self)]) => {
    const server = await rpc.serve({ host: '127.0.0.1', port: 0 }, services);
    onTestFinished(() => server.close());
    return server.address;
  };

  test.each([
    [{ nodeId: 2 }, 'broker 1 instead of broker 2'],
    [{ kind: 'coordinator' }, 'broker 1 instead of coordinator 1'],
    [{ clusterId: 'other' }, 'a broker of another cluster instead of broker 1'],
  ] as const)('a caller that expects %o learns whom it has reached', async (expected, message) => {
    await expect(connectToPeer(rpc, await serve(), { ...self, ...expected })).rejects.toThrow(message);
  });

  test('a peer that rejects the call, as a proxy may, is accepted', async () => {
    expect((await connectToPeer(rpc, await serve([]), self)).closed).toBe(false);
  });

  test('a late lookup closes a connection only if none of its addresses is the connected one', async () => {
    const address = { ...(await serve()), host: `${transport}.test` };
    using lookup = vi.spyOn(dns, 'lookup').mockImplementation(() => {});
    const respond = (...addresses: string[]): void => {
      const onResult = lookup.mock.lastCall?.at(-1) as unknown as (error: null, found: object[]) => void;
      onResult(
        null,
        addresses.map((one) => ({ address: one })),
      );
    };
    const first = rpc.connect(address);
    respond('127.0.0.1');
    await first;
    const confirmed = await rpc.connect(address);
    respond('::1', '127.0.0.1');
    const contradicted = await rpc.connect(address);
    respond('::1');
    await new Promise<void>((resolve) => contradicted.onClose(resolve));
    expect(await verifyPeer(confirmed, self, 10_000)).toBe(true);
  });
});

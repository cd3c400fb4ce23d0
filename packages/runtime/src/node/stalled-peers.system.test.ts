import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { stalledPeers } from './stalled-peers.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

test.each(['127.0.0.1', ...(hasIpv6 ? ['::1', '::ffff:127.0.0.1'] : [])])(
  'a peer at %s is stalled until it reads',
  async (bound) => {
    const server = createServer((socket) => socket.on('error', () => {}).write(Buffer.alloc(16_000_000)));
    await once(server.listen(0, bound), 'listening');
    const [localPort, host] = [(server.address() as AddressInfo).port, bound.replace('::ffff:', '')];
    const [stalled, reading] = [connect(localPort, host), connect(localPort, host).resume()];
    onTestFinished(() => void [stalled.destroy(), reading.destroy(), server.close()]);
    await once(stalled, 'connect');
    const found = async (ms: number) => (await stalledPeers(ms)).filter((peer) => peer.localPort === localPort);
    const expected = process.platform === 'linux' ? [{ localPort, host, port: stalled.localPort }] : [];
    await expect.poll(() => found(250), { timeout: 30_000 }).toEqual(expected);
    expect(await found(100_000)).toEqual([]);
    stalled.resume();
    await expect.poll(() => found(250), { timeout: 30_000 }).toEqual([]);
  },
);

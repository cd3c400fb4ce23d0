import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { CertificateAuthority } from '../../certificates/index.ts';
import { nodeNetwork } from '../network.ts';

function clientHello(): Promise<Buffer> {
  return new Promise((write) => void connectTls({ socket: new Duplex({ read: () => {}, write }) }));
}

test('handshakes that arrive together start in separate turns, and peers that fall silent delay nobody', async () => {
  const host = '127.0.0.1';
  const authority = new CertificateAuthority();
  const settings = authority.issue({ subject: [['CN', 'test']], names: [host] });
  let [acceptedCount, startedCount] = [0, 0];
  // The acceptor reads its settings at the start of each handshake.
  const tls = () => {
    startedCount++;
    return settings;
  };
  const onHandshake = () => {
    acceptedCount++;
    return () => {};
  };
  const listener = await nodeNetwork.listen({ host, port: 0 }, (one) => one.destroy(), { tls, onHandshake });
  onTestFinished(() => listener.close());
  const hello = await clientHello();
  const peers = Array.from({ length: 160 }, () =>
    connect(listener.address)
      .on('error', () => {})
      .resume(),
  );
  while (acceptedCount < peers.length) await nextTurn();
  for (const peer of peers.slice(80)) peer.write(hello);
  for (startedCount = 0; startedCount < 80; ) {
    const before = startedCount;
    await nextTurn();
    expect(startedCount - before).toBeLessThanOrEqual(2);
  }
  const client = connectTls({ ...listener.address, ca: authority.certificate }).on('error', () => {});
  await once(client, 'secureConnect');
  client.destroy();
  expect(peers.filter((peer) => peer.destroyed)).toEqual([]);
});

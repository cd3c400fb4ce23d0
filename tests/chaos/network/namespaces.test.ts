import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { afterAll, expect, test } from 'vitest';
import { NamespaceNetwork } from '../../harness/faults/namespaces.ts';
import { client } from '../../harness/faults/network.ts';

const broker = 'broker-1';

function open(): NamespaceNetwork | undefined {
  try {
    return new NamespaceNetwork([broker, client]);
  } catch {
    return undefined;
  }
}

const network = open();
const processes: ChildProcess[] = [];
afterAll(() => {
  for (const one of processes) one.kill('SIGKILL');
  network?.close();
});

/**
 * Starts a process at `here` that continuously sends datagrams to `there`. Returns a function that counts those
 * received at `here`.
 */
function talk(here: string, there: string): () => number {
  const net = network as NamespaceNetwork;
  const script = `
    const socket = require('node:dgram').createSocket('udp4');
    socket.on('message', () => process.stdout.write('.'));
    socket.on('error', () => {});
    socket.bind(9000, '${net.listenHost(here)}', () => setInterval(() => socket.send('x', 9000, '${net.advertisedHost(there)}'), 5));`;
  const [command, ...args] = [...net.commandPrefix(here), process.execPath, '-e', script];
  const child = spawn(command as string, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  processes.push(child);
  let received = 0;
  child.stdout?.on('data', (bytes: Buffer) => {
    received += bytes.length;
  });
  return () => received;
}

test.skipIf(network === undefined)('a cut silently drops one direction only, until it heals', async () => {
  const net = network as NamespaceNetwork;
  const atBroker = talk(broker, client);
  const atClient = talk(client, broker);
  await expect.poll(() => Math.min(atBroker(), atClient()), { timeout: 10_000, interval: 5 }).toBeGreaterThan(3);
  net.cut(client, broker);
  // Datagrams that were in flight still arrive, so the count starts again after each of them.
  let before = { broker: atBroker(), client: atClient() };
  const oneWayCount = () => {
    if (atBroker() !== before.broker) before = { broker: atBroker(), client: atClient() };
    return atClient() - before.client;
  };
  await expect.poll(oneWayCount, { timeout: 10_000, interval: 5 }).toBeGreaterThan(50);
  net.heal();
  await expect.poll(atBroker, { timeout: 10_000, interval: 5 }).toBeGreaterThan(before.broker + 10);
});

test.skipIf(network === undefined)('a lossy endpoint loses its share of packets, until it heals', () => {
  const net = network as NamespaceNetwork;
  for (const one of processes) one.kill('SIGKILL');
  const runAt = (endpoint: string, ...line: string[]): string => {
    const [command = '', ...args] = [...net.commandPrefix(endpoint), ...line];
    return execFileSync(command, args, { encoding: 'utf8' });
  };
  const received = (): number => Number(runAt(client, 'cat', '/sys/class/net/eth0/statistics/rx_packets'));
  const deliveredShare = (): number => {
    const before = received();
    runAt(broker, 'bash', '-c', `for i in {1..5000}; do echo > /dev/udp/${net.listenHost(client)}/9001; done`);
    return (received() - before) / 5_000;
  };
  expect(deliveredShare()).toBeCloseTo(1, 1);
  net.losePackets(broker, 0.1);
  expect(deliveredShare()).toBeCloseTo(0.9, 1);
  net.heal();
  expect(deliveredShare()).toBeCloseTo(1, 1);
});

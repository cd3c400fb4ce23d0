import { apis } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { createRpc } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { createSimulation, simulatedCertificate } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { nothing } from '../requests/authorization/required-acls.ts';
import { kafkaApi } from '../requests/kafka/kafka-api.ts';
import { ConnectionRates, unlimitedRate } from '../security/quotas/connection-rates.ts';
import { QuotaLedger } from '../security/quotas/quota-ledger.ts';
import { RequestMetrics } from '../traffic/request-metrics.ts';
import { KafkaListener } from './kafka/kafka-listener.ts';
import type { ConnectionLimits } from './limits/connection-quota.ts';
import { RequestBudget } from './limits/request-budget.ts';
import { ListenerSet } from './listener-set.ts';
import type { ListenerSecurity } from './shared-listener.ts';
import { KafkaPeer } from './testing/kafka-peer.ts';

const clientsPort = 9092;
const brokersPort = 9093;

/**
 * Starts a broker's listeners on a simulated machine. Metadata returns the name of the listener that received the
 * request.
 */
async function start(limits: Partial<ConnectionLimits> = {}, tls: ReadonlyMap<string, ListenerSecurity> = new Map()) {
  const sim = createSimulation({ seed: 1 });
  const server = sim.addNode('b1').runtime;
  const log: { peer: string; listener: string; reason: string }[] = [];
  const warn = (fields: Readonly<Record<string, unknown>>): void => void log.push({ ...fields } as (typeof log)[0]);
  const logger = { debug: () => {}, info: () => {}, warn, error: warn, child: () => logger } as Logger;
  const { network, timers, clock } = server;
  const listenersAt = (forClients: number, forBrokers: number): ListenerSet =>
    new ListenerSet({
      network,
      timers,
      clock,
      logger,
      limits: {
        connectionsMax: 100,
        perAddressMax: 50,
        perAddressOverrides: new Map(),
        ofListener: () => undefined,
        ...limits,
      },
      listeners: [
        { listener: 'CLIENTS', address: { host: '', port: forClients } },
        { listener: 'BROKERS', address: { host: '', port: forBrokers } },
      ],
      interBroker: 'BROKERS',
      brokers: { isUsed: (listener) => listener === 'BROKERS' },
      logins: new Map(),
      tls,
    });
  const listeners = listenersAt(clientsPort, brokersPort);
  const metadata = kafkaApi(
    apis.metadata,
    { versions: [0, 9], needs: nothing },
    ({ caller: { listener }, respond }) => {
      const brokers = [{ nodeId: 1, host: listener, port: 1, rack: null }];
      respond({ kind: 'response', response: { brokers, topics: [] } });
      return undefined;
    },
  );
  const kafka = new KafkaListener({
    registry: new Map([[apis.metadata.key, metadata]]),
    budget: new RequestBudget(1_000_000),
    requests: new RequestMetrics(clock),
    quotas: undefined,
    limits: { idleMsMax: 60_000, frameBytesMax: 1_000, receivedBytesMax: 10_000 },
    clock,
    timers,
    logger,
  });
  await sim.complete(listeners.listen());
  const serve = (newPerSecond: Readonly<Record<string, number>> = {}): void => {
    const nowMs = (): number => clock.monotonicMs();
    const windowMs = 1_000;
    const addresses = new QuotaLedger({ kind: '', quotas: () => new Map(), nowMs, windowMs, waitMsMax: 1_000 });
    const perSecond = (): number => newPerSecond.all ?? unlimitedRate;
    const rates = new ConnectionRates({
      addresses,
      perSecond,
      ofListener: (name) => newPerSecond[name],
      windowMs,
      nowMs,
    });
    listeners.serve(() => createRpc(server).host([]), kafka, rates);
  };
  const client = (name: string) => {
    const { network } = sim.addNode(name).runtime;
    return (port = clientsPort): Promise<KafkaPeer> => sim.complete(KafkaPeer.connect(network, { host: 'b1', port }));
  };
  return { sim, listeners, listenersAt, serve, log, client };
}

test('the response contains addresses of the listener that received the request; early connections wait until the broker serves', async () => {
  const { sim, serve, client } = await start();
  const connect = client('c1');
  const peers = [await connect(clientsPort), await connect(brokersPort)];
  for (const peer of peers) peer.send(apis.metadata, 9, ask);
  await sim.runFor(1_000);
  expect(peers.map((peer) => peer.frames.length)).toEqual([0, 0]);
  serve();
  await sim.runFor(1_000);
  const hosts = peers.map((peer) => peer.response(apis.metadata, 9, 1)?.brokers[0]?.host);
  expect(hosts).toEqual(['CLIENTS', 'BROKERS']);
});

test('max.connections counts all listeners, but does not close the listener for brokers; a closed connection makes room', async () => {
  const { sim, serve, client, log, listeners } = await start({ connectionsMax: 2 });
  serve();
  const connect = client('c1');
  const open = [await connect(), await connect()];
  const third = await connect();
  const broker = await connect(brokersPort);
  await sim.runFor(10);
  expect([...open, third, broker].map((peer) => peer.isClosed)).toEqual([false, false, true, false]);
  expect(log).toMatchObject([{ listener: 'CLIENTS', reason: 'max.connections (2) are open' }]);
  expect(log[0]?.peer).toMatch(/^c1:\d+$/);
  for (const { connection } of [...open, broker]) connection.destroy();
  await sim.runFor(10);
  expect(listeners.quota.count).toBe(0);
  const fourth = await connect();
  await sim.runFor(10);
  expect(fourth.isClosed).toBe(false);
});

test('a listener can have a limit for itself, also that for brokers', async () => {
  const limits = new Map([
    ['CLIENTS', 1],
    ['BROKERS', 2],
  ]);
  const { sim, serve, client, log } = await start({ ofListener: (name) => limits.get(name) });
  serve();
  const connect = client('c1');
  const peers = [];
  for (const port of [clientsPort, clientsPort, brokersPort, brokersPort, brokersPort]) peers.push(await connect(port));
  await sim.runFor(10);
  expect(peers.map((peer) => peer.isClosed)).toEqual([false, true, false, false, true]);
  expect(log.map(({ reason }) => reason)).toEqual([
    'listener.name.clients.max.connections (1) are open',
    'listener.name.brokers.max.connections (2) are open',
  ]);
  peers[0]?.connection.destroy();
  await sim.runFor(10);
  limits.set('BROKERS', 3);
  const more = [await connect(clientsPort), await connect(brokersPort)];
  await sim.runFor(10);
  expect(more.map((peer) => peer.isClosed)).toEqual([false, false]);
});

const ask = { topics: [], allowAutoTopicCreation: false };

/** Connects 60 clients simultaneously, then a broker. Returns the number of clients served after each second. */
async function rush({ sim, client }: Awaited<ReturnType<typeof start>>, seconds: number) {
  const peers: KafkaPeer[] = [];
  const connect = client('c1');
  for (let i = 0; i < 60; i++) peers.push(await connect());
  const broker = await client('b2')(brokersPort);
  for (const peer of [...peers, broker]) peer.send(apis.metadata, 9, ask);
  const served: number[] = [];
  await sim.runFor(100);
  const isBrokerServed = broker.frames.length === 1;
  for (let i = 0; i < seconds; i++) {
    served.push(peers.filter((peer) => peer.frames.length === 1).length);
    await sim.runFor(1_000);
  }
  return { served, isBrokerServed, closed: peers.filter((peer) => peer.isClosed).length };
}

test.each(['all', 'CLIENTS'])(
  'max.connection.creation.rate (%s): new clients are queued, and brokers do not wait for them',
  async (limited) => {
    const world = await start({ perAddressMax: 100 });
    world.serve({ [limited]: 10 });
    const { served, isBrokerServed, closed } = await rush(world, 6);
    expect(isBrokerServed).toBe(true);
    for (const [second, count] of served.entries()) expect(Math.abs(count - 10 * (second + 1))).toBeLessThan(3);
    expect(closed).toBe(0);
    const clients = world.listeners.connections.find(({ name }) => name === 'CLIENTS');
    expect(clients?.arrivals.perSecond).toBeGreaterThan(2);
    expect(clients?.arrivals.throttleMs).toBeGreaterThan(2_000);
    expect(clients?.arrivals.throttleMs).toBeLessThan(3_000);
  },
);

test('when the queue of new connections is too long, further connections are closed soon', async () => {
  const world = await start({ perAddressMax: 100 });
  world.serve({ all: 1 });
  const { closed } = await rush(world, 2);
  expect(closed).toBe(28);
  expect(world.log[0]?.reason).toBe(
    'max.connection.creation.rate (1) is exceeded, and too many connections are already waiting',
  );
  expect(world.listeners.quota.count).toBe(60 - closed + 1);
});

test('with TLS, new connections wait before their handshakes', async () => {
  const certificate = simulatedCertificate({ subject: 'CN=b1', authority: 'ours', names: ['b1'] });
  const settings = { certificate, authorities: 'ours' };
  const tls: ListenerSecurity = { source: () => settings, principalOf: () => 'User:alice' };
  const { sim, serve, listeners } = await start({}, new Map([['CLIENTS', tls]]));
  serve({ CLIENTS: 1 });
  const { network } = sim.addNode('c1').runtime;
  const secured = {
    ...network,
    connect: (address: Address) => network.connect(address, { tls: () => ({ authorities: 'ours' }) }),
  };
  const peers: KafkaPeer[] = [];
  for (let i = 0; i < 3; i++)
    peers.push(await sim.complete(KafkaPeer.connect(secured, { host: 'b1', port: clientsPort })));
  for (const peer of peers) peer.send(apis.metadata, 9, ask);
  const served: number[] = [];
  for (const ms of [100, 1_000, 1_000]) {
    await sim.runFor(ms);
    served.push(peers.filter((peer) => peer.frames.length === 1).length);
  }
  expect(served).toEqual([1, 2, 3]);
  expect(listeners.quota.count).toBe(3);
});

test('with TLS, a rejected certificate and one without a user are logged, and none of them stays counted', async () => {
  const certificate = (subject: string, authority: string): string =>
    simulatedCertificate({ subject, authority, names: ['b1'] });
  const settings = {
    certificate: certificate('CN=b1', 'ours'),
    authorities: 'ours',
    clientCertificate: 'required',
  } as const;
  const clients: ListenerSecurity = {
    source: () => settings,
    principalOf: (peer) => (peer?.subject === 'CN=alice' ? 'User:alice' : undefined),
  };
  const { sim, serve, log, listeners } = await start({ connectionsMax: 2 }, new Map([['CLIENTS', clients]]));
  serve();
  const { network } = sim.addNode('c1').runtime;
  const connect = (subject: string, authority = 'ours'): Promise<KafkaPeer> => {
    const tls = () => ({ certificate: certificate(subject, authority), authorities: 'ours' });
    const secured = { ...network, connect: (address: Address) => network.connect(address, { tls }) };
    return sim.complete(KafkaPeer.connect(secured, { host: 'b1', port: clientsPort }));
  };
  const peers = [await connect('CN=alice'), await connect('CN=alice', 'theirs'), await connect('CN=bob')];
  await sim.runFor(10);
  expect(peers.map((peer) => peer.isClosed)).toEqual([false, true, true]);
  expect(listeners.quota.count).toBe(1);
  expect(log.map(({ reason }) => reason)).toEqual([
    expect.stringContaining('is not signed by a trusted CA'),
    "no rule in ssl.principal.mapping.rules matches 'CN=bob'",
  ]);
  await connect('CN=alice');
  const third = await connect('CN=alice');
  await sim.runFor(10);
  expect([third.isClosed, log.at(-1)?.reason]).toEqual([true, 'max.connections (2) are open']);
});

test('max.connections.per.ip and its overrides', async () => {
  const limits = { perAddressMax: 1, perAddressOverrides: new Map([['c2', 2]]) };
  const { sim, serve, client, log } = await start(limits);
  serve();
  const first = client('c1');
  const second = client('c2');
  const peers = [await first(), await first(), await second(), await second(), await second()];
  await sim.runFor(10);
  expect(peers.map((peer) => peer.isClosed)).toEqual([false, true, false, false, true]);
  expect(log.map(({ reason }) => reason)).toEqual([
    'max.connections.per.ip (1) are open from this address',
    'max.connections.per.ip (2) are open from this address',
  ]);
});

test('gRPC connections are counted, too, until they close', async () => {
  const { sim, serve, listeners } = await start();
  serve();
  const channel = await sim.complete(createRpc(sim.addNode('c1').runtime).connect({ host: 'b1', port: clientsPort }));
  await sim.runFor(10);
  expect(listeners.quota.count).toBe(1);
  await sim.complete(channel.close());
  await sim.runFor(1_000);
  expect(listeners.quota.count).toBe(0);
});

test('a connection that sends nothing is closed after ten seconds, with a log message; one that closes first causes none', async () => {
  const { sim, serve, client, log, listeners } = await start();
  serve();
  const connect = client('c1');
  const silent = await connect();
  const probe = await connect();
  probe.connection.end();
  await sim.runFor(11_000);
  expect([silent.isClosed, listeners.quota.count]).toEqual([true, 0]);
  expect(log.map(({ reason }) => reason)).toEqual(['sent nothing for 10000 ms']);
});

test.each([
  ['GET / HTTP/1.1\r\nHost: b1\r\n\r\n', 'an HTTP request on a port'],
  ['PUT /x', 'an HTTP request on a port'],
  ['\xff\xff\xff\xff', 'a frame has the negative length -1'],
  ['\x7f\xff\xff\xff', 'at most 1000 are allowed'],
  ['\x00\x00\x00\x08\x7f\x00\x00\x00\x00\x00\x00\x01', 'API key 32512 is not served'],
  ['\x00\x00\x00\x02\x00\x03', ''],
])('%j: the connection is closed, with one log message that has the peer and the reason', async (bytes, reason) => {
  const { sim, serve, client, log } = await start();
  serve();
  const peer = await client('c1')();
  peer.sendRaw(bytes);
  await sim.runFor(100);
  expect(peer.isClosed).toBe(true);
  expect(log).toHaveLength(1);
  expect(log[0]?.peer).toMatch(/^c1:\d+$/);
  expect(log[0]?.reason).toContain(reason);
});

test('a TLS client on a port without TLS receives a plain-text response, and is disconnected', async () => {
  const { sim, serve, client, log, listeners } = await start();
  serve();
  const { connection } = await client('c1')();
  const seen: string[] = [];
  const onData = (bytes: Uint8Array): void => void seen.push(Buffer.from(bytes).toString());
  connection.handle({ onData, onClose: () => seen.push('closed') });
  connection.write([Buffer.from('16030102000100', 'hex')]);
  await sim.runFor(2_000);
  expect(seen).toEqual(['This port does not use TLS.\n', 'closed']);
  expect(log).toMatchObject([{ listener: 'CLIENTS', reason: 'a TLS handshake on a port without TLS' }]);
  expect(listeners.quota.count).toBe(0);
});

test('a port in use is an error, and the ports that were bound before it are released', async () => {
  const { sim, listenersAt, client } = await start();
  const free = 9_000;
  const second = listenersAt(free, brokersPort);
  await expect(sim.complete(second.listen())).rejects.toMatchObject({ code: 'address-in-use' });
  await sim.complete(second.close());
  await expect(client('c1')(free)).rejects.toMatchObject({ code: 'refused' });
});

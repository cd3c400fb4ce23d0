import { expect, test } from 'vitest';
import { namesMax } from './name-cache.ts';
import { createSimulation } from './simulated/index.ts';

async function setUp() {
  const sim = createSimulation({ seed: 1 });
  const { runtime } = sim.addNode('client');
  for (const host of ['a', 'b', 'c']) {
    await sim.complete(sim.addNode(host).runtime.network.listen({ host, port: 1 }, () => {}));
  }
  /** Returns the host that was reached or the error, and the duration to a tenth of a second, rounded down. */
  const connect = async (host: string): Promise<[string, number]> => {
    const startMs = sim.nowMs;
    const outcome = runtime.network.connect({ host, port: 1 }, { timeoutMs: 1_000 }).then(
      ({ remote }) => remote.host,
      ({ message }: Error) => message,
    );
    return [await sim.complete(outcome), 100 * Math.floor((sim.nowMs - startMs + 1) / 100)];
  };
  const resolveAhead = (hosts: string[], signal?: AbortSignal): void =>
    runtime.resolveAhead?.(
      hosts.map((host) => ({ host, port: 1 })),
      signal,
    );
  const open = async (): Promise<{ isOpen: boolean }> => {
    const state = { isOpen: true };
    const connection = await sim.complete(runtime.network.connect({ host: 'pod', port: 1 }));
    connection.handle({ onData: () => {}, onClose: () => Object.assign(state, { isOpen: false }) });
    return state;
  };
  const { dns } = sim.network;
  dns.aliases.set('pod', 'a');
  return { sim, runtime, dns, connect, open, resolveAhead };
}

test('attempts share a slow lookup, name it, and keep its late result', async () => {
  const { sim, dns, connect } = await setUp();
  dns.delayMs = 2_500;
  await connect('a');
  expect(await connect('a')).toEqual(['a:1: the DNS lookup of a is slow (no response after 2000 ms)', 1_000]);
  expect(dns.lookupsCount).toBe(1);
  await sim.runFor(1_000);
  expect(await connect('a')).toEqual(['a', 0]);
});

test('a name that was resolved ahead stays reachable without the DNS', async () => {
  const { sim, dns, connect, resolveAhead } = await setUp();
  resolveAhead(['a']);
  dns.loss = 1;
  for (let i = 0; i < 10; i++) {
    expect(await connect('a')).toEqual(['a', 0]);
    await sim.runFor(4_000);
  }
  sim.network.isolate('a');
  expect((await connect('a'))[0]).toMatch(/within 1000 ms; the last known address was used, because the DNS lookup/);
});

test.each([0, 20, 400])('a changed address is used as soon as a lookup of %d ms returns it', async (delayMs) => {
  const { sim, dns, connect } = await setUp();
  await connect('pod');
  dns.aliases.set('pod', 'b');
  dns.delayMs = delayMs;
  if (delayMs > 100) sim.network.isolate('a');
  expect(await connect('pod')).toEqual(['b', delayMs > 100 ? delayMs : 0]);
});

test.each([
  ['a', true],
  ['b', false],
  ['nothing', false],
])('if the next response is %s, a connection to the remembered address stays open: %s', async (address, isOpen) => {
  const { sim, dns, open } = await setUp();
  const confirmed = await open();
  dns.loss = 1;
  const duringOutage = await open();
  await sim.runFor(11_000);
  Object.assign(dns, { loss: 0, delayMs: 100 }).aliases.set('pod', address);
  const early = await open();
  await sim.runFor(100);
  expect([confirmed, duringOutage, early]).toEqual([{ isOpen: true }, { isOpen }, { isOpen }]);
});

test('a slow resolver that returns another address each time closes only the first connection', async () => {
  const { sim, dns, open } = await setUp();
  await open();
  dns.delayMs = 100;
  const connections = [];
  for (const address of ['b', 'c', 'a']) {
    dns.aliases.set('pod', address);
    connections.push(await open());
    await sim.runFor(1_000);
  }
  expect(connections.map(({ isOpen }) => isOpen)).toEqual([false, true, true]);
});

test('a failed TLS handshake is final only at a confirmed address', async () => {
  const { sim, runtime, dns } = await setUp();
  const connect = (): Promise<unknown> =>
    sim.complete(runtime.network.connect({ host: 'a', port: 1 }, { tls: () => ({}) }));
  await expect(connect()).rejects.toMatchObject({ code: 'tls' });
  dns.delayMs = 100;
  await expect(connect()).rejects.toMatchObject({ code: 'unreachable' });
});

test('the address of a removed name is not used', async () => {
  const { dns, connect } = await setUp();
  await connect('pod');
  dns.aliases.clear();
  expect(await connect('pod')).toEqual(['pod:1: unknown host name', 0]);
});

test('stuck names leave a thread to other names, and recover', async () => {
  const { sim, dns, connect, resolveAhead } = await setUp();
  dns.stuck.add('a').add('b');
  resolveAhead(['a', 'b', 'pod']);
  expect(await connect('pod')).toEqual(['a', 0]);
  for (let i = 0; i < 8; i++) for (const host of dns.stuck) await connect(host);
  expect(await connect('c')).toEqual(['c', 0]);
  dns.stuck.clear();
  await sim.runFor(5_000);
  expect(await connect('b')).toEqual(['b', 0]);
});

test('resolving ahead repeats a lookup only when it is old or evicted, and stops with its signal', async () => {
  const { sim, dns, resolveAhead } = await setUp();
  resolveAhead(['a', 'a']);
  expect(dns.lookupsCount).toBe(1);
  await sim.runFor(31_000);
  resolveAhead(['a']);
  expect(dns.lookupsCount).toBe(2);
  resolveAhead(
    Array.from({ length: namesMax }, (_, i) => `other${i}`),
    AbortSignal.abort(),
  );
  resolveAhead(['a']);
  expect(dns.lookupsCount).toBe(3);
});

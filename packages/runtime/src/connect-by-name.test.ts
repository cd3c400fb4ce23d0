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
  const { dns } = sim.network;
  dns.aliases.set('pod', 'a');
  return { sim, dns, connect, resolveAhead };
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

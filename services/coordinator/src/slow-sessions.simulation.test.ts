import { expect, test } from 'vitest';
import { SimulatedQuorum } from './testing/simulated-quorum.ts';

// Each abandoned attempt adds a session and its expiry to the log, which keeps the coordinators slow.
test('a session opens although its commit takes longer than the first attempt waits', async () => {
  const quorum = await SimulatedQuorum.start({ seed: 1, nodes: 1 });
  const { disk } = quorum.host(1);
  disk.times = { ...disk.times, sync: { minMs: 1_100, meanMs: 1_102 } };
  const session = await quorum.open(quorum.addClient('client'), { timeoutMs: 3_000 });
  expect(session.state).toBe('connected');
});

test('a session stays connected while its write takes longer than the session timeout', async () => {
  const quorum = await SimulatedQuorum.start({ seed: 1, nodes: 1 });
  const session = await quorum.open(quorum.addClient('client'), { timeoutMs: 3_000 });
  const states: string[] = [];
  session.onState((state) => states.push(state));
  const { disk } = quorum.host(1);
  disk.times = { ...disk.times, sync: { minMs: 4_000, meanMs: 4_002 } };
  await quorum.sim.complete(session.write([{ kind: 'create', path: '/a', data: new Uint8Array(0) }]));
  expect(states).toEqual([]);
});

import type { Message } from '@naru/raft';
import { createRpc, quorumMethods, type RpcError } from '@naru/rpc';
import { expect, test } from 'vitest';
import { type PlainMessage, toWire } from './quorum/message-codec.ts';
import { SimulatedQuorum } from './testing/simulated-quorum.ts';

const withoutView: Message['sender'] = { incarnation: 7, standing: 'confirmed' };

/** Sends the leader one message in the name of a follower, with a term that would depose the leader. */
async function sendToLeader(message: Partial<Message>) {
  const quorum = await SimulatedQuorum.start({ seed: 1, config: { 'cluster.id': 'test' } });
  const { sim, leader: to } = quorum;
  const from = (to % 3) + 1;
  const channel = await sim.complete(createRpc(quorum.host(from).runtime).connect({ host: `c${to}`, port: 2888 }));
  const stream = channel.open(quorumMethods.messages);
  const errors: (RpcError | undefined)[] = [];
  stream.handle({ onMessage: () => {}, onClose: (error) => errors.push(error) });
  const whole = { from, to, term: 100, commit: 0, readContext: 0, ...message } as PlainMessage;
  stream.send({ clusterId: 'test', fromAddress: '', message: toWire(whole) });
  await sim.runFor(20_000);
  const conditions = (): string => JSON.stringify(quorum.coordinator(to)?.conditions);
  return { quorum, from, errors, conditions, term: quorum.coordinator(to)?.status().term ?? 0 };
}

test.each([
  ['0.8.0', { kind: 'heartbeat', sender: withoutView }],
  ['0.8.0', { kind: 'heartbeat-response', sender: withoutView }],
  ['0.2.0', { kind: 'heartbeat' }],
] as const)('a coordinator of %s is refused with the upgrade step, until it restarts: %o', async (_, message) => {
  const { quorum, from, errors, conditions, term } = await sendToLeader(message);
  const step = /runs a release before 0.9.0; upgrade all nodes to 0.9.1 first, or stop the whole cluster/;
  expect(errors[0]?.message).toMatch(step);
  expect(conditions()).toMatch(step);
  expect(term).toBeLessThan(100);
  quorum.crash(from);
  await quorum.restart(from);
  await quorum.sim.runFor(20_000);
  expect(conditions()).not.toMatch(step);
});

test('the ping of a follower, which has no view in any release, is accepted', async () => {
  const { errors, term } = await sendToLeader({ kind: 'heartbeat-response' });
  expect(errors).toEqual([]);
  expect(term).toBeGreaterThanOrEqual(100);
});

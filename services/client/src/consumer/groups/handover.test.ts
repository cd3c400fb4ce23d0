import { expect, test } from 'vitest';
import { Handover } from './handover.ts';
import { PollGate } from './poll-gate.ts';

test('a subscription that has ended does not displace its successor at the gate', async () => {
  const gate = new PollGate(() => {});
  const membership = () => ({ checkSession: () => {} });
  const handoverOf = (signal: AbortSignal) =>
    new Handover({} as never, {} as never, { gate, signal, membership } as never);
  const successor = handoverOf(new AbortController().signal).enter();
  const ended = handoverOf(AbortSignal.abort(new Error('ended'))).removeLost();
  gate.open();
  await expect(ended).rejects.toThrow('ended');
  expect(gate.isBusy).toBe(true);
  await successor;
});

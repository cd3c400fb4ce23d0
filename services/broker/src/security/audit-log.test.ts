import { silentLogger } from '@naru/observability';
import { DiskError } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { AuditLog } from './audit-log.ts';
import { ClientSession } from './caller.ts';
import { userPrincipal } from './principal.ts';

/** A disk that can be full. */
function setUp() {
  const simulation = createSimulation({ seed: 1 });
  const { clock, timers } = simulation.addNode('b1').runtime;
  const file = { text: '', isFull: false };
  const openNow = () => ({
    append: ([bytes]: readonly Uint8Array[]) => {
      if (file.isFull) throw new DiskError('full', '/audit.log', 'the disk is full');
      file.text += Buffer.from(bytes as Uint8Array).toString();
    },
    close: async () => {},
  });
  const audit = new AuditLog({ path: '/audit.log', disk: { openNow } as never, clock, timers, logger: silentLogger });
  const lines = (): Record<string, unknown>[] =>
    file.text
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line));
  return { audit, file, lines, pass: (ms: number) => simulation.runFor(ms) };
}

const alice = new ClientSession('10.0.0.1', 'CLIENTS', userPrincipal('alice'));

test('a repeated denial is logged immediately, and then once a minute with the count', async () => {
  const { audit, lines, pass } = setUp();
  for (let i = 0; i < 500; i++) audit.denied(alice, "Read on Topic 'orders'");
  audit.denied(alice, "Read on Topic 'bills'");
  await pass(1_000);
  const denied = { event: 'denied', principal: 'User:alice', host: '10.0.0.1', listener: 'CLIENTS' };
  expect(lines()).toMatchObject([
    { ...denied, needs: "Read on Topic 'orders'", times: 1 },
    { ...denied, needs: "Read on Topic 'bills'", times: 1 },
  ]);
  await pass(300_000);
  expect(lines().slice(2)).toMatchObject([{ ...denied, needs: "Read on Topic 'orders'", times: 499 }]);
});

test('many different denials are counted together', async () => {
  const { audit, lines } = setUp();
  for (let i = 0; i < 5_000; i++) audit.connectionRefused({ host: `10.0.0.${i}`, listener: 'L', reason: 'x' });
  audit.close();
  expect(lines().length).toBe(1_002);
  expect(lines().slice(-1)).toMatchObject([{ event: 'connection-refused', others: true, times: 3_999 }]);
});

test('client-supplied text stays within its line, and does not control a terminal', () => {
  const { audit, file, lines } = setUp();
  const user = userPrincipal('a\n{"event":"changed"}\u001b[2J\u009b2J\u202e');
  audit.changed(new ClientSession('::1', 'L', user), 'deleteTopics', { topic: 'x'.repeat(5_000) });
  audit.close();
  expect(file.text).toMatch(/^[ -~…]+\n$/);
  expect(file.text.length).toBeLessThan(1_500);
  expect(lines()).toMatchObject([{ event: 'changed', principal: user }]);
});

test('no change of a large request is lost', () => {
  const { audit, lines } = setUp();
  for (let i = 0; i < 10_000; i++) audit.changed(alice, 'createTopics', { topic: `t${i}` });
  audit.close();
  expect(lines().filter(({ event }) => event === 'changed').length).toBe(10_000);
});

test('a full disk delays lines, and later loses and counts them', async () => {
  const { audit, file, lines, pass } = setUp();
  file.isFull = true;
  for (let i = 0; i < 20_000; i++) audit.changed(alice, 'createTopics', { topic: `t${i}` });
  await pass(10_000);
  file.isFull = false;
  await pass(10_000);
  const written = lines();
  expect(written[0]).toMatchObject({ topic: 't0' });
  expect(written.at(-1)).toEqual({ event: 'lines-lost', times: 20_000 - (written.length - 1) });
});

test('only the logged part of a long text is kept for counting', async () => {
  const { audit, lines, pass } = setUp();
  for (const end of ['a', 'b']) {
    const reason = 'x'.repeat(500_000) + end;
    audit.connectionRefused({ host: 'c1', listener: 'CLIENTS', reason });
    audit.denied(alice, reason);
  }
  await pass(1_000);
  expect(lines().map(({ event }) => event)).toEqual(['connection-refused', 'denied']);
});

import type { Logger } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DisconnectLog } from './disconnect-log.ts';

const reason = 'Fetch version 99 is not served';

function start() {
  const sim = createSimulation({ seed: 1 });
  const lines: Readonly<Record<string, unknown>>[] = [];
  const logger = { warn: (fields: Readonly<Record<string, unknown>>) => void lines.push(fields) } as unknown as Logger;
  const log = new DisconnectLog(logger, sim.addNode('b1').runtime.timers);
  const add = (host: string, why = reason, port = 1) =>
    log.add({ remote: { host, port }, listener: 'PLAINTEXT', reason: why });
  return { sim, lines, log, add };
}

test('a client that reconnects all the time causes one log message, and then a count each minute', async () => {
  const { sim, lines, add } = start();
  for (let i = 0; i < 20_000; i++) add('c1', reason, i);
  add('c2');
  expect(lines.map(({ peer }) => peer)).toEqual(['c1:0', 'c2:1']);
  await sim.runFor(60_000);
  expect(lines.slice(2)).toEqual([{ peer: 'c1', listener: 'PLAINTEXT', reason, times: 19_999 }]);
  await sim.runFor(120_000);
  expect(lines).toHaveLength(3);
  add('c1');
  expect(lines).toHaveLength(4);
});

test('many hosts with many reasons cost little memory and few log messages', () => {
  const { lines, log, add } = start();
  for (let i = 0; i < 50_000; i++) add(`c${i % 5_000}`, `a frame of ${i} bytes`);
  expect(lines).toHaveLength(1_000);
  log.close();
  expect(lines.slice(1_000)).toMatchObject([{ reason: 'other reasons, or other hosts', times: 49_000 }]);
});

test('a reason that quotes a long user name is shortened', () => {
  const { lines, add } = start();
  for (const end of ['a', 'b']) add('c1', 'x'.repeat(500_000) + end);
  expect(lines.map(({ reason }) => String(reason).length)).toEqual([1_001]);
});

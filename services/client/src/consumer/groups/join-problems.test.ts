import { errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { silentLogger } from '../../logger.ts';
import { ScriptedCluster } from '../../testing/scripted-cluster.ts';
import { ScriptedGroups } from '../../testing/scripted-groups.ts';

/** Returns the warnings of a member whose coordinator starts after `startMs` and answers a join after `joinMs`. */
async function warningsOf(startMs: number, joinMs: number): Promise<string[]> {
  const groups = new ScriptedGroups();
  const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
  groups.attach(cluster.simulation);
  cluster.addTopic('t', 1);
  groups.onCall = (api, request) => {
    if (api !== 'joinGroup') return { kind: 'serve' };
    if (cluster.simulation.nowMs < startMs) return { kind: 'refuse', code: errorCodes.COORDINATOR_LOAD_IN_PROGRESS };
    return { kind: 'serve', delayMs: (request as { memberId: string }).memberId === '' ? 0 : joinMs };
  };
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string): void => void warnings.push(text) };
  const consumer = cluster.client({ logger }).consumer({ groupId: 'g' });
  consumer.subscribe(['t']);
  await cluster.run(consumer.poll(25_000));
  expect(consumer.health().status).toBe('stable');
  return warnings;
}

test('the first group of a new cluster logs no warning', async () => {
  expect(await warningsOf(6_000, 6_000)).toEqual([]);
});

test('a coordinator that does not start and a member that does not join are each logged as what they are', async () => {
  expect(await warningsOf(15_000, 0)).toEqual([expect.stringContaining('cannot join group g yet')]);
  expect(await warningsOf(0, 15_000)).toEqual([expect.stringContaining('waiting for all members to join')]);
});

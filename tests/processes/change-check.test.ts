import { appendFileSync, cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { runTool } from '../harness/processes.ts';

test("'naru check' finds the data that a broker has left behind, until it returns to that data", async () => {
  await using cluster = await startLocalCluster({ brokers: 2, coordinators: 1 });
  const { dataDirectory, supervisor } = cluster;
  const naru = async (...words: string[]): Promise<string> => {
    const { status, stderr } = await runTool('naru', [...words, '--bootstrap-server', cluster.bootstrapServers]);
    return `${status} ${stderr}`;
  };
  const file = join(dataDirectory, 'checks', 'broker-1.json');
  const check = (...words: string[]): Promise<string> => naru('check', ...words, file, '--node=broker-1');
  const restartOn = (directory: string): Promise<void> => {
    appendFileSync(join(dataDirectory, 'broker-1', 'server.properties'), `\nlog.dirs=${directory}\n`);
    return supervisor.restart('broker-1');
  };
  const [other, copy] = ['other', 'copy'].map((name) => join(dataDirectory, name)) as [string, string];
  for (const [topic, replicas] of Object.entries({ single: '1', double: '1:2' }))
    await naru(
      'topics',
      '--create',
      '--topic',
      topic,
      '--replica-assignment',
      replicas,
      '--config=min.insync.replicas=2',
    );

  expect(await check('record')).toBe('0 ');
  await restartOn(other);
  const failure = await check('compare');
  expect(failure).toMatch(/^1 .*restart of broker 1.*now uses \S+other.*without a leader: single-0/s);
  expect(await check('record')).toBe('0 ');
  expect(await check('compare')).toMatch(/^1 .*now uses \S+other/s);

  cpSync(/--give-up=(.*)/.exec(failure)?.[1] ?? '', copy, { recursive: true });
  await restartOn(copy);
  expect(await check('compare')).toMatch(/^0 /);
  expect(existsSync(file)).toBe(false);
  expect(await check('compare')).toMatch(/^0 WARNING: broker-1 is not checked/);

  writeFileSync(file, 'broker.id=1');
  expect(await check('record')).toMatch(/^1 .*is not a file of 'naru check'/);
}, 180_000);

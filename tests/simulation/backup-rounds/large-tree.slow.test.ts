import { randomBytes } from 'node:crypto';
import { decodePoint } from '@naru/broker/backup';
import { openSession } from '@naru/coordinator-client';
import { expect, test } from 'vitest';
import { backupWorld, range, url } from './backup-world.ts';

/** Its tree needs many parts, and the file of the spool. Each change gives its first and its last znode one value. */
async function changingWorld() {
  const world = await backupWorld({}, { brokers: 1 });
  const { run, cluster, sim, state } = world;
  const session = await run(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
  for (const i of range(0, 16))
    await run(session.write([{ kind: 'create', path: `/n${i}`, data: randomBytes(200_000) }]));
  const change = (value: number) =>
    session.write(['/n0', '/n15'].map((path) => ({ kind: 'set-data', path, data: Buffer.from(`${value}`) })));
  const savedValues = (from = url): string[] => {
    const { tree } = decodePoint('', sim.bucket(from).objects.get(`${state().id}/points/${state().point}`) as Buffer);
    return tree.filter(({ path }) => ['/n0', '/n15'].includes(path)).map(({ data }) => String(data));
  };
  await run(change(0));
  return { ...world, change, savedValues };
}

test('a point has the tree of one instant while the tree changes, and can be moved', async () => {
  const { run, client, enable, change, savedValues } = await changingWorld();
  let isChanging = true;
  const changing = (async () => {
    for (let value = 1; isChanging; value++) await change(value);
  })();
  expect((await enable()).failures).toBe(0);
  isChanging = false;
  await run(changing);
  const [first, last] = savedValues();
  expect(Number(first)).toBeGreaterThan(0);
  expect(last).toBe(first);
  await run(client.admin().moveBackup('s3://other'));
  expect(new Set(savedValues('s3://other')).size).toBe(1);
});

import { listBackups } from '@naru/broker/backup';
import { objectStoreOf } from '@naru/runtime';
import { expect, test } from 'vitest';
import { backupWorld, range, url } from './backup-world.ts';

test('a slow request stays with its broker when another broker comes first in the metadata', async () => {
  const { cluster, run, client, bucket, sim } = await backupWorld();
  // A broker lists the others in the order in which it has learned of them.
  for (const id of [2, 1]) {
    await run(cluster.closeBroker(id));
    cluster.crashBroker(id);
    await cluster.restartBroker(id);
  }
  await sim.runFor(3_000);
  const firstIds = cluster.brokers.map(({ publisher }) => [...publisher.image.brokers.keys()][0]);
  expect(new Set(firstIds).size).toBeGreaterThan(1);
  bucket.faults = { latencyMs: 500 };
  await run(client.admin().enableBackup({ url }));
  // Each attempt writes the marker of a backup of its own.
  expect(await run(listBackups(objectStoreOf(cluster.client.runtime, url)))).toHaveLength(1);
});

test.each([1, 2, 3])('enableBackup does not fail because of its own first attempt: broker %i pauses', async (id) => {
  const { cluster, run, client, bucket, sim } = await backupWorld(
    {},
    { brokerConfig: { 'session.timeout.ms': 9_000 } },
  );
  await run(client.admin().describeBackup());
  bucket.faults = { latencyMs: 500 };
  const enabled = client.admin().enableBackup({ url });
  await sim.runFor(200);
  cluster.node(`b${id}`).pause();
  await sim.runFor(2_200);
  cluster.node(`b${id}`).resume();
  expect(await run(enabled)).toMatchObject({ url });
});

test.each([1, 2, 3])('describeBackup does not wait for the silent broker %i', async (id) => {
  const { cluster, run, client } = await backupWorld({}, { brokerConfig: { 'session.timeout.ms': 9_000 } });
  await run(client.admin().enableBackup({ url }));
  cluster.node(`b${id}`).pause();
  expect(await run(client.admin().describeBackup({ timeoutMs: 3_000 }))).toMatchObject({ url });
});

test.each(range(0, 10))('giveUpBackupPoint succeeds if its broker pauses after %i ms', async (delayMs) => {
  const { cluster, run, client, sim, enable } = await backupWorld(
    {},
    { brokerConfig: { 'session.timeout.ms': 9_000 } },
  );
  const { endedRound } = await enable();
  const admin = client.admin();
  for (const id of cluster.brokerIds) {
    await run(admin.holdBackupPoint(endedRound));
    const givenUp = admin.giveUpBackupPoint(endedRound).catch((error) => error);
    await sim.runFor(delayMs);
    cluster.node(`b${id}`).pause();
    await sim.runFor(3_000);
    cluster.node(`b${id}`).resume();
    await sim.runFor(1_000);
    expect(await run(givenUp)).toMatchObject({ url });
    expect(await run(givenUp)).not.toHaveProperty('heldPoints');
  }
  await expect(run(admin.giveUpBackupPoint(endedRound))).rejects.toThrow('is not held');
});

test.each([1, 2, 3])('giveUpBackupPoint still fails without a backup if broker %i is silent', async (id) => {
  const { cluster, run, client } = await backupWorld();
  await run(client.admin().describeBackup());
  cluster.node(`b${id}`).pause();
  await expect(run(client.admin().giveUpBackupPoint(1))).rejects.toThrow('not enabled');
});

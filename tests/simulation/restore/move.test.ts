import { Client } from '@naru/client';
import { expect, test, vi } from 'vitest';
import { oldUrl, tiered, url } from './tiered-disaster.ts';

test('an abandoned move does not switch, and one whose broker crashes continues with all points', async () => {
  const { disaster, cluster, target, admin, sim, grow, intactPoints, state } = await tiered();
  await grow();
  const points = await intactPoints(oldUrl);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  client
    .admin()
    .moveBackup(url)
    .catch(() => {});
  await sim.runUntil(() => target.objects.size > 10);
  target.faults = { outage: 'refuse' };
  await expect(admin((each) => each.moveBackup('s3://third'))).rejects.toThrow(`is being moved to ${url}`);
  await sim.complete(client.close());
  await sim.runFor(50_000);
  target.heal();
  await sim.runFor(20_000);
  expect(state().url).toBe(oldUrl);

  const copied = [...target.objects].filter(([key]) => key.includes('/partitions/'));
  target.faults = { latencyMs: 1_000 };
  const onProgress = (progress: object): void => {
    if (cluster.brokers.length === 3) cluster.crashBroker((progress as { brokerId: number }).brokerId);
    target.heal();
  };
  await admin((each) => each.moveBackup(url, { onProgress }));
  expect(cluster.brokers).toHaveLength(2);
  expect(copied.filter(([key, bytes]) => target.objects.get(key) !== bytes)).toEqual([]);
  expect(await intactPoints()).toEqual(expect.arrayContaining(points));
  expect(await disaster.read('t')).toHaveLength(420);
});

test('enable completes a copy of other tools, and returns to a store that is behind', async () => {
  const { disaster, bucket, target, admin, grow, intactPoints, copyByHand, dataKeys } = await tiered();
  await expect(admin((each) => each.enableBackup({ url }))).rejects.toThrow(/backup move.*would discard/);
  copyByHand();
  await grow();
  copyByHand('/points/');
  target.damage(dataKeys[0], 70);
  target.archive(dataKeys[1]);
  const quarantined = dataKeys[0].replace('/partitions/', '/quarantine/');
  bucket.objects.set(quarantined, Buffer.from('records'));
  await admin((each) => each.enableBackup({ url }));
  expect(`${target.objects.get(quarantined)}`).toBe('records');
  await intactPoints();
  await grow();
  target.lose(dataKeys[2]);
  await admin((each) => each.enableBackup({ url: oldUrl }));
  target.objects.clear();
  await intactPoints(oldUrl);
  expect(await disaster.read('t')).toHaveLength(440);

  // Another URL of the same store needs no check, so damage does not prevent the change.
  bucket.lose(dataKeys[0]);
  await admin((each) => each.enableBackup({ url: `${oldUrl}?region=eu-west-1` }));
  await expect(admin((each) => each.moveBackup(url))).rejects.toThrow(dataKeys[0].replace(/^\w+\//, ''));
  expect(await admin((each) => each.moveBackup(url, { skipDamaged: true }))).toMatchObject({ url });
});

test('a lost store is replaced only by a whole copy', async () => {
  const { disaster, bucket, target, admin, copyByHand, dataKeys } = await tiered();
  copyByHand();
  target.lose(dataKeys[1]);
  bucket.faults = { outage: 'hang' };
  await expect(admin((each) => each.enableBackup({ url }))).rejects.toThrow(/lacks 1 of .* cannot be read/);
  await expect(admin((each) => each.moveBackup('s3://empty', { skipDamaged: true }))).rejects.toThrow('not moved');
  copyByHand();
  await admin((each) => each.enableBackup({ url }));
  expect(await disaster.read('t')).toHaveLength(400);
});

test('a cluster that is restored from a held point becomes independent, and leaves the store as it is', async () => {
  const { disaster, cluster, bucket, admin, sim, grow, restore, first } = await tiered();
  await admin((each) => each.holdBackupPoint(first));
  await admin((each) => each.deleteTopics(['t']).orThrow());
  await admin((each) => each.enableBackup({ intervalMs: 1_000, retainedPoints: 1 }));
  await sim.runFor(5_000);
  await expect(admin((each) => each.holdBackupPoint(first + 1))).rejects.toThrow('has expired');
  await restore({ round: first });
  bucket.faults = { readOnly: true };
  expect((await admin((each) => each.describeBackup()))?.problem).toContain('lose their remote records');
  await expect(admin((each) => each.moveBackup(oldUrl))).rejects.toThrow('another URL');
  await expect(admin((each) => each.holdBackupPoint(first))).rejects.toThrow('suspended');
  expect(await admin((each) => each.moveBackup(url))).toMatchObject({ state: 'active', url });
  bucket.objects.clear();
  for (const id of [1, 2, 3]) cluster.crashBroker(id);
  for (const id of [1, 2, 3]) cluster.restartLater(id);
  await disaster.untilServing();
  await sim.runFor(10_000);
  await grow();
  expect(await disaster.read('t')).toHaveLength(420);
  await restore({ url, round: first });
  expect(await disaster.read('t')).toHaveLength(400);
});

test('a cluster whose store was taken over keeps its records until they are given up, and can move away', async () => {
  const [original, copy] = [await tiered(), await tiered(2)];
  const last = await original.grow();
  const share = (from: typeof copy, to: typeof copy): void => {
    to.bucket.objects.clear();
    to.copyByHand('', from.bucket, to.bucket);
  };
  share(original, copy);
  await copy.restore({ round: original.first });
  expect(await copy.admin((each) => each.resumeBackup({ force: true }))).toMatchObject({
    heldPoints: [{ round: last }],
  });
  await copy.admin((each) => each.enableBackup({ intervalMs: 1_000, retainedPoints: 1 }));
  await copy.sim.runFor(10_000);
  share(copy, original);
  await original.admin((each) => each.requestBackupPoint());
  await original.cluster.untilCondition(1, 'backup-suspended');
  await original.admin((each) => each.moveBackup(url));

  expect(await copy.admin((each) => each.giveUpBackupPoint(last))).not.toHaveProperty('heldPoints');
  await copy.sim.runUntil(() => ![...copy.bucket.objects.keys()].some((key) => key.includes(`/000000000${last}-`)));
  share(copy, original);
  expect(await original.disaster.read('t')).toHaveLength(420);
});

test.each([3_000, 20_000])('a move keeps all points if its broker freezes for %i ms', async (frozenMs) => {
  const { disaster, cluster, bucket, target, admin, sim, grow, intactPoints } = await tiered();
  const points = await intactPoints(oldUrl);
  target.faults = { latencyMs: 1_000 };
  const onProgress = vi.fn().mockImplementationOnce(({ brokerId }) => {
    const node = cluster.node(`b${brokerId}`);
    node.pause();
    cluster.client.runtime.timers.after(frozenMs, () => node.resume());
    target.heal();
  });
  expect(await admin((each) => each.moveBackup(url, { onProgress }))).toMatchObject({ url });
  expect(onProgress).toHaveBeenCalled();
  bucket.objects.clear();
  await sim.runFor(30_000);
  await grow();
  expect(await intactPoints()).toEqual(expect.arrayContaining(points));
  expect(await disaster.read('t')).toHaveLength(420);
});

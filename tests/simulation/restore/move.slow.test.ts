import { expect, test } from 'vitest';
import { tiered, url } from './tiered-disaster.ts';

test('a move to a slow and faulty store ends although rounds and expiry are faster', async () => {
  const { disaster, bucket, target, admin, sim, restore, intactPoints, first, state } = await tiered();
  await admin((each) => each.holdBackupPoint(first));
  await admin((each) => each.enableBackup({ intervalMs: 1_000, retainedPoints: 2 }));
  target.faults = { latencyMs: 400 };
  let [sent, isMoving] = [400, true];
  await disaster.with(async (client) => {
    const onProgress = (): void => void Object.assign(target.faults, { lostResponseRate: 0.1 });
    const write = async (producer = client.producer()): Promise<void> => {
      for (; isMoving; sent++) {
        await producer.send({ topic: 't', value: 'x'.repeat(100) });
        await new Promise<void>((resolve) => sim.at(300, resolve));
      }
    };
    const writing = write();
    await client.admin().moveBackup(url, { onProgress });
    bucket.objects.clear();
    isMoving = false;
    await writing;
  });
  expect(target.faults.lostResponseRate).toBeDefined();
  target.heal();
  await sim.runFor(8_000);
  await admin((each) => each.enableBackup({ intervalMs: 3_600_000 }));
  await sim.runFor(2_000);
  expect([state().problem, (await intactPoints())[0]]).toEqual([undefined, first]);
  await restore({ url });
  expect(await disaster.read('t')).toHaveLength(sent);
});

test('a move into a store that another cluster has continued waits for its silence, and holds its point', async () => {
  const [original, copy] = [await tiered(), await tiered(2)];
  copy.bucket.objects.clear();
  original.copyByHand('', original.bucket, copy.bucket);
  await copy.restore({});
  await copy.admin((each) => each.resumeBackup({ force: true }));
  await copy.grow();
  const round = await copy.grow();
  original.copyByHand('', copy.bucket);
  await expect(original.admin((each) => each.moveBackup(url))).rejects.toThrow('may still be running');
  await original.admin((each) => each.enableBackup({ intervalMs: 20_000 }));
  await original.sim.runFor(copy.sim.nowMs + 40_000 - original.sim.nowMs);
  expect(original.state().round).toBeLessThan(round);
  expect((await original.admin((each) => each.moveBackup(url))).heldPoints?.at(-1)).toMatchObject({ round });
  await original.grow();
});

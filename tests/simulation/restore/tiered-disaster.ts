import { findBackups, selectPoint, verifyPoint } from '@naru/broker';
import type { Admin } from '@naru/client';
import { objectStoreOf } from '@naru/runtime';
import { expect } from 'vitest';
import { Disaster } from './disaster.ts';

export const oldUrl = 's3://bucket/backups';
export const url = 's3://other';

/** A cluster whose topic `t` has all its records in the store, in enough objects for pages. */
export async function tiered(seed = 1) {
  const disaster = await Disaster.start(seed, { 'log.retention.check.interval.ms': 1_000 });
  const { operator, sim, cluster, bucket } = disaster;
  const target = sim.bucket(url);
  const admin = <T>(work: (admin: Admin) => Promise<T>): Promise<T> => disaster.with((client) => work(client.admin()));
  const state = () => cluster.brokers[0]?.publisher.image.backup ?? expect.unreachable();
  const grow = async (batches = 4): Promise<number> => {
    await disaster.fill('t', batches);
    const { requestedRound } = await admin((each) => each.requestBackupPoint());
    await sim.runUntil(() => state().endedRound >= requestedRound);
    await sim.runFor(2_000);
    expect(cluster.logOf(1, 't')?.logStartOffset).toBe(cluster.logOf(1, 't')?.logEndOffset);
    return requestedRound;
  };
  const restore = async (options: Parameters<Disaster['restore']>[0]): Promise<void> => {
    await disaster.restore(options);
    await disaster.untilServing();
  };
  /** Verifies every listed point, and returns their numbers. */
  const intactPoints = async (at = url): Promise<number[]> => {
    const store = objectStoreOf(cluster.client.runtime, at);
    const rounds = (await sim.complete(findBackups(store))).flatMap(({ points }) => points.map(({ round }) => round));
    for (const round of rounds) {
      const selected = await sim.complete(selectPoint(store, { round, allowsPartial: true }));
      expect(await sim.complete(verifyPoint(selected, 'records'))).toEqual([]);
    }
    return rounds;
  };
  const copyByHand = (part = '', from = bucket, to = target): void => {
    for (const [key, bytes] of from.objects) if (key.includes(part)) to.objects.set(key, bytes);
  };
  await operator.create('t', [[1, 2, 3]], { 'remote.storage.enable': 'true', 'local.retention.ms': '0' });
  const first = await grow(80);
  const dataKeys = [...bucket.objects.keys()].filter((key) => key.endsWith('.data')) as [string, string, string];
  return { ...disaster, disaster, target, admin, state, grow, restore, intactPoints, copyByHand, first, dataKeys };
}

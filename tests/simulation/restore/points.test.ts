import { historyEndsOf, type PointCriteria, selectPoint, verifyPoint } from '@naru/broker';
import { objectStoreOf } from '@naru/runtime';
import { expect, test } from 'vitest';
import { ageOf, overdueText } from '../../../services/broker/src/backup/status.ts';
import { Disaster } from './disaster.ts';

test('the selection of a complete point names the newer records of a partial one', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster, sim, bucket } = disaster;
  for (const topic of ['orders', 'idle', 'late']) await operator.create(topic, [[1, 2]]);
  await operator.create('single', [[3]]);
  for (const topic of ['orders', 'idle', 'single']) await disaster.fill(topic, 1);
  const { url, name, point } = await disaster.savePoint();
  await disaster.fill('single', 1);
  await disaster.fill('orders', 4);
  await disaster.fill('late', 1);
  bucket.faultsOf.set('b3', { outage: 'refuse' });
  await expect(disaster.savePoint()).rejects.toThrow('only partial points');
  const select = async (criteria: PointCriteria): Promise<string[]> => {
    const warnings: string[] = [];
    const selecting = selectPoint(objectStoreOf(cluster.client.runtime, url), criteria, (text) => warnings.push(text));
    return [await sim.complete(selecting.then((selected) => selected.name, String)), ...warnings];
  };
  const text = (part: string): unknown => expect.stringContaining(part);
  expect(await select({})).toEqual([name, text('has newer records, up to 25 in')]);
  expect(await select({ topic: 'orders' })).toEqual([
    name,
    text('20 in orders-0; --partial selects that point, in which single-0 is behind'),
  ]);
  expect(await select({ topic: 'late' })).toEqual([text('no point'), text('5 in late-0; --partial')]);
  expect(await select({ allowsPartial: true })).toEqual([text('partial'), text('single-0 is behind')]);
  for (const criteria of [{ topic: 'idle' }, { round: point.round }, { atMs: point.timeMs }])
    expect(await select(criteria)).toEqual([name]);
  for (const key of bucket.objects.keys()) if (key.includes('-partial-')) bucket.damage(key, 5);
  expect(await select({})).toEqual([name, text('cannot be read')]);
});

test('a point that expires while it is read is not reported as damaged', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster, sim, bucket } = disaster;
  await operator.create('orders', [[1, 2, 3]]);
  await disaster.fill('orders', 1);
  const selected = await disaster.savePoint();
  const lose = (suffix: string) => bucket.lose([...bucket.objects.keys()].find((key) => key.endsWith(suffix)) ?? '');
  lose('.data');
  expect(await sim.complete(verifyPoint(selected, 'records'))).toEqual([expect.stringContaining('is missing')]);
  await disaster.restore();
  lose(selected.name);
  await expect(sim.complete(verifyPoint(selected, 'records'))).rejects.toThrow('has expired');
  await sim.runUntil(() => cluster.failures.length === 3);
  for (const { message } of cluster.failures.splice(0)) expect(message).toContain('has expired');
});

test('points belong to the latest history that descends from them', () => {
  const points = [0, 1, 1, 3, 2].map((parent, index) => {
    const round = index + 1;
    return { name: '', round, timeMs: 0, kind: 'scheduled', hash: `${round}`, parentHash: `${parent}` } as const;
  });
  expect(points.map(({ hash }) => historyEndsOf(points).get(hash)?.round)).toEqual([5, 5, 4, 4, 5]);
});

test('changes of the interval keep the chosen time, and expire no point', async () => {
  const { operator } = await Disaster.start(1);
  const kept: number[] = [];
  for (const [minutes = 0, retainedPoints] of [[60], [5], [1], [5], [1], [60, 720], [5]]) {
    const request = { intervalMs: minutes * 60_000, ...(retainedPoints && { retainedPoints }) };
    kept.push((await operator.admin((admin) => admin.enableBackup(request))).retainedPoints);
  }
  expect(kept).toEqual([2_016, 2_016, 10_080, 10_080, 10_080, 720, 8_640]);
});

test('a failing backup becomes overdue although the clock was set back', async () => {
  const { operator, cluster, sim, bucket } = await Disaster.start(1);
  await operator.admin((admin) => admin.enableBackup({ intervalMs: 3_000 }));
  const { publisher } = cluster.broker(1);
  const nowMs = (): number => cluster.client.runtime.clock.wallMs() - 86_400_000;
  expect(overdueText(publisher.image, nowMs)).toBeUndefined();
  bucket.faults = { outage: 'refuse' };
  await sim.runFor(20_000);
  expect(overdueText(publisher.image, nowMs)).toContain('no complete restore point');
  expect(ageOf(publisher.image.backup ?? expect.unreachable(), nowMs())).toBeLessThan(20_000);
});

import { selectPoint, verifyPoint } from '@naru/broker';
import { objectStoreOf } from '@naru/runtime';
import { expect, test } from 'vitest';
import { Disaster } from '../restore/disaster.ts';

test('the last point of each other history stays, and every listed point has its objects', async () => {
  const disaster = await Disaster.start(1);
  const { operator, sim, cluster } = disaster;
  const grow = (): ReturnType<Disaster['savePoint']> => disaster.fill('t', 45).then(() => disaster.savePoint());
  const continueFrom = async (round: number): Promise<void> => {
    await disaster.restore({ round });
    await disaster.untilServing();
    await disaster.with((client) => client.admin().resumeBackup({ force: true }));
    await sim.runFor(10_000);
  };
  await operator.create('t', [[1, 2, 3]]);
  const [older, original] = [await grow(), await grow()];
  await continueFrom(older.point.round);
  const abandoned = await grow();
  await continueFrom(original.point.round);
  await disaster.with((client) => client.admin().deleteTopics(['t']).orThrow());
  await disaster.with((client) => client.admin().enableBackup({ intervalMs: 1_000, retainedPoints: 2 }));
  await sim.runFor(20_500);
  await disaster.with((client) => client.admin().disableBackup());

  const points = await sim.complete(original.backup.listPoints());
  expect(points.slice(0, -2).map(({ name }) => name)).toEqual([original.name, abandoned.name]);
  const store = objectStoreOf(cluster.client.runtime, original.url);
  for (const { round } of points)
    expect(await sim.complete(selectPoint(store, { round }).then((each) => verifyPoint(each, 'records')))).toEqual([]);
});

import { fetchState, restoreCoordinator } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { Disaster } from '../restore/disaster.ts';

test.each(['all disks', 'the metadata'])(
  'a tiered topic is whole after the loss of %s, and continues',
  async (loss) => {
    const disaster = await Disaster.start(1, { 'log.retention.check.interval.ms': 1_000 });
    const { operator, cluster, sim } = disaster;
    const localStarts = (): number[] => [1, 2, 3].map((id) => cluster.logOf(id, 't')?.logStartOffset ?? -1);
    const grow = async (): Promise<void> => {
      await disaster.fill('t', 10);
      await disaster.savePoint();
      await sim.runFor(2_000);
    };
    await operator.create('t', [[1, 2, 3]], { 'remote.storage.enable': 'true', 'local.retention.ms': '0' });
    await grow();
    const snapshot = await operator.on(1, fetchState);
    await operator.admin((admin) => admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 22 }]).orThrow());
    await grow();
    const records = await disaster.read('t');
    expect(records).toHaveLength(78);

    if (loss === 'all disks') {
      await disaster.restore();
      await disaster.untilServing();
      expect(await disaster.read('t')).toEqual(records);
    } else {
      cluster.crashCoordinator(1);
      await operator.on(1, (client) => restoreCoordinator(client, { snapshot }));
      await cluster.restartCoordinator(1);
    }
    await sim.runFor(20_000);
    expect(Math.min(...localStarts())).toBeGreaterThanOrEqual(50);
    await disaster.with((client) => client.admin().resumeBackup({ force: true }));
    await sim.runFor(10_000);
    expect(await disaster.read('t')).toEqual(records);
    await grow();
    expect([localStarts(), (await disaster.read('t')).length]).toEqual([[150, 150, 150], 128]);
    expect(cluster.brokers.flatMap(({ conditions }) => conditions)).toEqual([]);
  },
);

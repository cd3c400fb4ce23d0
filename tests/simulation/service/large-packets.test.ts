import { expect, test } from 'vitest';
import { RunLog } from '../swarm/run-log.ts';
import { playWithUncaughtErrors } from '../swarm/violation.ts';
import { dropsLargePackets } from './faults.ts';
import { fewPartitions } from './run.ts';
import { ServiceStage } from './stage.ts';

// The limit is below the size of a registration, so the broker of the host can neither report nor read a change.
test('a host with all roles that drops large packets costs seconds (row 73)', async () => {
  const stage = new ServiceStage({ seed: 1, brokerSettings: fewPartitions }, new RunLog());
  await playWithUncaughtErrors(stage, async () => {
    await stage.start();
    // The host then notices its fault three seconds before the others do.
    await stage.sim.runFor(1_700);
    const heal = stage.inject(dropsLargePackets(400));
    await stage.sim.runFor(14_000);
    expect(stage.figures().filter(({ longest }) => longest.ms > 10_000)).toEqual([]);
    heal();
    await stage.finish();
  });
});

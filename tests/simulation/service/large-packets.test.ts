import { expect, test } from 'vitest';
import { RunLog } from '../swarm/run-log.ts';
import { playWithUncaughtErrors } from '../swarm/violation.ts';
import { dropsLargePackets } from './faults.ts';
import { fewPartitions } from './run.ts';
import { ServiceStage } from './stage.ts';

// The limit is below the size of a registration, so the broker of the host can neither report nor read a change.
test.for([700, 1_700])(
  'a host with all roles that drops large packets after %i ms costs seconds (row 73)',
  async (ms) => {
    const stage = new ServiceStage({ seed: 1, brokerSettings: fewPartitions }, new RunLog());
    await playWithUncaughtErrors(stage, async () => {
      await stage.start();
      // The time since the last probe decides how long before the others the host notices its fault.
      await stage.sim.runFor(ms);
      const heal = stage.inject(dropsLargePackets(400));
      await stage.sim.runFor(14_000);
      expect(stage.figures().filter(({ longest }) => longest.ms > 10_000)).toEqual([]);
      heal();
      await stage.finish();
    });
  },
);

import { renameSync, rmSync } from 'node:fs';
import { storeOf } from '../workload/backup.ts';
import type { Fault } from './fault.ts';

/** Faults of the workload that has a backup. */
export const storeFaults: readonly Fault[] = [
  {
    name: 'unmount-store',
    doc: 'the store of the backup disappears, and the leader is killed meanwhile',
    isSurvivable: true,
    needs: [],
    run: async ({ cluster, leader, faultMs, sleep, awaitProgress, note }) => {
      const store = storeOf(cluster);
      renameSync(store, `${store}-unmounted`);
      try {
        note(`the store is gone, and ${leader} is killed`);
        await cluster.node(leader).kill();
        await sleep(faultMs);
        await awaitProgress();
      } finally {
        // A mount hides what the requests in progress have written to its mount point.
        rmSync(store, { recursive: true, force: true });
        renameSync(`${store}-unmounted`, store);
      }
    },
  },
];

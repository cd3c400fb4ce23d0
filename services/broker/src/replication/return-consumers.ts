import { sleep, type Timers } from '@naru/runtime';
import type { Partition } from './partition.ts';

const rounds = 4;
const roundMs = 250;

/**
 * Gives the consumers of a stopping follower a second to receive their redirection to the leader. Some clients keep a
 * read replica although its connection has closed. The wake-up is repeated, because this broker's metadata may not yet
 * show that it is stopping.
 */
export async function returnConsumers(partitions: Iterable<Partition>, timers: Timers): Promise<void> {
  const read = [...partitions].filter((partition) => !partition.isLeader && partition.hasConsumers);
  for (let round = 0; round < rounds && read.length > 0; round++) {
    for (const partition of read) partition.highWatermarkWatchers.wakeAll();
    await sleep(timers, roundMs);
  }
}

import { sleep } from '@naru/runtime';
import { expect, test } from 'vitest';
import { SpaceBudget } from '../log/directories/space-budget.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { HighWatermarkHold } from './high-watermark-hold.ts';
import { type Need, RemovalDelay } from './removal/removal-delay.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

test.each(['release', 'expiry', 'another hold'])('a high watermark is held until %s', async (cause) => {
  const world = new ReplicaWorld(1);
  await world.start();
  const { timers } = world.node.runtime;
  const highWatermarks = new HighWatermarkHold(timers);
  const options = { ...world.partitionOptions(), hold: highWatermarks };
  world.partitionOptions = () => options;
  const partition = await world.replica(0);
  await world.lead(partition, 0, [1]);
  const hold = highWatermarks.hold(250);
  partition.appendMarkers([{ producerId: 1, producerEpoch: 0, coordinatorEpoch: 0, outcome: 'abort' }]);
  await world.complete(sleep(timers, 200));
  expect([partition.log.flushedOffset, partition.highWatermark]).toEqual([1, 0]);
  if (cause === 'expiry') await world.complete(sleep(timers, 100));
  if (cause === 'another hold') highWatermarks.hold(250);
  expect([hold.release(), partition.highWatermark]).toEqual([cause === 'release', 1]);
});

test.each(['end', 'stall', 'lost lease', 'next round', 'short disk', 'upload'])(
  'a removal waits for the %s',
  async (cause) => {
    const world = new ReplicaWorld(1);
    await world.start();
    const { runtime } = world.node;
    const budget = new SpaceBudget({ isInternalTopic: () => false });
    const disk: object = { budgetAt: () => budget };
    const log = { state: { kind: 'open' }, logStartOffset: 0, disk } as PartitionLog;
    const removals = new RemovalDelay(runtime);
    let need: Need = 10;
    let isRunning = true;
    const terms = { isRunning: () => isRunning, needOf: () => need };
    const delay = removals.begin(terms);
    expect(removals.wait(log, 10)).toBeUndefined();
    let isWaiting = true;
    void removals.wait(log, 11)?.then(() => {
      isWaiting = false;
    });
    await world.complete(sleep(runtime.timers, 2_100));
    expect(isWaiting).toBe(true);
    if (cause === 'end') delay.end();
    if (cause === 'next round') removals.begin(terms);
    if (cause === 'short disk') budget.measured(1e7, 1e9);
    if (cause === 'upload') need = 11;
    if (cause === 'stall') need = 'stalled';
    if (cause === 'lost lease') isRunning = false;
    await world.complete(sleep(runtime.timers, 200));
    const keeps = cause === 'upload' || cause === 'stall';
    expect([isWaiting, delay.hasKept(log)]).toEqual([false, keeps]);
    expect(removals.wait(log, 'compaction') !== undefined).toBe(keeps || cause === 'next round');
  },
);

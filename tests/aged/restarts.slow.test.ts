import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createClientRuntime } from '@naru/runtime/node';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DeployedCluster, patiently } from '../harness/aged/cluster.ts';
import { age, checkAged } from '../harness/aged/state.ts';
import { checkSchedules } from '../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../harness/schedules/workload.ts';
import { Application } from './application.ts';

const size = Number(process.env.NARU_AGED_SIZE ?? 0.1);
const heapMiB = Number(process.env.NARU_AGED_HEAP_MIB ?? 400);

test('an aged cluster loses nothing in a crash, a rolling restart and the loss of a broker', async () => {
  await using cluster = await DeployedCluster.prepare({ heapMiB });
  await using application = new Application(cluster);
  const check = async (event: string): Promise<void> => {
    console.error(`checking after ${event}`);
    await application.check();
    await checkAged(cluster, size);
  };
  await cluster.survive(async () => {
    await cluster.start();
    await age(cluster, size);
    await application.start();
    await cluster.createTopics([remindersTopic.name], remindersTopic.partitions);
    const reminders = new ScheduleWorkload(cluster.client, createClientRuntime());
    const arrivals = reminders.read();
    reminders.start(new SeededRandom('aged'), 3);

    // The crash comes first, because a clean stop writes snapshots that shorten the next recovery.
    await cluster.stop('SIGKILL');
    await cluster.start();
    await check('the crash of all nodes');

    for (const node of cluster.nodes) {
      await cluster.stop('SIGTERM', [node]);
      await cluster.start([node]);
    }
    await check('the rolling restart');

    const lost = cluster.brokers.slice(0, 1);
    await cluster.stop('SIGKILL', lost);
    await check('the loss of a broker');

    for (const { directory } of lost) rmSync(join(directory, 'data'), { recursive: true });
    await cluster.start(lost);
    await cluster.client.admin().electLeaders('preferred', undefined, patiently).orThrow();
    await check('its return with an empty disk');
    await application.checkFromStart();
    await reminders.finish();
    expect(checkSchedules(reminders.calls, await arrivals).slice(0, 3)).toEqual([]);
  });
}, 3_600_000);

import { UnsupportedVersionError } from '@naru/client';
import { createClientRuntime } from '@naru/runtime/node';
import { expect, test } from 'vitest';
import { isInHistory } from '../compatibility/release-code.ts';
import { releases } from '../compatibility/releases.ts';
import { checkSchedules } from '../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../harness/schedules/workload.ts';
import { startMixedNodes } from './mixed-nodes.ts';

const release = releases['0.5.0'];

test.skipIf(!isInHistory(release))(
  'release 0.5.0 and a mixed cluster refuse to schedule, and a downgrade keeps the waiting records',
  { timeout: 400_000 },
  async () => {
    const { client, run } = await startMixedNodes(release);
    const expectRefusal = async (): Promise<void> => {
      // Each producer begins at a random broker.
      for (let i = 0; i < 10; i++) {
        await using producer = client.producer();
        const scheduled = producer.schedule({ topic: remindersTopic.name, value: 'refused' }, { delayMs: 0 });
        await expect(scheduled).rejects.toThrow(UnsupportedVersionError);
        await expect(scheduled).rejects.toThrow('upgrade');
      }
    };
    await run(2, 'earlier');
    await client
      .admin()
      .createTopics([{ ...remindersTopic, replicationFactor: 2 }])
      .orThrow();
    await expectRefusal();
    await run(1, 'current');
    await expectRefusal();

    await run(2, 'current');
    const workload = new ScheduleWorkload(client, createClientRuntime());
    for (let i = 0; i < 20; i++) expect(await workload.schedule(`${i}`, { delayMs: 500 * i })).toBe(true);
    for (const id of [1, 2]) {
      await run(id, 'earlier');
      await expectRefusal();
    }
    for (const id of [1, 2]) await run(id, 'current');
    await workload.finish();
    expect(checkSchedules(workload.calls, await workload.read())).toEqual([]);
  },
);

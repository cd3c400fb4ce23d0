import { expect, test } from 'vitest';
import { type ScheduleStage, topic, withSchedules } from './schedule-stage.ts';

const rules = ['0 2 * * *', '0 2,14 * * *', '0,30 2 * * *', '0 2,3 * * *', '0 */2 * * *'];

/** Passes each half hour of a night on which Berlin changes its offset at 01:00 UTC. Returns the due times in UTC. */
async function passNight(stage: ScheduleStage, day: string, hasFailover: boolean): Promise<Record<string, string>> {
  const { cluster, producer, pause, nowMs } = stage;
  const approach = (time: string, beforeMs: number): void => {
    const offsetMs = Date.parse(`${day}T${time}Z`) - beforeMs - nowMs();
    for (const name of ['c1', 'b1', 'b2', 'b3']) cluster.node(name).setWallOffset(offsetMs);
  };
  approach('00:00', 600_000);
  for (const time of ['00:00', '00:30', '01:00', '01:30', '02:00']) {
    for (const cron of rules)
      await producer.schedule({ topic, value: cron }, { id: cron, cron, timeZone: 'Europe/Berlin' });
    approach(time, 3_000);
    await pause(2_900);
    const isFailing = hasFailover && time === '01:00';
    if (isFailing) cluster.losePowerOfBroker(stage.coordinatorId());
    await pause(isFailing ? 20_000 : 3_000);
  }
  const records = await stage.delivered();
  const timesOf = (cron: string): string[] =>
    records.filter(({ value }) => value === cron).map(({ dueMs }) => new Date(dueMs).toISOString().slice(11, 23));
  return Object.fromEntries(rules.map((cron) => [cron, timesOf(cron).join(' ').replaceAll(':00.000', '')]));
}

test.each([false, true])('each fixed time runs once in spring and in autumn (failover: %s)', async (hasFailover) => {
  await withSchedules({ brokers: 3 }, async (stage) =>
    expect(await passNight(stage, '2026-03-29', hasFailover)).toEqual({
      '0 2 * * *': '01:00',
      '0 2,14 * * *': '01:00',
      '0,30 2 * * *': '01:00 01:00:00.001',
      '0 2,3 * * *': '01:00 01:00:00.001',
      '0 */2 * * *': '02:00',
    }),
  );
  await withSchedules({ brokers: 3 }, async (stage) =>
    expect(await passNight(stage, '2026-10-25', hasFailover)).toEqual({
      '0 2 * * *': '00:00',
      '0 2,14 * * *': '00:00',
      '0,30 2 * * *': '00:00 00:30',
      '0 2,3 * * *': '00:00 02:00',
      '0 */2 * * *': '00:00 01:00',
    }),
  );
});

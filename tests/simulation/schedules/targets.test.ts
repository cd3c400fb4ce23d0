import { expect, test } from 'vitest';
import { SmallDisks } from '../space/small-disks.ts';
import { type ScheduleStage, topic, withSchedules } from './schedule-stage.ts';

/** Creates the topic again on the two brokers that do not coordinate it. */
async function moveAway({ cluster, admin, producer, pause, coordinatorId }: ScheduleStage): Promise<[number, number]> {
  await producer.cancelScheduled(topic, 'none');
  const replicas = cluster.brokerIds.filter((id) => id !== coordinatorId()) as [number, number];
  await admin.deleteTopics([topic]).orThrow();
  await pause(1_000);
  const configs = { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' };
  await admin.createTopics([{ name: topic, assignments: [replicas], configs }]).orThrow();
  return replicas;
}

test.each([[[]], [['kept']]])('deliveries continue after an unclean election that leaves %j', (kept) =>
  withSchedules({ brokers: 3 }, async (stage) => {
    const { cluster, producer, values, pause } = stage;
    const [leader, follower] = await moveAway(stage);
    const deliver = async (value: string): Promise<void> => {
      await producer.schedule({ topic, value }, { delayMs: 0 });
      await pause(1_000);
    };
    for (const value of kept) await deliver(value);
    cluster.crashBroker(follower);
    await deliver('gone');
    await producer.schedule({ topic, value: 'waiting' }, { delayMs: 1_000 });
    expect(await values()).toEqual([...kept, 'gone']);
    cluster.crashBroker(leader);
    cluster.restartLater(follower);
    await pause(15_000);
    await deliver('later');
    expect(await values()).toEqual([...kept, 'waiting', 'later']);
  }),
);

test('a late response of the target does not stand for the occurrences after its record', () =>
  withSchedules({ brokers: 3 }, async (stage) => {
    const { cluster, producer, delivered, pause, coordinatorId } = stage;
    const [leader] = await moveAway(stage);
    const replicas = cluster.brokerIds.filter((id) => id !== leader);
    const moves = [0, 1, 2].map((partition) => ({ topic: '__naru_schedules', partition, replicas }));
    await stage.admin.alterPartitionReassignments(moves).orThrow();
    await pause(1_000);
    const { dueAt } = await producer.schedule({ topic, value: 'tick' }, { id: 'tick', everyMs: 3_000 });
    await pause(2_900);
    cluster.sim.network.clog(`b${leader}`, `b${coordinatorId()}`, 3_500, { oneWay: true });
    await pause(5_000);
    expect((await delivered()).map(({ dueMs }) => dueMs - dueAt)).toEqual([0, 3_000]);
  }));

test.each([1, 2, 3])('the full disk of broker %i delays only the records of its partition', async (full) => {
  const cluster = await SmallDisks.start({ seed: 1, diskBytes: [1, 2, 3].map(() => 40 << 20) });
  const { sim, client } = cluster;
  const [admin, producer] = [client.admin(), client.producer()];
  const assignments = [[full], [(full % 3) + 1]];
  await sim.complete(admin.createTopics([{ name: topic, assignments }]).orThrow());
  for (const partition of [0, 1, 0, 1])
    await sim.complete(producer.schedule({ topic, partition, value: Buffer.alloc(50_000) }, { delayMs: 2_000 }));
  const ends = async (): Promise<unknown[]> => {
    const listed = admin.listOffsets([0, 1].map((partition) => ({ topic, partition, spec: 'latest' as const })));
    return (await sim.complete(listed)).map(({ offset }) => offset);
  };
  cluster.spaceOf(`b${full}`).fill();
  await sim.runFor(35_000);
  expect(await ends()).toEqual([0n, 2n]);
  const obstacle = expect.stringMatching(/^partition 0/);
  expect(await sim.complete(admin.listScheduledTopics())).toMatchObject([{ overdue: 2, lost: 0, obstacle }]);
  cluster.spaceOf(`b${full}`).foreignBytes = 0;
  await sim.runFor(10_000);
  expect(await ends()).toEqual([2n, 2n]);
});

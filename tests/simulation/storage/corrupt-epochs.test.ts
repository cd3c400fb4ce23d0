import { describe, expect, test } from 'vitest';
import { withBit } from '../damage/file-damage.ts';
import { electionStage, topic } from '../replication/election-stage.ts';
import { replicaBytes } from '../workload.ts';
import { acceptEpochs } from './stored-state.ts';

const usual = {
  stop: 'killed',
  segment: -1,
  position: 0,
  members: 3,
  minIsr: 1,
  bit: 8,
  replicas: [1, 2, 3],
  extraCrashes: 0,
  /** The state is `kept`, is `lost`, or has `accepted` the epoch. */
  state: 'accepted',
};
const positions = [0, 1, 2];
const cases: Partial<typeof usual>[] = [
  ...['stopped', 'killed'].flatMap((stop) =>
    [0, -1].flatMap((segment) =>
      positions.map((position) => ({ stop, segment, position, minIsr: stop === 'stopped' ? 2 : 1 })),
    ),
  ),
  ...[1, 2].flatMap((minIsr) => [
    ...positions.map((position) => ({ members: 2, minIsr, position })),
    ...[0, 1, 2, 30, 31].map((bit) => ({ members: 2, minIsr, bit, state: bit === 30 ? 'accepted' : 'kept' })),
    { replicas: [1, 2], minIsr },
  ]),
  // Without its journal, the log is also shorter than the others. A low bit gives an epoch that the partition has
  // reached.
  ...[2, 3].flatMap((members) =>
    [0, 1, 2, 8].flatMap((bit) =>
      ['kept', 'lost'].map((state, position) => ({ stop: 'power', members, minIsr: 2, bit, position, state })),
    ),
  ),
  ...[1, 2].map((extraCrashes) => ({ stop: 'power', members: 2, bit: 0, extraCrashes, state: 'kept' })),
];

/** Restarts all brokers. The last batch of a segment on broker 1 has a wrong epoch. */
async function restartWithCorruptEpoch(changes: Partial<typeof usual>) {
  const { stop, segment, position, members, minIsr, bit, replicas, extraCrashes, state } = { ...usual, ...changes };
  const configs = { 'segment.ms': '1000', 'min.insync.replicas': `${minIsr}` };
  const stage = await electionStage(configs, { replicas, brokerConfig: { 'recovery.wait.max.ms': -1 } });
  const { cluster, sim, write } = stage;
  await write(3);
  for (const id of cluster.brokerIds.slice(members)) cluster.crashBroker(id);
  await sim.runFor(1_500);
  await write(3);
  const { segments } = cluster.logOf(1, topic) ?? expect.unreachable();
  expect(segments).toHaveLength(2);
  if (stop === 'stopped') await sim.complete(Promise.all(cluster.brokerIds.map((id) => cluster.closeBroker(id))));
  if (stop === 'power') cluster.node('b1').losePower({ unsynced: 'lost' });
  for (const id of cluster.brokerIds) cluster.crashBroker(id);
  const { disk } = cluster.node('b1');
  const image = withBit(disk.image(), segments.at(segment)?.path('.log') ?? '', 'epoch', bit);
  disk.restore(new Map([...image].filter(([path]) => !path.endsWith('.journal'))));
  if (state === 'lost') disk.loseFile(`/data/${topic}-0/log-state`);
  if (state === 'accepted') acceptEpochs(disk, `/data/${topic}-0`);
  await sim.runFor(10_000);
  for (let crash = 0; crash < extraCrashes; crash++) {
    await cluster.restartBroker(1);
    await sim.runFor(1_000);
    if (crash === 1) cluster.node('b1').losePower({ unsynced: 'lost' });
    cluster.crashBroker(1);
  }
  for (const id of [2, 3].toSpliced(position, 0, 1)) {
    await cluster.restartBroker(id);
    await sim.runFor(3_000);
  }
  expect(cluster.failures).toEqual([]);
  return { ...stage, replicas };
}

describe('row 66: a corrupt leader epoch loses no records, and stops no broker', () => {
  test.each(cases)('the partition recovers with %j', async (changes) => {
    const { cluster, sim, values, write, read, replicas } = await restartWithCorruptEpoch(changes);
    await sim.runFor(5_000);
    expect(cluster.isrOf(topic, 0)).toHaveLength(replicas.length);
    await write(1);
    expect(await read()).toEqual(values);
    expect(new Set((await sim.complete(replicaBytes(cluster, topic, 0))).values()).size).toBe(1);
    expect(cluster.failures).toEqual([]);
  });

  test.each([{ replicas: [1] }, { members: 1 }])(
    'an only member is reported, and an unclean election loses nothing: %j',
    async (changes) => {
      const { cluster, values, write, read, electUnclean } = await restartWithCorruptEpoch(changes);
      expect(await cluster.untilCondition(1, 'partitions-without-leader')).toMatch(/broker 1 ends in a leader epoch/);
      await electUnclean();
      await write(1);
      expect(await read()).toEqual(values);
      expect(cluster.failures).toEqual([]);
    },
  );
});

describe('row 66: a future epoch beside outdated coordinators', () => {
  /** The coordinator returns to the ISR 1, 2. The brokers `ahead` have records of a later epoch. */
  async function restartOutdated(ahead: number[], brokerConfig = {}) {
    const stage = await electionStage({ 'min.insync.replicas': `${ahead.length}` }, { brokerConfig });
    const { cluster, sim, write, untilIsr } = stage;
    cluster.crashBroker(3);
    await write(3);
    await sim.runFor(3_000);
    const outdated = cluster.node('c1').disk.image();
    if (ahead.includes(3)) await cluster.restartBroker(3).then(() => untilIsr(3));
    cluster.crashBroker(2);
    await untilIsr(ahead.length);
    for (let round = 0; round < 6; round++) {
      await sim.runFor(3_000);
      const leader = await cluster.untilLed(topic, 0);
      cluster.crashBroker(leader);
      await cluster.restartBroker(leader);
    }
    await write(3);
    await sim.runFor(3_000);
    for (const id of ahead) cluster.crashBroker(id);
    cluster.crashCoordinator(1);
    cluster.node('c1').disk.restore(outdated);
    await cluster.restartCoordinator(1);
    const segmentsOf = (id: number) =>
      [...cluster.node(`b${id}`).disk.image()].flatMap(([path, entry]) =>
        path.endsWith('.log') && 'bytes' in entry ? [[path, entry.bytes.length]] : [],
      );
    const before = ahead.map(segmentsOf);
    for (const id of cluster.brokerIds) {
      cluster.restartLater(id);
      await sim.runFor(8_000);
    }
    return { ...stage, before, after: ahead.map(segmentsOf) };
  }
  const withoutAnchors = { 'metadata.backup.delay.ms': -1 };

  test.each([[[1]], [[1, 3]]])('the brokers %j keep their records, and name the cause', async (ahead) => {
    const { cluster, before, after } = await restartOutdated(ahead);
    expect(after).toEqual(before);
    expect(cluster.leaderOf(topic, 0)).toBeUndefined();
    expect(cluster.notices.join()).toMatch(/naru coordinator recover/);
  });

  test('without anchors, a replica outside the outdated ISR confirms the epoch', async () => {
    const { cluster, before, after } = await restartOutdated([1, 3], withoutAnchors);
    expect(after).toEqual(before);
    expect(cluster.failures.join()).toMatch(/naru coordinator recover/);
  });

  test('without anchors, the records that only one broker has are quarantined', async () => {
    const { values, read, after } = await restartOutdated([1], withoutAnchors);
    expect(await read()).toEqual(values.slice(0, 3));
    expect(after.join()).toMatch(/-stray/);
  });
});

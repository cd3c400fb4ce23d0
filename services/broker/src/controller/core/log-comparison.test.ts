import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Member, noLeader } from '../../metadata/partition-state.ts';
import { updateRegistration } from '../../metadata/registration.ts';
import { type ClusterModel, topicIdOf } from '../../metadata/testing/cluster-model.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import { decideWithin } from './leader-election.ts';
import { damagedTo, decide, execute, ids, set, threeInSync, viewOf } from './testing/planned-cluster.ts';

const minIsr = 2;

function endingAt(endOffset: number, leaderEpoch = 4) {
  return { logEnds: new Map([[topicIdOf('t'), new Map([[0, { leaderEpoch, endOffset }]])]]) };
}

async function allKilled(): Promise<{ cluster: ClusterModel; members: Record<number, Member> }> {
  const all = await threeInSync();
  for (const id of [1, 2, 3]) all.cluster.kill(id);
  await execute(all.cluster, decide(all.cluster, { minIsr }));
  return all;
}

describe('an election among restarted members (row 66)', () => {
  it.each([1, 2])('waits for a second member with min.insync.replicas=%i', async (minIsr) => {
    const { cluster } = await allKilled();
    await cluster.start(1, endingAt(100));
    expect(decide(cluster, { minIsr })).toBeUndefined();
  });

  it.each([
    ['is shorter', endingAt(99)],
    ['is longer, but of an earlier epoch', endingAt(500, 3)],
    ['is missing', { logEnds: new Map() }],
    ['is as long, but damaged after that', { ...endingAt(100), damaged: damagedTo(100) }],
    ['is damaged before the end that it reports', { ...endingAt(200), damaged: damagedTo(99) }],
  ])('passes over the preferred replica when its log %s', async (_, faulty) => {
    const { cluster } = await allKilled();
    await cluster.start(1, faulty);
    await cluster.start(3, endingAt(100));
    const write = decide(cluster, { minIsr });
    expect(write).toMatchObject({ reason: 'elected-returned', after: { leader: 3, isUnconfirmed: true } });
    expect(write?.after.uncleanEpoch).toBeUndefined();
  });

  it('elects the preferred replica among equal logs, and the others stay eligible', async () => {
    const { cluster } = await allKilled();
    for (const id of [3, 1]) await cluster.start(id, endingAt(100));
    const { after } = decide(cluster, { minIsr }) ?? {};
    expect([after?.leader, ids(after?.isr), ids(after?.elr)]).toEqual([1, [1], [2, 3]]);
  });

  it.each([
    ['elects another log', endingAt(100), 2],
    ['assumes outdated coordinators if its log agrees', endingAt(100, 260), 1],
  ])('waits for a third member if one log has a future epoch, and then %s', async (_, third, leader) => {
    const { cluster } = await allKilled();
    await cluster.start(1, endingAt(100, 260));
    await cluster.start(2, endingAt(100));
    expect(decide(cluster, { minIsr })).toBeUndefined();
    await cluster.start(3, third);
    expect(decide(cluster, { minIsr })).toMatchObject({ reason: 'elected-returned', after: { leader } });
  });

  it.each([1, 2])(
    'never elects a damaged log with a future epoch of two members, min.insync.replicas=%i',
    async (minIsr) => {
      const { cluster, members } = await allKilled();
      await set(cluster, { isr: [members[1], members[2]] as Member[] });
      await cluster.start(1, { ...endingAt(100, 260), damaged: damagedTo(100, { leaderEpoch: 260 }) });
      await cluster.start(2, endingAt(100));
      expect(decide(cluster, { minIsr })).toMatchObject({ reason: 'elected-returned', after: { leader: 2 } });
    },
  );

  it('ends that wait after recovery.wait.max.ms', async () => {
    const { cluster } = await allKilled();
    await cluster.start(1, { ...endingAt(100, 260), hasWaited: true });
    await cluster.start(2, { ...endingAt(100), hasWaited: true });
    expect(decide(cluster, { minIsr })).toMatchObject({ reason: 'elected-uncompared', after: { leader: 2 } });
  });

  const offline = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false, isOffline: true };
  it.each<[string, (cluster: ClusterModel) => unknown]>([
    ['has left again', (cluster) => cluster.kill(2)],
    [
      'is in an offline directory',
      (cluster) => {
        cluster.kill(2);
        return cluster.start(2, { damaged: new Map([[replicaKey(topicIdOf('t'), 0), offline]]) });
      },
    ],
  ])('ends the wait of an unconfirmed leader whose eligible replica %s', async (_, leave) => {
    const { cluster } = await allKilled();
    for (const id of [1, 2]) await cluster.start(id, { ...endingAt(100), hasWaited: true });
    await execute(cluster, decide(cluster, { minIsr }));
    const { state } = cluster.image.topics.get('t')?.partitions[0] ?? {};
    await set(cluster, { ...state, elr: state?.elr.filter(({ brokerId }) => brokerId === 2) ?? [] });
    await cluster.start(3, { ...endingAt(10), hasWaited: true });
    expect(decide(cluster, { minIsr })).toBeUndefined();
    await leave(cluster);
    expect(decide(cluster, { minIsr })).toMatchObject({ reason: 'elected-uncompared', after: { leader: 1 } });
  });

  it('counts the log of a deleted topic as empty', async () => {
    const { cluster, members } = await allKilled();
    await set(cluster, { isr: Object.values(members), firstEpoch: 4 });
    await cluster.start(1, endingAt(500, 3));
    await cluster.start(2, endingAt(100, -1));
    expect(decide(cluster, { minIsr })?.after.leader).toBe(2);
  });

  it('leaves no partition without a member when a reassignment removes replicas', async () => {
    const { cluster, members } = await allKilled();
    await set(cluster, { isr: [members[1]] as Member[] });
    const topic = cluster.image.topics.get('t') ?? expect.unreachable();
    expect(decideWithin(viewOf(cluster.image), topic, 0, [2, 3])).toBeUndefined();
    expect(decideWithin(viewOf(cluster.image), topic, 0, [1, 3])?.isr).toEqual([members[1]]);
  });

  it('compares a log whose records were all deleted by its offset', async () => {
    const { cluster } = await allKilled();
    await cluster.start(1, endingAt(50));
    await cluster.start(2, endingAt(100, -1));
    expect(decide(cluster, { minIsr })?.after.leader).toBe(2);
  });

  it('prefers a broker that has reported no log ends', async () => {
    const { cluster } = await allKilled();
    await cluster.start(1, endingAt(100));
    await cluster.start(2);
    expect(decide(cluster, { minIsr })?.after.leader).toBe(2);
  });

  it('does not wait when only the session of a member has expired', async () => {
    const { cluster, members } = await allKilled();
    await cluster.start(2, { ...endingAt(100), firstEpoch: members[2]?.brokerEpoch });
    expect(decide(cluster, { minIsr })).toMatchObject({ reason: 'elected-eligible', after: { leader: 2 } });
  });

  it('row 122: waits when a broker of release 0.8.0 claims the membership of its replacement', async () => {
    const { cluster, members } = await allKilled();
    const firstEpoch = (members[2]?.brokerEpoch as number) - 1;
    await cluster.start(2, { ...endingAt(100), directoryId: 'the disk before the replacement', firstEpoch });
    expect(decide(cluster, { minIsr })).toBeUndefined();
  });

  it('waits when the process restarted before its session expired', async () => {
    const { cluster } = await allKilled();
    const firstEpoch = await cluster.start(2, endingAt(100));
    await cluster.bounce(2, { ...endingAt(100), firstEpoch });
    expect(decide(cluster, { minIsr })).toBeUndefined();
  });

  it.each([1, 3])(
    'does not wait for a dead broker whose session expires after broker %i has restarted',
    async (first) => {
      const { cluster } = await threeInSync();
      const steps = [() => cluster.bounce(first, endingAt(100)), () => cluster.kill(4 - first), () => cluster.kill(2)];
      for (const step of [...steps, () => cluster.start(4 - first, endingAt(100))]) {
        await step();
        await execute(cluster, decide(cluster, { minIsr }));
      }
      expect(cluster.image.topics.get('t')?.partitions[0]?.state).toMatchObject({ leader: 1, isUnconfirmed: true });
    },
  );

  it('is unclean when the operator does not wait, and later states remember that', async () => {
    const { cluster } = await allKilled();
    await cluster.start(2, endingAt(100));
    const write = decide(cluster, { minIsr, unclean: true });
    expect(write).toMatchObject({ reason: 'elected-unclean', after: { leader: 2, leaderEpoch: 6, uncleanEpoch: 6 } });
    await execute(cluster, write);
    await cluster.bounce(2, endingAt(100));
    expect(decide(cluster, { minIsr })?.after).toMatchObject({ leader: 2, leaderEpoch: 7, uncleanEpoch: 6 });
  });
});

it('an unclean election keeps as many records as any live replica has intact (row 22)', async () => {
  // Each log is a prefix of one history, in which an epoch has three records.
  const log = fc.record({ length: fc.nat(12), fault: fc.constantFrom('none', 'damaged', 'epoch') });
  const property = fc.asyncProperty(fc.tuple(log, log, log), async (logs) => {
    const { cluster } = await allKilled();
    for (const [index, { length, fault }] of logs.entries()) {
      const leaderEpoch = fault === 'epoch' && length > 0 ? 260 : Math.floor((length - 1) / 3);
      const damaged = fault === 'damaged' ? damagedTo(length, { leaderEpoch, beyondRecoveryPoint: false }) : new Map();
      await cluster.start(index + 1, { ...endingAt(length, leaderEpoch), damaged, directoryId: 'new' });
    }
    const elected = logs[(decide(cluster, { unclean: true })?.after.leader ?? 0) - 1];
    expect(elected?.length).toBe(Math.max(...logs.map(({ length }) => length)));
    if (logs.some(({ length, fault }) => length > 0 && length === elected?.length && fault === 'none'))
      expect(elected?.fault).toBe('none');
  });
  await fc.assert(property, { seed: 22, numRuns: 200 });
});

it.each([
  ['is of a deleted topic', { firstEpoch: 3 }, endingAt(500, 2), endingAt(100, -1)],
  ['ends in an abandoned epoch', { abandonedEpochs: [3, 3] as const }, endingAt(90, 3), endingAt(100, 2)],
  ['leaves no room for further epochs', {}, endingAt(500, 2 ** 31 - 1), endingAt(0, -1)],
])('an unclean election passes over a log that %s', async (_, state, first, second) => {
  const { cluster, members } = await allKilled();
  await set(cluster, { isr: [members[3]] as Member[], ...state });
  await cluster.start(1, first);
  await cluster.start(2, second);
  expect(decide(cluster, { unclean: true })).toMatchObject({ reason: 'elected-unclean', after: { leader: 2 } });
});

describe('a follower that refuses to truncate its log (row 67)', () => {
  async function refuse(cluster: ClusterModel, brokerId: number, versionsAgo = 0): Promise<void> {
    const version = (cluster.image.topics.get('t')?.partitions[0]?.stateVersion ?? 0) - versionsAgo;
    const refusals = new Map([[replicaKey(topicIdOf('t'), 0), version]]);
    const self = { brokerId, brokerEpoch: cluster.epoch(brokerId) };
    await updateRegistration(cluster.sessions.get(brokerId) ?? cluster.admin, self, (old) => ({ ...old, refusals }));
  }

  it('ends the membership of the leader', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: [members[1] as Member], elr: [members[2] as Member] });
    await cluster.bounce(2, endingAt(100));
    await refuse(cluster, 2);
    expect(decide(cluster, { minIsr })?.after).toMatchObject({ leader: 2, isr: [{ brokerId: 2 }], elr: [] });
  });

  it('leaves the leadership to the other members of the ISR', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: [members[1], members[2]] as Member[] });
    await refuse(cluster, 3);
    expect(decide(cluster, { minIsr })?.after).toMatchObject({ leader: 2, isr: [members[2]], elr: [] });
  });

  it('does not lead in place of an absent member', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: [members[1] as Member], elr: [members[2] as Member] });
    cluster.kill(2);
    await refuse(cluster, 3);
    expect(decide(cluster, { minIsr })?.after).toMatchObject({ leader: noLeader, isr: [members[2]], elr: [] });
  });

  it('leads after an unclean election when the leader was the only member', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: [members[1] as Member] });
    await refuse(cluster, 3);
    expect(decide(cluster)).toMatchObject({ reason: 'elected-unclean', after: { leader: 3 } });
  });

  it('gives way to a longer log when the leader was the only member', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: [members[1] as Member] });
    await cluster.bounce(2, endingAt(50));
    await cluster.bounce(3, endingAt(100));
    await refuse(cluster, 2);
    expect(decide(cluster)).toMatchObject({ reason: 'elected-unclean', after: { leader: 3 } });
  });

  it('is ignored once the partition state has changed', async () => {
    const { cluster, members } = await threeInSync();
    await set(cluster, { leader: 1, isr: Object.values(members) });
    await refuse(cluster, 2, 1);
    expect(decide(cluster, { minIsr })).toBeUndefined();
  });
});

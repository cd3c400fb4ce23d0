import fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import type { FaultStage } from '../../metadata/impairments.ts';
import type { Member } from '../../metadata/partition-state.ts';
import { updateRegistration } from '../../metadata/registration.ts';
import type { ClusterModel } from '../../metadata/testing/cluster-model.ts';
import type { ModelSession } from '../../metadata/testing/coordinator-model.ts';
import type { BrokerRegistration } from '../../metadata/znode-codecs.ts';
import { plan } from './planner.ts';
import { decide, execute, ids, set, threeInSync, viewOf } from './testing/planned-cluster.ts';

let cluster: ClusterModel;
let members: Record<number, Member>;

beforeEach(async () => {
  ({ cluster, members } = await threeInSync());
});

const membersOf = (...brokerIds: readonly number[]): Member[] => brokerIds.map((id) => members[id] as Member);

async function register(brokerId: number, change: Partial<BrokerRegistration>): Promise<void> {
  const session = cluster.sessions.get(brokerId) as ModelSession;
  await updateRegistration(session, members[brokerId] as Member, (before) => ({ ...before, ...change }));
}

function reportDisk(brokerId: number, disk: FaultStage = 'failed'): Promise<void> {
  return register(brokerId, { impairments: { disk, links: new Map() } });
}

function reportLinks(brokerId: number, to: readonly number[], stage: FaultStage = 'failed'): Promise<void> {
  return register(brokerId, { impairments: { disk: undefined, links: new Map(to.map((id) => [id, stage])) } });
}

/** Executes the next decision, and returns its leader and ISR. */
async function next(minIsr = 2): Promise<{ leader: number; isr: number[] } | undefined> {
  const write = decide(cluster, { minIsr });
  await execute(cluster, write);
  return write && { leader: write.after.leader, isr: ids(write.after.isr) };
}

function preferredElections(): number {
  return plan(viewOf(cluster.image), { kind: 'preferred-leaders', imbalancePercentage: 0 }).length;
}

describe('a failed disk (row 73)', () => {
  test('the leader is replaced, and does not return before its disk has recovered', async () => {
    await reportDisk(1);
    expect(decide(cluster, { minIsr: 2 })).toMatchObject({ reason: 'handed-over', after: { leaderEpoch: 5 } });
    expect(await next()).toEqual({ leader: 2, isr: [2, 3] });
    await set(cluster, { leader: 2, isr: membersOf(1, 2, 3) });
    await reportDisk(1, 'recovering');
    expect(preferredElections()).toBe(0);
    await register(1, { impairments: undefined });
    expect(preferredElections()).toBe(1);
  });

  test('a follower leaves the ISR without an election', async () => {
    await reportDisk(3);
    expect(decide(cluster, { minIsr: 2 })).toMatchObject({ reason: 'shrunk', after: { leaderEpoch: 4 } });
    expect(await next()).toEqual({ leader: 1, isr: [1, 2] });
  });

  test.each([1, 3])('nothing changes if min.insync.replicas needs broker %i', async (id) => {
    await reportDisk(id);
    expect(await next(3)).toBeUndefined();
  });

  test.each(['suspected', 'recovering'] as const)('a disk that is %s causes no change', async (stage) => {
    await reportDisk(1, stage);
    expect(await next()).toBeUndefined();
  });

  test.each([1, 3])('nothing changes for broker %i while the other disks are suspected', async (failed) => {
    for (const id of [1, 2, 3]) await reportDisk(id, id === failed ? 'failed' : 'suspected');
    expect(await next(1)).toBeUndefined();
  });

  test('when all disks have failed, leadership does not move to the preferred replica', async () => {
    await set(cluster, { leader: 2, isr: membersOf(1, 2, 3) });
    for (const id of [1, 2, 3]) await reportDisk(id);
    expect(await next(1)).toBeUndefined();
    expect(preferredElections()).toBe(0);
  });

  test('a replica outside ISR and ELR is never elected', async () => {
    await set(cluster, { leader: 1, isr: membersOf(1) });
    await reportDisk(1);
    expect(await next(1)).toBeUndefined();
  });

  test('a dead leader is replaced by the replica whose disk works', async () => {
    await reportDisk(2);
    cluster.kill(1);
    expect(await next()).toEqual({ leader: 3, isr: [2, 3] });
  });
});

describe('failed links (row 73)', () => {
  test('one follower that cannot reach the leader leaves the ISR', async () => {
    await reportLinks(2, [1]);
    expect(await next()).toEqual({ leader: 1, isr: [1, 3] });
    expect(await next()).toBeUndefined();
  });

  test('with min.insync.replicas=3, the replica that both others reach is elected', async () => {
    await reportLinks(2, [1]);
    expect(await next(3)).toEqual({ leader: 3, isr: [1, 2, 3] });
  });

  test.each([1, 2])('a leader that no follower reaches is replaced; min.insync.replicas=%i', async (minIsr) => {
    await reportLinks(2, [1]);
    await reportLinks(3, [1], 'suspected');
    expect(await next(minIsr)).toBeUndefined();
    await reportLinks(3, [1]);
    expect(await next(minIsr)).toEqual({ leader: 2, isr: [2, 3] });
    expect(await next(minIsr)).toBeUndefined();
  });

  test('the former leader stays in the ISR until another replica has taken its place', async () => {
    await set(cluster, { leader: 1, isr: membersOf(1, 3) });
    await reportLinks(1, [2, 3]);
    for (const id of [2, 3]) await reportLinks(id, [1]);
    expect(await next()).toEqual({ leader: 3, isr: [1, 3] });
    await set(cluster, { leader: 3, isr: membersOf(1, 3, 2) });
    expect(await next()).toEqual({ leader: 3, isr: [3, 2] });
  });

  test('a member of the ELR replaces a leader that is alone in the ISR', async () => {
    await set(cluster, { leader: 1, isr: membersOf(1), elr: membersOf(3) });
    for (const id of [2, 3]) await reportLinks(id, [1]);
    expect(decide(cluster, { minIsr: 2 })?.after).toMatchObject({ leader: 3, isr: membersOf(3), elr: membersOf(1) });
  });

  test('a preferred replica that follows but cannot be reached is not elected', async () => {
    await set(cluster, { leader: 2, isr: membersOf(1, 2, 3) });
    await reportLinks(3, [1]);
    expect(preferredElections()).toBe(0);
  });
});

test('any reports lead to a stable state, with a leader from the ISR and at least min.insync.replicas', async () => {
  const stage = fc.option(fc.constantFrom<FaultStage>('suspected', 'failed', 'failed', 'recovering'), { freq: 2 });
  const broker = fc.record({ disk: stage, links: fc.tuple(stage, stage, stage), inMaintenance: fc.boolean() });
  const property = fc.asyncProperty(
    fc.tuple(broker, broker, broker),
    fc.integer({ min: 1, max: 3 }),
    async (brokers, minIsr) => {
      for (const [index, { disk, links, inMaintenance }] of brokers.entries()) {
        const reported = links.flatMap((link, to) => (link === null || to === index ? [] : [[to + 1, link] as const]));
        const impairments = { disk: disk ?? undefined, links: new Map(reported) };
        await register(index + 1, { impairments, inMaintenance });
      }
      // Removed replicas rejoin immediately here, which is the worst case for a cycle of elections.
      const leaders = [1];
      for (;;) {
        await set(cluster, { leader: leaders.at(-1) as number, isr: membersOf(1, 2, 3) });
        const roles = await next(minIsr);
        if (roles === undefined) break;
        expect(roles.isr).toContain(roles.leader);
        expect(roles.isr.length).toBeGreaterThanOrEqual(minIsr);
        if (roles.leader === leaders.at(-1)) break;
        expect(leaders).not.toContain(roles.leader);
        leaders.push(roles.leader);
      }
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

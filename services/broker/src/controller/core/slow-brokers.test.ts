import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BrokerImage, PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import { changeIsr } from '../../metadata/partition-change.ts';
import type { Member, PartitionState } from '../../metadata/partition-state.ts';
import { updateRegistration } from '../../metadata/registration.ts';
import { replicaSetOf } from '../../metadata/set-aside.ts';
import { neighboursOf } from '../../metadata/slow-brokers.ts';
import { type SlowReport, slowStages } from '../../metadata/slow-reports.ts';
import { standingOf } from '../../metadata/standing.ts';
import type { ModelSession } from '../../metadata/testing/coordinator-model.ts';
import { type BrokerRegistration, replicaKey } from '../../metadata/znode-codecs.ts';
import { decide, execute, ids, lost, set, threeInSync } from './testing/planned-cluster.ts';

/** One partition, which broker 1 leads. */
async function stage() {
  const { cluster, members } = await threeInSync();
  const member = (id: number) => members[id] as Member;
  const topic = () => [...cluster.image.topics.values()][0] as TopicImage;
  const state = () => topic().partitions[0]?.state as PartitionState;
  const register = (id: number, change: Partial<BrokerRegistration>) =>
    updateRegistration(cluster.sessions.get(id) as ModelSession, member(id), (before) => ({ ...before, ...change }));
  return {
    cluster,
    state,
    register,
    recorded: () => ids(state().aside),
    key: replicaKey(topic().id, 0),
    setIsr: (...isr: number[]) => set(cluster, { leader: isr[0] as number, isr: isr.map(member) }),
    report: (by: number, about: number, fields: Partial<SlowReport> = {}) => {
      const operation = by === about ? 'syncs' : 'responses';
      const others = cluster.image.brokers.get(by)?.slowReports?.filter(({ brokerId }) => brokerId !== about) ?? [];
      const report = { ...member(about), operation, stage: 'slow', ms: 300, peersMs: 2, ...fields } as const;
      return register(by, { slowReports: [...others, report] });
    },
    /** Lets the controller decide, and the leader add every follower that it admits, until neither changes anything. */
    settle: async (minIsr = 1, { joins = true } = {}) => {
      for (let round = 0; round < 8; round++) {
        const write = decide(cluster, { minIsr });
        await execute(cluster, write);
        const { leader, isr } = state();
        const replicas = replicaSetOf(topic().id, 0, topic().partitions[0] as PartitionImage, minIsr);
        const excluded = [1, 2, 3].filter((id) => standingOf(cluster.image, replicas, id).place === 'excluded');
        const joining = [1, 2, 3].filter((id) => joins && !ids(isr).includes(id) && !excluded.includes(id));
        if (write === undefined && joining.length === 0) return { leader, isr: ids(isr).toSorted() };
        if (joining.length > 0)
          await set(
            cluster,
            changeIsr(state(), { isr: [...isr, ...joining.map(member)], elr: [], controllerEpoch: 5 }, undefined),
          );
      }
      throw new Error('the controller and the leader undo each other');
    },
  };
}

const unchanged = { leader: 1, isr: [1, 2, 3] };
const aside = { leader: 2, isr: [2, 3] };
const following = { leader: 2, isr: [1, 2, 3] };

test('responses need two reports about the current incarnation (row 111)', async () => {
  const { report, settle } = await stage();
  await report(2, 1);
  await report(3, 1, { brokerEpoch: 0 });
  expect(await settle()).toEqual(unchanged);
  await report(3, 1);
  expect(await settle()).toEqual(aside);
});

test('one of several disks affects only its own replicas', async () => {
  const { report, settle, key } = await stage();
  await report(1, 1, { directory: { path: '/a', replicas: new Set([key.replace(/0$/, '1')]) } });
  expect(await settle()).toEqual(unchanged);
  await report(1, 1, { directory: { path: '/a', replicas: new Set([key]) } });
  expect(await settle()).toEqual(aside);
});

test.each<[string, Partial<BrokerRegistration>]>([
  ['announces a restart', { restartsSoon: true }],
  ['is in maintenance mode', { inMaintenance: true }],
  ['suspects its disk', { impairments: { disk: 'suspected', links: new Map() } }],
])('a slow broker is recalled while another one %s', async (_, change) => {
  const { report, register, settle } = await stage();
  await report(1, 1);
  expect(await settle()).toEqual(aside);
  await register(3, change);
  expect(await settle()).toEqual(following);
});

test.each<[string, Partial<BrokerRegistration>, number[]]>([
  ['withdraws its report', { slowReports: [] }, [1]],
  ['suspects its disk', { impairments: { disk: 'suspected', links: new Map() } }, [1]],
  ['reports a failed disk', { impairments: { disk: 'failed', links: new Map() } }, []],
  ['reports a failed link to the leader', { impairments: { disk: undefined, links: new Map([[2, 'failed']]) } }, []],
  ['reports a damaged log', { damaged: lost }, []],
])('R12: a replica is recorded as set aside while it would be in the ISR, when it %s', async (_, change, expected) => {
  const { report, register, settle, recorded } = await stage();
  await report(1, 1);
  await settle();
  await register(1, change);
  await settle(1, { joins: false });
  expect(recorded()).toEqual(expected);
});

test('R12: a slow replica that catches up is recorded', async () => {
  const { report, settle, setIsr, recorded } = await stage();
  await setIsr(2, 3);
  await report(1, 1);
  expect(await settle()).toEqual(aside);
  expect(recorded()).toEqual([1]);
});

test('the end of its session changes the state only when the leader would wait for the replica', async () => {
  const { cluster, state, report, settle, recorded } = await stage();
  await report(1, 1);
  await settle();
  cluster.kill(1);
  expect(decide(cluster)).toBeUndefined();
  await set(cluster, { ...state(), isr: state().isr.slice(0, 1) });
  await settle(1, { joins: false });
  expect(recorded()).toEqual([]);
});

test('a slow broker takes the place of a silent one', async () => {
  const { report, settle } = await stage();
  await report(1, 1);
  await settle();
  for (const by of [1, 3]) await report(by, 2, { stage: 'silent' });
  expect(await settle()).toEqual({ leader: 3, isr: [1, 3] });
});

test('two copies remain, on two hosts, and as many as min.insync.replicas', async () => {
  const { report, register, settle, setIsr } = await stage();
  await report(1, 1, { stage: 'silent' });
  await setIsr(1, 2);
  expect(await settle(1, { joins: false })).toEqual({ leader: 2, isr: [1, 2] });
  expect(await settle(3)).toEqual(following);
  for (const id of [1, 2, 3]) await register(id, { hostId: id === 1 ? 'a' : 'b' });
  expect(await settle()).toEqual(following);
  await register(1, { hostId: 'b' });
  expect(await settle()).toEqual(aside);
});

test('after any reports the roles come to rest, and slowness alone leaves two copies', async () => {
  const id = fc.integer({ min: 1, max: 3 });
  const fault = fc.constantFrom('suspected', 'failed', 'recovering');
  const reports = fc.array(fc.tuple(id, id, fc.constantFrom(...slowStages)), { maxLength: 6 });
  const property = fc.asyncProperty(
    reports,
    fc.array(fc.tuple(id, id, fault), { maxLength: 2 }),
    id,
    fc.array(id, { maxLength: 2 }),
    async (slow, failed, minIsr, maintained) => {
      const { report, register, settle } = await stage();
      for (const brokerId of maintained) await register(brokerId, { inMaintenance: true });
      for (const [by, about, stage] of slow) {
        await report(by, about, { stage });
        expect((await settle(minIsr)).isr.length).toBeGreaterThanOrEqual(Math.max(2, minIsr));
      }
      for (const [by, to, stage] of failed) {
        const links = new Map(by === to ? [] : [[to, stage]]);
        await register(by, { impairments: { disk: by === to ? stage : undefined, links } });
        expect((await settle(minIsr)).isr.length).toBeGreaterThanOrEqual(minIsr);
      }
    },
  );
  await fc.assert(property, { seed: 111, numRuns: 300 });
});

test.each([3, 9, 10, 50])('each of %i brokers is probed by those that it probes, and by at most eight', (count) => {
  const brokers = new Map(Array.from({ length: count }, (_, i) => [7 * i, { id: 7 * i } as BrokerImage]));
  for (const broker of brokers.values()) {
    const neighbours = neighboursOf(brokers, broker.id);
    expect(neighbours).toHaveLength(Math.min(8, count - 1));
    for (const { id } of neighbours) expect(neighboursOf(brokers, id)).toContain(broker);
  }
});

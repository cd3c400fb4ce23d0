// The placement of replicas, and their logs.
import type { RebalancePlan, Rebalancer, RecordsToDelete } from '@naru/client';
import { type Case, type Cases, fewerSizes } from './case.ts';
import { atLeast, must, times } from './lists.ts';
import { type Site, stoppedBroker, type WideTopic } from './site.ts';

/** Each call makes another replica the preferred one. */
function rotation({ admin }: Site, { partitions }: WideTopic): () => Promise<void> {
  let turn = 0;
  return () => {
    turn++;
    const targets = partitions.map((one) => ({
      ...one,
      replicas: times(3, (i) => ((one.partition + turn + i) % 3) + 1),
    }));
    return atLeast(partitions.length, admin.alterPartitionReassignments(targets));
  };
}

/** A topic whose only replicas are on the first broker. */
function narrow(site: Site, purpose: string, size: number): Promise<WideTopic> {
  return site.shared(`${purpose} ${size}`, () => site.filled({ assignments: times(size, () => [1]) }));
}

/** Reassignments to a stopped broker remain in progress. */
const ofStuckMoves = (call: (site: Site) => PromiseLike<{ readonly length: number }>): Case => ({
  input: 'partitions',
  sizes: fewerSizes,
  needs: 'stopped broker',
  async setUp(site, size) {
    const { partitions } = await narrow(site, 'stuck', size);
    await site.stopBroker();
    await site.admin.alterPartitionReassignments(partitions.map((one) => ({ ...one, replicas: [1, stoppedBroker] })));
    const execute = (): Promise<void> => atLeast(size, call(site));
    await site.eventually(execute);
    return { execute, end: () => site.admin.alterPartitionReassignments(partitions) };
  },
});

type RebalancerCall = (rebalancer: Rebalancer, plan: RebalancePlan, site: Site) => Promise<boolean>;

/**
 * A call on a rebalance that gives each partition a second replica. `before` is the state in which the call finds it.
 * The throttle of a `held` one keeps it running, and only that state outlasts a call.
 */
const ofRebalance = (before: 'planned' | 'held' | 'held anew' | 'running', call: RebalancerCall): Case => ({
  input: 'partitions',
  sizes: fewerSizes,
  isNaruOnly: true,
  leavesWork: true,
  async setUp(site, size) {
    const { admin, producer } = site;
    const { rebalancer } = admin;
    const { topic, partitions } = await narrow(site, 'rebalanced', size);
    const ballast = times(8, () => ({ topic, partition: 0, value: Buffer.alloc(500_000) }));
    await site.shared(`ballast ${size}`, () => producer.sendMany(ballast));
    let plan: RebalancePlan;
    const end = async (): Promise<void> => {
      if ((await rebalancer.progress())?.state === 'running') await rebalancer.cancel().catch(() => {});
      await rebalancer.wait({ intervalMs: 10 });
      await admin.alterPartitionReassignments(partitions.map((one) => ({ ...one, replicas: [1] })));
    };
    const prepare = async (): Promise<void> => {
      await end();
      await site.eventually(async () => {
        plan = await rebalancer.plan({ kind: 'replication-factor', topics: [topic], replicationFactor: 2 });
        must(plan.moves.length === size, 'a move for each partition');
      });
      if (before !== 'planned') await rebalancer.start(plan, { throttle: before === 'running' ? Infinity : 1_000 });
    };
    const execute = async (): Promise<void> =>
      must(await call(rebalancer, plan, site), 'another state of the rebalance');
    if (before !== 'held') return { prepare, execute, end };
    await prepare();
    await site.untilQuiet();
    return { execute, end };
  },
});

/** Each execution moves the replicas of a topic to the other directory of their broker. */
const ofDirectories = (method: 'alterReplicaLogDirs' | 'moveDirectories'): Case => ({
  input: 'replicas',
  sizes: [1, 2, 20],
  needs: 'equipment',
  async setUp(site, size) {
    const { admin } = site;
    const { topic } = await narrow(site, 'moved', size);
    const plan = await admin.rebalancer.plan({ kind: 'rebalance' });
    let directoryMoves: NonNullable<RebalancePlan['directoryMoves']> = [];
    const prepare = (): Promise<void> =>
      site.eventually(async () => {
        const directories = (await admin.describeLogDirs([1])).get(1) ?? [];
        directoryMoves = directories.flatMap(({ path: from, replicas }, i) =>
          replicas
            .filter((one) => one.topic === topic)
            .map((one) => ({ ...one, brokerId: 1, from, path: directories[1 - i]?.path as string })),
        );
        const isAtRest = directoryMoves.length === size && (await admin.rebalancer.currentMoves()).copies.length === 0;
        must(isAtRest, 'that the earlier moves end');
      });
    const execute = (): Promise<void> =>
      method === 'moveDirectories'
        ? admin.rebalancer.moveDirectories({ ...plan, directoryMoves })
        : atLeast(size, admin.alterReplicaLogDirs(directoryMoves));
    return { prepare, execute, end: prepare };
  },
});

export const replicaCases: Cases = {
  describeLogDirs: {
    input: 'partitions',
    async setUp(site, size) {
      await site.wide(size);
      const replicas = async () =>
        [...(await site.admin.describeLogDirs()).values()].flat().flatMap((one) => one.replicas);
      return { execute: () => atLeast(3 * size, replicas()) };
    },
  },
  readReplica: {
    input: 'KiB',
    isNaruOnly: true,
    async setUp(site, size) {
      const { topic, partitions } = await site.wide(1);
      const offset = ((await site.write(partitions, 10 * size))[0]?.offset as bigint) - BigInt(10 * size);
      const read = { topic, partition: 0, brokerId: 1, offset };
      const execute = async (): Promise<void> =>
        atLeast(
          1_000 * size,
          site.admin.readReplica(read).then(({ batches }) => batches),
        );
      await site.eventually(execute);
      return { execute };
    },
  },
  deleteRecords: {
    input: 'partitions',
    async setUp(site, size) {
      const { partitions } = await site.wide(size);
      let targets: RecordsToDelete[] = [];
      const prepare = async (): Promise<void> => {
        targets = (await site.write(partitions, 2)).map(({ offset, ...one }) => ({
          ...one,
          beforeOffset: offset - 1n,
        }));
      };
      return { prepare, execute: () => atLeast(size, site.admin.deleteRecords(targets)) };
    },
  },
  alterPartitionReassignments: {
    input: 'partitions',
    leavesWork: true,
    setUp: async (site, size) => ({ execute: rotation(site, await site.wide(size)) }),
  },
  electLeaders: {
    input: 'partitions',
    leavesWork: true,
    async setUp(site, size) {
      const wide = await site.wide(size);
      const rotate = rotation(site, wide);
      await rotate();
      await site.admin.electLeaders('preferred', wide.partitions);
      const execute = (): Promise<void> =>
        atLeast(size, site.admin.electLeaders('preferred', wide.partitions).orThrow());
      return { prepare: rotate, execute };
    },
  },
  'rebalancer.plan': {
    input: 'partitions',
    async setUp(site, size) {
      const goal = {
        kind: 'replication-factor',
        topics: [(await site.wide(size)).topic],
        replicationFactor: 2,
      } as const;
      const execute = (): Promise<void> =>
        atLeast(
          size,
          site.admin.rebalancer.plan(goal).then(({ moves }) => moves),
        );
      await site.eventually(execute);
      return { execute };
    },
  },
  'rebalancer.start': ofRebalance(
    'planned',
    async (it, plan) => (await it.start(plan)).movesTotal === plan.moves.length,
  ),
  'rebalancer.progress': ofRebalance('held', async (it) => (await it.progress())?.state === 'running'),
  'rebalancer.setThrottle': ofRebalance(
    'held',
    async (it, _, { random }) => (await it.setThrottle(1_000 + Math.floor(1_000 * random()))).state === 'running',
  ),
  'rebalancer.cancel': ofRebalance('held anew', async (it) => (await it.cancel()).state.startsWith('cancel')),
  'rebalancer.wait': ofRebalance('running', async (it) => (await it.wait())?.state === 'completed'),
  'rebalancer.currentMoves': ofStuckMoves(async ({ admin }) => (await admin.rebalancer.currentMoves()).moves),
  listPartitionReassignments: ofStuckMoves(({ admin }) => admin.listPartitionReassignments()),
  alterReplicaLogDirs: ofDirectories('alterReplicaLogDirs'),
  'rebalancer.moveDirectories': ofDirectories('moveDirectories'),
};

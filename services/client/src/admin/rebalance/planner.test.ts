import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RebalanceRefusedError } from '../../errors.ts';
import { type ClusterSnapshot, sumOf } from './placement.ts';
import { nameOf } from './plan-summary.ts';
import { planRebalance } from './planner.ts';
import type { RebalanceGoal, RebalancePlan } from './rebalance-results.ts';

const rebalance: RebalanceGoal = { kind: 'rebalance' };
const drain = (...brokers: number[]): RebalanceGoal => ({ kind: 'drain', brokers });
const resize = (replicationFactor: number): RebalanceGoal => {
  return { kind: 'replication-factor', topics: ['t'], replicationFactor };
};

type Row = readonly [replicas: readonly number[], sizeBytes: number, topic?: string];

/** Each letter of `racks` is the rack of one broker, starting with broker 1. A dash is a broker without a rack. */
function clusterOf(racks: string, rows: readonly Row[]): ClusterSnapshot {
  return {
    brokers: [...racks].map((rack, i) => ({ id: i + 1, rack: rack === '-' ? undefined : rack, disks: undefined })),
    partitions: rows.map(([replicas, sizeBytes, topic = 't'], partition) => {
      return { topic, partition, replicas, isr: replicas, leader: replicas[0], sizeBytes };
    }),
    drained: [],
  };
}

function roundRobin(sizes: readonly number[], brokers: number, factor: number, topic = 't'): Row[] {
  return sizes.map((size, i) => [Array.from({ length: factor }, (_, k) => 1 + ((i + k) % brokers)), size, topic]);
}

function applied(cluster: ClusterSnapshot, { moves }: RebalancePlan): ClusterSnapshot {
  const targets = new Map(moves.map((move) => [nameOf(move), move.to]));
  const partitions = cluster.partitions.map((each) => {
    const replicas = targets.get(nameOf(each)) ?? each.replicas;
    return { ...each, replicas, isr: replicas, leader: replicas[0] };
  });
  return { ...cluster, partitions };
}

const bytesOn = ({ partitions }: ClusterSnapshot, id: number): number =>
  sumOf(partitions, ({ replicas, sizeBytes }) => (replicas.includes(id) ? sizeBytes : 0));
const ledBy = ({ partitions }: ClusterSnapshot, id: number): number =>
  partitions.filter(({ leader }) => leader === id).length;
const racksOf = ({ brokers }: ClusterSnapshot, ids: readonly number[]): number =>
  new Set(ids.map((id) => brokers[id - 1]?.rack ?? id)).size;

const clusters = fc.array(fc.constantFrom(...'abc-'), { minLength: 4, maxLength: 8 }).chain((racks) => {
  const ids = racks.map((_, i) => i + 1);
  const size = fc.oneof(fc.constant(0), fc.nat(1_000), fc.nat(1e9));
  const row = fc.tuple(fc.shuffledSubarray(ids, { minLength: 1, maxLength: 3 }), size, fc.constantFrom('t', 'u'));
  return fc.array(row, { maxLength: 40, size: 'max' }).map((rows) => clusterOf(racks.join(''), [[[1], 5], ...rows]));
});

function forAll<Input>(inputs: fc.Arbitrary<Input>, check: (input: Input) => void): void {
  fc.assert(fc.property(inputs, check), { seed: 455, numRuns: 100 });
}

describe('properties', () => {
  test('a rebalance keeps replication factors, uses all possible racks, and leaves nothing for a second plan', () => {
    forAll(clusters, (cluster) => {
      const plan = planRebalance(cluster, rebalance);
      const after = applied(cluster, plan);
      const ids = cluster.brokers.map(({ id }) => id);
      for (const { from, to } of plan.moves) expect([to.length, new Set(to).size]).toEqual([from.length, from.length]);
      for (const { replicas } of after.partitions) {
        expect(racksOf(after, replicas)).toBe(Math.min(replicas.length, racksOf(after, ids)));
      }
      for (const { id, after: load } of plan.brokers) {
        expect(load).toMatchObject({ bytes: bytesOn(after, id), leaders: ledBy(after, id) });
      }
      expect(planRebalance(after, rebalance).moves).toEqual([]);
    });
  });

  test('after brokers were added, bytes and leaders are within 10 % of even, for little more than the minimum', () => {
    const sizes = fc.array(fc.noBias(fc.integer({ min: 0, max: 1_000 })), { minLength: 200, maxLength: 300 });
    const between = (min: number, max: number) => fc.integer({ min, max });
    forAll(fc.tuple(sizes, between(3, 6), between(1, 3), between(1, 3)), ([roots, old, added, factor]) => {
      const skewed = roots.map((root) => root ** 3);
      const cluster = clusterOf('-'.repeat(old + added), roundRobin(skewed, old, factor));
      const plan = planRebalance(cluster, rebalance);
      const after = applied(cluster, plan);
      const mean = sumOf(cluster.brokers, ({ id }) => bytesOn(cluster, id)) / (old + added);
      for (const { id } of cluster.brokers) {
        expect(Math.abs(bytesOn(after, id) / mean - 1)).toBeLessThanOrEqual(0.1);
        expect(Math.abs((ledBy(after, id) * (old + added)) / roots.length - 1)).toBeLessThanOrEqual(0.1001);
      }
      const minimum = sumOf(cluster.brokers, ({ id }) => Math.max(0, mean - bytesOn(cluster, id)));
      expect(plan.bytesToMove).toBeLessThanOrEqual(1.1 * minimum);
    });
  });

  test('a drain copies exactly the bytes of the broker, and is refused exactly if a partition would lose a rack', () => {
    forAll(clusters, (cluster) => {
      const others = cluster.brokers.slice(1).map(({ id }) => id);
      if (cluster.partitions.some(({ replicas }) => racksOf(cluster, replicas) > racksOf(cluster, others))) {
        expect(() => planRebalance(cluster, drain(1))).toThrow(RebalanceRefusedError);
        return;
      }
      const plan = planRebalance(cluster, drain(1));
      expect(plan.bytesToMove).toBe(bytesOn(cluster, 1));
      expect(applied(cluster, plan).partitions.flatMap(({ replicas }) => replicas)).not.toContain(1);
      for (const { from, to } of plan.moves) {
        expect(new Set(to).size).toBe(from.length);
        expect(racksOf(cluster, to)).toBeGreaterThanOrEqual(racksOf(cluster, from));
      }
    });
  });

  test('a new replication factor copies only the missing replicas of its topic', () => {
    forAll(fc.tuple(clusters, fc.integer({ min: 1, max: 4 })), ([cluster, factor]) => {
      const plan = planRebalance(cluster, resize(factor));
      const own = cluster.partitions.filter(({ topic, replicas }) => topic === 't' && replicas.length !== factor);
      expect(plan.moves.map(nameOf)).toEqual(own.map(nameOf));
      expect(plan.bytesToMove).toBe(sumOf(own, (each) => each.sizeBytes * Math.max(0, factor - each.replicas.length)));
      for (const { from, to } of plan.moves) {
        expect(new Set(to).size).toBe(factor);
        expect(racksOf(cluster, to)).toBeGreaterThanOrEqual(Math.min(factor, racksOf(cluster, from)));
      }
    });
  });
});

test('a new broker receives its share of the replicas and leaders of every topic, including empty ones', () => {
  const sizes = { large: 9_000, small: 1_000, empty: 0 };
  const rows = Object.entries(sizes).flatMap(([topic, size]) => roundRobin(Array(12).fill(size), 3, 3, topic));
  const { moves } = planRebalance(clusterOf('----', rows), rebalance);
  for (const name of Object.keys(sizes)) {
    const own = moves.filter(({ topic, to }) => topic === name && to.includes(4));
    expect([own.length, own.filter(({ to }) => to[0] === 4).length], name).toEqual([9, 3]);
  }
});

test('a second broker in one of three racks shares the replicas of that rack', () => {
  const plan = planRebalance(clusterOf('abca', roundRobin(Array(12).fill(100), 3, 3)), rebalance);
  expect(plan.brokers.map(({ after }) => `${after.bytes}/${after.leaders}`).join(' ')).toBe(
    '600/3 1200/3 1200/3 600/3',
  );
  expect(plan.warnings).toEqual([expect.stringContaining('racks have different numbers of brokers')]);
});

test('uneven leaders are corrected without copying, and large partitions are exchanged', () => {
  const reordered = planRebalance(clusterOf('---', Array(6).fill([[1, 2, 3], 100])), rebalance);
  expect(reordered).toMatchObject({ bytesToMove: 0, leaderChanges: 4 });
  const exchanged = planRebalance(clusterOf('--', roundRobin([60, 40, 60, 40], 2, 1)), rebalance);
  expect(exchanged.brokers.map(({ after }) => after.bytes)).toEqual([100, 100]);
});

test('a drain avoids a full disk if it can, and a plan that would fill one is refused', () => {
  const cluster = clusterOf('---', [...roundRobin([500, 500], 1, 1), [[3], 900]]);
  const disks = [{ totalBytes: 1_000, usableBytes: 550 }];
  const tight = { ...cluster, brokers: cluster.brokers.map((each) => (each.id === 2 ? { ...each, disks } : each)) };
  expect(planRebalance(tight, drain(1)).moves.map(({ to }) => to)).toEqual([[3], [3]]);
  for (const goal of [rebalance, drain(1, 3), resize(3)]) {
    expect(() => planRebalance(tight, goal)).toThrow(/would fill a disk of broker 2.*Add disk space/);
  }
});

const three = clusterOf('abc', [[[1, 2, 3], 1]]);
const leaderless = { ...three, partitions: three.partitions.map((each) => ({ ...each, leader: undefined })) };

test.each<[RegExp, ClusterSnapshot, RebalanceGoal]>([
  [/t-0 cannot keep its replication factor of 3.*Add a broker/, three, drain(2)],
  [/2 instead of 3 racks. Add a broker in rack b/, clusterOf('abca', [[[1, 2, 3], 1]]), drain(2)],
  [/cannot keep its replication factor/, { ...clusterOf('----', [[[1, 2, 3], 1]]), drained: [4] }, drain(2)],
  [/Broker 9 is not running/, three, drain(9)],
  [/No running broker would remain/, three, drain(1, 2, 3)],
  [/needs 4 brokers, but only 3/, three, resize(4)],
  [/below min.insync.replicas/, { ...three, minInsyncReplicas: new Map([['t', 2]]) }, resize(1)],
  [/Broker 3 is offline/, clusterOf('--', [[[1, 3], 1]]), rebalance],
  [/t-0 has no leader/, leaderless, resize(2)],
  [/t-0 has no leader.*skipLeaderless/, { ...leaderless, brokers: clusterOf('abcc', []).brokers }, drain(3)],
  [/topic x does not exist/, three, { kind: 'rebalance', topics: ['x'] }],
])('refuses with %s', (message, cluster, goal) => {
  expect(() => planRebalance(cluster, goal)).toThrow(message);
});

describe('data directories', () => {
  const mib = 2 ** 20;
  type Disk = { readonly logs: readonly number[]; readonly size?: number; readonly isCordoned?: boolean };

  /** Broker 1 has these disks, and all sizes are in MiB. */
  function planOf(disks: readonly Disk[], others: readonly Row[] = []): RebalancePlan {
    let partition = 0;
    const directories = disks.map(({ logs, size = 10_000, isCordoned }, i) => {
      const replicas = logs.map((log) => ({ topic: 't', partition: partition++, sizeBytes: log * mib, offsetLag: 0 }));
      const space = { totalBytes: size * mib, usableBytes: (size - sumOf(logs, Number)) * mib };
      return { path: `/${i}`, error: undefined, replicas, isCordoned, ...space };
    });
    const rows = disks.flatMap(({ logs }) => logs.map((log): Row => [[1], log * mib]));
    const cluster = clusterOf(others.length > 0 ? '--' : '-', [...rows, ...others]);
    return planRebalance({ ...cluster, directories: new Map([[1, directories]]) }, rebalance);
  }

  const after = ({ directories = [] }: RebalancePlan): number[] =>
    directories.map(({ bytesAfter }) => bytesAfter / mib);

  test.each<[string, Disk[], number[], number]>([
    ['a new disk', [{ logs: [8, 8, 8, 8] }, { logs: [] }], [16, 16], 2],
    ['a larger disk', [{ logs: [8, 8, 8, 8] }, { logs: [], size: 30_000 }], [8, 24], 3],
    ['a cordoned disk', [{ logs: [8, 4, 0], isCordoned: true }, { logs: [4] }, { logs: [] }], [0, 8, 8], 3],
    ['an empty cordoned disk', [{ logs: [8, 8] }, { logs: [], isCordoned: true }], [16, 0], 0],
    ['one large replica', [{ logs: [100] }, { logs: [] }], [100, 0], 0],
    ['nearly even disks', [{ logs: [100, 1, 1, 1] }, { logs: [100] }], [103, 100], 0],
  ])('%s', (_, disks, sizes, moves) => {
    const plan = planOf(disks);
    expect([after(plan), plan.directoryMoves?.length]).toEqual([sizes, moves]);
  });

  test('replicas from other brokers go directly to the emptier disk', () => {
    const plan = planOf([{ logs: [8, 8] }, { logs: [] }], Array(6).fill([[2], 8 * mib]));
    expect(plan.directoryMoves).toMatchObject(Array(2).fill({ from: undefined, path: '/1' }));
  });

  test('a replica that fits nowhere else is named', () => {
    const plan = planOf([
      { logs: [90, 5], isCordoned: true },
      { logs: [], size: 100 },
    ]);
    expect([after(plan), plan.warnings]).toEqual([
      [90, 5],
      [expect.stringContaining('/0 of broker 1 keeps partition t-0')],
    ]);
  });

  test('a second plan moves nothing', () => {
    const layouts = fc.array(fc.array(fc.nat(200), { maxLength: 8 }), { minLength: 2, maxLength: 4 });
    fc.assert(
      fc.property(layouts, (layout) => {
        const places = layout.flatMap((logs, i) => logs.map(() => `/${i}`));
        for (const { partition, path } of planOf(layout.map((logs) => ({ logs }))).directoryMoves ?? [])
          places[partition] = path;
        const next = layout.map((_, i) => ({ logs: layout.flat().filter((_, at) => places[at] === `/${i}`) }));
        expect(planOf(next).directoryMoves).toEqual([]);
      }),
    );
  });

  test('a refusal says that no single disk holds the replica', () => {
    const cluster = clusterOf('--', [[[1], 72.2 * mib]]);
    const disks = Array(2).fill({ totalBytes: 60 * mib, usableBytes: 59.9 * mib });
    const brokers = cluster.brokers.map((broker) => ({ ...broker, disks }));
    expect(() => planRebalance({ ...cluster, brokers }, drain(1))).toThrow(
      'no single disk can hold a replica of 72.2 MiB',
    );
  });
});

test('a rebalance spreads replicas over as many hosts as possible, and warns if they are too few', () => {
  const hostLists = fc.array(fc.constantFrom(...'wxyz'), { minLength: 8, maxLength: 8 });
  fc.assert(
    fc.property(clusters, hostLists, (plain, hosts) => {
      const brokers = plain.brokers.map((each) => ({ ...each, hostId: hosts[each.id - 1] }));
      const available = new Set(brokers.map(({ hostId }) => hostId)).size;
      const plan = planRebalance({ ...plain, brokers }, rebalance);
      const { partitions } = applied(plain, plan);
      for (const { replicas } of partitions)
        expect(new Set(replicas.map((id) => hosts[id - 1])).size).toBe(Math.min(available, replicas.length));
      const areTooFew = available > 1 && partitions.some(({ replicas }) => replicas.length > available);
      expect(plan.warnings.join().includes('will share a host')).toBe(areTooFew);
    }),
    { seed: 1 },
  );
});

import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { checkProgress } from '../checkers/progress.ts';
import { type Hosts, operations, promisedOperations, Workload } from './full-disk-operations.ts';
import { SmallDisks } from './small-disks.ts';

/** The other seeds run every operation with every layout, and with other schedules and delays. */
const seeds = testSeeds([1], 'NARU_ROUNDS');

/** The disk of each broker fills while the last records are `deferred`, after they are `written`, or `never`. */
type Moment = 'deferred' | 'written' | 'never';

function hostsOf(cluster: SmallDisks): Hosts {
  const { sim, client, spaces } = cluster;
  const replicas = spaces.map((_, i) => i + 1);
  return {
    client,
    replicas,
    run: (work) => sim.complete(work, 60_000),
    sleep: (ms) => sim.runFor(ms),
    freeBytes: () => Math.min(...spaces.map(({ freeBytes }) => freeBytes)),
    conditions: async () => JSON.stringify(cluster.brokers().map(({ conditions }) => conditions)),
    async restart(end) {
      if (end === 'stop')
        await sim.complete(Promise.all(cluster.brokers().map((each) => each.close({ controlled: false }))));
      for (const id of replicas) cluster.kill(`b${id}`);
      for (const id of replicas) cluster.start(`b${id}`);
      await cluster.untilStarted();
    },
  };
}

/** Broker 1 leads two partitions, and the producer keeps retrying the last record of each. */
async function stage(moments: readonly Moment[], seed: number) {
  const brokerConfig = { 'log.cleaner.backoff.ms': 500, 'log.dir.min.free.bytes': 262_144 };
  const cluster = await SmallDisks.start({ seed, diskBytes: moments.map(() => 600_000_000), brokerConfig });
  const { sim } = cluster;
  const workload = new Workload(hostsOf(cluster), 2);
  // The retried records race with a deletion in every seed.
  workload.hasRandomTiming = true;
  await workload.prepare();
  for (let i = 0; i < 8; i++) await sim.complete(workload.send());
  await sim.runFor(2_000);
  const logsOf = (id: number) =>
    cluster
      .brokers()
      .flatMap((broker) => (broker.id === id ? broker.replicas.hosted : []))
      .flatMap(({ partition }) => (partition?.topic === 'large' ? [partition.log] : []));
  const end = logsOf(1)[0]!.logEndOffset + 1;
  const filled = moments.map((moment, i) => {
    const logs = logsOf(i + 1);
    const hold = Promise.withResolvers<void>();
    // Without a hold, one log could sync before the other has its record.
    if (moment === 'deferred') for (const log of logs) void log.betweenSyncs(() => hold.promise);
    const isDue = () => logs.every((log) => (moment === 'deferred' ? log.logEndOffset : log.flushedOffset) === end);
    return { hold, isDue, blocked: moment === 'deferred' ? logs : [] };
  });
  await sim.runFor(100);
  const retried = workload.send();
  retried.catch(() => {});
  await sim.runUntil(() => filled.every(({ isDue }) => isDue()), 1_000);
  for (const [i, space] of cluster.spaces.entries()) if (moments[i] !== 'never') space.fill();
  for (const { hold } of filled) hold.resolve();
  const blocked = filled.flatMap((each) => each.blocked);
  expect(blocked.map((log) => log.writtenOffset)).toEqual(blocked.map(() => end - 1));
  if (seed > 1) await sim.runFor(2 ** (13 * new SeededRandom(`delay ${seed}`).nextFloat()));
  return { cluster, workload, retried, logsOf };
}

async function play(
  moments: readonly Moment[],
  seed: number,
  names: readonly (keyof typeof operations)[],
): Promise<void> {
  const { cluster, workload, retried, logsOf } = await stage(moments, seed);
  for (const name of names) await operations[name](workload);
  for (const space of cluster.spaces) space.foreignBytes = 0;
  if (!names.includes('deleteTopic')) {
    // Another record takes the offset of the discarded one.
    await workload.hosts.run(
      Promise.all([cluster.client.producer().send({ topic: 'large', partition: 0, value: '' }), retried]),
    );
    if (!names.some((name) => name.startsWith('expire'))) await workload.expectRecords();
  }
  await checkProgress(cluster, 20_000);
  await cluster.sim.runFor(500);
  const ends = moments.map((_, i) =>
    logsOf(i + 1)
      .map((log) => [log.partition, log.logEndOffset, log.sizeBytes].join())
      .sort(),
  );
  if (!names.some((name) => /^(expire|delete)/.test(name))) expect(ends).toEqual(ends.map(() => ends[0]));
  expect(cluster.exits).toEqual([]);
  expect(cluster.errors.filter((message) => /damage|failed|quarantine/.test(message))).toEqual([]);
}

const promised = promisedOperations().filter((name) => name !== 'logs' && name !== 'notices');

describe.each(seeds)('disks fill between an append and its sync, seed %i', { timeout: 60_000 }, (seed) => {
  test.each(promised)('one replica: %s', (name) => play(['deferred'], seed, [name]));

  describe.each<[string, Moment[]]>([
    ['three replicas', ['deferred', 'deferred', 'deferred']],
    ['a follower has written the append', ['deferred', 'written', 'deferred']],
  ])('%s', (_, moments) => {
    const names = seed > 1 ? promised : (['replicate', 'deleteRecords', 'expireByTime', 'kill'] as const);
    test.each(names)('%s', (name) => play(moments, seed, [name]));
  });

  test('only the leader has written the append', () =>
    play(['written', 'deferred', 'deferred'], seed, ['read', 'expireByTime']));

  test('a leader that alone has written the append frees its segment with a second deletion', async () => {
    const { cluster, workload, retried } = await stage(['written', 'deferred', 'deferred'], seed);
    // A follower has space again after one partition, and would keep the files of the other for this delay.
    await workload.configure('large', { 'file.delete.delay.ms': 0 });
    await cluster.sim.complete(
      workload.admin.deleteRecords(workload.partitions.map((each) => ({ ...each, beforeOffset: -1 }))).orThrow(),
    );
    await cluster.sim.complete(retried);
    await operations.deleteRecords(workload);
  });

  test('a leader that can hand over costs its followers no truncation', async () => {
    const { cluster, workload, retried, logsOf } = await stage(['deferred', 'never', 'never'], seed);
    await cluster.sim.complete(retried);
    await operations.commit(workload);
    expect([2, 3].flatMap(logsOf).map((log) => log.truncationsCount)).toEqual([0, 0, 0, 0]);
    await operations.deleteRecords(workload);
  });

  test('without coordinators, a leader serves reads, and discards the append when they return', async () => {
    const { cluster, workload } = await stage(['deferred'], seed);
    cluster.kill('c1');
    await workload.expectRecords();
    await cluster.sim.runFor(30_000);
    cluster.start('c1');
    await operations.deleteRecords(workload);
  });
});

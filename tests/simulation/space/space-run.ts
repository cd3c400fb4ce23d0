import type { Admin } from '@naru/client';
import { sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { checkProgress } from '../checkers/progress.ts';
import { pick } from '../swarm/parameters.ts';
import { require } from '../swarm/violation.ts';
import { SmallDisks } from './small-disks.ts';

const mebibyte = 1_048_576;
const value = new Uint8Array(40_000);
/** The default of `log.retention.check.interval.ms` and `file.delete.delay.ms`, for brokers that still have space. */
const cleanupMsMax = 400_000;

/** How the disks fill up, what happens while they are full, and what frees them. */
export function drawSpacePlan(seed: number) {
  const random = new SeededRandom(`space ${seed}`);
  const hosts = pick([1, 3, 3, 3], random);
  const areEqual = random.chance(0.5);
  return {
    seed,
    diskBytes: Array.from({ length: hosts }, () => (areEqual ? 12 : pick([8, 12, 16], random)) * mebibyte),
    brokersPerHost: pick([1, 1, 2], random),
    brokerConfig: { 'log.dirs': pick(['/data', '/data', '/data,/more'], random) },
    partitions: pick([1, 3], random),
    replicas: Math.min(hosts, pick([1, 2, 3, 3], random)),
    segmentBytes: pick([mebibyte, 1024 * mebibyte], random),
    acks: pick(['all', 'all', 1] as const, random),
    /** The number of hosts on which another program takes all free space, and keeps it. */
    foreignHosts: pick([0, 0, 1, 2, 3], random),
    outage: pick(['none', 'one node', 'all nodes', 'power', 'late node'] as const, random),
    outageAfterMs: pick([0, 3_000, 40_000], random),
    remedy: pick(['retention', 'retention', 'delete records', 'delete topic'] as const, random),
  };
}

export type SpacePlan = ReturnType<typeof drawSpacePlan>;

/** Fills the disks of a cluster, which must keep serving and then recover without more space from an operator. */
export async function runSpacePlan(plan: SpacePlan): Promise<void> {
  const cluster = await SmallDisks.start(plan);
  const { sim, client } = cluster;
  const admin = client.admin();
  const configs = { 'segment.bytes': plan.segmentBytes, 'min.insync.replicas': Math.max(1, plan.replicas - 1) };
  const topics = [
    { name: 'large', partitions: plan.partitions, replicationFactor: plan.replicas, configs },
    { name: 'kept', partitions: 1, replicationFactor: plan.replicas, configs },
  ];
  const step = <Result>(name: string, work: Promise<Result>): Promise<Result> => {
    cluster.log.write('STEP', name);
    return sim.complete(work, 150_000).catch((error: Error) => {
      throw new Error(`could not ${name}: ${error.message}; exits: ${cluster.exits.slice(0, 3)}`);
    });
  };
  const commit = (offset: bigint) => admin.alterGroupOffsets('g', [{ topic: 'kept', partition: 0, offset }]).orThrow();
  await step('create topics', admin.createTopics(topics).orThrow());
  await step('write', client.producer().send({ topic: 'kept', value: 'before' }));
  await step('commit', commit(0n));

  const stopFlood = await flood(cluster, plan);
  await sim.runFor(plan.outageAfterMs);
  await interrupt(cluster, plan);
  await step('stop the producer', stopFlood());
  await step('read on full disks', read(cluster, ['before']));
  await step('commit on full disks', commit(1n));
  await step(`free space (${plan.remedy})`, freeSpace(admin, plan));
  // DeleteRecords stops at the high watermark, which a full follower holds back. The rest may not fit on that follower.
  if (
    plan.remedy === 'delete records' &&
    largeLeaders(cluster).some((one) => one.logStartOffset < one.log.logEndOffset)
  ) {
    await sim.runUntil(
      () => largeLeaders(cluster).every((one) => one.highWatermark === one.log.logEndOffset),
      cleanupMsMax,
    );
    await step('delete the records that were not committed', freeSpace(admin, plan));
  }

  await checkProgress({ sim, brokers: cluster.brokers }, cleanupMsMax);
  await sim.runUntil(() => cluster.spaces.every(({ freeBytes }) => freeBytes > mebibyte), cleanupMsMax);
  await sim.complete(client.producer().send({ topic: 'kept', value: 'after' }), 10_000);
  await step('read', read(cluster, ['before', 'after']));
  await checkProgress({ sim, brokers: cluster.brokers, awaitsDeletedFiles: true }, cleanupMsMax);
  require(cluster.exits.length === 0, 'crash', () => cluster.exits.join('; '));
}

/** Returns when a disk is full, with the function that stops the producer. */
async function flood(
  cluster: SmallDisks,
  { acks, partitions, foreignHosts }: SpacePlan,
): Promise<() => Promise<unknown>> {
  const { sim, spaces } = cluster;
  const timeouts = { 'request.timeout.ms': 2_000, 'delivery.timeout.ms': 4_000, 'retry.backoff.ms': 500 };
  const producer = cluster.client.producer({ acks, 'enable.idempotence': acks === 'all', ...timeouts });
  let isStopped = false;
  const senders = Array.from({ length: 6 }, async (_, index) => {
    while (!isStopped) {
      await producer.send({ topic: 'large', partition: index % partitions, value }).catch(() => {});
      await sleep(cluster.node('client').runtime.timers, 10);
    }
  });
  const usedBytes = ({ totalBytes, freeBytes }: (typeof spaces)[number]): number => totalBytes - freeBytes;
  await sim.runUntil(() => spaces.some((space) => usedBytes(space) > 6 * mebibyte));
  // Deleting records cannot help a disk that has none.
  for (const space of spaces.filter((each) => usedBytes(each) > 4 * mebibyte).slice(0, foreignHosts)) space.fill();
  await sim.runUntil(() => spaces.some(({ freeBytes }) => freeBytes < mebibyte));
  await sim.runFor(200);
  return () => {
    isStopped = true;
    return Promise.all(senders);
  };
}

async function interrupt(cluster: SmallDisks, { outage }: SpacePlan): Promise<void> {
  if (outage === 'none') return;
  const { sim, servers } = cluster;
  const chosen = pick(servers, sim.random.fork('outage'));
  const victims = outage === 'one node' ? [chosen] : servers;
  for (const name of victims) cluster.kill(name);
  if (outage === 'power') for (const name of victims) cluster.node(name).losePower();
  await sim.runFor(1_000);
  for (const name of victims) if (name !== chosen) cluster.start(name);
  // The others stop waiting for it.
  if (outage === 'late node') await sim.runFor(45_000);
  cluster.start(chosen);
}

async function freeSpace(admin: Admin, { remedy, partitions }: SpacePlan): Promise<unknown> {
  if (remedy === 'delete topic') return admin.deleteTopics(['large']).orThrow();
  if (remedy === 'retention') {
    const resource = { type: 'topic', name: 'large' } as const;
    return admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': 1_000 } }]).orThrow();
  }
  const targets = Array.from({ length: partitions }, (_, partition) => ({
    topic: 'large',
    partition,
    beforeOffset: -1,
  }));
  return admin.deleteRecords(targets).orThrow();
}

function largeLeaders(cluster: SmallDisks) {
  const partitions = cluster.brokers().flatMap(({ replicas }) => replicas.hosted.flatMap((one) => one.partition ?? []));
  return partitions.filter(({ topic, isLeader }) => topic === 'large' && isLeader);
}

async function read({ client }: SmallDisks, expected: readonly string[]): Promise<void> {
  const consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
  consumer.assign([{ topic: 'kept', partition: 0 }]);
  const values: string[] = [];
  while (values.length < expected.length) {
    for (const record of await consumer.poll(500)) values.push(Buffer.from(record.value ?? []).toString());
  }
  require(values.join() === expected.join(), 'C1', () => `read ${values} instead of ${expected}`);
  await consumer.close();
}

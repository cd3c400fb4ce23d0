import { transferLeadership } from '@naru/coordinator-client';
import { readMarker } from '@naru/record';
import { brokerMethods, createRpc } from '@naru/rpc';
import type { DiskImage } from '@naru/runtime/simulated';
import { segmentPaths } from '../checkers/stored-log.ts';
import { batchesIn } from '../checkers/truth.ts';
import { dataDirectories } from './cases.ts';
import type { Ledger } from './ledger.ts';
import { clientPort, coordinatorPort, hosts, ids, type Machines, type PartitionName } from './machines.ts';
import { Writes } from './writes.ts';

/** The id of the broker or coordinator whose disk is damaged. */
export const victimId = 1;
export const transactionalId = 'shop';

const segmentMs = 1_000;
const deleteRetentionMs = 1_500;
const neverMs = '1000000000';

export function transactionalProducer(machines: Machines) {
  return machines.client.producer({ transactionalId, 'transaction.timeout.ms': 600_000, 'linger.ms': 0 });
}

/**
 * Runs a workload on a new cluster that leaves every type of file on its disks. Returns a copy of the disks from early
 * in the workload. The copy has an open transaction and a key whose marker and tombstone are later removed by
 * compaction.
 */
export async function writePast(machines: Machines, ledger: Ledger): Promise<ReadonlyMap<string, DiskImage>> {
  const writes = new Writes(machines, ledger);
  await createTopics(machines, ledger, writes);
  const producer = transactionalProducer(machines);
  const run = <Value>(work: Promise<Value>): Promise<Value> => machines.complete('the past is written', work);
  await run(writes.send({ kept: 'first', gone: 'first' }));
  await writes.commitOffset('early', 1);
  const { transaction: early } = await run(writes.begin(producer, 'kept'));
  const oldest = machines.save().disks;
  await run(early.abort());
  await run(writes.send({ gone: null, changed: 'first' }));
  await run(writes.commit(producer, 'paid', 'first'));
  await machines.sim.runFor(segmentMs + 100);
  await run(writes.send({ changed: 'second' }));
  await run(writes.commit(producer, 'paid', 'second'));
  // The cleaner removes a marker in a later pass than its records, and only new records cause a pass.
  for (let round = 0; ids.some((id) => hasAbortMarker(machines, id)); round++) {
    if (round === 10) throw new Error('compaction does not remove the marker of an aborted transaction');
    await machines.sim.runFor(deleteRetentionMs + segmentMs);
    await run(writes.send({ changed: `round ${round}` }, 'table'));
  }
  await writes.configure('table', 'min.compaction.lag.ms', neverMs);
  const { transaction: aborted } = await run(writes.begin(producer, 'kept'));
  await run(aborted.abort());
  await run(writes.send({ removed: 'first' }));
  await machines.sim.runFor(segmentMs + 100);
  await run(writes.send({ removed: null }));
  for (const topic of ['events', 'table']) await writes.configure(topic, 'segment.ms', neverMs);
  await writes.deleteRecords('events', 1);
  await writes.commitOffset('billing', 2);
  if (machines.directories > 1) await moveReplica(machines, { topic: 'table', partition: 0 });
  await lead(machines, [{ topic: '__consumer_offsets', partition: 0 }], victimId);
  await lead(machines, [{ topic: '__transaction_state', partition: 0 }], 2);
  return oldest;
}

/** Moves a replica of the victim, so that an older copy of one directory holds a second log of it, or none. */
export async function moveReplica(machines: Machines, name: PartitionName): Promise<void> {
  const isIn = (path: string): boolean =>
    machines.replica(victimId, name)?.log.directory.startsWith(`${path}/`) ?? false;
  const path = dataDirectories.find((each) => !isIn(each)) as string;
  await machines.complete(
    'a move starts',
    machines.client
      .admin()
      .alterReplicaLogDirs([{ ...name, brokerId: victimId, path }])
      .orThrow(),
  );
  await machines.until('the replica has moved', () => isIn(path));
}

async function createTopics(machines: Machines, ledger: Ledger, writes: Writes): Promise<void> {
  machines.start(hosts);
  await machines.until('a new cluster starts', () => machines.metadata?.brokers.size === 3 && machines.areInSync());
  const segments = { 'segment.ms': `${segmentMs}`, 'index.interval.bytes': '64', 'file.delete.delay.ms': '0' };
  await writes.createTopic(
    'events',
    [
      [1, 2, 3],
      [2, 3, 1],
    ],
    segments,
  );
  await writes.createTopic('table', [[1, 2, 3]], {
    ...segments,
    'cleanup.policy': 'compact',
    'delete.retention.ms': `${deleteRetentionMs}`,
    'min.cleanable.dirty.ratio': '0',
  });
  await initProducer(machines, ledger);
}

export async function initProducer(machines: Machines, ledger: Ledger): Promise<void> {
  const connecting = createRpc(machines.clientNode.runtime).connect({ host: 'b1', port: clientPort });
  const channel = await machines.complete('a client connects', connecting);
  const request = { transactionalId: '', transactionTimeoutMs: 0, current: undefined };
  const response = await machines.complete('a producer has an id', channel.call(brokerMethods.initProducerId, request));
  ledger.producerId = response.producerId;
}

function hasAbortMarker(machines: Machines, brokerId: number): boolean {
  const { disk } = machines.node(`b${brokerId}`);
  const batches = dataDirectories
    .flatMap((directory) => segmentPaths(disk, `${directory}/table-0`))
    .flatMap((path) => [...batchesIn(disk.contentOf(path))]);
  return batches.some(({ bytes }) => readMarker(bytes)?.outcome === 'abort');
}

/**
 * Writes the last changes before an outage. They are not covered by a checkpoint, and they leave a transaction open.
 */
export async function writeLastChanges(machines: Machines, ledger: Ledger): Promise<void> {
  const writes = new Writes(machines, ledger);
  const run = <Value>(work: Promise<Value>): Promise<Value> => machines.complete('the last records are written', work);
  await writes.createTopic('recent', [[1, 2, 3]]);
  await writes.configure('table', 'min.compaction.lag.ms', '0');
  // The last segments of the partitions of a topic begin and end alike. Only this batch tells them apart.
  await run(writes.send(({ partition }) => ({ changed: `third of ${partition}` })));
  const { offsets } = await run(writes.begin(transactionalProducer(machines), 'open'));
  for (const [index, partition] of ledger.partitions.entries()) partition.openFrom = offsets[index];
  if (machines.directories > 1) await moveReplica(machines, { topic: 'events', partition: 0 });
  await run(writes.send({ last: 'first' }));
  await writes.commitOffset('billing', 3);
}

/** Makes the broker the preferred leader of the partitions and elects it. */
export async function lead(machines: Machines, names: readonly PartitionName[], brokerId: number): Promise<void> {
  const replicas = [brokerId, ...ids.filter((id) => id !== brokerId)];
  const reassigned = machines.client.admin().alterPartitionReassignments(names.map((name) => ({ ...name, replicas })));
  await machines.complete('the replicas are reordered', reassigned.orThrow());
  await electPreferred(machines);
}

/** A broker may resign again when it finds damage, so this function does not wait for the result. */
export async function electPreferred(machines: Machines): Promise<void> {
  await machines.until('all replicas are in sync', () => machines.areInSync());
  await machines.complete(
    'leaders are elected',
    machines.client.admin().electLeaders('preferred', machines.partitions).settled(),
  );
  await machines.sim.runFor(20);
  await machines.until('all replicas are in sync', () => machines.areInSync());
}

/** Makes the victim the leader of the coordinators. */
export async function leadQuorum(machines: Machines): Promise<void> {
  const leader = (): number | undefined =>
    [...machines.coordinators].find(([, c]) => c.status().role === 'leader')?.[0];
  for (let attempt = 0; attempt < 5 && leader() !== victimId; attempt++) {
    if (attempt > 0) await machines.sim.runFor(1_000);
    await machines.until('the coordinators have a leader', () => leader() !== undefined);
    const transfer = transferLeadership(machines.clientNode.runtime, `c${leader()}:${coordinatorPort}`, victimId);
    await machines.complete(
      'a transfer of leadership ends',
      transfer.catch(() => {}),
    );
    await machines.sim.runFor(20);
  }
  await machines.until('the victim leads the coordinators', () => leader() === victimId);
}

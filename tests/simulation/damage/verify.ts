import { batchesOf, decodeRecords, readMarker, validateBatch } from '@naru/record';
import { checkProgress } from '../checkers/progress.ts';
import { segmentPaths } from '../checkers/stored-log.ts';
import { batchesIn } from '../checkers/truth.ts';
import { require } from '../swarm/violation.ts';
import { type Case, dataDirectories } from './cases.ts';
import { lead, leadQuorum, transactionalProducer, victimId } from './history.ts';
import { checkRecords, type Ledger, type PartitionLedger, type Written } from './ledger.ts';
import { ids, type Machines, type PartitionName } from './machines.ts';
import { checkQueue } from './queue.ts';
import { checkScheduled } from './schedules.ts';
import { consumed, Writes } from './writes.ts';

/** A broker detects some damage only when it reads. It then resigns as leader and is elected again. */
const electionsMax = 4;
const earlyReadMs = 500;

/** Checks a fully restarted cluster against everything that it has acknowledged. */
export async function verify(machines: Machines, ledger: Ledger, role: Case['role']): Promise<void> {
  await machines.until('all replicas are in sync', () => machines.areInSync());
  if (role !== 'broker') {
    await checkCoordinators(machines);
    await leadQuorum(machines);
  }
  checkMetadata(machines, ledger);
  for (let round = 0; ; round++) {
    await checkReads(machines, ledger);
    const ledByOthers = machines.partitions.filter((name) => machines.stateOf(name)?.leader !== victimId);
    if (role === 'coordinator' || ledByOthers.length === 0) break;
    require(round < electionsMax, 'victim cannot lead', () => JSON.stringify(ledByOthers));
    await lead(machines, ledByOthers, victimId);
  }
  await checkWrites(machines, ledger);
  await checkScheduled(machines, ledger);
  await checkQueue(machines, ledger);
  for (const id of role === 'host' ? [2, 3] : []) {
    await checkReads(machines, ledger);
    await lead(machines, machines.partitions, id);
  }
  await checkReads(machines, ledger);
  await checkReplicas(machines, ledger);
  await checkCoordinators(machines);
  checkMetadata(machines, ledger);
  await checkProgress({ sim: machines.sim, brokers: () => machines.brokers.values() });
}

/**
 * If a cluster does not recover, reports the data loss that caused the failure, which is more informative than a
 * timeout.
 */
export function checkNothingIsGone(machines: Machines, ledger: Ledger): void {
  if (machines.brokers.size < ids.length) return;
  checkMetadata(machines, ledger);
  for (const expected of ledger.partitions) {
    const ends = ids.map((id) => machines.replica(id, expected)?.log.logEndOffset ?? Number.POSITIVE_INFINITY);
    const last = expected.records.at(-1)?.offset ?? -1;
    require(ends.some((end) => end > last), 'acknowledged record is lost', () =>
      `${expected.topic}-${expected.partition}: the replicas end at ${ends}, but offset ${last} was acknowledged`);
  }
}

function checkMetadata({ metadata }: Machines, ledger: Ledger): void {
  for (const [name, { id, config }] of ledger.topics) {
    const topic = metadata?.topics.get(name);
    require(topic?.id === id, 'metadata is lost', () => `topic ${name} has the id ${topic?.id}, expected ${id}`);
    for (const [key, value] of Object.entries(config)) {
      const found = topic.config.get(key);
      require(found === value, 'metadata is lost', () => `${key} of ${name} is ${found}, expected ${value}`);
    }
  }
}

async function checkCoordinators(machines: Machines): Promise<void> {
  const { coordinators } = machines;
  const applied = (): number[] => [...coordinators.values()].map((each) => each.tree().zxid);
  await machines.until(
    'all coordinators have caught up',
    () => coordinators.size === 3 && new Set(applied()).size === 1,
  );
  const hashes = new Set([...coordinators.values()].map((each) => each.stateHash()));
  require(hashes.size === 1, 'coordinators differ', () => `at zxid ${applied()[0]}`);
}

/** Checks the records that a `read_committed` SDK consumer reads from the beginning, and the offsets of the groups. */
export async function checkReads(machines: Machines, ledger: Ledger): Promise<void> {
  // A new leader's high watermark and the markers of a transaction may arrive later than the acknowledgement.
  const read = await machines.complete('a consumer reads all records', readAll(machines, ledger.partitions, 10_000));
  for (const { partition, found } of read)
    checkRecords(partition, found, partition.openFrom ?? Number.POSITIVE_INFINITY, 'consumer');
  for (const [groupId, expected] of ledger.groupOffsets) {
    const listed = machines.client.admin().listGroupOffsets(groupId, { partitions: [consumed] });
    const offset = Number((await machines.complete('group offsets are read', listed))[0]?.offset);
    require(offset === expected, 'committed offset is lost', () => `${groupId} is at ${offset}, expected ${expected}`);
  }
}

/**
 * Reads what the victim serves before all other replicas have returned and could correct it. It need not serve
 * anything. The open transaction hides the records that are being written.
 */
export async function checkEarlyReads(machines: Machines, ledger: Ledger): Promise<void> {
  const led = ledger.partitions.filter((name) => machines.stateOf(name)?.leader === victimId);
  if (led.length === 0) return;
  const read = await machines.complete('a consumer reads from the victim', readAll(machines, led, earlyReadMs));
  for (const { partition, found } of read) {
    const position = (found.at(-1)?.offset ?? -1) + 1;
    checkRecords(partition, found, partition.openFrom ?? Number.POSITIVE_INFINITY, 'early consumer', position);
  }
}

async function readAll(
  machines: Machines,
  partitions: readonly PartitionLedger[],
  limitMs: number,
): Promise<{ partition: PartitionLedger; found: Written[] }[]> {
  const consumer = machines.client.consumer({ 'auto.offset.reset': 'earliest', 'isolation.level': 'read_committed' });
  const names = partitions.map(({ topic, partition }) => ({ topic, partition }));
  const found = names.map((): Written[] => []);
  consumer.assign(names);
  const deadlineMs = machines.sim.nowMs + limitMs;
  for (const [index, { records, openFrom }] of partitions.entries()) {
    const end = openFrom ?? (records.at(-1)?.offset ?? -1) + 1;
    // Unlike `poll`, `position` waits for a leader.
    const isRead = async (): Promise<boolean> =>
      found[index]?.length !== 0 && Number(await consumer.position(names[index] as PartitionName)) >= end;
    while (end > 0 && machines.sim.nowMs < deadlineMs && !(await isRead())) {
      for (const { topic, partition, offset, key, value } of await consumer.poll(100)) {
        const list = found[names.findIndex((name) => name.topic === topic && name.partition === partition)];
        list?.push({ offset: Number(offset), key: text(key) ?? '', value: text(value) });
      }
    }
  }
  await consumer.close();
  return partitions.map((partition, index) => ({ partition, found: found[index] ?? [] }));
}

function text(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : Buffer.from(bytes).toString();
}

/** A new producer with the same transactional id aborts the open transaction. */
async function checkWrites(machines: Machines, ledger: Ledger): Promise<void> {
  const writes = new Writes(machines, ledger);
  await machines.complete('a repeated batch is acknowledged', writes.repeatLast());
  await machines.complete('a transaction commits', writes.commit(transactionalProducer(machines), 'paid', 'last'));
  for (const partition of ledger.partitions) partition.openFrom = undefined;
  await machines.complete('records are acknowledged', writes.send({ after: 'first' }));
  await writes.commitOffset('billing', 4);
}

/** Reads the segments of every replica without the broker's code. Compaction may be at different stages on them. */
async function checkReplicas(machines: Machines, ledger: Ledger): Promise<void> {
  const { partitions } = machines;
  const endsAgree = (name: PartitionName): boolean =>
    new Set(ids.map((id) => machines.replica(id, name)?.log.logEndOffset)).size === 1;
  // While the cleaner swaps segments, their records are in a file with another suffix.
  const isSwapping = (id: number): boolean =>
    [...machines.node(`b${id}`).disk.files().keys()].some((path) => path.endsWith('.swap'));
  const isSettled = (): boolean => machines.areInSync() && partitions.every(endsAgree) && !ids.some(isSwapping);
  await machines.until('all replicas are in sync', isSettled);
  for (const name of partitions) {
    const expected = expectedOnDisks(machines, ledger, name);
    const logs = ids.map((id) => storedBatches(machines, id, name, expected?.startOffset ?? 0));
    // A clock that is ahead closes the segments of an internal topic early, and that replica compacts them first.
    const wasCompacted = ids.some((id) => machines.replica(id, name)?.log.wasCompacted);
    for (const [index, log] of logs.entries()) {
      if (expected !== undefined) {
        const records = committedRecords(log).filter(({ offset }) => offset >= expected.startOffset);
        checkRecords(expected, records, Number.POSITIVE_INFINITY, `files of b${ids[index]}`);
      }
      require((expected?.isCompacted ?? wasCompacted) || log.equals(logs[2] as Buffer), 'replicas differ', () =>
        `${name.topic}-${name.partition} on b${ids[index]} and b3`);
    }
  }
}

/** The consumers have checked the records of a tiered topic that are only in the store. */
function expectedOnDisks(machines: Machines, ledger: Ledger, name: PartitionName): PartitionLedger | undefined {
  const expected = ledger.partitions.find((each) => each.topic === name.topic && each.partition === name.partition);
  if (expected === undefined || !ledger.topics.get(name.topic)?.config['remote.storage.enable']) return expected;
  return {
    ...expected,
    startOffset: Math.max(...ids.map((id) => machines.replica(id, name)?.log.logStartOffset ?? 0)),
  };
}

function storedBatches(machines: Machines, brokerId: number, name: PartitionName, startOffset: number): Buffer {
  const { disk } = machines.node(`b${brokerId}`);
  const batches = dataDirectories
    .flatMap((directory) => segmentPaths(disk, `${directory}/${name.topic}-${name.partition}`))
    .flatMap((path) =>
      [...batchesIn(disk.contentOf(path))]
        .filter(({ endOffset }) => endOffset > startOffset)
        .map(({ bytes, baseOffset }) => {
          const validation = validateBatch(bytes, 0, { maxBatchBytes: bytes.length, source: 'log' });
          require(validation.kind === 'valid', 'corrupt batch remains', () =>
            `b${brokerId} ${path} at offset ${baseOffset}`);
          return bytes;
        }),
    );
  return Buffer.concat(batches);
}

/** The records of a log, without those of transactions that no COMMIT marker follows. */
function committedRecords(log: Uint8Array): Written[] {
  const records: Written[] = [];
  const committing = new Set<number>();
  for (const { header, bytes } of [...batchesOf(log)].reverse()) {
    if (header.isControl) {
      if (readMarker(bytes)?.outcome === 'commit') committing.add(header.producerId);
      else committing.delete(header.producerId);
    } else if (!header.isTransactional || committing.has(header.producerId)) {
      const decoded = [...decodeRecords(bytes)];
      records.unshift(
        ...decoded.map(({ offset, key, value }) => ({ offset, key: text(key) ?? '', value: text(value) })),
      );
    }
  }
  return records;
}

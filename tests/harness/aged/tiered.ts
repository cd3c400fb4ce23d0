// Gives a running cluster a tiered topic whose old records are a `History` in its bucket.
import assert from 'node:assert/strict';
import {
  type BackupState,
  decodeBackupState,
  decodePoint,
  encodeBackupState,
  encodePoint,
  hashOf,
  parsePointName,
  pointName,
  pointsFolder,
} from '@naru/broker/backup';
import type { NewTopic } from '@naru/client';
import { openSession } from '@naru/coordinator-client';
import { apis } from '@naru/kafka-protocol';
import { batchesOf, decodeRecords } from '@naru/record';
import { createNodeRuntime } from '@naru/runtime/node';
import {
  decodePartitionState,
  encodePartitionState,
} from '../../../services/broker/src/metadata/partition-state-codec.ts';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { range } from '../expensive-requests.ts';
import { waitUntil } from '../wait.ts';
import { type DeployedCluster, patiently } from './cluster.ts';
import { type History, type HistoryShape, roundMs, roundsPerDay, usualRecordsPerRound } from './history.ts';
import { batchOf, produce } from './requests.ts';
import { host, inParallel, patienceMs, Retriable, retry } from './wire.ts';

export const topic = 'tiered';
export const month = { rounds: 30 * roundsPerDay, points: 2, recordsPerRound: usualRecordsPerRound, pageEntries: 16 };
const retentionMs = month.rounds * roundMs;
const sampledPartitions = 25;

/** Changes znodes with a compare-and-set, as a broker does. */
async function rewrite(
  cluster: DeployedCluster,
  all: readonly string[],
  change: (path: string, data: Uint8Array) => Uint8Array,
): Promise<void> {
  const servers = [1, 2, 3].map((id) => `${host}:${cluster.port('coordinator', id)}`);
  const session = await openSession(createNodeRuntime(), { servers });
  await inParallel(all.length, 50, (i) =>
    retry(async () => {
      const { path, data, stat } = (await session.getData(all[i] as string)) ?? assert.fail(`${all[i]} is missing`);
      await session
        .write([{ kind: 'set-data', path, data: change(path, data), version: stat.version }])
        .catch((error) => {
          throw error.code === 'bad-version' ? new Retriable(error.message) : error;
        });
    }),
  ).finally(() => session.close());
}

/** Waits until no round runs. */
async function changeBackup(cluster: DeployedCluster, change: Partial<BackupState>): Promise<BackupState> {
  let state!: BackupState;
  await rewrite(cluster, [paths.backup], (path, data) => {
    state = decodeBackupState(path, data);
    if (state.endedRound < state.round) throw new Retriable('a round is running');
    return encodeBackupState({ ...state, ...change });
  });
  return state;
}

async function waitForPoint({ client }: DeployedCluster, afterRound: number): Promise<void> {
  const describe = () => client.admin().describeBackup(patiently);
  const isSaved = async (): Promise<boolean> => ((await describe())?.lastComplete?.round ?? 0) > afterRound;
  if (!(await waitUntil(isSaved, patienceMs, 200))) assert.fail(`no complete point: ${(await describe())?.problem}`);
}

/** Makes the next round due, because a requested point would not expire another. */
export async function runRound(cluster: DeployedCluster): Promise<void> {
  await waitForPoint(cluster, (await changeBackup(cluster, { scheduledMs: 0 })).round);
}

export async function offsetsOf(
  { client, bucket }: DeployedCluster,
  spec: 'earliest' | 'earliest-local' | 'latest',
): Promise<number[]> {
  const all = range(bucket.history?.plan.partitions ?? 0).map((partition) => ({ topic, partition, spec }));
  return (await client.admin().listOffsets(all, patiently)).map(({ offset }) => Number(offset));
}

export async function waitForOffset(
  cluster: DeployedCluster,
  spec: Parameters<typeof offsetsOf>[1],
  min: number,
): Promise<void> {
  const isReached = async (): Promise<boolean> => Math.min(...(await offsetsOf(cluster, spec))) >= min;
  assert(await waitUntil(isReached, patienceMs, 250), `the ${spec} offsets did not reach ${min}`);
}

/** Enables the backup, and replaces its first point with those of the history. */
export async function installHistory(
  cluster: DeployedCluster,
  shape: HistoryShape,
  { configs, assignments }: Omit<NewTopic, 'name'> = {},
): Promise<History> {
  const [{ bucket }, admin, { partitions, pageEntries }] = [cluster, cluster.client.admin(), shape];
  const settings = { url: bucket.url, retainedPoints: month.points, excludedTopics: ['topic-*'] };
  await admin.enableBackup(settings, patiently);
  await waitForPoint(cluster, 0);
  const tiering = { 'remote.storage.enable': true, 'local.retention.ms': 1_000, 'retention.ms': -1, ...configs };
  await admin
    .createTopics([{ name: topic, ...(assignments ? { assignments } : { partitions }), configs: tiering }], patiently)
    .orThrow();
  await cluster.waitUntilInSync();
  await runRound(cluster);
  const before = await changeBackup(cluster, {});
  const folder = `${before.id}/${pointsFolder}`;
  const real = decodePoint(folder, bucket.find(folder + before.point)?.read() ?? assert.fail('the point is missing'));
  const { topicId } = real.partitions.find((saved) => saved.topic === topic) ?? assert.fail('the topic is not saved');
  const [lastRound, lastMs] = [before.round + shape.rounds + shape.points, Date.now() - roundMs];
  const history = await bucket.addHistory({ ...shape, backupId: before.id, topicId, lastRound, lastMs });
  for (const key of [...bucket.list(folder)]) bucket.delete(key);
  let name = '';
  for (const [i, { round, timeMs }] of history.points.entries()) {
    const saved = real.partitions.map((each) => ({
      ...each,
      ...(each.topic === topic && history.manifestsOf(each.partition)[i]?.saved),
    }));
    const point = { ...real, round, timeMs, parentHash: parsePointName(name)?.hash, partitions: saved };
    const bytes = encodePoint(point);
    name = pointName(point, hashOf(bytes));
    bucket.put(folder + name, bytes);
  }
  const rounds = { round: lastRound, endedRound: lastRound, listedRound: lastRound };
  const times = { enabledMs: Date.now(), scheduledMs: Date.now() };
  await changeBackup(cluster, { ...rounds, ...times, point: name, complete: { name, timeMs: lastMs }, pageEntries });
  // In a new epoch, the empty replicas continue after the remote records, as after the loss of their disks.
  const offset = history.endOffset;
  const remote = {
    retainedFrom: history.points.at(-1)?.manifest.startOffset,
    deletedBelow: offset,
    tieredEnd: { offset, epoch: 0 },
  };
  await rewrite(
    cluster,
    range(partitions).map((partition) => paths.partitionState(topic, partition)),
    (path, data) => {
      const state = decodePartitionState(path, data);
      return encodePartitionState({ ...state, ...remote, leaderEpoch: state.leaderEpoch + 1 });
    },
  );
  await waitForOffset(cluster, 'latest', offset);
  return history;
}

export async function createTiered(cluster: DeployedCluster, size: number): Promise<void> {
  const shape = { ...month, partitions: Math.ceil(1_000 * size) };
  const { endOffset } = await installHistory(cluster, shape, { configs: { 'retention.ms': retentionMs } });
  await retry(() => produce(cluster.wire, topic, batchOf(['new'])));
  await runRound(cluster);
  await waitForOffset(cluster, 'earliest-local', endOffset + 1);
}

/** Runs a round, checks the offsets of all partitions, and reads an old, a middle and the new record of some. */
export async function checkTiered(cluster: DeployedCluster): Promise<void> {
  const { wire, bucket } = cluster;
  const history = bucket.history ?? assert.fail('the bucket has no history');
  const { endOffset, plan } = history;
  await runRound(cluster);
  await waitForOffset(cluster, 'latest', endOffset + 1);
  await waitForOffset(cluster, 'earliest', plan.points * plan.recordsPerRound);
  const start = Math.max(...(await offsetsOf(cluster, 'earliest')));
  assert(history.timeOf(start - 1) <= Date.now() - retentionMs, `the record ${start - 1} has expired early`);
  await inParallel(sampledPartitions, sampledPartitions, async (i) => {
    const partition = Math.floor((i * plan.partitions) / sampledPartitions);
    // Retention continues during the check.
    const old = start + 3 * plan.recordsPerRound;
    for (const fetchOffset of [old, Math.floor(old + (i * (endOffset - old)) / sampledPartitions), endOffset]) {
      const record = await retry(async () => {
        const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 }] }];
        const port = (await wire.leaders(topic))[partition] as number;
        const response = await wire.call(port, apis.fetch, 11, { maxWaitMs: 500, minBytes: 1, topics });
        const [batch] = batchesOf(response.topics[0]?.partitions[0]?.records ?? new Uint8Array());
        if (batch === undefined) throw new Retriable(`${topic}-${partition} does not return offset ${fetchOffset}`);
        return [...decodeRecords(batch.bytes)][0];
      });
      assert.equal(
        Buffer.from(record?.key ?? record?.value ?? []).toString(),
        fetchOffset < endOffset ? `${fetchOffset}` : 'new',
      );
    }
  });
}

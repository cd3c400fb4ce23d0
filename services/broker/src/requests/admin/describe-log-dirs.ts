import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { PartitionLog } from '../../log/partition-log.ts';
import { clusterRefusal, theCluster } from '../authorization/access.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofBroker } from '../response-source.ts';
import type { DescribeLogDirsDependencies } from './admin-dependencies.ts';
import { sizesOf } from './volume.ts';

export const describeLogDirsApi = defineApi(brokerMethods.describeLogDirs, {
  cost: largeCost,
  source: ofBroker,
  rule: wholeRequest(
    [need('describe', 'cluster')],
    () => theCluster,
    ({ error }) => ({
      directories: [{ path: '', errorCode: errorCodes[error], replicas: [], totalBytes: -1, usableBytes: -1 }],
    }),
  ),
  handle: ({ logs }, request) => describeLogDirs(logs, request),
  audit: 'none',
}).withKafka(apis.describeLogDirs, [1, 5], async ({ topics }, { call, deps, caller, needs }) => {
  const refusal = clusterRefusal(deps, needs, caller);
  if (refusal !== undefined) return { errorCode: errorCodes[refusal.error], results: [] };
  const partitions = (topics ?? []).flatMap(({ topic, partitions: indexes }) =>
    indexes.map((partition) => ({ topic, partition })),
  );
  const { directories } = await call({ partitions });
  // An empty list requests only the directories.
  const isWithoutReplicas = topics !== null && partitions.length === 0;
  return {
    results: directories.map((one) => {
      return wireDirectory(isWithoutReplicas ? { ...one, replicas: [] } : one);
    }),
  };
});

/** A directory whose disk has not responded for this long is described without the size of the disk. */
const stalledMsMax = 500;

/** DescribeLogDirs: this broker's log directories, with the size of each disk and replica. */
async function describeLogDirs(
  { replicas, storage: { directories, mover }, volume }: DescribeLogDirsDependencies,
  request: broker.DescribeLogDirsRequest,
): Promise<broker.DescribeLogDirsResponse> {
  const requested = new Set(request.partitions.map(({ topic, partition }) => `${topic}/${partition}`));
  const isRequested = (log: PartitionLog): boolean =>
    requested.size === 0 || requested.has(`${log.topic}/${log.partition}`);
  const describe = async (path: string): Promise<broker.LogDir> => {
    const described: broker.LogDir = {
      path,
      errorCode: errorCodes.NONE,
      replicas: [],
      totalBytes: -1,
      usableBytes: -1,
    };
    const directory = directories.at(path);
    if (directory === undefined) {
      const errorMessage = `${path} is offline: ${directories.failureOf(path)}`;
      return { ...described, errorCode: errorCodes.KAFKA_STORAGE_ERROR, errorMessage };
    }
    for (const { partition } of replicas.hosted) {
      if (partition === undefined || !directory.logs.has(partition.log) || !isRequested(partition.log)) continue;
      const { topic, index, log, highWatermark } = partition;
      const offsetLag = Math.max(0, highWatermark - log.logEndOffset);
      described.replicas.push({ topic, partition: index, sizeBytes: log.sizeBytes, offsetLag });
    }
    for (const { log, target, copy } of mover.moves) {
      if (target !== directory || !isRequested(log)) continue;
      const { sizeBytes } = copy;
      const remainingShare = Math.max(0, 1 - sizeBytes / Math.max(1, log.sizeBytes));
      const offsetLag = Math.ceil(remainingShare * (log.logEndOffset - log.logStartOffset));
      described.replicas.push({ topic: log.topic, partition: log.partition, sizeBytes, offsetLag, isFuture: true });
    }
    if (directories.isCordoned(path)) described.isCordoned = true;
    const isStalled = (directories.guardOf(path)?.monitor.overdueMs() ?? 0) > stalledMsMax;
    return isStalled ? described : { ...described, ...(await sizesOf(volume, path)) };
  };
  return { directories: await Promise.all(directories.paths.map(describe)) };
}

function wireDirectory({
  path,
  errorCode,
  replicas,
  totalBytes,
  usableBytes,
  isCordoned = false,
}: broker.LogDir): ResponseOf<typeof apis.describeLogDirs>['results'][number] {
  const byTopic = groupBy(replicas, ({ topic }) => topic);
  return {
    errorCode,
    logDir: path,
    isCordoned,
    totalBytes,
    usableBytes,
    topics: [...byTopic].map(([name, list]) => ({
      name,
      partitions: list.map(({ partition, sizeBytes, offsetLag, isFuture = false }) => {
        return { partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: isFuture };
      }),
    })),
  };
}

import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { theCluster } from '../authorization/access.ts';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { sizesOf, type Volume } from './volume.ts';

export interface DescribeLogDirsDependencies {
  readonly replicas: ReplicaManager;
  readonly storage: Pick<LogManager, 'directories' | 'mover' | 'get'>;
  readonly volume: Volume;
}

export const describeLogDirsRule: Rule<broker.DescribeLogDirsRequest, broker.DescribeLogDirsResponse> = wholeRequest(
  [need('describe', 'cluster')],
  () => theCluster,
  ({ error }) => ({
    directories: [{ path: '', errorCode: errorCodes[error], replicas: [], totalBytes: -1, usableBytes: -1 }],
  }),
);

/** A directory whose disk has not responded for this long is described without the size of the disk. */
const stalledMsMax = 500;

/** DescribeLogDirs: this broker's log directories, with the size of each disk and replica. */
export async function describeLogDirs(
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

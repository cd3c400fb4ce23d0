import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { theCluster } from '../authorization/access.ts';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { sizesOf, type Volume } from './volume.ts';

export interface DescribeLogDirsDependencies {
  readonly replicas: ReplicaManager;
  /** `log.dirs`, of which there is exactly one. */
  readonly logDirectory: string;
  /** The volume that contains the log directory. */
  readonly volume: Volume;
}

export const describeLogDirsRule: Rule<broker.DescribeLogDirsRequest, broker.DescribeLogDirsResponse> = wholeRequest(
  [need('describe', 'cluster')],
  () => theCluster,
  ({ error }) => ({
    directories: [{ path: '', errorCode: errorCodes[error], replicas: [], totalBytes: -1, usableBytes: -1 }],
  }),
);

/** DescribeLogDirs: this broker's log directory, with the size of the disk and of each replica in it. */
export async function describeLogDirs(
  deps: DescribeLogDirsDependencies,
  request: broker.DescribeLogDirsRequest,
): Promise<broker.DescribeLogDirsResponse> {
  const requested = new Set(request.partitions.map(({ topic, partition }) => `${topic}/${partition}`));
  const replicas: broker.LogDirReplica[] = [];
  for (const { partition } of deps.replicas.hosted) {
    if (partition === undefined) continue;
    const { topic, index, log, highWatermark } = partition;
    if (requested.size > 0 && !requested.has(`${topic}/${index}`)) continue;
    const offsetLag = Math.max(0, highWatermark - log.logEndOffset);
    replicas.push({ topic, partition: index, sizeBytes: log.sizeBytes, offsetLag });
  }
  const path = deps.logDirectory;
  return { directories: [{ path, errorCode: errorCodes.NONE, replicas, ...(await sizesOf(deps.volume, path)) }] };
}

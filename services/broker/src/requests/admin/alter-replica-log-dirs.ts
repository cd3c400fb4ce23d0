import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { normalizedDirectory } from '../../config/data-directories.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofBroker } from '../response-source.ts';
import type { DescribeLogDirsDependencies } from './admin-dependencies.ts';

type Dependencies = Pick<DescribeLogDirsDependencies, 'storage'> & { readonly publisher: MetadataPublisher };

const topicLengthMax = 249;

export const alterReplicaLogDirsApi = defineApi(brokerMethods.alterReplicaLogDirs, {
  cost: largeCost,
  source: ofBroker,
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    (refusal, { replicas }) => ({ results: replicas.map((replica) => resultOf(replica, refusal)) }),
  ),
  handle: ({ logs }, request) => alterReplicaLogDirs(logs, request),
  audit: ({ replicas }, { results }) =>
    results.map(({ topic, partition, errorCode }, i) => ({ topic, partition, path: replicas[i]?.path, errorCode })),
}).withKafka(apis.alterReplicaLogDirs, [1, 2], async ({ dirs }, { call }) => {
  const replicas = dirs.flatMap(({ path, topics }) =>
    topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, partition, path }))),
  );
  const { results } = await call({ replicas });
  return {
    results: [...groupBy(results, ({ topic }) => topic)].map(([topicName, list]) => ({
      topicName,
      partitions: list.map(({ partition, errorCode }) => ({ partitionIndex: partition, errorCode })),
    })),
  };
});

/** AlterReplicaLogDirs: starts the moves, and responds when they would survive a restart of the broker. */
async function alterReplicaLogDirs(
  deps: Dependencies,
  { replicas }: broker.AlterReplicaLogDirsRequest,
): Promise<broker.AlterReplicaLogDirsResponse> {
  const nameOf = ({ topic, partition }: broker.ReplicaLogDir): string => `${topic}-${partition}`;
  const counts = new Map<string, number>();
  for (const replica of replicas) counts.set(nameOf(replica), (counts.get(nameOf(replica)) ?? 0) + 1);
  const repeated: Refusal = refuse('INVALID_REQUEST', 'the request lists this replica more than once');
  const results: broker.ReplicaLogDirResult[] = [];
  for (const replica of replicas) {
    results.push(resultOf(replica, counts.get(nameOf(replica)) === 1 ? await start(deps, replica) : repeated));
  }
  return { results };
}

async function start(
  { storage, publisher }: Dependencies,
  replica: broker.ReplicaLogDir,
): Promise<Refusal | undefined> {
  const { directories, mover } = storage;
  const path = directories.paths.find((each) => normalizedDirectory(each) === normalizedDirectory(replica.path));
  if (path === undefined) {
    return refuse('LOG_DIR_NOT_FOUND', `the log directories of this broker are ${directories.paths.join(', ')}`);
  }
  const target = directories.at(path);
  if (target === undefined) return refuse('KAFKA_STORAGE_ERROR', `${path} is offline: ${directories.failureOf(path)}`);
  const topicId = publisher.image.topics.get(replica.topic)?.id ?? '';
  if (directories.offlineLogs.has(replicaKey(topicId, replica.partition))) {
    return refuse('KAFKA_STORAGE_ERROR', 'the current directory of the replica is offline');
  }
  const log = storage.get(topicId, replica.partition);
  if (directories.isCordoned(path) && !(log !== undefined && target.logs.has(log))) {
    return refuse('INVALID_REPLICA_ASSIGNMENT', `${path} is listed in cordoned.log.dirs`);
  }
  if (log === undefined) {
    if (replica.topic.length <= topicLengthMax) directories.prefer(replica, path);
    return refuse('REPLICA_NOT_AVAILABLE', `this broker has no such replica; if it receives one, it uses ${path}`);
  }
  try {
    await mover.move(log, target);
    return undefined;
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return refuse('KAFKA_STORAGE_ERROR', error.message);
  }
}

function resultOf(
  { topic, partition }: broker.ReplicaLogDir,
  refusal: Refusal | undefined,
): broker.ReplicaLogDirResult {
  return { topic, partition, errorCode: errorCodes.NONE, errorMessage: '', ...(refusal && errorFields(refusal)) };
}

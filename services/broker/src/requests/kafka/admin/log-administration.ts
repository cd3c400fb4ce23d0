import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { alterReplicaLogDirsRule } from '../../admin/alter-replica-log-dirs.ts';
import { deleteRecordsRule } from '../../admin/delete-records.ts';
import { describeLogDirsRule } from '../../admin/describe-log-dirs.ts';
import { describeProducersRule } from '../../admin/describe-producers.ts';
import { clusterRefusal } from '../../authorization/access.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

const costBytes = 65_536;

/** DeleteRecords 0–2. */
export function deleteRecordsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 2],
    costBytes,
    needs: deleteRecordsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.deleteRecords, options, async ({ topics, timeoutMs }, _, caller) => {
    const partitions = topics.flatMap((topic) =>
      topic.partitions.map(({ partitionIndex, offset }) => {
        return { topic: topic.name, partition: partitionIndex, beforeOffset: offset };
      }),
    );
    const deleted = await deps.calls.deleteRecords({ partitions, timeoutMs }, caller);
    let next = 0;
    return {
      topics: topics.map((topic) => ({
        name: topic.name,
        partitions: topic.partitions.map(({ partitionIndex }) => {
          const { lowWatermark, errorCode } = deleted.partitions[next++] as broker.RecordsDeleted;
          return { partitionIndex, lowWatermark, errorCode };
        }),
      })),
    };
  });
}

/** DescribeLogDirs 1–5. */
export function describeLogDirsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [1, 5],
    costBytes,
    needs: describeLogDirsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeLogDirs, options, async ({ topics }, _, caller) => {
    const refusal = clusterRefusal(deps, describeLogDirsRule.needs, caller);
    if (refusal !== undefined) return { errorCode: errorCodes[refusal.error], results: [] };
    const partitions = (topics ?? []).flatMap(({ topic, partitions: indexes }) =>
      indexes.map((partition) => ({ topic, partition })),
    );
    const { directories } = await deps.calls.describeLogDirs({ partitions }, caller);
    // An empty list requests only the directories.
    const isWithoutReplicas = topics !== null && partitions.length === 0;
    return {
      results: directories.map((one) => {
        return wireDirectory(isWithoutReplicas ? { ...one, replicas: [] } : one);
      }),
    };
  });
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

/** AlterReplicaLogDirs 1–2. */
export function alterReplicaLogDirsApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [1, 2], needs: alterReplicaLogDirsRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.alterReplicaLogDirs, options, async ({ dirs }, _, caller) => {
    const replicas = dirs.flatMap(({ path, topics }) =>
      topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, partition, path }))),
    );
    const { results } = await deps.calls.alterReplicaLogDirs({ replicas }, caller);
    return {
      results: [...groupBy(results, ({ topic }) => topic)].map(([topicName, list]) => ({
        topicName,
        partitions: list.map(({ partition, errorCode }) => ({ partitionIndex: partition, errorCode })),
      })),
    };
  });
}

type RequestedProducers = RequestOf<typeof apis.describeProducers>['topics'];

/** DescribeProducers 0. */
export function describeProducersApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 0],
    costBytes,
    needs: describeProducersRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeProducers, options, async ({ topics }, _, caller) => ({
    topics: await Promise.all(topics.map((one) => producersOf(deps, one, caller))),
  }));
}

async function producersOf(
  { calls }: KafkaDependencies,
  { name, partitionIndexes }: RequestedProducers[number],
  caller: KafkaCaller,
): Promise<ResponseOf<typeof apis.describeProducers>['topics'][number]> {
  const requested = partitionIndexes.map((partition) => ({ topic: name, partition }));
  const { partitions } = await calls.describeProducers({ partitions: requested }, caller);
  return {
    name,
    partitions: partitions.map(({ partition, errorCode, producers }) => ({
      partitionIndex: partition,
      errorCode,
      activeProducers: producers.map(({ coordinatorEpoch = -1, transactionStartOffset = -1, ...producer }) => ({
        ...producer,
        coordinatorEpoch,
        currentTxnStartOffset: transactionStartOffset,
      })),
    })),
  };
}

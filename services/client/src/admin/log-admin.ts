import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { toBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { isCount, isListOf, isObject, isText, mustBe } from '../usage.ts';
import { checkRecordsToDelete } from './admin-usage.ts';
import { askLeaders } from './at-leaders.ts';
import type { TimeLimit } from './call-runner.ts';
import { liveBrokerIds } from './cluster-admin.ts';
import type {
  DeletedRecords,
  LogDirDescription,
  RecordsToDelete,
  ReplicaBatches,
  ReplicaLogDir,
  ReplicaLogDirResult,
  ReplicaRead,
} from './log-results.ts';

const replicaBytesMax = 1_048_576;
/** A leader waits for followers for this share of a request's time, so that one partition cannot fail the others. */
const leaderShare = 0.8;

/** Admin calls for the logs of brokers. */
export class LogAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async deleteRecords(targets: readonly RecordsToDelete[], limit: TimeLimit): Promise<DeletedRecords[]> {
    checkRecordsToDelete(targets);
    const deadlineMs = limit.deadlineMs();
    const { calls, config } = this.#cluster;
    const wanted = targets.map(({ topic, partition, beforeOffset }) => {
      return { topic, partition, beforeOffset: Number(beforeOffset) };
    });
    const results = await askLeaders(this.#cluster, wanted, {
      name: 'DeleteRecords',
      deadlineMs,
      ask: async (id, partitions, hasMoved) => {
        const timeoutMs = Math.ceil(leaderShare * Math.min(limit.timeoutMs(), config['request.timeout.ms']));
        const request = { partitions, timeoutMs };
        return (await calls.sendOnce(id, brokerMethods.deleteRecords, request, deadlineMs, hasMoved)).partitions;
      },
    });
    return results.map((result, i) => {
      const { topic, partition } = targets[i] as RecordsToDelete;
      if (result instanceof KafkaError) return { topic, partition, error: result, lowWatermark: undefined };
      return { topic, partition, error: undefined, lowWatermark: BigInt(result.lowWatermark) };
    });
  }

  async describeDirs(
    brokerIds: readonly number[] | undefined,
    limit: TimeLimit,
  ): Promise<ReadonlyMap<number, readonly LogDirDescription[]>> {
    const isValid = brokerIds === undefined || isListOf(isCount, brokerIds);
    mustBe(isValid, 'describeLogDirs takes a list of broker ids, which are numbers: describeLogDirs([1, 2])');
    const ids = brokerIds ?? (await liveBrokerIds(this.#cluster, limit));
    const deadlineMs = limit.deadlineMs();
    const described = ids.map(async (id) => [id, await this.#dirsOf(id, deadlineMs)] as const);
    return new Map(await Promise.all(described));
  }

  async #dirsOf(brokerId: number, deadlineMs: number): Promise<LogDirDescription[]> {
    const method = brokerMethods.describeLogDirs;
    const response = await this.#cluster.calls.send(toBroker(brokerId), method, { partitions: [] }, { deadlineMs });
    return response.directories.map(
      ({ path, errorCode, errorMessage = '', replicas, totalBytes, usableBytes, isCordoned }) => ({
        path,
        error: errorCode === 0 ? undefined : errorFromCode(errorCode, errorMessage, { broker: brokerId }),
        replicas: replicas.map(({ isFuture, ...replica }) => (isFuture ? { ...replica, isFuture } : replica)),
        ...(isCordoned && { isCordoned }),
        // A broker that does not know the size of its disk reports neither value.
        ...(totalBytes > 0 ? { totalBytes, usableBytes } : {}),
      }),
    );
  }

  /** Sends one request to each broker, so that a broker that is down fails only its own replicas. */
  async alterDirs(replicas: readonly ReplicaLogDir[], limit: TimeLimit): Promise<ReplicaLogDirResult[]> {
    const isReplica = (one: ReplicaLogDir): boolean =>
      isObject(one) && isText(one.topic) && isCount(one.partition) && isCount(one.brokerId) && isText(one.path);
    mustBe(
      Array.isArray(replicas) && replicas.every(isReplica),
      "alterReplicaLogDirs takes a list of replicas: alterReplicaLogDirs([{ topic: 't', partition: 0, brokerId: 1, path: '/data/b' }])",
    );
    const live = await liveBrokerIds(this.#cluster, limit);
    const errors = new Map<ReplicaLogDir, KafkaError>();
    const requests = [...groupBy(replicas, ({ brokerId }) => brokerId)].map(async ([broker, own]) => {
      try {
        if (!live.includes(broker))
          throw errorFromCode(errorCodes.BROKER_NOT_AVAILABLE, `the running brokers are ${live.join(', ')}`, {
            broker,
          });
        const options = { deadlineMs: limit.deadlineMs() };
        const { results } = await this.#cluster.calls.send(
          toBroker(broker),
          brokerMethods.alterReplicaLogDirs,
          { replicas: own },
          options,
        );
        for (const [i, { topic, partition, errorCode, errorMessage }] of results.entries()) {
          if (errorCode !== 0)
            errors.set(own[i] as ReplicaLogDir, errorFromCode(errorCode, errorMessage, { topic, partition, broker }));
        }
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        for (const replica of own) errors.set(replica, error);
      }
    });
    await Promise.all(requests);
    return replicas.map((one) => ({
      topic: one.topic,
      partition: one.partition,
      brokerId: one.brokerId,
      error: errors.get(one),
    }));
  }

  async readReplica(read: ReplicaRead, limit: TimeLimit): Promise<ReplicaBatches> {
    const usage = "readReplica takes a replica: readReplica({ topic: 't', partition: 0, brokerId: 1, offset: 0 })";
    mustBe(isObject(read) && isText(read.topic) && isCount(read.partition) && isCount(read.brokerId), usage);
    mustBe(isCount(Number(read.offset)) && isCount(read.maxBytes ?? 0), usage);
    const deadlineMs = limit.deadlineMs();
    const { topic, partition, brokerId, offset, maxBytes = replicaBytesMax } = read;
    const request = { topic, partition, offset: Number(offset), maxBytes: Math.min(maxBytes, replicaBytesMax) };
    const method = brokerMethods.readReplica;
    const response = await this.#cluster.calls.send(toBroker(brokerId), method, request, {
      deadlineMs,
    });
    const { errorCode, errorMessage } = response;
    if (errorCode !== 0) throw errorFromCode(errorCode, errorMessage, { topic, partition, broker: brokerId });
    return {
      logStartOffset: BigInt(response.logStartOffset),
      highWatermark: BigInt(response.highWatermark),
      isCompacted: response.isCompacted,
      batches: response.records,
      nextOffset: BigInt(response.nextOffset),
      corruption: response.corruption === '' ? undefined : response.corruption,
    };
  }
}

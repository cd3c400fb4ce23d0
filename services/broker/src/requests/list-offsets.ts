import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { sliceItems, type TurnScheduler } from '@naru/runtime';
import { ScanBudget } from '../log/earlier/understated-batches.ts';
import { StorageError } from '../log/log-errors.ts';
import { codeOf } from '../replication/error-codes.ts';
import type { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import type { Isolation, Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { eachItem, errorFields } from './authorization/acl-rule.ts';
import { need } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { isolationOf } from './isolation.ts';
import type { KafkaCaller } from './kafka/kafka-api.ts';
import type { KafkaDependencies } from './kafka/kafka-dependencies.ts';
import { smallCost } from './limits/request-costs.ts';
import { ofBroker } from './response-source.ts';

/** Timestamps with a special meaning, as in Kafka's protocol. */
const latest = -1;
const earliest = -2;
/** The record with the largest timestamp (KIP-734). */
const maxTimestamp = -3;
/** The first record on the disk, the last one in the object store, and the first one that is not there yet. */
const earliestLocal = -4;
const latestTiered = -5;
const earliestPendingUpload = -6;

const unknown = -1;
/** With this replica id in Kafka's protocol, a tool can also ask a follower. */
const debuggingReplicaId = -2;

/** Maximum number of timestamp searches per partition in one request. Each search may decompress a batch. */
const searchesMax = 16;
const concurrentSearches = 32;

type KafkaRequest = RequestOf<typeof apis.listOffsets>;
type KafkaResponse = ResponseOf<typeof apis.listOffsets>;

export const listOffsetsApi = defineApi(brokerMethods.listOffsets, {
  cost: smallCost,
  source: ofBroker,
  rule: eachItem([need('describe', 'topic')], {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: (requested, refusal) => ({ ...resultOf(requested, 0), ...errorFields(refusal) }),
  }),
  handle: ({ listOffsets }, request) => listOffsets.handle(request),
  audit: 'none',
}).withKafka(apis.listOffsets, [1, 11], (request, { deps, caller }) => translate(deps, request, caller));

/**
 * ListOffsets: returns the earliest offset, the latest offset, or the first offset at or after a timestamp, among the
 * records that consumers can read.
 *
 * - The latest offset is the high watermark, or the last stable offset with read_committed. A new leader whose high
 *   watermark has not reached the start of its epoch may know a lower offset than clients have seen. It returns
 *   OFFSET_NOT_AVAILABLE, and the client retries (row 15, C10).
 * - The latest offset excludes the records that arrive while the request waits, so that a consumer receives them.
 * - A leader that cannot confirm that it has no successor reports only the earliest offset (row 65).
 * - If no record has the timestamp or a later one, the result is offset -1 without an error.
 */
export class ListOffsetsHandler {
  readonly #replicas: ReplicaManager;
  readonly #leaders: LeaderConfirmation;
  readonly #scheduler: TurnScheduler;
  readonly #scannedBytesMax: number;

  constructor(
    replicas: ReplicaManager,
    leaders: LeaderConfirmation,
    scheduler: TurnScheduler,
    scannedBytesMax: number,
  ) {
    this.#scannedBytesMax = scannedBytesMax;
    this.#replicas = replicas;
    this.#leaders = leaders;
    this.#scheduler = scheduler;
  }

  readonly handle = async (request: broker.ListOffsetsRequest): Promise<broker.ListOffsetsResponse> => {
    const isolation = isolationOf(request);
    const searches = new Searches(this.#scheduler, new ScanBudget(this.#scannedBytesMax));
    const start = (requested: broker.PartitionTimestamp): Promise<broker.PartitionOffset> =>
      this.#offsetOf(requested, isolation, searches);
    // The partitions of a slice share one confirmation.
    return { partitions: await this.#scheduler.map(request.partitions, start, sliceItems) };
  };

  #offsetOf(
    requested: broker.PartitionTimestamp,
    isolation: Isolation,
    searches: Searches,
  ): Promise<broker.PartitionOffset> {
    const { leadership } = this.#replicas;
    // The callback runs before the produce requests that wait behind this request.
    if (leadership.isDue(requested.topic, requested.partition)) {
      return new Promise((resolve) =>
        leadership.add(requested.topic, requested.partition, () =>
          resolve(this.#offsetNow(requested, isolation, searches)),
        ),
      );
    }
    return this.#offsetNow(requested, isolation, searches);
  }

  async #offsetNow(
    requested: broker.PartitionTimestamp,
    isolation: Isolation,
    searches: Searches,
  ): Promise<broker.PartitionOffset> {
    const found = this.#replicas.find(requested.topic, '', requested.partition);
    if (found.kind !== 'partition') return resultOf(requested, codeOf[found.kind]);
    const { partition } = found;
    const check = partition.checkLeader(requested.currentLeaderEpoch);
    if (check !== 'leader') return resultOf(requested, codeOf[check]);
    const { leaderEpoch, log } = partition;
    const { logEndOffset } = log;
    const { timestamp } = requested;
    if (timestamp === earliestLocal) return lookUp(requested, partition, isolation);
    if (timestamp !== earliest && !(await this.#leaders.confirm(partition))) {
      return resultOf(requested, codeOf['not-leader']);
    }
    try {
      // A client must find a record below the latest offset as soon as the record was acknowledged, even if a single
      // replica acknowledges it before the disk does.
      const committing = partition.acknowledgedIsCommitted();
      if (committing !== undefined) await committing;
      if (timestamp === earliest || timestamp === latest) {
        const result =
          timestamp === latest
            ? latestOf(requested, partition, isolation)
            : await lookUp(requested, partition, isolation);
        if (partition.leaderEpoch === leaderEpoch)
          result.offset = Math.min(result.offset, Math.max(logEndOffset, partition.logStartOffset));
        return result;
      }
      if (!searches.admits(partition)) return tooManySearches(requested);
      return await searches.add(async () =>
        partition.isLeader
          ? lookUp(requested, partition, isolation, searches.budget)
          : resultOf(requested, codeOf['not-leader']),
      );
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { ...resultOf(requested, codeOf['storage-failed']), errorMessage: error.message };
    }
  }
}

/** The timestamp searches of one request. Several run at a time, and each such slice begins in its own turn. */
class Searches {
  readonly budget: ScanBudget;
  readonly #scheduler: TurnScheduler;
  readonly #counts = new Map<Partition, number>();
  readonly #slice: Promise<unknown>[] = [];
  #turn: Promise<void> = Promise.resolve();

  constructor(scheduler: TurnScheduler, budget: ScanBudget) {
    this.budget = budget;
    this.#scheduler = scheduler;
  }

  admits(partition: Partition): boolean {
    const count = (this.#counts.get(partition) ?? 0) + 1;
    this.#counts.set(partition, count);
    return count <= searchesMax;
  }

  add<Found>(search: () => Promise<Found>): Promise<Found> {
    if (this.#slice.length === concurrentSearches)
      this.#turn = Promise.allSettled(this.#slice.splice(0)).then(() => this.#scheduler.next());
    const found = this.#turn.then(search);
    this.#slice.push(found);
    return found;
  }
}

function tooManySearches(requested: broker.PartitionTimestamp): broker.PartitionOffset {
  const errorMessage = `A request can search a partition for at most ${searchesMax} timestamps. Split the request.`;
  return { ...resultOf(requested, errorCodes.INVALID_REQUEST), errorMessage };
}

function latestOf(
  requested: broker.PartitionTimestamp,
  partition: Partition,
  isolation: Isolation,
): broker.PartitionOffset {
  if (!partition.state.knowsLatestOffset) return resultOf(requested, codeOf['offset-not-available']);
  return resultOf(requested, errorCodes.NONE, partition.endFor(isolation), partition.leaderEpoch);
}

async function lookUp(
  requested: broker.PartitionTimestamp,
  partition: Partition,
  isolation: Isolation,
  budget?: ScanBudget,
): Promise<broker.PartitionOffset> {
  const { retained } = partition;
  const { knowsLatestOffset } = partition.state;
  const found = resultOf(requested, errorCodes.NONE);
  const at = async (offset: number): Promise<broker.PartitionOffset> =>
    resultOf(requested, errorCodes.NONE, offset, await retained.epochOf(offset));
  switch (requested.timestamp) {
    case earliest:
      return at(partition.logStartOffset);
    case earliestLocal:
      return at(Math.max(partition.localStartOffset, partition.logStartOffset));
    case latestTiered:
      return at(((await retained.savedEnd()) ?? 0) - 1);
    case earliestPendingUpload: {
      const offset = Math.max((await retained.savedEnd()) ?? Number.POSITIVE_INFINITY, partition.logStartOffset);
      return offset < partition.highWatermark ? at(offset) : found;
    }
    default: {
      const record =
        requested.timestamp === maxTimestamp
          ? await retained.maxTimestampOffset(budget)
          : await retained.offsetForTimestamp(requested.timestamp, budget);
      if (record === undefined) return found;
      if (record.offset < partition.endFor(isolation)) {
        return resultOf(requested, errorCodes.NONE, record.offset, record.leaderEpoch, record.timestampMs);
      }
      return knowsLatestOffset ? found : resultOf(requested, codeOf['offset-not-available']);
    }
  }
}

function resultOf(
  { topic, partition }: broker.PartitionTimestamp,
  errorCode: number,
  offset = unknown,
  leaderEpoch = unknown,
  timestamp = unknown,
): broker.PartitionOffset {
  return { topic, partition, errorCode, errorMessage: '', offset, timestamp, leaderEpoch };
}

async function translate(deps: KafkaDependencies, request: KafkaRequest, caller: KafkaCaller): Promise<KafkaResponse> {
  const requested: broker.PartitionTimestamp[] = request.topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ timestamp }) => timestamp >= earliestPendingUpload)
      .map(({ partitionIndex, currentLeaderEpoch, timestamp }) => ({
        topic: name,
        partition: partitionIndex,
        currentLeaderEpoch,
        timestamp,
      })),
  );
  const found = await listOffsetsApi.call(
    deps,
    { isolationLevel: request.isolationLevel, partitions: requested },
    caller,
  );
  const results =
    request.replicaId === debuggingReplicaId
      ? await deps.scheduler.map([...found.partitions.entries()], ([index, result]) =>
          ofOwnLog(deps, requested[index] as broker.PartitionTimestamp, result),
        )
      : found.partitions;
  let next = 0;
  return {
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, timestamp }) => {
        if (timestamp < earliestPendingUpload)
          return { partitionIndex, errorCode: errorCodes.INVALID_REQUEST, offset: unknown };
        const { errorCode, offset, timestamp: at, leaderEpoch } = results[next++] as broker.PartitionOffset;
        return { partitionIndex, errorCode, timestamp: at, offset, leaderEpoch };
      }),
    })),
  };
}

/** The bounds of this replica's log, in any role. `result` is that for a consumer, and includes the check of access. */
async function ofOwnLog(
  { replicas }: KafkaDependencies,
  requested: broker.PartitionTimestamp,
  result: broker.PartitionOffset,
): Promise<broker.PartitionOffset> {
  const found = replicas.find(requested.topic, '', requested.partition);
  const isAdmitted = [errorCodes.NONE, codeOf['not-leader'], codeOf['offset-not-available']].includes(result.errorCode);
  if (found.kind !== 'partition' || !isAdmitted) return result;
  const { partition } = found;
  if ([earliest, earliestLocal].includes(requested.timestamp)) return lookUp(requested, partition, 'read_uncommitted');
  if (requested.timestamp !== latest) return result;
  return resultOf(requested, errorCodes.NONE, partition.log.logEndOffset, partition.leaderEpoch);
}

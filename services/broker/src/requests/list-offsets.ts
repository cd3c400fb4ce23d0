import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { StorageError } from '../log/log-errors.ts';
import { codeOf } from '../replication/error-codes.ts';
import type { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import type { Isolation, Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { need } from './authorization/needs.ts';
import { eachItem, errorFields, type Rule } from './authorization/rule.ts';
import { isolationOf } from './isolation.ts';

/** Timestamps with a special meaning, as in Kafka's protocol. */
const latest = -1;
const earliest = -2;
/** The record with the largest timestamp (KIP-734). */
const maxTimestamp = -3;

const unknown = -1;

export const listOffsetsRule: Rule<broker.ListOffsetsRequest, broker.ListOffsetsResponse> = eachItem(
  [need('describe', 'topic')],
  {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: (asked, refusal) => ({ ...answerOf(asked, 0), ...errorFields(refusal) }),
  },
);

/**
 * ListOffsets: returns the earliest offset, the latest offset, or the first one at or after a timestamp, among the
 * records that consumers can read.
 *
 * - The latest offset is the high watermark, or with read_committed the last stable offset. A new leader whose high
 *   watermark has not reached the start of its epoch may know a lower one than clients have seen. It answers
 *   OFFSET_NOT_AVAILABLE, and the client retries (row 15, C10).
 * - A leader that cannot confirm that it has no successor tells only the earliest offset (row 65).
 * - No record has the timestamp or a later one: offset -1, no error.
 */
export class ListOffsetsHandler {
  readonly #replicas: ReplicaManager;
  readonly #leaders: LeaderConfirmation;

  constructor(replicas: ReplicaManager, leaders: LeaderConfirmation) {
    this.#replicas = replicas;
    this.#leaders = leaders;
  }

  readonly handle = async (request: broker.ListOffsetsRequest): Promise<broker.ListOffsetsResponse> => {
    const isolation = isolationOf(request);
    return { partitions: await Promise.all(request.partitions.map((asked) => this.#offsetOf(asked, isolation))) };
  };

  async #offsetOf(asked: broker.PartitionTimestamp, isolation: Isolation): Promise<broker.PartitionOffset> {
    await this.#replicas.leadership.settled(asked.topic, asked.partition);
    const found = this.#replicas.find(asked.topic, '', asked.partition);
    if (found.kind !== 'partition') return answerOf(asked, codeOf[found.kind]);
    const check = found.partition.checkLeader(asked.currentLeaderEpoch);
    if (check !== 'leader') return answerOf(asked, codeOf[check]);
    if (asked.timestamp !== earliest && !(await this.#leaders.confirm(found.partition))) {
      return answerOf(asked, codeOf['not-leader']);
    }
    try {
      // A client must find a record below the latest offset as soon as the record was acknowledged, even if a single
      // replica acknowledges it before the disk does.
      await found.partition.acknowledgedIsCommitted();
      return await lookUp(asked, found.partition, isolation);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { ...answerOf(asked, codeOf['storage-failed']), errorMessage: error.message };
    }
  }
}

async function lookUp(
  asked: broker.PartitionTimestamp,
  partition: Partition,
  isolation: Isolation,
): Promise<broker.PartitionOffset> {
  const { log, logStartOffset } = partition;
  const { knowsLatestOffset } = partition.state;
  const found = answerOf(asked, errorCodes.NONE);
  switch (asked.timestamp) {
    case earliest:
      return { ...found, offset: logStartOffset, leaderEpoch: log.leaderEpochs.epochOf(logStartOffset) };
    case latest:
      if (!knowsLatestOffset) return answerOf(asked, codeOf['offset-not-available']);
      return { ...found, offset: partition.endFor(isolation), leaderEpoch: partition.leaderEpoch };
    default: {
      const record =
        asked.timestamp === maxTimestamp
          ? await log.maxTimestampOffset()
          : await log.offsetForTimestamp(asked.timestamp);
      if (record === undefined) return found;
      if (record.offset < partition.endFor(isolation)) {
        return { ...found, offset: record.offset, timestamp: record.timestampMs, leaderEpoch: record.leaderEpoch };
      }
      return knowsLatestOffset ? found : answerOf(asked, codeOf['offset-not-available']);
    }
  }
}

function answerOf(asked: broker.PartitionTimestamp, errorCode: number): broker.PartitionOffset {
  return {
    topic: asked.topic,
    partition: asked.partition,
    errorCode,
    errorMessage: '',
    offset: unknown,
    timestamp: unknown,
    leaderEpoch: unknown,
  };
}

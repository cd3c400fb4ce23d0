import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { type Expiring, within } from '@naru/runtime';
import { isInternalTopic } from '../../controller/core/topic-name.ts';
import { StorageError } from '../../log/log-errors.ts';
import { isAlive, type MetadataImage, memberOf } from '../../metadata/metadata-image.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Watcher } from '../../replication/watchers.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { RequestDependencies } from '../request-dependencies.ts';
import type { DeleteRecordsDependencies } from './admin-dependencies.ts';

/** Stands for the high watermark in a request: delete all committed records. */
const highWatermark = -1;
const unknown = -1;
const timeoutMsMax = 300_000;
/** Even a request that does not wait for followers gives the coordinators this time to record the deletion. */
const recordMsMin = 5_000;
/** A deletion can roll a segment, which takes about a millisecond. */
const deletionsPerTurn = 20;

export const deleteRecordsApi = defineApi(brokerMethods.deleteRecords, {
  cost: largeCost,
  rule: eachItem([need('delete', 'topic')], {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: (requested, { error, message }) => refused(requested, errorCodes[error], message),
  }),
  handle: deleteRecords,
  audit: (_, { partitions }) =>
    partitions.map(({ topic, partition, lowWatermark: before, errorCode }) => ({
      topic,
      partition,
      before,
      errorCode,
    })),
}).withKafka(apis.deleteRecords, [0, 2], async ({ topics, timeoutMs }, { call }) => {
  const partitions = topics.flatMap((topic) =>
    topic.partitions.map(({ partitionIndex, offset }) => {
      return { topic: topic.name, partition: partitionIndex, beforeOffset: offset };
    }),
  );
  const deleted = await call({ partitions, timeoutMs });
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

/**
 * DeleteRecords (KIP-107): advances the log start offset of partitions that this broker leads. Responds when the log
 * start of every live replica has reached the offset, so that no new leader restores the records. If that takes too
 * long, the result is REQUEST_TIMED_OUT, although the records may still be deleted.
 *
 * - OFFSET_OUT_OF_RANGE above the high watermark, because only committed records can be deleted.
 * - POLICY_VIOLATION for a topic that is only compacted, and INVALID_TOPIC_EXCEPTION for an internal topic, because
 *   their state depends on all records.
 */
async function deleteRecords(
  { logs: deps, scheduler }: RequestDependencies,
  request: broker.DeleteRecordsRequest,
): Promise<broker.DeleteRecordsResponse> {
  const timeoutMs = Math.min(Math.max(0, request.timeoutMs), timeoutMsMax);
  // Repeated entries would wait for the same write, and then all continue in one turn.
  const deletions = new Map<string, Promise<broker.RecordsDeleted>>();
  const start = (requested: broker.RecordsToDelete): Promise<broker.RecordsDeleted> => {
    const key = `${requested.topic}/${requested.partition}/${requested.beforeOffset}`;
    const deletion = deletions.get(key) ?? deleteFrom(deps, requested, timeoutMs);
    deletions.set(key, deletion);
    return deletion;
  };
  return { partitions: await scheduler.map(request.partitions, start, deletionsPerTurn) };
}

async function deleteFrom(
  deps: DeleteRecordsDependencies,
  requested: broker.RecordsToDelete,
  timeoutMs: number,
): Promise<broker.RecordsDeleted> {
  if (isInternalTopic(requested.topic))
    return refused(requested, errorCodes.INVALID_TOPIC_EXCEPTION, 'The topic is internal.');
  await deps.replicas.leadership.settled(requested.topic, requested.partition);
  const found = deps.replicas.find(requested.topic, '', requested.partition);
  if (found.kind !== 'partition') return refused(requested, codeOf[found.kind]);
  const { partition } = found;
  const check = partition.checkLeader(unknown);
  if (check !== 'leader') return refused(requested, codeOf[check]);
  const policy = partition.log.config['cleanup.policy'];
  if (policy.length > 0 && !policy.includes('delete')) {
    return refused(
      requested,
      errorCodes.POLICY_VIOLATION,
      `Records of this topic cannot be deleted: its cleanup.policy is ${policy}.`,
    );
  }
  await partition.acknowledgedIsCommitted();
  const offset = requested.beforeOffset === highWatermark ? partition.highWatermark : requested.beforeOffset;
  if (offset < 0)
    return refused(
      requested,
      codeOf['out-of-range'],
      `${offset} is not a valid offset; use -1 for the high watermark.`,
    );
  // A new leader's high watermark may be lower than the one that clients have seen.
  const { knowsLatestOffset } = partition.state;
  if (offset > partition.highWatermark) {
    if (!knowsLatestOffset) return refused(requested, codeOf['offset-not-available']);
    return refused(requested, codeOf['out-of-range'], `The partition ends at offset ${partition.highWatermark}.`);
  }
  try {
    const isRecorded = await within(deps, Math.max(timeoutMs, recordMsMin), partition.deleteRecordsBefore(offset));
    if (!isRecorded) return refused(requested, codeOf[isRecorded === undefined ? 'timed-out' : 'not-leader']);
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return refused(requested, codeOf['storage-failed'], error.message);
  }
  // The retry deletes the rest. Full followers need the first part deleted before they can confirm the high watermark.
  if (requested.beforeOffset === highWatermark && !knowsLatestOffset)
    return refused(requested, codeOf['offset-not-available']);
  const outcome = await new LowWatermarkWait(deps, partition, offset).within(timeoutMs);
  if (outcome !== 'reached') return refused(requested, codeOf[outcome]);
  return { ...refused(requested, errorCodes.NONE), lowWatermark: lowWatermarkOf(partition, deps.publisher.image) };
}

/** The lowest log start offset of all live replicas, or -1 while a replica has not reported its offset. */
function lowWatermarkOf(partition: Partition, image: MetadataImage): number {
  const replicas = image.topics.get(partition.topic)?.partitions[partition.index]?.replicas ?? [];
  const self = partition.state.leader?.leadership.self.brokerId;
  const others = replicas.flatMap((id) => (id === self ? [] : (memberOf(image, id) ?? [])));
  const starts = others
    .filter((member) => isAlive(image, member))
    .map(({ brokerId, brokerEpoch }) => partition.followerLogStarts.of(brokerId, brokerEpoch) ?? unknown);
  return Math.min(partition.logStartOffset, ...starts);
}

class LowWatermarkWait implements Watcher, Expiring {
  readonly #deps: DeleteRecordsDependencies;
  readonly #partition: Partition;
  readonly #offset: number;
  readonly #leaderEpoch: number;
  #end: ((outcome: 'reached' | 'timed-out' | 'not-leader') => void) | undefined;

  constructor(deps: DeleteRecordsDependencies, partition: Partition, offset: number) {
    this.#deps = deps;
    this.#partition = partition;
    this.#offset = offset;
    this.#leaderEpoch = partition.leaderEpoch;
  }

  async within(timeoutMs: number): Promise<'reached' | 'timed-out' | 'not-leader'> {
    const { deadlines, publisher } = this.#deps;
    const { watchers } = this.#partition.followerLogStarts;
    const ended = new Promise<'reached' | 'timed-out' | 'not-leader'>((resolve) => {
      this.#end = resolve;
    });
    const slot = deadlines.set(this, timeoutMs);
    watchers.add(this);
    // A metadata update may show that a broker has failed. Its replicas are then no longer considered.
    const unsubscribe = publisher.subscribe(() => this.wake());
    this.wake();
    try {
      return await ended;
    } finally {
      deadlines.clear(this, slot);
      watchers.delete(this);
      unsubscribe();
    }
  }

  wake(): void {
    if (this.#partition.checkLeader(this.#leaderEpoch) !== 'leader') this.#end?.('not-leader');
    else if (lowWatermarkOf(this.#partition, this.#deps.publisher.image) >= this.#offset) this.#end?.('reached');
  }

  expired(): void {
    this.#end?.('timed-out');
  }
}

function refused(requested: broker.RecordsToDelete, errorCode: number, errorMessage = ''): broker.RecordsDeleted {
  return { topic: requested.topic, partition: requested.partition, errorCode, errorMessage, lowWatermark: unknown };
}

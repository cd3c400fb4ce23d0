import { errorCodes } from '@naru/kafka-protocol';
import type { shareState } from '@naru/rpc';
import type { Deadlines } from '@naru/runtime';
import { topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { CacheBudget } from './batch-cache.ts';
import { ShareCounters, type ShareError } from './core/share-rules.ts';
import type { DeadLetterWriter } from './dead-letters/dead-letter-writer.ts';
import type { OffsetReset } from './log-position.ts';
import { SharePartition, type SharePartitionOptions } from './share-partition.ts';
import { notLeader } from './state-store.ts';

export interface ShareLeaderOptions extends Omit<SharePartitionOptions, 'counters' | 'budget' | 'onClosed'> {
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaManager;
  /** See `SlowHostMonitor.addedWaitMs`. */
  readonly addedWaitMs?: () => number;
  readonly deadlines: Deadlines;
  readonly letters: DeadLetterWriter;
  /** `group.share.max.share.sessions`. */
  readonly sessionsMax: number;
  /** `fetch.max.bytes`. */
  readonly responseBytesMax: number;
}

export interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

/** The share partitions that this broker leads. It has no timers and watches nothing until a member fetches. */
export class ShareLeader {
  readonly options: ShareLeaderOptions;
  readonly counters = new ShareCounters();
  sessionsCount = 0;
  partitionsCount = 0;
  readonly #budget = new CacheBudget();
  readonly #byGroup = new Map<string, Map<Partition, SharePartition>>();
  #isClosed = false;

  constructor(options: ShareLeaderOptions) {
    this.options = options;
  }

  /** Includes the share partitions that are still loading their state. */
  get partitions(): SharePartition[] {
    const all: SharePartition[] = [];
    for (const ofGroup of this.#byGroup.values()) for (const one of ofGroup.values()) all.push(one);
    return all;
  }

  ofGroup(groupId: string): SharePartition[] {
    return [...(this.#byGroup.get(groupId)?.values() ?? [])];
  }

  /** Returns the partition if this broker leads it. A re-created topic has another id, and therefore new state. */
  find({ topicId, partition }: PartitionId): Partition | ShareError {
    const topic = topicById(this.options.publisher.image, topicId);
    if (topic === undefined) return { error: 'UNKNOWN_TOPIC_ID', message: 'No topic has this id.' };
    if (topic.partitions[partition] === undefined) {
      return { error: 'UNKNOWN_TOPIC_OR_PARTITION', message: `The topic has no partition ${partition}.` };
    }
    const found = this.options.replicas.partitionById(topicId, partition);
    return found?.isLeader && !this.#isClosed ? found : notLeader;
  }

  get(groupId: string, partition: Partition): SharePartition | undefined {
    const found = this.#byGroup.get(groupId)?.get(partition);
    if (found === undefined || found.isLed) return found;
    found.close(notLeader);
    return undefined;
  }

  /** `reset` positions new state. Without it, only existing state is loaded. */
  open(groupId: string, partition: Partition, reset?: OffsetReset): SharePartition {
    const existing = this.get(groupId, partition);
    if (existing !== undefined) return existing;
    const ofGroup = this.#byGroup.get(groupId) ?? new Map<Partition, SharePartition>();
    const onClosed = (): void => {
      if (ofGroup.delete(partition)) this.partitionsCount--;
      if (ofGroup.size === 0) this.#byGroup.delete(groupId);
    };
    const options = { ...this.options, counters: this.counters, budget: this.#budget, onClosed };
    const opened = new SharePartition(options, groupId, partition, reset);
    this.#byGroup.set(groupId, ofGroup.set(partition, opened));
    this.partitionsCount++;
    return opened;
  }

  describe({ keys, loads }: shareState.DescribeSharePartitionsRequest): shareState.DescribeSharePartitionsResponse {
    const partitions = keys.map((key): shareState.DescribedSharePartition => {
      const found = this.find(key);
      const unknown = { logStartOffset: -1, endOffset: -1, stateEpoch: -1, progress: undefined };
      if ('error' in found) return { ...unknown, errorCode: errorCodes[found.error] };
      const shared = loads ? this.open(key.groupId, found) : this.get(key.groupId, found);
      return {
        errorCode: errorCodes.NONE,
        logStartOffset: found.logStartOffset,
        confirmedStartOffset: found.confirmedStartOffset,
        endOffset: found.highWatermark,
        stateEpoch: shared?.store.stateEpoch ?? -1,
        progress: shared?.progress(),
      };
    });
    return { partitions };
  }

  /** Runs before the connections are closed, so that a broker's shutdown does not count as a crash of its members. */
  close(): void {
    this.#isClosed = true;
    for (const groupId of this.#byGroup.keys()) for (const shared of this.ofGroup(groupId)) shared.close(notLeader);
  }
}

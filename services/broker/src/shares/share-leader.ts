import { errorCodes } from '@naru/kafka-protocol';
import type { shareState } from '@naru/rpc';
import { Alarm, type Deadlines } from '@naru/runtime';
import { type Client, unknownClient } from '../memory/owners.ts';
import { brokersWithout } from '../metadata/features.ts';
import { topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { CacheBudget } from './batch-cache.ts';
import { ShareCounters, type ShareError } from './core/share-rules.ts';
import type { DeadLetterWriter } from './dead-letters/dead-letter-writer.ts';
import type { OffsetReset } from './log-position.ts';
import { openingBytes, SharePartition, type SharePartitionOptions } from './share-partition.ts';
import { notLeader } from './state-store.ts';

export interface ShareLeaderOptions
  extends Omit<
    SharePartitionOptions,
    'counters' | 'budget' | 'awake' | 'onClosed' | 'onResized' | 'onPromised' | 'mayLookFar'
  > {
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaManager;
  /** Whether the coordinators on this broker are loading state, which the budget has not counted yet. */
  readonly isLoading: () => boolean;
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

/** Looking ahead is optional, so it must not fill the memory that other clients need. */
const lookAheadShare = 0.25;
/** A coordinator of 0.9.x does not tell of resets, so the state is checked at this interval during an upgrade. */
const upgradeCheckMs = 60_000;

/** The share partitions that this broker leads. */
export class ShareLeader {
  readonly options: ShareLeaderOptions;
  readonly counters = new ShareCounters();
  sessionsCount = 0;
  /** The estimated memory of the share partitions. */
  bytes = 0;
  /** The part of the estimates, also of the sessions, for share partitions that are not open or not loaded yet. */
  promisedBytes = 0;
  /** What the next leader of each partition would need, including the sessions. */
  readonly bytesByPartition = new Map<Partition, number>();
  /** Increases whenever `bytesByPartition` changes. */
  bytesVersion = 0;
  /** Only these share partitions can have jobs in progress, or problems. The others are dormant. */
  readonly awake = new Set<SharePartition>();
  readonly #partitionOptions: SharePartitionOptions;
  readonly #byGroup = new Map<string, Map<Partition, SharePartition>>();
  readonly #upgradeCheck: Alarm;
  readonly #unsubscribe: () => void;
  #isClosed = false;

  constructor(options: ShareLeaderOptions) {
    this.options = options;
    this.#partitionOptions = {
      ...options,
      counters: this.counters,
      awake: this.awake,
      budget: new CacheBudget(),
      onResized: (partition, ownBytes, sessionBytes) => {
        const bytes = (this.bytesByPartition.get(partition) ?? 0) + ownBytes + sessionBytes;
        this.bytes += ownBytes;
        this.bytesVersion++;
        if (bytes === 0) this.bytesByPartition.delete(partition);
        else this.bytesByPartition.set(partition, bytes);
      },
      mayLookFar: () => this.bytes < lookAheadShare * options.memory.limitBytes,
      onPromised: (bytes) => {
        this.promisedBytes += bytes;
      },
      onClosed: ({ groupId, partition }) => {
        const ofGroup = this.#byGroup.get(groupId);
        if (ofGroup?.delete(partition) && ofGroup.size === 0) this.#byGroup.delete(groupId);
      },
    };
    this.#upgradeCheck = new Alarm(options.clock, options.timers, () => {
      for (const shared of this.partitions) shared.check();
      this.#watchUpgrade();
    });
    this.#unsubscribe = options.publisher.subscribe((_, { otherSettingsChanged, brokersAppeared, brokersBounced }) => {
      if (otherSettingsChanged) this.#wakeReconfigured();
      if (brokersAppeared.length + brokersBounced.length > 0) this.#watchUpgrade();
    });
    this.#watchUpgrade();
  }

  #wakeReconfigured(): void {
    for (const [groupId, ofGroup] of this.#byGroup) {
      const settings = this.options.settingsOf(groupId);
      for (const shared of ofGroup.values()) if (shared.settings !== settings) shared.wake();
    }
  }

  #watchUpgrade(): void {
    const { publisher, clock } = this.options;
    if (brokersWithout(publisher.image.brokers, 'shared_loads').length > 0)
      this.#upgradeCheck.by(clock.monotonicMs() + upgradeCheckMs);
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

  findByName({ topic, partition }: { readonly topic: string; readonly partition: number }): Partition | ShareError {
    const topicId = this.options.publisher.image.topics.get(topic)?.id;
    if (topicId === undefined) return { error: 'UNKNOWN_TOPIC_OR_PARTITION', message: 'The topic does not exist.' };
    return this.find({ topicId, partition });
  }

  get(groupId: string, partition: Partition): SharePartition | undefined {
    const found = this.#byGroup.get(groupId)?.get(partition);
    if (found === undefined || found.isLed) return found;
    found.close(notLeader);
    return undefined;
  }

  /** Whether this broker leads the partition in place of the preferred leader. */
  isTakenOver({ topic, index }: Partition): boolean {
    const { replicas, state } = this.options.publisher.image.topics.get(topic)?.partitions[index] ?? {};
    return replicas?.[0] !== state?.leader;
  }

  /** Charges the client for a share partition that is not open, or returns the reason why it must stay closed. */
  admit(client: Client, groupId: string, partition: Partition): string | undefined {
    const bytes = { 'share-partitions': this.get(groupId, partition) ? 0 : openingBytes };
    const isTakenOver = this.isTakenOver(partition);
    return this.options.memory.admit(client, { resource: groupId, partition, bytes, isTakenOver });
  }

  /** Must follow an admission. `reset` positions new state. Without it, only stored state is loaded. */
  open(groupId: string, partition: Partition, reset?: OffsetReset): SharePartition {
    const existing = this.get(groupId, partition);
    if (existing !== undefined) return existing;
    const ofGroup = this.#byGroup.get(groupId) ?? new Map<Partition, SharePartition>();
    const opened = new SharePartition(this.#partitionOptions, groupId, partition, reset);
    this.#byGroup.set(groupId, ofGroup.set(partition, opened));
    return opened;
  }

  describe(request: shareState.DescribeSharePartitionsRequest): shareState.DescribeSharePartitionsResponse {
    const { keys, loads, checkedGroups } = request;
    for (const groupId of checkedGroups) for (const shared of this.ofGroup(groupId)) shared.check();
    const partitions = keys.map((key): shareState.DescribedSharePartition => {
      const found = this.find(key);
      const unknown = { logStartOffset: -1, endOffset: -1, stateEpoch: -1, progress: undefined };
      if ('error' in found) return { ...unknown, errorCode: errorCodes[found.error] };
      const opens = loads && this.admit(unknownClient, key.groupId, found) === undefined;
      const shared = opens ? this.open(key.groupId, found) : this.get(key.groupId, found);
      if (loads && shared?.state !== undefined) shared.check();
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
    this.#unsubscribe();
    this.#upgradeCheck.close();
    for (const groupId of this.#byGroup.keys()) for (const shared of this.ofGroup(groupId)) shared.close(notLeader);
  }
}

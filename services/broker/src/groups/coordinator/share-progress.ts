import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { shareState } from '@naru/rpc';
import { Alarm, groupBy, longWorkOf, type Steps } from '@naru/runtime';
import { type TopicImage, topicById } from '../../metadata/metadata-image.ts';
import type { ShardConfirmation } from '../../state-topics/shard-confirmation.ts';
import { awaitsDeadLetter } from '../records/share-group-records.ts';
import {
  claimProgress,
  copyDeadJobs,
  deadJobsOf,
  initialPartitionsOf,
  loadedBytesOf,
  loadProgress,
  startProgress,
  storedOf,
  writeProgress,
} from '../share/progress.ts';
import type { ShareDecision, ShareGroup } from '../share/share-group.ts';
import type { GroupShard } from './group-shard.ts';
import { HoldList } from './hold-list.ts';
import type { FoundShareGroup, ShareGroupsOptions } from './share-groups.ts';
import { runSteps, type Step } from './share-steps.ts';

type Key = shareState.SharePartitionKey;

export interface ShareLeaderAccess {
  /** Calls DescribeSharePartitions on this broker or another one. */
  readonly describeShares: (
    brokerId: number,
    request: shareState.DescribeSharePartitionsRequest,
  ) => Promise<shareState.DescribeSharePartitionsResponse | undefined>;
}

type Options = Omit<ShareGroupsOptions, 'onOccupied'> &
  ShareLeaderAccess & { readonly confirmation: () => ShardConfirmation; readonly logger: Logger };

/** The interval at which leaders are reminded of records that await a dead letter. */
const reminderMs = 10_000;
const responseBytesMax = 1_048_576;

/**
 * Stores the progress of share partitions for their leaders. Each call responds when its records are replicated.
 * See row 85.
 */
export class ShareProgress {
  readonly #options: Options;
  readonly #reminder: Alarm;

  constructor(options: Options) {
    this.#options = options;
    this.#reminder = new Alarm(
      options.clock,
      options.timers,
      () => void longWorkOf(options).run(this.#remindLeaders()),
    );
  }

  /** Executes only the first loads if their states would not fit into a response. */
  async load({ loads }: shareState.LoadShareStatesRequest): Promise<shareState.LoadShareStatesResponse> {
    let bytes = 0;
    const fitting = loads.filter(({ key, wantsDeadJobs }, i) => {
      const found = key && this.#options.shardFor(key.groupId);
      const state = key && found?.ok ? found.shard.shareGroups.get(key.groupId)?.state : undefined;
      if (bytes <= responseBytesMax) bytes += loadedBytesOf(key && storedOf(state, key), wantsDeadJobs);
      return i === 0 || bytes <= responseBytesMax;
    });
    return { results: await runSteps(this.#options, fitting, (...step) => this.#load(...step), notLoaded) };
  }

  /** For the leaders of 0.9.x. */
  async loadOne(request: shareState.LoadShareStateRequest): Promise<shareState.LoadShareStateResponse> {
    return (await this.load({ loads: [request] })).results[0] as shareState.LoadShareStateResponse;
  }

  #load(
    { shard, group }: FoundShareGroup,
    key: Key,
    request: shareState.LoadShareStateRequest,
  ): Step<shareState.LoadShareStateResponse> {
    const decision = this.#claim(shard, group, key, request);
    if (!decision.ok) return decision;
    // Even a load that writes nothing would start jobs whose ends cannot be stored.
    if (shard.partition.state.leader?.isUnderMinInSync) return { ok: false, error: 'COORDINATOR_NOT_AVAILABLE' };
    const hasFenced = (storedOf(group.state, key)?.head?.leaderEpoch ?? Infinity) < request.leaderEpoch;
    const result = (): shareState.LoadShareStateResponse => {
      const stored = storedOf(group.state, key);
      if (!stored?.head) return notLoaded('COORDINATOR_NOT_AVAILABLE');
      return { errorCode: errorCodes.NONE, ...loadProgress(stored, stored.head, request.wantsDeadJobs), hasFenced };
    };
    return { ...decision, result };
  }

  async write({ writes }: shareState.WriteShareStateRequest): Promise<shareState.WriteShareStateResponse> {
    const step = ({ group }: FoundShareGroup, _: Key, write: shareState.ShareStateWrite): Step<number> => {
      const decision = writeProgress(group.state, write);
      if (!decision.ok) return decision;
      if (write.slots.some(({ ranges }) => ranges.some(awaitsDeadLetter))) this.#remindLater();
      return { ...decision, result: () => errorCodes.NONE };
    };
    const codes = await runSteps(this.#options, writes, step, (error) => errorCodes[error]);
    return { errorCodes: codes, storesDeadJobs: true };
  }

  /** The dead jobs before the new offset stay dead, and the others are delivered again. */
  async reset(
    found: FoundShareGroup,
    topic: TopicImage,
    partition: number,
    { nextOffset, logStartOffset }: { readonly nextOffset: number; readonly logStartOffset: number },
  ): Promise<KafkaErrorName> {
    const { shard, group } = found;
    const key = { groupId: group.id, topicId: topic.id, partition };
    const stored = storedOf(group.state, key);
    const kept = deadJobsOf(stored).filter(({ offset }) => offset >= logStartOffset && offset < nextOffset);
    const start = {
      stateEpoch: newStateEpoch(shard),
      leaderEpoch: stored?.head?.leaderEpoch ?? 0,
      initialPartitions: initialPartitionsOf(group.state, topic.id, topic.partitions.length),
      nextOffset,
    };
    const decision = startProgress(group.state, key, start, kept);
    if (!decision.ok) return decision.error;
    const copies = copyDeadJobs(group.state, key, kept, start.stateEpoch);
    if (copies.length > 0) {
      const copied = shard.writeShare(group, copies, false);
      // The head follows in the same turn, so that no job dies in between, but only if the log has taken every copy.
      const appended = [...(stored?.pages.values() ?? [])].filter(({ stateEpoch }) => stateEpoch === start.stateEpoch);
      if (appended.length < copies.length) return copied;
    }
    const creation = { kind: 'share-group', group: group.id, value: { epoch: 0, metadataHash: 0 } } as const;
    return shard.writeShare(group, group.state.isBlank ? [creation, ...decision.records] : decision.records);
  }

  /** The result omits the partitions whose leaders did not respond. With `loads`, the leaders load the state. */
  async askLeaders(keys: readonly Key[], loads = false): Promise<Map<Key, shareState.DescribedSharePartition>> {
    const { publisher, describeShares, logger } = this.#options;
    const described = new Map<Key, shareState.DescribedSharePartition>();
    const leaderOf = ({ topicId, partition }: Key): number =>
      topicById(publisher.image, topicId)?.partitions[partition]?.state?.leader ?? -1;
    const calls = Array.from(groupBy(keys, leaderOf), async ([leaderId, own]) => {
      try {
        const response =
          leaderId < 0 ? undefined : await describeShares(leaderId, { keys: own, loads, checkedGroups: [] });
        for (const [i, one] of response?.partitions.entries() ?? []) {
          if (one.errorCode === errorCodes.NONE) described.set(own[i] as Key, one);
        }
      } catch (error) {
        logger.debug({ err: error, leaderId }, 'a leader did not describe its share partitions');
      }
    });
    await Promise.all(calls);
    return described;
  }

  /** Serves ListJobHolds. A replaced coordinator could miss a group, so the response covers only confirmed shards. */
  async listHolds(request: shareState.ListJobHoldsRequest): Promise<shareState.ListJobHoldsResponse> {
    const { activeShards, confirmation, publisher } = this.#options;
    const topic = topicById(publisher.image, request.topicId);
    if (topic === undefined) return { shards: [], holds: [] };
    const list = new HoldList(topic);
    function* walk({ committed }: GroupShard): Steps {
      for (const [groupId, state] of committed.shareGroups) {
        const isAbandoned = state.members.size === 0 && committed.membersChangedMs(state) < request.abandonedBeforeMs;
        yield list.add(groupId, state, isAbandoned);
      }
    }
    const covered = activeShards().map(async (shard) => {
      if (!(await confirmation().confirm(shard))) return [];
      await shard.work(walk(shard));
      return shard.isActive ? [shard.partition.index] : [];
    });
    return { shards: (await Promise.all(covered)).flat(), holds: list.holds };
  }

  onActive(shard: GroupShard): void {
    if (shard.shareGroups.size > 0) this.#remindLater();
  }

  close(): void {
    this.#reminder.close();
  }

  #claim(shard: GroupShard, group: ShareGroup, key: Key, request: shareState.LoadShareStateRequest): ShareDecision {
    const { leaderEpoch, resetOffset, logStartOffset } = request;
    const topic = topicById(this.#options.publisher.image, key.topicId);
    const partition = topic?.partitions[key.partition];
    if (topic === undefined || partition === undefined) return { ok: false, error: 'UNKNOWN_TOPIC_ID' };
    // Without a stored head, only the metadata can keep a replaced leader from choosing the start offset.
    if (leaderEpoch < (partition.state?.leaderEpoch ?? 0)) return { ok: false, error: 'FENCED_LEADER_EPOCH' };
    const head = storedOf(group.state, key)?.head;
    if (head) return claimProgress(key, head, leaderEpoch);
    // A share session can outlive its member, and must not bring back progress that was deleted.
    if (resetOffset < 0 || !group.isSubscribedTo(topic.name)) return { ok: false, error: 'GROUP_ID_NOT_FOUND' };
    const initialPartitions = initialPartitionsOf(group.state, topic.id, topic.partitions.length);
    const nextOffset = key.partition < initialPartitions ? resetOffset : logStartOffset;
    const stateEpoch = newStateEpoch(shard);
    return startProgress(group.state, key, { stateEpoch, leaderEpoch, initialPartitions, nextOffset });
  }

  #remindLater(): void {
    this.#reminder.by(this.#options.clock.monotonicMs() + reminderMs);
  }

  /** A new leader loads a share partition for its first member. Without members, it would not write the letters. */
  *#remindLeaders(): Steps {
    const keys: Key[] = [];
    for (const shard of this.#options.activeShards()) {
      for (const { id: groupId, state } of shard.shareGroups.values()) {
        for (const { topicId, partition, slots } of state.partitions) {
          if ([...slots.values()].some((ranges) => ranges.some(awaitsDeadLetter)))
            keys.push({ groupId, topicId, partition });
        }
        yield;
      }
    }
    if (keys.length > 0) this.#remindLater();
    void this.askLeaders(keys, true);
  }
}

/**
 * The log end offset grows regardless of deletions and compaction. An unclean election can move it back, which the
 * coordinator's leader epoch outweighs.
 */
function newStateEpoch({ leaderEpoch, partition }: GroupShard): number {
  return (leaderEpoch + 1) * 2 ** 28 + partition.log.logEndOffset;
}

function notLoaded(error: KafkaErrorName): shareState.LoadShareStateResponse {
  return { errorCode: errorCodes[error], stateEpoch: -1, sequence: -1, head: undefined, slots: [] };
}

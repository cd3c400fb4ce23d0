import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Clock, Steps, Timers } from '@naru/runtime';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { tombstone } from '../share/group-state.ts';
import type { ShareAnswer, ShareGroup, ShareHeartbeat, ShareRefusal } from '../share/share-group.ts';
import type { GroupShard } from './group-shard.ts';
import { HeartbeatPacer } from './heartbeat-pacer.ts';
import type { ShardLookup } from './shard-lookup.ts';

export interface ShareGroupsOptions {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly activeShards: () => readonly GroupShard[];
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The group has members, and may have had none before. Only a group without members can be reset. */
  readonly onOccupied: (groupId: string) => void;
}

export interface FoundShareGroup {
  readonly ok: true;
  readonly shard: GroupShard;
  readonly group: ShareGroup;
}

/** Progress never expires, because its loss would repeat or skip jobs. This limit bounds it instead. */
const groupsPerShardMax = 10_000;

/** Creates and removes the share groups of this broker and their members (KIP-932). */
export class ShareGroups {
  readonly #options: ShareGroupsOptions;
  readonly #pacer: HeartbeatPacer;

  constructor(options: ShareGroupsOptions) {
    this.#options = options;
    this.#pacer = new HeartbeatPacer(options);
  }

  /** With `creates`, a missing group is returned blank. It joins the shard with its first record. */
  find(groupId: string, creates = false): FoundShareGroup | ShareRefusal {
    const found = this.#options.shardFor(groupId);
    if (!found.ok) return found;
    const { shard } = found;
    const group = shard.shareGroups.get(groupId);
    if (group !== undefined) return { ok: true, shard, group };
    if (shard.hasOtherThanShareGroup(groupId)) {
      const message = `Group ${groupId} is not a share group. Use another group id, or delete that group.`;
      return { ok: false, error: 'GROUP_ID_NOT_FOUND', message };
    }
    if (!creates) return { ok: false, error: 'GROUP_ID_NOT_FOUND', message: `Group ${groupId} not found.` };
    if (shard.shareGroups.size >= groupsPerShardMax) {
      const message = `A partition of __consumer_offsets holds at most ${groupsPerShardMax} share groups. Delete unused groups.`;
      return { ok: false, error: 'GROUP_MAX_SIZE_REACHED', message };
    }
    return { ok: true, shard, group: shard.newShareGroup(groupId) };
  }

  /** Like `find`, for the changes that need a group without members. */
  findEmpty(groupId: string, creates = false): FoundShareGroup | ShareRefusal {
    const found = this.find(groupId, creates);
    return found.ok && found.group.membersCount > 0 ? { ok: false, error: 'NON_EMPTY_GROUP' } : found;
  }

  /** A member of a group that has been removed receives UNKNOWN_MEMBER_ID, so that it joins again. */
  heartbeat(groupId: string, request: ShareHeartbeat): Promise<ShareAnswer | ShareRefusal> {
    return this.#pacer.run(groupId, request.memberEpoch, () => this.#heartbeat(groupId, request));
  }

  async #heartbeat(groupId: string, request: ShareHeartbeat): Promise<ShareAnswer | ShareRefusal> {
    const found = this.find(groupId, true);
    if (!found.ok) return found;
    const { shard, group } = found;
    const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
    if (!decision.ok) return decision;
    const wasEmpty = group.membersCount === 0;
    const written = shard.writeShare(group, decision.records);
    if (wasEmpty && group.membersCount > 0) this.#options.onOccupied(groupId);
    // After the wait, the state could contain later records that are not replicated.
    const answer = group.answer(request);
    this.#watch(shard, group);
    const error = await written;
    return error === 'NONE' ? answer : { ok: false, error };
  }

  async delete(groupId: string): Promise<KafkaErrorName> {
    const found = this.findEmpty(groupId);
    if (!found.ok) return found.error;
    return found.shard.writeShare(found.group, found.group.state.records(groupId).map(tombstone), false);
  }

  /** Removes the progress in deleted topics. A topic that is merely missing from the metadata keeps it (row 58). */
  *removeOutdated(shard: GroupShard): Steps {
    const { deletedTopicIds } = this.#options.publisher.image;
    for (const group of shard.shareGroups.values()) {
      const pages = group.state.outdatedPageTombstones(group.id);
      if (pages.length > 0) void shard.writeShare(group, pages, false);
      for (const id of group.state.topics.keys()) {
        if (deletedTopicIds.has(id)) void shard.writeShare(group, group.state.topicTombstones(group.id, id), false);
      }
      yield;
    }
  }

  /** Removes the groups that have neither members nor progress. */
  *expire(shard: GroupShard): Steps {
    yield* this.removeOutdated(shard);
    for (const { id, state } of shard.shareGroups.values()) {
      if (state.topics.size === 0) void this.delete(id);
      yield;
    }
  }

  *onActive(shard: GroupShard): Steps {
    for (const group of shard.shareGroups.values()) {
      if (group.membersCount > 0) this.#options.onOccupied(group.id);
      yield this.#watch(shard, group);
    }
    yield* this.removeOutdated(shard);
  }

  #watch(shard: GroupShard, group: ShareGroup): void {
    shard.watch(group, (nowMs) => {
      const records = group.tick(nowMs);
      if (records.length > 0) void shard.writeShare(group, records);
    });
  }
}

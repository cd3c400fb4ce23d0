import type { Logger } from '@naru/observability';
import {
  type Clock,
  type Deadlines,
  longWorkOf,
  type Random,
  randomUuid,
  type Steps,
  type Timer,
  type Timers,
  type TurnEnd,
  type TurnScheduler,
  unreachable,
} from '@naru/runtime';
import type { Workers } from '@naru/runtime/workers';
import type { MemoryBudget } from '../../memory/budget.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { ShardConfirmation } from '../../state-topics/shard-confirmation.ts';
import { Shards } from '../../state-topics/shards.ts';
import type { Marker } from '../../state-topics/transactional-writes.ts';
import type { ClassicGroup } from '../classic/classic-group.ts';
import type {
  Claim,
  Failed,
  GroupContext,
  GroupEffect,
  GroupError,
  Joined,
  JoinRequest,
  Synced,
  SyncRequest,
} from '../classic/group-types.ts';
import { type DeletionAccess, LossMonitor } from '../losses/loss-monitor.ts';
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import type { GroupCoordinatorSettings } from './coordinator-settings.ts';
import { isTooLong } from './coordinator-settings.ts';
import { GroupShard } from './group-shard.ts';
import { IdleGroups } from './idle-groups.ts';
import { ImageCatalog } from './image-catalog.ts';
import { OffsetRemoval } from './offset-removal.ts';
import { offsetsTopic } from './offsets-topic.ts';
import { ResetNotices } from './reset-notices.ts';
import { ServerAssignedGroups } from './server-assigned-groups.ts';
import type { CoordinatorError, Refused, ShardLookup } from './shard-lookup.ts';
import { ShareGroups } from './share-groups.ts';
import { type ShareLeaderAccess, ShareProgress } from './share-progress.ts';
import { StreamsGroups } from './streams-groups.ts';
import { WaitingHeartbeats } from './waiting-heartbeats.ts';

export interface GroupCoordinatorOptions extends ShareLeaderAccess, DeletionAccess {
  readonly brokerId: number;
  readonly replicas: ReplicaManager;
  readonly leaders: LeaderConfirmation;
  readonly memory: MemoryBudget;
  readonly publisher: MetadataPublisher;
  readonly settings: GroupCoordinatorSettings;
  readonly isInternalTopic: (name: string) => boolean;
  readonly hasAcls: boolean;
  readonly clock: Clock;
  /** The time that a second clock has reached. One wrong clock must not expire the offsets of all idle groups. */
  readonly agreedMs?: () => number;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly workers: Workers;
  readonly random: Random;
  readonly logger: Logger;
}

/** Undefined if the member is in the group and has nothing to do. */
export type HeartbeatError = GroupError | CoordinatorError | undefined;

type FoundGroup = { readonly ok: true; readonly shard: GroupShard } & (
  | { readonly kind: 'classic'; readonly group: ClassicGroup }
  | { readonly kind: 'server-assigned'; readonly group: ServerAssignedGroup }
);

/** Maximum length of the client id or instance id at the start of a generated member id. */
const memberIdPrefixMax = 255;
/** How long a joining member waits for its group to be loaded. */
const loadWaitMsMax = 2_000;

/**
 * Coordinates the groups whose partition of `__consumer_offsets` this broker leads. Finds the shard, passes events to
 * the group's state machine and executes the effects. All decisions are made by the state machines.
 */
export class GroupCoordinator {
  readonly settings: GroupCoordinatorSettings;
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  readonly catalog: ImageCatalog;
  /** Server-assigned groups. The rest of this class handles classic groups, or groups of all types. */
  readonly serverAssignedGroups: ServerAssignedGroups;
  readonly streamsGroups: StreamsGroups;
  readonly shareGroups: ShareGroups;
  readonly shareProgress: ShareProgress;
  readonly losses: LossMonitor;
  readonly removal: OffsetRemoval;
  readonly idleGroups: IdleGroups;
  readonly longWork: TurnScheduler;
  readonly #options: GroupCoordinatorOptions;
  readonly #context: GroupContext;
  readonly #shards: Shards<GroupShard>;
  readonly #joins = new Map<number, (answer: Joined | Failed) => void>();
  readonly #syncs = new Map<number, (answer: Synced | Failed) => void>();
  readonly #unsubscribe: () => void;
  #token = 0;
  readonly #resetNotices: ResetNotices;
  readonly #waiting: WaitingHeartbeats;
  #expiryTimer: Timer | undefined;
  #isClosed = false;

  constructor(options: GroupCoordinatorOptions) {
    const { clock, timers, turnEnd, random, publisher, settings } = options;
    this.#options = options;
    this.settings = settings;
    this.publisher = publisher;
    this.clock = clock;
    this.longWork = longWorkOf(options);
    this.removal = new OffsetRemoval(options);
    this.idleGroups = new IdleGroups(options);
    this.#context = {
      settings,
      newMemberId: (prefix) => `${prefix.slice(0, memberIdPrefixMax)}-${randomUuid(random)}`,
      wallMs: () => clock.wallMs(),
    };
    this.catalog = new ImageCatalog(options, () => {
      this.serverAssignedGroups.onTopicsChanged();
      this.streamsGroups.onTopicsChanged();
      this.#waiting.allChanged();
    });
    this.serverAssignedGroups = new ServerAssignedGroups({
      shardFor: (groupId) => this.shardForMembers(groupId),
      workers: options.workers,
      clock,
      timers,
      turnEnd,
      catalog: this.catalog,
      settings: settings.serverAssigned,
      context: this.#context,
      logger: options.logger,
      onChanged: (groupId) => this.#waiting.changed(groupId),
      onDowngraded: (shard, group) => this.#watch(shard, group),
    });
    const common = {
      ...options,
      shardFor: (groupId: string) => this.shardForMembers(groupId),
      activeShards: () => this.shards,
    };
    this.#resetNotices = new ResetNotices(common);
    this.shareGroups = new ShareGroups({ ...common, onOccupied: (groupId) => this.#resetNotices.add(groupId) });
    this.shareProgress = new ShareProgress({ ...common, confirmation: () => this.confirmation });
    this.losses = new LossMonitor({ ...common, shareProgress: this.shareProgress });
    this.streamsGroups = new StreamsGroups(common);
    this.#waiting = new WaitingHeartbeats(options);
    this.#shards = new Shards({ ...options, topic: offsetsTopic, open: (partition) => this.#open(partition) });
    this.#unsubscribe = publisher.subscribe((_, delta) => {
      this.losses.metadataChanged(delta);
      if (delta.topicsDeleted.length > 0) this.#topicsDeleted(delta.topicsDeleted.map(({ name }) => name));
    });
    this.#expireLater();
  }

  /** The shards that serve requests. */
  get shards(): readonly GroupShard[] {
    return this.#shards.active;
  }

  get confirmation(): ShardConfirmation {
    return this.#shards.confirmation;
  }

  get allShards(): Iterable<GroupShard> {
    return this.#shards.all;
  }

  /** True while some partitions are being loaded, in which case `shards` is incomplete. */
  get isLoading(): boolean {
    return this.#shards.isLoading;
  }

  #open(partition: Partition): GroupShard {
    const { clock, timers, deadlines, turnEnd, settings, logger } = this.#options;
    return new GroupShard({
      partition,
      clock,
      timers,
      deadlines,
      turnEnd,
      context: this.#context,
      serverAssignedSettings: settings.serverAssigned,
      shareSettings: settings.share,
      streamsSettings: settings.streams,
      catalog: this.catalog,
      commitTimeoutMs: settings.offsetsCommitTimeoutMs,
      logger,
      memory: this.#options.memory,
      run: (of, group, effects) => this.#run(of, group, effects),
      onActive: (active) => this.#onActive(active),
      onClosed: (closed) => {
        this.serverAssignedGroups.onClosed(closed);
        this.streamsGroups.onClosed(closed);
        this.#waiting.endGroups([...closed.classicGroups.keys(), ...closed.serverAssignedGroups.keys()]);
        this.#shards.closed(closed);
      },
    });
  }

  *#onActive(shard: GroupShard): Steps {
    this.losses.of(shard);
    this.shareProgress.onActive(shard);
    for (const group of shard.classicGroups.values()) yield this.#watch(shard, group);
    yield* this.serverAssignedGroups.onActive(shard);
    yield* this.streamsGroups.onActive(shard);
    yield* this.shareGroups.onActive(shard);
    yield* this.removal.onActive(shard);
  }

  /** The group '' can have offsets but no members. Old clients, for which the group id was optional, commit to it. */
  shardForMembers(groupId: string): ShardLookup {
    return groupId === '' ? { ok: false, error: 'INVALID_GROUP_ID' } : this.shardFor(groupId);
  }

  shardFor(groupId: string): ShardLookup {
    return isTooLong(groupId) ? { ok: false, error: 'INVALID_GROUP_ID' } : this.#shards.find(groupId);
  }

  /** Like `shardFor`, but waits while the shard is being loaded. */
  async loadedShardFor(groupId: string): Promise<ShardLookup> {
    if (!isTooLong(groupId)) await this.#shards.findLoaded(groupId, loadWaitMsMax);
    return this.shardFor(groupId);
  }

  /** For the markers of transactions in `__consumer_offsets`. */
  get offsetMarkers() {
    const shardOf = (partition: Partition) =>
      partition.topic === offsetsTopic ? this.#shards.of(partition) : undefined;
    return {
      accepts: (partition: Partition): boolean => partition.topic !== offsetsTopic || shardOf(partition) !== undefined,
      appended: (partition: Partition, markers: readonly Marker[], endOffset: number): void => {
        shardOf(partition)?.markersAppended(markers, endOffset);
      },
    };
  }

  // Members.

  async join(groupId: string, request: JoinRequest): Promise<Joined | Failed | Refused<CoordinatorError>> {
    // The first member in a cluster joins while `__consumer_offsets` is being opened. The request waits, because some
    // clients print a stack trace for an error.
    if (groupId !== '') await this.loadedShardFor(groupId);
    const found = this.shardForMembers(groupId);
    if (!found.ok) return found;
    const { shard } = found;
    if (shard.isShareGroup(groupId)) return { ok: false, error: 'INCONSISTENT_GROUP_PROTOCOL' };
    const serverAssigned = shard.serverAssignedGroups.get(groupId);
    if (serverAssigned !== undefined && !shard.removeIfEmpty(serverAssigned)) {
      return this.serverAssignedGroups.join(shard, serverAssigned, request);
    }
    const streams = shard.streamsGroups.get(groupId);
    if (streams !== undefined && !shard.removeIfEmpty(streams)) {
      return {
        ok: false,
        error: streams.membersCount > 0 ? 'INCONSISTENT_GROUP_PROTOCOL' : 'COORDINATOR_NOT_AVAILABLE',
      };
    }
    const group = shard.groupOf(groupId);
    const token = ++this.#token;
    const answer = new Promise<Joined | Failed>((resolve) => this.#joins.set(token, resolve));
    this.#run(shard, group, group.join(request, token, this.clock.monotonicMs()));
    shard.forgetIfBlank(group);
    return answer;
  }

  async sync(groupId: string, request: SyncRequest): Promise<Synced | Failed | Refused<CoordinatorError>> {
    const found = this.#groupFor(groupId);
    if (!found.ok) return found;
    if (found.kind === 'server-assigned') return this.serverAssignedGroups.sync(found.shard, found.group, request);
    const token = ++this.#token;
    const answer = new Promise<Synced | Failed>((resolve) => this.#syncs.set(token, resolve));
    this.#run(found.shard, found.group, found.group.sync(request, token, this.clock.monotonicMs()));
    return answer;
  }

  /**
   * Returns undefined if the member has nothing to do. That response may be delayed by up to `maxWaitMs`, until a
   * rebalance starts.
   */
  heartbeat(groupId: string, claim: Claim, maxWaitMs = 0): HeartbeatError | Promise<HeartbeatError> {
    this.#waiting.end(groupId, claim.memberId);
    const error = this.#heartbeatNow(groupId, claim);
    if (error !== undefined || maxWaitMs === 0) return error;
    return new Promise((resolve) => {
      this.#waiting.add(groupId, claim.memberId, maxWaitMs, (trigger) => {
        // The group may have changed its type in the meantime.
        const later = this.#heartbeatNow(groupId, claim);
        if (trigger === 'changed' && later === undefined) return false;
        resolve(later);
        return true;
      });
    });
  }

  #heartbeatNow(groupId: string, claim: Claim): HeartbeatError {
    const found = this.#groupFor(groupId);
    if (!found.ok) return found.error;
    if (found.kind === 'server-assigned')
      return this.serverAssignedGroups.heartbeatOfClassic(found.shard, found.group, claim);
    const error = found.group.heartbeat(claim, this.clock.monotonicMs());
    this.#watch(found.shard, found.group);
    return error;
  }

  leave(
    groupId: string,
    members: readonly { readonly memberId: string; readonly instanceId: string }[],
  ): { readonly ok: true; readonly errors: readonly (GroupError | undefined)[] } | Refused<CoordinatorError> {
    const found = this.shardForMembers(groupId);
    if (!found.ok) return found;
    return { ok: true, errors: members.map((member) => this.#leave(found.shard, groupId, member)) };
  }

  /** Called for each member, as every removal may downgrade the group to a classic one. */
  #leave(
    shard: GroupShard,
    groupId: string,
    { memberId, instanceId }: { readonly memberId: string; readonly instanceId: string },
  ): GroupError | undefined {
    const streams = shard.streamsGroups.get(groupId);
    if (streams !== undefined) return this.streamsGroups.leaveNow({ shard, group: streams }, memberId);
    const serverAssigned = shard.serverAssignedGroups.get(groupId);
    if (serverAssigned !== undefined) {
      return this.serverAssignedGroups.leaveNow(shard, serverAssigned, memberId, instanceId);
    }
    const group = shard.classicGroups.get(groupId);
    if (group === undefined) return 'UNKNOWN_MEMBER_ID';
    const { error, effects } = group.leave(memberId, instanceId, this.clock.monotonicMs());
    this.#run(shard, group, effects);
    shard.forgetIfBlank(group);
    return error;
  }

  #groupFor(groupId: string): FoundGroup | Refused<CoordinatorError | 'UNKNOWN_MEMBER_ID'> {
    const found = this.shardForMembers(groupId);
    if (!found.ok) return found;
    const { shard } = found;
    const serverAssigned = shard.serverAssignedGroups.get(groupId);
    if (serverAssigned !== undefined) return { ok: true, kind: 'server-assigned', shard, group: serverAssigned };
    const group = shard.classicGroups.get(groupId);
    return group === undefined
      ? { ok: false, error: 'UNKNOWN_MEMBER_ID' }
      : { ok: true, kind: 'classic', shard, group };
  }

  // Effects and time.

  #run(shard: GroupShard, group: ClassicGroup, effects: readonly GroupEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'join-answered':
          answer(this.#joins, effect.token, effect.answer);
          break;
        case 'sync-answered':
          answer(this.#syncs, effect.token, effect.answer);
          break;
        case 'write':
          shard.write([{ kind: 'group', group: group.id, value: effect.value }], (outcome) => {
            const written = outcome === 'committed' || outcome === 'too-large' ? outcome : 'unknown';
            this.#run(shard, group, group.written(effect.ticket, written, this.clock.monotonicMs()));
          });
          break;
        default:
          unreachable(effect);
      }
    }
    if (group.state !== 'Stable') this.#waiting.changed(group.id);
    this.#watch(shard, group);
  }

  #watch(shard: GroupShard, group: ClassicGroup): void {
    shard.watch(group, (nowMs) => {
      this.#run(shard, group, group.tick(nowMs));
      shard.forgetIfBlank(group);
    });
  }

  // Expiry.

  #expireLater(): void {
    if (this.#isClosed) return;
    this.#expiryTimer = this.#options.timers.after(this.settings.offsetsRetentionCheckIntervalMs, () => {
      void this.#expire().then(() => this.#expireLater());
    });
  }

  async #expire(): Promise<void> {
    const { keepsOffsets, offsetsRetentionMs } = this.settings;
    if (keepsOffsets) await this.idleGroups.findSurplus(this.shards, () => this.removal.expiryMs - offsetsRetentionMs);
    const expiries = this.shards.map(async (shard) => {
      await this.removal.expire(shard, this.idleGroups);
      await shard.work(this.shareGroups.expire(shard));
    });
    await Promise.all(expiries);
  }

  #topicsDeleted(topics: readonly string[]): void {
    for (const shard of this.shards) {
      this.removal.topicsDeleted(shard, topics);
      void shard.work(this.shareGroups.removeOutdated(shard));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.shareProgress.close();
    this.#resetNotices.close();
    this.losses.close();
    this.catalog.close();
    this.#expiryTimer?.cancel();
    this.#shards.close();
  }
}

function answer<Answer>(waiting: Map<number, (answer: Answer) => void>, token: number, value: Answer): void {
  const resolve = waiting.get(token);
  waiting.delete(token);
  resolve?.(value);
}

import type { Logger } from '@naru/observability';
import type { Rpc } from '@naru/rpc';
import {
  type Clock,
  type Deadlines,
  groupBy,
  longWorkOf,
  type Random,
  type Steps,
  type Timer,
  type Timers,
  type TurnEnd,
  untilNextTick,
} from '@naru/runtime';
import { partitionDirectoryName } from '../log/files/partition-directory.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { StorageError } from '../log/log-errors.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { reportedLog } from '../metadata/log-status.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { BrokerImage, ConfigOverrides, MetadataImage, TopicImage } from '../metadata/metadata-image.ts';
import { nextEpoch } from '../metadata/partition-change.ts';
import { effectiveMinIsr, type Member, noLeader } from '../metadata/partition-state.ts';
import type { IsrWriter } from '../metadata/partition-state-writer.ts';
import { replicaSetOf } from '../metadata/set-aside.ts';
import { currentReports } from '../metadata/slow-brokers.ts';
import { type Standing, standingOf } from '../metadata/standing.ts';
import { replicaKey } from '../metadata/znode-codecs.ts';
import { ReplicaTraffic } from '../traffic/topic-traffic.ts';
import type { Registrations } from './core/leader-state.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import { targetOf } from './core/replica-lifecycle.ts';
import { HighWatermarkHold } from './high-watermark-hold.ts';
import { HostedPartition, type HostingEvents } from './hosted-partition.ts';
import { writeState } from './isr-change.ts';
import { LeadershipWait } from './leadership-wait.ts';
import type { LocalReplica } from './local-replica.ts';
import type { LogIdentity, LogStore } from './log-store.ts';
import { LogSyncs, type LogSyncsOptions } from './log-syncs.ts';
import type { Partition, PartitionOptions } from './partition.ts';
import type { RemovalGate } from './removal/removal-gate.ts';
import type { ReplicaSource } from './replica-fetch-server.ts';
import { type LeaderAddress, ReplicaFetcher, type ReplicaFetcherConfig } from './replica-fetcher.ts';
import type { Lookup, ReplicaLookup } from './replica-lookup.ts';
import type { RemoteReader } from './tiering/remote-reader.ts';

export interface ReplicaManagerOptions {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly random: Random;
  readonly rpc: Rpc;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly store: LogStore;
  readonly isrWriter: IsrWriter;
  readonly gate: RemovalGate;
  readonly remote: RemoteReader;
  readonly meterOf: NonNullable<LogSyncsOptions['meterOf']>;
  readonly logger: Logger;
  /** `replica.lag.time.max.ms`. */
  readonly lagTimeMaxMs: number;
  readonly fetcher: ReplicaFetcherConfig;
  /** Returns the configuration of a topic: the broker's defaults with the topic's overrides. */
  readonly logConfigOf: (overrides: ConfigOverrides) => LogConfig;
  /** Called when `damaged` has changed. */
  readonly onDamagedChanged: () => void;
  /** The disk of a replica failed. */
  readonly onStorageFailed: (error: StorageError, replica: LogIdentity) => void;
}

/** The interval at which the lag of followers is checked, in milliseconds. */
const tickMs = 250;
const ticksPerStep = 100;

/** The number of replicas, without those that a reassignment is adding. */
function settledCount(topic: TopicImage | undefined, partition: number): number {
  const image = topic?.partitions[partition];
  return image === undefined ? Number.POSITIVE_INFINITY : image.replicas.length - image.adding.length;
}

/**
 * Manages all replicas of this broker. Receives the metadata in zxid order and assigns each replica its target role.
 * `HostedPartition` performs the role change.
 */
export class ReplicaManager implements ReplicaSource, ReplicaLookup {
  /** Delays requests until this broker leads the partitions that it was elected for. */
  readonly leadership: LeadershipWait;
  readonly highWatermarks: HighWatermarkHold;
  readonly traffic = new ReplicaTraffic();
  readonly #options: ReplicaManagerOptions;
  readonly #syncs: LogSyncs;
  readonly #byTopicId = new Map<string, Map<number, HostedPartition>>();
  /** For each partition directory, the latest replica that is still leaving it because its topic is gone. */
  readonly #vacating = new Map<string, HostedPartition>();
  /** A cached list of all replicas. Cleared on every change and rebuilt on demand. */
  #list: readonly HostedPartition[] | undefined;
  /** The replicas that are not dormant. Only they receive ticks. */
  readonly #awake = new Set<LocalReplica>();
  #revision = 0;
  readonly #fetchers = new Map<number, ReplicaFetcher>();
  readonly #ledListeners: ((partition: Partition) => void)[] = [];
  readonly #stateListeners: ((topic: string, partition: number) => void)[] = [];
  #registrations: Registrations = new Map();
  /**
   * The registrations without brokers that are stopping: the controller has removed them from the ISRs, and no leader
   * may add them again.
   */
  #admissible: Registrations = new Map();
  #brokers: ReadonlyMap<number, BrokerImage> = new Map();
  /** Whether a broker reports impairments or is slow. */
  #isAnyImpaired = false;
  #image: MetadataImage | undefined;
  #self: Member | undefined;
  #tickTimer: Timer | undefined;
  #isClosed = false;
  /**
   * Kept for the final checkpoint. After a restart, a follower refuses to truncate the records below its high watermark
   * (row 67).
   */
  readonly #lastHighWatermarks = new Map<string, number>();

  constructor(options: ReplicaManagerOptions) {
    this.#options = options;
    this.#syncs = new LogSyncs(options);
    this.leadership = new LeadershipWait(this, options.deadlines);
    this.highWatermarks = new HighWatermarkHold(options.timers);
    this.#tickLater();
  }

  get registrations(): Registrations {
    return this.#registrations;
  }

  /** Increases within one tick of any change to a replica, so that a summary of all replicas can be cached. */
  get revision(): number {
    return this.#revision;
  }

  get hosted(): readonly HostedPartition[] {
    this.#list ??= [...this.#byTopicId.values()].flatMap((partitions) => [...partitions.values()]);
    return this.#list;
  }

  /** The replicas with a damaged or offline log (`replicaKey`). */
  get damaged(): readonly string[] {
    const damaged = this.hosted.filter((hosted) => hosted.isDamaged || hosted.status === 'offline');
    return damaged.map(({ identity }) => replicaKey(identity.topicId, identity.partition));
  }

  /** Leaders from which this broker should fetch but cannot, by broker id. */
  get unreachableLeaders(): ReadonlyMap<number, NonNullable<ReplicaFetcher['failure']>> {
    const unreachable = new Map<number, NonNullable<ReplicaFetcher['failure']>>();
    for (const [leaderId, { failure }] of this.#fetchers) if (failure !== undefined) unreachable.set(leaderId, failure);
    return unreachable;
  }

  /** For each leader that this broker follows: whether it has responded since the previous call. */
  takeFetchActivity(): ReadonlyMap<number, boolean> {
    return new Map([...this.#fetchers].map(([leaderId, fetcher]) => [leaderId, fetcher.takeActivity()]));
  }

  /** Undefined when this broker does not host the log, or has not opened it yet. */
  highWatermarkOf(topicId: string, partition: number): number | undefined {
    const open = this.partitionById(topicId, partition);
    return open === undefined ? this.#lastHighWatermarks.get(replicaKey(topicId, partition)) : open.highWatermark;
  }

  logDamaged(topicId: string, partition: number): void {
    this.#byTopicId.get(topicId)?.get(partition)?.statusChanged();
    this.#events.damageChanged();
  }

  /** Called when the data directory of these replicas has failed. */
  logsOffline(logs: readonly LogIdentity[]): void {
    for (const { topicId, partition } of logs) this.#byTopicId.get(topicId)?.get(partition)?.statusChanged();
    this.#options.onDamagedChanged();
  }

  // Finding a replica.

  partitionById(topicId: string, partition: number): Partition | undefined {
    return this.#byTopicId.get(topicId)?.get(partition)?.partition;
  }

  find(topic: string, topicId: string, partition: number): Lookup {
    const known = this.#image?.topics.get(topic);
    if (known === undefined) {
      return { kind: topicId === '' ? 'unknown-topic-or-partition' : 'unknown-topic-id' };
    }
    if (topicId !== '' && topicId !== known.id) return { kind: 'unknown-topic-id' };
    const found = this.partitionById(known.id, partition);
    if (found !== undefined) return { kind: 'partition', partition: found };
    const exists = known.partitions[partition] !== undefined;
    return { kind: exists ? 'not-leader' : 'unknown-topic-or-partition' };
  }

  leaderOf(topic: string, partition: number): { readonly leaderId: number; readonly leaderEpoch: number } {
    const state = this.#image?.topics.get(topic)?.partitions[partition]?.state;
    return { leaderId: state?.leader ?? noLeader, leaderEpoch: state?.leaderEpoch ?? -1 };
  }

  onLed(listener: (partition: Partition) => void): void {
    this.#ledListeners.push(listener);
  }

  isElected(topic: string, partition: number): boolean {
    return this.#self !== undefined && this.leaderOf(topic, partition).leaderId === this.#options.brokerId;
  }

  onStateSeen(listener: (topic: string, partition: number) => void): void {
    this.#stateListeners.push(listener);
  }

  // The cluster.

  /**
   * Sets the current incarnation of this broker. Undefined: its session has expired, and from this moment it neither
   * leads nor follows any partition.
   */
  setSelf(self: Member | undefined): void {
    this.#self = self;
    if (self === undefined) {
      for (const hosted of this.hosted) {
        hosted.partition?.replica.becomeIdle();
        // An idle replica opens its log, whose directory may now belong to another topic (row 18).
        if (!hosted.isLeaving) hosted.setTarget({ kind: 'idle' });
      }
    } else if (this.#image !== undefined) {
      for (const topic of this.#image.topics.values()) this.#retargetTopic(topic);
    }
  }

  apply(image: MetadataImage, delta: MetadataDelta): void {
    const before = this.#image;
    this.#image = image;
    this.#revision++;
    const haveBrokersChanged = this.#brokers !== image.brokers;
    if (haveBrokersChanged) this.#brokersChanged(image.brokers);
    for (const { id } of delta.topicsDeleted) this.#vacate(id, 'deleted');
    // The topic is missing without a committed deletion: stop serving it, but delete nothing (row 58).
    for (const { id } of delta.topicsVanished) this.#vacate(id, 'closed');
    for (const topic of delta.topicConfigsChanged) {
      const config = this.#options.logConfigOf(topic.config);
      for (const hosted of this.#byTopicId.get(topic.id)?.values() ?? []) {
        hosted.setConfig(config);
        if (this.#isAnyImpaired) this.#updateAdmissible(hosted);
      }
    }
    for (const { topic, partition } of delta.partitionsChanged) {
      const hosted = this.#byTopicId.get(topic.id)?.get(partition);
      if (settledCount(before?.topics.get(topic.name), partition) !== settledCount(topic, partition)) {
        hosted?.setConfig(this.#options.logConfigOf(topic.config));
      }
      if (this.#isAnyImpaired) this.#updateAdmissible(hosted);
      this.#retarget(topic, partition);
      for (const listener of this.#stateListeners) listener(topic.name, partition);
    }
    if (haveBrokersChanged) this.#retargetDamaged(image);
    this.#options.gate.metadataChanged();
  }

  /** Called when `logConfigOf` may return a different configuration for any topic. */
  reconfigure(): void {
    for (const hosted of this.hosted) {
      const topic = this.#image?.topics.get(hosted.identity.topic);
      if (topic?.id === hosted.identity.topicId) hosted.setConfig(this.#options.logConfigOf(topic.config));
      if (this.#isAnyImpaired) this.#updateAdmissible(hosted);
    }
  }

  #brokersChanged(brokers: ReadonlyMap<number, BrokerImage>): void {
    this.#brokers = brokers;
    const epochs = (some: readonly BrokerImage[]): Registrations => new Map(some.map(({ id, epoch }) => [id, epoch]));
    const all = [...brokers.values()];
    this.#registrations = epochs(all);
    this.#admissible = epochs(all.filter((broker) => !broker.stopping));
    this.#isAnyImpaired = all.some(({ impairments }) => impairments) || currentReports(brokers).length > 0;
    for (const [leaderId, fetcher] of this.#fetchers) fetcher.setLeader(this.#addressOf(leaderId));
    for (const hosted of this.hosted) this.#updateAdmissible(hosted);
  }

  #updateAdmissible(hosted: HostedPartition | undefined): void {
    if (hosted?.partition === undefined) return;
    const places = this.#placesOf(hosted.identity);
    hosted.partition.replica.registrationsChanged(this.#admissibleFor(hosted.identity, places), places.recalled ?? []);
  }

  /**
   * The brokers that may join the ISR of a partition. Excludes those whose registration says that their log is damaged
   * (until the repair has started) or that they are impaired: the controller would remove them again.
   */
  #admissibleFor(identity: LogIdentity, places = this.#placesOf(identity)): Registrations {
    const damaged = [...this.#brokers.values()].filter(
      (broker) => reportedLog(broker, identity.topicId, identity.partition).status !== 'intact',
    );
    const excluded = [...damaged.map(({ id }) => id), ...(places.excluded ?? [])];
    if (excluded.length === 0) return this.#admissible;
    return new Map([...this.#admissible].filter(([brokerId]) => !excluded.includes(brokerId)));
  }

  #placesOf({ topic: name, topicId, partition }: LogIdentity): Partial<Record<Standing['place'], number[]>> {
    const image = this.#image;
    if (!this.#isAnyImpaired || image === undefined) return {};
    const { brokerId, logConfigOf } = this.#options;
    const topic = image.topics.get(name);
    const current = topic?.partitions[partition];
    if (topic === undefined || current?.state === undefined) return {};
    const minInSync = logConfigOf(topic.config)['min.insync.replicas'];
    const set = { ...replicaSetOf(topicId, partition, current, minInSync), leader: brokerId };
    return Object.fromEntries(groupBy(set.replicas, (id) => standingOf(image, set, id).place));
  }

  /** Replicas that a reassignment is adding do not count, because writes would otherwise wait for the whole copy. */
  #minInSyncOf({ topic, partition }: Omit<LogIdentity, 'topicId'>, config: LogConfig): number {
    return effectiveMinIsr(config['min.insync.replicas'], settledCount(this.#image?.topics.get(topic), partition));
  }

  /** Damaged replicas wait for a live leader. */
  #retargetDamaged(image: MetadataImage): void {
    for (const { isDamaged, identity } of [...this.hosted]) {
      const topic = image.topics.get(identity.topic);
      if (isDamaged && topic?.id === identity.topicId) this.#retarget(topic, identity.partition);
    }
  }

  #retargetTopic(topic: TopicImage): void {
    for (let partition = 0; partition < topic.partitions.length; partition++) this.#retarget(topic, partition);
  }

  #retarget(topic: TopicImage, partition: number): void {
    if (this.#isClosed || this.#self === undefined) return;
    const target = targetOf(topic.partitions[partition], this.#self, this.#registrations);
    const hosted = this.#byTopicId.get(topic.id)?.get(partition);
    const isNothing = target === undefined || target.kind === 'closed' || target.kind === 'deleted';
    if (hosted === undefined && isNothing) return;
    (hosted ?? this.#host(topic, partition)).setTarget(target ?? { kind: 'idle' });
  }

  #vacate(topicId: string, kind: 'closed' | 'deleted'): void {
    for (const [partition, hosted] of this.#byTopicId.get(topicId) ?? []) {
      this.#vacating.set(partitionDirectoryName(hosted.identity.topic, partition), hosted);
      hosted.setTarget({ kind });
    }
  }

  #host(topic: TopicImage, partition: number): HostedPartition {
    const identity = { topic: topic.name, topicId: topic.id, partition };
    const hosted = new HostedPartition({
      identity,
      config: this.#options.logConfigOf(topic.config),
      store: this.#options.store,
      gate: this.#options.gate,
      logger: this.#options.logger,
      timers: this.#options.timers,
      events: this.#events,
      vacated: this.#vacating.get(partitionDirectoryName(topic.name, partition))?.settled(),
      partitionOptions: (config) => this.#partitionOptions(identity, config),
    });
    const partitions = this.#byTopicId.get(topic.id) ?? new Map<number, HostedPartition>();
    this.#byTopicId.set(topic.id, partitions.set(partition, hosted));
    this.#list = undefined;
    return hosted;
  }

  #partitionOptions(identity: LogIdentity, config: LogConfig): Omit<PartitionOptions, 'log' | 'highWatermark'> {
    const { clock, isrWriter, gate, logger, lagTimeMaxMs } = this.#options;
    return {
      rules: {
        minInSyncReplicas: this.#minInSyncOf(identity, config),
        lagTimeMaxMs,
        flushBeforeAck: config['flush.before.ack'],
      },
      registrations: this.#admissibleFor(identity),
      clock,
      syncs: this.#syncs,
      isrWriter,
      gate,
      logger,
      traffic: this.traffic,
      remote: this.#options.remote,
      hold: this.highWatermarks,
      onWake: this.#onWake,
      onFollowerProgress: this.#onFollowerProgress,
    };
  }

  readonly #onWake = (replica: LocalReplica): void => {
    this.#awake.add(replica);
  };

  readonly #onFollowerProgress = (partition: Partition): void => {
    const leader = partition.state.following?.leader;
    if (leader !== undefined) this.#fetchers.get(leader)?.reportProgress(partition);
  };

  readonly #events: HostingEvents = {
    led: (partition) => {
      for (const listener of this.#ledListeners) listener(partition);
    },
    startFetching: (partition, followed) => this.#fetcherOf(followed).add(partition, followed),
    stopFetching: (partition) => {
      for (const [leaderId, fetcher] of this.#fetchers) {
        fetcher.remove(partition);
        if (!fetcher.isEmpty) continue;
        fetcher.close();
        this.#fetchers.delete(leaderId);
      }
    },
    damageChanged: () => {
      this.#revision++;
      this.#options.onDamagedChanged();
    },
    endEpoch: async ({ topic, topicId, partition }, leaderEpoch) => {
      const { state, stateVersion = -1 } = this.#image?.topics.get(topic)?.partitions[partition] ?? {};
      if (this.#self === undefined || state?.leaderEpoch !== leaderEpoch) return;
      const current = {
        topic,
        topicId,
        partition,
        state: nextEpoch(state),
        expectedVersion: stateVersion,
        self: this.#self,
        added: [],
      };
      await writeState(this.#options.isrWriter, current, this.#options.logger);
    },
    storageFailed: ({ identity }, error) => this.#options.onStorageFailed(error, identity),
    removed: ({ identity }) => {
      const directory = partitionDirectoryName(identity.topic, identity.partition);
      if (this.#vacating.get(directory)?.identity === identity) this.#vacating.delete(directory);
      const partitions = this.#byTopicId.get(identity.topicId);
      partitions?.delete(identity.partition);
      if (partitions?.size === 0) {
        this.#byTopicId.delete(identity.topicId);
        this.traffic.forget(identity.topicId);
      }
      this.#list = undefined;
    },
  };

  #fetcherOf({ leader }: FollowedLeader): ReplicaFetcher {
    const existing = this.#fetchers.get(leader);
    if (existing !== undefined) return existing;
    const { rpc, clock, timers, random, turnEnd, fetcher: config, logger } = this.#options;
    const fetcher = new ReplicaFetcher({
      leaderId: leader,
      self: () => this.#self,
      rpc,
      clock,
      timers,
      random,
      turnEnd,
      config,
      logger,
    });
    fetcher.setLeader(this.#addressOf(leader));
    this.#fetchers.set(leader, fetcher);
    return fetcher;
  }

  #addressOf(brokerId: number): LeaderAddress | undefined {
    const broker = this.#brokers.get(brokerId);
    const address = broker && addressOf(broker, this.#options.interBrokerListener);
    return address && { address, brokerEpoch: broker.epoch };
  }

  // Time.

  #tickLater(): void {
    this.#tickTimer = this.#options.timers.after(untilNextTick(this.#options.clock, tickMs), () => {
      void longWorkOf(this.#options).run(this.#tick());
    });
  }

  *#tick(): Steps {
    let count = 0;
    for (const replica of [...this.#awake]) {
      if (++count % ticksPerStep === 0) yield;
      if (this.#isClosed) return;
      replica.tick();
      if (replica.isDormant) this.#awake.delete(replica);
    }
    if (count > 0) this.#revision++;
    if (!this.#isClosed) this.#tickLater();
  }

  /** Stops leading and following all partitions. The logs stay open: the log manager closes them. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#self = undefined;
    this.#tickTimer?.cancel();
    this.highWatermarks.end();
    for (const fetcher of this.#fetchers.values()) fetcher.close();
    this.#fetchers.clear();
    const all = this.hosted;
    for (const { partition } of all) {
      if (partition === undefined) continue;
      partition.replica.becomeIdle();
      this.#lastHighWatermarks.set(replicaKey(partition.topicId, partition.index), partition.highWatermark);
    }
    for (const hosted of all) hosted.setTarget({ kind: 'closed' });
    await Promise.all(all.map((hosted) => hosted.settled()));
  }
}

import type { Logger } from '@naru/observability';
import { type Timer, type Timers, unreachable } from '@naru/runtime';
import type { LogConfig } from '../log/log-config.ts';
import { StorageError } from '../log/log-errors.ts';
import type { PartitionState } from '../metadata/partition-state.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import type { LogIdentity, LogStore } from './log-store.ts';
import { Partition, type PartitionOptions } from './partition.ts';
import type { Target } from './replica-target.ts';

/** The delay before a role change that could not be completed is retried, in milliseconds. */
const retryMs = 1_000;

/** Implemented by `ReplicaManager`. */
export interface HostingEvents {
  /** The replica became leader of a new epoch. */
  led(partition: Partition): void;
  startFetching(partition: Partition, followed: FollowedLeader): void;
  stopFetching(partition: Partition): void;
  /** The log was found damaged, or was repaired. */
  damageChanged(): void;
  /** Tries once to start a new leader epoch with the same leader, if `leaderEpoch` is current. Never rejects. */
  endEpoch(identity: LogIdentity, leaderEpoch: number): Promise<void>;
  /** The disk failed. Its data directory must go offline (row 56). */
  storageFailed(hosted: HostedPartition, error: StorageError): void;
  /** The `closed` or `deleted` target was reached. */
  removed(hosted: HostedPartition): void;
}

export interface HostingOptions {
  readonly identity: LogIdentity;
  readonly config: LogConfig;
  readonly store: LogStore;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly events: HostingEvents;
  /** The options of a partition, except its log. */
  readonly partitionOptions: (config: LogConfig) => Omit<PartitionOptions, 'log' | 'highWatermark'>;
}

/**
 * One replica on this broker. Opens its log and changes its role, one change at a time. A newer target replaces a
 * target that has not been started. A target counts as reached only when all its steps have completed, and the steps
 * are idempotent (row 20, KAFKA-9307).
 */
export class HostedPartition {
  readonly identity: LogIdentity;
  readonly #options: HostingOptions;
  #config: LogConfig;
  #partition: Partition | undefined;
  #target: Target = { kind: 'idle' };
  #reached: Target | undefined;
  #running: Promise<void> | undefined;
  /** Set from the time a role change fails on a full disk until a role change succeeds. */
  #retry: Timer | undefined;
  /** Set during an attempt to end the leader epoch, and until the next attempt is due. */
  #epochEnd: { retry?: Timer } | undefined;

  constructor(options: HostingOptions) {
    this.identity = options.identity;
    this.#options = options;
    this.#config = options.config;
  }

  /** Undefined until the log is open. */
  get partition(): Partition | undefined {
    return this.#partition;
  }

  get isDamaged(): boolean {
    return this.#partition !== undefined && !isIntact(this.#partition);
  }

  get #isOffline(): boolean {
    return this.#options.store.isOffline?.(this.identity) ?? false;
  }

  setTarget(target: Target): void {
    this.#target = target;
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
      // A target that arrived after the last check of the loop has not started another loop.
      if (this.#reached !== this.#target) this.setTarget(this.#target);
    });
  }

  setConfig(config: LogConfig): void {
    this.#config = config;
    this.#partition?.log.updateConfig(config);
    this.#partition?.replica.rulesChanged(this.#options.partitionOptions(config).rules);
  }

  /** Resolves when no change of role is in progress. */
  async settled(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#reached !== this.#target) {
      const target = this.#target;
      this.#retry?.cancel();
      try {
        await this.#reach(target);
        this.#retry = undefined;
      } catch (error) {
        this.#failed(error);
      } finally {
        this.#reached = target;
      }
    }
  }

  async #reach(target: Target): Promise<void> {
    if (this.#isOffline && target.kind !== 'closed' && target.kind !== 'deleted') {
      if (this.#partition !== undefined) await this.#detach(this.#partition);
      return;
    }
    switch (target.kind) {
      case 'closed':
      case 'deleted':
        await this.#close(target);
        return;
      case 'idle':
        await this.#becomeIdle();
        return;
      case 'leader': {
        const opened = await this.#open();
        const partition = isIntact(opened) ? opened : await this.#recover(opened, target.state);
        if (partition === undefined) await this.#becomeIdle();
        else await this.#lead(partition, target);
        return;
      }
      case 'follower': {
        const partition = await this.#open();
        if (isIntact(partition)) this.#follow(partition, target);
        else if (!target.mayRepair) await this.#becomeIdle();
        else if (partition.leaderEpoch >= target.followed.leaderEpoch) await this.#endEpoch(partition);
        else this.#follow(await this.#repair(partition), target);
        return;
      }
      default:
        unreachable(target);
    }
  }

  async #open(): Promise<Partition> {
    if (this.#partition !== undefined) return this.#partition;
    const { store, partitionOptions } = this.#options;
    const log = await store.open(this.identity, this.#config);
    const highWatermark = store.highWatermarkOf(log);
    const partition = new Partition({ ...partitionOptions(this.#config), log, highWatermark });
    this.#partition = partition;
    return partition;
  }

  async #lead(partition: Partition, target: Extract<Target, { kind: 'leader' }>): Promise<void> {
    const { state, version, replicas, self } = target;
    if (!partition.isLeader || partition.leaderEpoch !== state.leaderEpoch) {
      this.#options.events.stopFetching(partition);
      if (partition.leaderEpoch >= state.leaderEpoch) return;
      const isStillWanted = (): boolean =>
        this.#target.kind === 'leader' && this.#target.self === self && !this.#isOffline;
      await partition.replica.lead({ self, replicas, state, version }, isStillWanted);
      if (!partition.isLeader) return;
      this.#options.events.led(partition);
    }
    partition.replica.stateObserved(state, version, replicas);
  }

  #follow(partition: Partition, { followed }: Extract<Target, { kind: 'follower' }>): void {
    if (partition.leaderEpoch > followed.leaderEpoch) return;
    const current = partition.state.following;
    if (current?.leaderEpoch === followed.leaderEpoch && current.leader === followed.leader) return;
    this.#options.events.stopFetching(partition);
    partition.replica.follow(followed);
    this.#options.events.startFetching(partition, followed);
  }

  /** Opens the log even for an idle replica: the broker must report damaged replicas before one of them is elected. */
  async #becomeIdle(): Promise<void> {
    const partition = await this.#open();
    this.#options.events.stopFetching(partition);
    partition.replica.becomeIdle();
  }

  /**
   * Handles the election of this replica with a damaged log. If the controller elected it with knowledge of exactly
   * this damage, truncates the log at the damage, once, before the replica leads in that epoch. Returns undefined if
   * the replica must not lead.
   */
  async #recover(damaged: Partition, state: PartitionState): Promise<Partition | undefined> {
    const { recoverTo, leaderEpoch, uncleanEpoch } = state;
    const { damage, latestEpoch } = damaged.log;
    if (damage === undefined || damage.offset !== recoverTo || latestEpoch >= leaderEpoch) return undefined;
    if (uncleanEpoch === leaderEpoch) {
      const path = await this.#options.store.quarantineEnd(damaged.log, damage.offset);
      this.#options.logger.error({ ...this.identity, path }, 'quarantined the end of a damaged log before leading');
    }
    return this.#truncateDamage(damaged);
  }

  /**
   * A log is never discarded in a leader epoch in which it has fetched (row 57):
   * 1. Broker 3 has caught up, finds its log damaged, and replaces it with an empty log.
   * 2. The leader adds broker 3 to the ISR because of the position of the old log. That position, or the ISR change,
   *    can be in flight for any length of time.
   * 3. The leader fails, and broker 3 is elected with an empty log.
   *
   * A new leader epoch invalidates both the position and the ISR change (R4, R5).
   */
  async #endEpoch(damaged: Partition): Promise<void> {
    await this.#becomeIdle();
    if (this.#epochEnd !== undefined) return;
    const { events, timers } = this.#options;
    const attempt: { retry?: Timer } = {};
    this.#epochEnd = attempt;
    // Not awaited: a role change must not wait for the coordinators.
    void events.endEpoch(this.identity, damaged.leaderEpoch).then(() => {
      if (this.#epochEnd !== attempt) return;
      attempt.retry = timers.after(retryMs, () => {
        this.#epochEnd = undefined;
        this.setTarget({ ...this.#target });
      });
    });
  }

  /**
   * The leader has every acknowledged record, so damage in the unsynced part is simply truncated. A log with any other
   * damage is quarantined for analysis, and all records are fetched again (row 58).
   */
  async #repair(damaged: Partition): Promise<Partition> {
    if (damaged.log.damage?.beyondRecoveryPoint) return this.#truncateDamage(damaged);
    this.#warn(damaged, 'quarantining a damaged log and fetching it again');
    await this.#detach(damaged);
    await this.#options.store.quarantine(this.identity);
    return this.#reopen();
  }

  async #truncateDamage(damaged: Partition): Promise<Partition> {
    this.#warn(damaged, 'truncating a damaged log to its intact part');
    await this.#detach(damaged);
    await damaged.log.lifecycle.truncateTo(damaged.log.damage?.offset ?? damaged.log.logEndOffset);
    return this.#reopen();
  }

  async #detach(partition: Partition): Promise<void> {
    this.#options.events.stopFetching(partition);
    this.#epochEnd?.retry?.cancel();
    this.#epochEnd = undefined;
    this.#partition = undefined;
    await partition.replica.stop();
  }

  async #reopen(): Promise<Partition> {
    const partition = await this.#open();
    this.#options.events.damageChanged();
    return partition;
  }

  #warn({ log: { damage } }: Partition, message: string): void {
    this.#options.logger.warn({ ...this.identity, damage }, message);
  }

  async #close(target: Extract<Target, { kind: 'closed' | 'deleted' }>): Promise<void> {
    const wasDamaged = this.isDamaged || this.#isOffline;
    if (this.#partition !== undefined) await this.#detach(this.#partition);
    if (target.kind === 'deleted') await this.#options.store.delete(this.identity);
    if (wasDamaged) this.#options.events.damageChanged();
    // The metadata may have assigned the replica to this broker again in the meantime.
    if (this.#target === target) this.#options.events.removed(this);
  }

  /**
   * Called when a read has found a corrupt batch. A leader resigns immediately, the controller elects another replica,
   * and this replica is repaired (row 21).
   */
  logDamaged(): void {
    this.#partition?.replica.becomeIdle('storage-failed');
    this.#options.events.damageChanged();
    // A follower must stop fetching and be repaired now: its target may not change for a long time.
    if (this.#target.kind === 'follower') this.setTarget({ ...this.#target });
  }

  /** A leader resigns immediately. The replica has no role until the broker restarts. */
  logOffline(): void {
    this.#partition?.replica.becomeIdle('storage-failed');
    // The failure may have occurred during a fetch or a role change of this replica, which must end first.
    void this.settled().then(() => {
      if (this.#partition !== undefined) this.setTarget({ ...this.#target });
    });
  }

  #failed(error: unknown): void {
    if (!(error instanceof StorageError)) throw error;
    // A damaged log has reported itself through `logDamaged`, and the other replicas of this broker are not affected.
    if (this.#isOffline || error.code === 'closed' || (error.code === 'damaged' && this.isDamaged)) return;
    if (error.code === 'full') {
      this.#waitForDiskSpace(error);
      return;
    }
    this.#options.logger.error({ ...this.identity, err: error }, 'the log of a replica failed');
    if (this.#partition !== undefined) {
      this.#options.events.stopFetching(this.#partition);
      this.#partition.replica.becomeIdle('storage-failed');
    }
    this.#options.events.storageFailed(this, error);
  }

  /**
   * Retries later. The replica has no role in the meantime, because every change gives up the old role before it writes
   * (row 74).
   */
  #waitForDiskSpace(error: StorageError): void {
    const { logger, timers } = this.#options;
    if (this.#retry === undefined) {
      logger.warn(
        { ...this.identity, cause: error.message },
        'a replica cannot change its role until the disk has free space',
      );
    }
    this.#retry = timers.after(retryMs, () => this.setTarget({ ...this.#target }));
  }
}

function isIntact(partition: Partition): boolean {
  return partition.log.state.kind !== 'damaged';
}

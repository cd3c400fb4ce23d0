import type { Logger } from '@naru/observability';
import { type Timer, type Timers, unreachable } from '@naru/runtime';
import type { LogConfig } from '../log/log-config.ts';
import { StorageError } from '../log/log-errors.ts';
import type { LogDamage } from '../log/log-types.ts';
import { logStartOf } from '../metadata/log-start.ts';
import { type LogStatus, logStatusOf } from '../metadata/log-status.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import { type Condition, orderOf, steps, stepUnder, type Target } from './core/replica-lifecycle.ts';
import type { LogIdentity, LogStore } from './log-store.ts';
import { Partition, type PartitionOptions } from './partition.ts';
import type { RemovalGate } from './removal/removal-gate.ts';
import { requiredRestart } from './tiering/tiering-rules.ts';

/** The delay before a role change that could not be completed is retried, in milliseconds. */
const retryMs = 1_000;
/** A leader with a full disk normally hands over within this time, which saves its followers a truncation. */
const handoverMs = 3_000;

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
  config: LogConfig;
  readonly store: LogStore;
  readonly gate: RemovalGate;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly events: HostingEvents;
  /** Resolves when the replica of an earlier topic with the same name has finished its steps. */
  vacated?: Promise<void> | undefined;
  /** The options of a partition, except its log. */
  readonly partitionOptions: (config: LogConfig) => Omit<PartitionOptions, 'log' | 'highWatermark'>;
}

type LeaderTarget = Extract<Target, { kind: 'leader' }>;
type FollowerTarget = Extract<Target, { kind: 'follower' }>;

/**
 * One replica on this broker. Executes the steps of `replica-lifecycle.ts`, one at a time and always for the newest
 * target. The steps are idempotent (row 20, KAFKA-9307).
 */
export class HostedPartition {
  readonly identity: LogIdentity;
  readonly #options: HostingOptions;
  #partition: Partition | undefined;
  #target: Target = { kind: 'idle' };
  /** The target or the status has changed since the last step began. */
  #isDue = false;
  #running: Promise<void> | undefined;
  /** Set from the time a step fails on a full disk until the replica has a role. */
  #retry: Timer | undefined;
  /** Set while the steps try to end the leader epoch. */
  #epochEnd: { isDue: boolean; timer?: Timer } | undefined;
  /** The damage that is being repaired while the replica has no `Partition`. */
  #repairing: LogDamage | undefined;
  #loss: { readonly damage: LogDamage; count?: number } | undefined;

  constructor(options: HostingOptions) {
    this.identity = options.identity;
    this.#options = options;
  }

  /** Undefined until the log is open. */
  get partition(): Partition | undefined {
    return this.#partition;
  }

  get status(): LogStatus | 'unopened' {
    if (this.#options.store.isOffline?.(this.identity)) return 'offline';
    return this.#partition === undefined ? 'unopened' : logStatusOf(this.#partition.log.damage);
  }

  get damage(): LogDamage | undefined {
    return this.#partition?.log.damage ?? this.#repairing;
  }

  get isDamaged(): boolean {
    return this.damage !== undefined;
  }

  /** While the partition has no leader, the number of records that an unclean election of this replica would drop. */
  get lossCount(): number | undefined {
    return this.#target.kind === 'idle' && this.#loss?.damage === this.damage ? this.#loss?.count : undefined;
  }

  /** Whether the replica is being closed or deleted. */
  get isLeaving(): boolean {
    return this.#target.kind === 'closed' || this.#target.kind === 'deleted';
  }

  setTarget(target: Target): void {
    this.#target = target;
    this.#advance();
  }

  setConfig(config: LogConfig): void {
    this.#options.config = config;
    this.#partition?.log.updateConfig(config);
    this.#partition?.replica.rulesChanged(this.#options.partitionOptions(config).rules);
  }

  /** Called when the log was found damaged or has gone offline. A leader resigns immediately (row 21). */
  statusChanged(): void {
    this.#partition?.replica.becomeIdle('storage-failed');
    // The cause may be a fetch of this replica, which must end first.
    void Promise.resolve().then(() => this.#partition && this.#advance());
  }

  /** Resolves when no step is in progress. */
  async settled(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  #advance(): void {
    this.#isDue = true;
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    try {
      while (this.#isDue) {
        this.#isDue = false;
        this.#retry?.cancel();
        await this.#step(this.#target).catch((error: unknown) => this.#failed(error));
      }
    } finally {
      this.#running = undefined;
    }
  }

  async #step(target: Target): Promise<void> {
    const { gate, events } = this.#options;
    const { leaderEpoch: roleEpoch = -1, log } = this.#partition ?? {};
    const order = orderOf(target, { roleEpoch, logEpoch: log?.latestEpoch ?? -1, damagedAt: log?.damage?.offset });
    const step = stepUnder(steps[order][this.status], (condition) => this.#holds(condition, target));
    if (step !== 'end-epoch' && step !== 'renew-epoch') {
      this.#epochEnd?.timer?.cancel();
      this.#epochEnd = undefined;
    }
    // The table has the steps that need a partition or a role only for an open log and for such a target.
    const partition = this.#partition as Partition;
    const { followed } = target as FollowerTarget;
    switch (step) {
      case 'open':
        return this.#open();
      case 'await-predecessor':
        await this.#options.vacated;
        this.#options.vacated = undefined;
        return this.#advance();
      case 'await-comparison':
        void this.#comparison(partition, followed)?.then(() => this.#partition && this.#advance());
        return this.#wait(partition);
      case 'resign':
        events.stopFetching(partition);
        await partition.replica.resign();
        return this.#advance();
      case 'discard':
        return this.#discard(partition, target);
      case 'wait':
        return this.#wait(partition);
      case 'lead':
        return this.#lead(partition, target as LeaderTarget);
      case 'follow':
        return this.#follow(partition, followed);
      case 'keep-following':
        return;
      case 'keep-leading':
        return this.#observe(partition, target as LeaderTarget);
      case 'renew-epoch':
        this.#observe(partition, target as LeaderTarget);
        return this.#endEpoch(partition, partition.state.leader?.isAlone ? 0 : handoverMs);
      case 'end-epoch':
        this.#wait(partition);
        return this.#endEpoch(partition, 0);
      case 'recover':
        return this.#repair(() => gate.repair.recover(partition.log, (target as LeaderTarget).state));
      case 'repair':
        return this.#repair(() => gate.repair.refetch(partition.log, followed, () => this.#mayRepairFrom(followed)));
      case 'detach':
        return this.#detach();
      case 'close':
      case 'remove':
        await this.#detach();
        if (step === 'remove') await gate.removeReplica(this.identity);
        // The metadata may have assigned the replica to this broker again in the meantime.
        if (!this.#isDue) events.removed(this);
        return;
      default:
        unreachable(step);
    }
  }

  #holds(condition: Condition, target: Target): boolean {
    const partition = this.#partition as Partition;
    const { followed } = target as FollowerTarget;
    switch (condition) {
      case 'has-role':
        return hasRole(partition, target);
      case 'predecessor':
        return this.#options.vacated !== undefined;
      case 'comparison':
        return this.#comparison(partition, followed) !== undefined;
      case 'truncation':
        return partition.replica.isTruncating;
      case 'blocked':
        return partition.log.lifecycle.isBlocked && !partition.replica.isTruncating;
    }
  }

  /** Returns the running comparison, and starts it if it is due. */
  #comparison({ log }: Partition, { leaderEpoch }: FollowedLeader): Promise<void> | undefined {
    return this.#options.gate.comparison.afterRestart(log, leaderEpoch);
  }

  async #open(): Promise<void> {
    const { store, gate, events, partitionOptions } = this.#options;
    await gate.removePredecessors(this.identity);
    if (this.isLeaving) return;
    const log = await store.open(this.identity, this.#options.config);
    log.updateConfig(this.#options.config);
    gate.repair.inspect(log);
    this.#partition = new Partition({
      ...partitionOptions(this.#options.config),
      log,
      highWatermark: store.highWatermarkOf(log),
      onBlocked: () => this.#advance(),
    });
    if (this.#repairing !== undefined) events.damageChanged();
    this.#repairing = undefined;
    this.#isDue = true;
  }

  async #lead(partition: Partition, target: LeaderTarget): Promise<void> {
    const { state, version, replicas, self } = target;
    this.#options.events.stopFetching(partition);
    if (partition.leaderEpoch >= state.leaderEpoch) return;
    void this.#comparison(partition, state);
    const isStillWanted = (): boolean =>
      this.#target.kind === 'leader' && this.#target.self === self && this.status === 'intact';
    if (logStartOf(state).isTiered) await this.#continueRemoteRecords(partition, state);
    await partition.replica.lead({ self, replicas, state, version }, isStillWanted);
    if (!partition.isLeader) return;
    partition.repeatDeletion();
    this.#retry = undefined;
    this.#options.events.led(partition);
    this.#observe(partition, target);
  }

  #observe({ replica }: Partition, { state, version, replicas }: LeaderTarget): void {
    replica.stateObserved(state, version, replicas);
  }

  async #continueRemoteRecords({ replica, log }: Partition, state: LeaderTarget['state']): Promise<void> {
    await replica.resign();
    const offset = requiredRestart(state, log);
    if (offset === undefined) return;
    const { leader, leaderEpoch } = state;
    await replica.trackTruncation(this.#options.gate.end.restartAsLeader(log, { leader, leaderEpoch }, offset));
  }

  #follow(partition: Partition, followed: FollowedLeader): void {
    this.#options.events.stopFetching(partition);
    partition.replica.follow(followed);
    this.#retry = undefined;
    this.#options.events.startFetching(partition, followed);
  }

  #wait(partition: Partition): void {
    const { events, gate } = this.#options;
    events.stopFetching(partition);
    partition.replica.becomeIdle();
    const { damage } = partition.log;
    if (damage === undefined || this.status !== 'lost' || this.#target.kind !== 'idle' || this.#loss?.damage === damage)
      return;
    this.#loss = { damage };
    const loss = this.#loss;
    const counted = (count: number): void => {
      loss.count = count;
      events.damageChanged();
    };
    // Without a count, the condition only names the damage.
    gate.repair.lossOf(partition.log).then(counted, () => {});
  }

  async #discard(partition: Partition, target: Target): Promise<void> {
    const leadsAgain = partition.isLeader && target.kind === 'leader';
    if (!leadsAgain && !hasRole(partition, target)) this.#wait(partition);
    try {
      await partition.replica.discardDeferred();
      if (!partition.log.lifecycle.isBlocked) this.#isDue = true;
    } catch (error) {
      // The log itself reports damage and permanent failures, and the next tick tries again.
      if (target.kind === 'leader' || !(error instanceof StorageError)) throw error;
    }
  }

  #endEpoch({ leaderEpoch }: Partition, firstDelayMs: number): void {
    const { events, timers } = this.#options;
    const isFirst = this.#epochEnd === undefined;
    this.#epochEnd ??= { isDue: true };
    const attempts = this.#epochEnd;
    if (!attempts.isDue) return;
    attempts.isDue = false;
    const attemptAfter = (delayMs: number): void => {
      if (this.#epochEnd !== attempts) return;
      attempts.timer = timers.after(delayMs, () => {
        attempts.isDue = true;
        this.#advance();
      });
    };
    if (isFirst && firstDelayMs > 0) attemptAfter(firstDelayMs);
    // Not awaited: a role change must not wait for the coordinators.
    else void events.endEpoch(this.identity, leaderEpoch).then(() => attemptAfter(retryMs));
  }

  #mayRepairFrom({ leaderEpoch }: FollowedLeader): boolean {
    const target = this.#target;
    return target.kind === 'follower' && target.mayRepair && target.followed.leaderEpoch === leaderEpoch;
  }

  async #repair(work: () => Promise<void>): Promise<void> {
    this.#repairing = this.damage;
    await this.#detach();
    await work();
    this.#isDue = true;
  }

  async #detach(): Promise<void> {
    const partition = this.#partition;
    this.#partition = undefined;
    if (partition === undefined) return;
    this.#options.events.stopFetching(partition);
    await partition.replica.stop();
  }

  /** A failed step leaves no role, because every step gives up the old role before it writes (row 74). */
  #failed(error: unknown): void {
    if (!(error instanceof StorageError)) throw error;
    const { logger, timers, events } = this.#options;
    if (this.status === 'offline' || error.code === 'closed') return;
    if (error.code === 'full' && this.#retry === undefined) {
      logger.warn(
        { ...this.identity, cause: error.message },
        'a replica cannot change its role until the disk has free space',
      );
    }
    if (error.code === 'name-taken' && this.#retry === undefined)
      logger.error({ ...this.identity, cause: error.message }, 'a replica cannot create its log');
    if (error.code === 'full' || error.code === 'name-taken' || (error.code === 'damaged' && this.isDamaged)) {
      this.#retry = timers.after(retryMs, () => this.#advance());
      return;
    }
    logger.error({ ...this.identity, err: error }, 'the log of a replica failed');
    if (this.#partition !== undefined) {
      events.stopFetching(this.#partition);
      this.#partition.replica.becomeIdle('storage-failed');
    }
    events.storageFailed(this, error);
  }
}

/** A replica never returns to the leader of an earlier epoch. */
function hasRole({ isLeader, leaderEpoch, state }: Partition, target: Target): boolean {
  if (target.kind === 'leader') return isLeader && leaderEpoch === target.state.leaderEpoch;
  if (target.kind !== 'follower') return false;
  const { followed } = target;
  if (leaderEpoch !== followed.leaderEpoch) return leaderEpoch > followed.leaderEpoch;
  return state.following?.leader === followed.leader;
}

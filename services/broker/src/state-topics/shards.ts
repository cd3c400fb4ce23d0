import type { Logger } from '@naru/observability';
import { type Clock, Slots, sleep, type Timer, type Timers, TurnScheduler } from '@naru/runtime';
import type { MemoryBudget } from '../memory/budget.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { partitionOf } from './key-partition.ts';
import { ShardConfirmation } from './shard-confirmation.ts';
import type { Replay } from './state-log.ts';

/** The coordinator state from one partition of an internal topic, during one leader epoch. */
export interface Shard {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly isActive: boolean;
  readonly isLoading: boolean;
  readonly isClosed: boolean;
  load(replay: Replay): Promise<void>;
  close(): void;
}

export interface ShardsOptions<OwnShard extends Shard> {
  readonly topic: string;
  readonly brokerId: number;
  readonly replicas: ReplicaManager;
  readonly leaders: LeaderConfirmation;
  readonly publisher: MetadataPublisher;
  /** The owner calls `closed` when the shard has ended. */
  readonly open: (partition: Partition) => OwnShard;
  readonly memory: Pick<MemoryBudget, 'measure'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

export type FoundShard<OwnShard> =
  | { readonly ok: true; readonly shard: OwnShard }
  | { readonly ok: false; readonly error: 'NOT_COORDINATOR' | 'COORDINATOR_LOAD_IN_PROGRESS' };

const loadPollMs = 20;
const reloadMs = 1_000;
/** Until its tombstones are replayed, a log may hold much more than the state that remains. */
const loadsMax = 3;
/** Logs up to this size do not wait for the larger ones. */
const smallLogBytes = 2 * 1024 * 1024;

/** The shards of an internal topic on this broker: one for each partition that it leads. */
export class Shards<OwnShard extends Shard> {
  readonly confirmation: ShardConfirmation;
  readonly #options: ShardsOptions<OwnShard>;
  readonly #shards = new Map<number, OwnShard>();
  /** The last leader epoch that this broker has closed for each partition. The metadata may still name that epoch. */
  readonly #closedEpochs = new Map<number, number>();
  readonly #reloads = new Set<Timer>();
  readonly #loads = { small: new Slots(loadsMax), large: new Slots(loadsMax) };
  /** Clients wait for a replay, so it has as much of a turn as their requests. */
  readonly #turns: TurnScheduler;
  #isClosed = false;

  constructor(options: ShardsOptions<OwnShard>) {
    this.#options = options;
    this.#turns = new TurnScheduler(options);
    this.confirmation = new ShardConfirmation(this, options.leaders);
    options.replicas.onLed((partition) => this.#becameLeader(partition));
  }

  /** The shards that serve requests. */
  get active(): readonly OwnShard[] {
    return [...this.#shards.values()].filter((shard) => shard.isActive);
  }

  /** Includes the shards that are being loaded. */
  get all(): Iterable<OwnShard> {
    return this.#shards.values();
  }

  /** True while some partitions are being loaded, in which case `active` is incomplete. */
  get isLoading(): boolean {
    const { brokerId, publisher, topic } = this.#options;
    // A broker that has lost its session has no shards until it is elected again.
    const isMissing = publisher.image.topics.get(topic)?.partitions.some(({ state }, index) => {
      if (state === undefined || this.#shards.get(index)?.isActive) return false;
      // Clients ask the registered brokers, and an election follows the end of a registration only later.
      if (publisher.image.brokers.has(state.leader) || state.leader === brokerId) return state.leader === brokerId;
      return [...state.isr, ...state.elr].some((member) => member.brokerId === brokerId);
    });
    return isMissing || [...this.#shards.values()].some((shard) => shard.isLoading);
  }

  #becameLeader(partition: Partition): void {
    const { topic, open, logger } = this.#options;
    if (partition.topic !== topic || this.#isClosed) return;
    const current = this.#shards.get(partition.index);
    // Loads and unloads can be reordered, so only a later epoch replaces a shard (row 51, KAFKA-7447).
    if (current !== undefined && !current.isClosed && current.leaderEpoch >= partition.leaderEpoch) return;
    current?.close();
    const shard = open(partition);
    this.#shards.set(partition.index, shard);
    this.#loads[partition.log.sizeBytes <= smallLogBytes ? 'small' : 'large']
      .run(() => shard.load(this.#replayOf(shard)))
      .catch((error: unknown) => {
        logger.error({ err: error, topic, partition: partition.index }, 'could not load the state of a coordinator');
        shard.close();
        this.#reloadLater(shard);
      });
  }

  /** With a full heap, the load waits until state is freed or the leadership moves, and other clients continue. */
  #replayOf(shard: OwnShard): Replay {
    const { memory, timers } = this.#options;
    return async (steps) => {
      while (memory.measure().demands('postpone-loads') && !shard.isClosed) await sleep(timers, loadPollMs);
      await this.#turns.run(steps);
    };
  }

  /** A failed read does not end the leadership, so no other broker would take over the groups or transactions. */
  #reloadLater({ partition, leaderEpoch }: OwnShard): void {
    if (this.#isClosed) return;
    const timer = this.#options.timers.after(reloadMs, () => {
      this.#reloads.delete(timer);
      if (partition.isLeader && partition.leaderEpoch === leaderEpoch) this.#becameLeader(partition);
    });
    this.#reloads.add(timer);
  }

  closed(shard: OwnShard): void {
    const { index } = shard.partition;
    this.#closedEpochs.set(index, shard.leaderEpoch);
    if (this.#shards.get(index) === shard) this.#shards.delete(index);
  }

  /** Whether this process has previously closed a shard of the partition. */
  hasLedBefore({ index }: Partition): boolean {
    return this.#closedEpochs.has(index);
  }

  /** The active shard of a partition in its current leader epoch. */
  of({ index, leaderEpoch }: Partition): OwnShard | undefined {
    const shard = this.#shards.get(index);
    return shard?.isActive && shard.leaderEpoch === leaderEpoch ? shard : undefined;
  }

  /** Finds the active shard of a group or a transactional id. */
  find(key: string): FoundShard<OwnShard> {
    const partitions = this.#options.publisher.image.topics.get(this.#options.topic)?.partitions.length;
    if (partitions === undefined) return { ok: false, error: 'NOT_COORDINATOR' };
    const partition = partitionOf(key, partitions);
    const shard = this.#shards.get(partition);
    if (shard === undefined || shard.isClosed) {
      return { ok: false, error: this.#isAboutToLead(partition) ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NOT_COORDINATOR' };
    }
    if (shard.isActive) return { ok: true, shard };
    return { ok: false, error: shard.isLoading ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NOT_COORDINATOR' };
  }

  /** Like `find`, but waits while the shard is being loaded. */
  async findLoaded(key: string, waitMsMax: number): Promise<FoundShard<OwnShard>> {
    const { clock, timers } = this.#options;
    const untilMs = clock.monotonicMs() + waitMsMax;
    let found = this.find(key);
    while (!found.ok && found.error === 'COORDINATOR_LOAD_IN_PROGRESS' && clock.monotonicMs() < untilMs) {
      await sleep(timers, loadPollMs);
      found = this.find(key);
    }
    return found;
  }

  /** This broker was elected, and is still opening the log of the new epoch. */
  #isAboutToLead(partition: number): boolean {
    const { replicas, topic, brokerId } = this.#options;
    const { leaderId, leaderEpoch } = replicas.leaderOf(topic, partition);
    return leaderId === brokerId && leaderEpoch > (this.#closedEpochs.get(partition) ?? -1);
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#reloads) timer.cancel();
    for (const shard of [...this.#shards.values()]) shard.close();
  }
}

import type { Random } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicInfo } from '../cluster/metadata.ts';
import type { ProducerConfig } from '../config.ts';
import { ConfigError, IllegalStateError } from '../errors.ts';
import { catchIfPromise } from '../thrown.ts';
import type { Accumulator, OutgoingRecord, PartitionQueue } from './accumulator.ts';
import { partitionForKey } from './murmur2.ts';
import { type PartitionFunction, roundRobin, StickyChoice, type TopicLoad } from './partitioner.ts';

interface RouterSettings {
  readonly partitioner: PartitionFunction | undefined;
  /** Records are placed as if they had no key: uniform-sticky. */
  readonly ignoresKeys: boolean;
  /** Partitions with shorter queues are preferred. */
  readonly isAdaptive: boolean;
  /** Whether the sticky partitioner prefers the partitions that this broker leads (KIP-1123). */
  readonly isPreferred: (brokerId: number) => boolean;
}

/** The partitions of one topic, and the choice among them. */
export class TopicRoute implements TopicLoad {
  candidates: readonly number[] = [];
  readonly #accumulator: Accumulator;
  readonly #settings: RouterSettings;
  readonly #sticky: StickyChoice;
  #info: TopicInfo;
  #queues: PartitionQueue[] = [];
  #available: number[] = [];

  constructor(info: TopicInfo, accumulator: Accumulator, settings: RouterSettings, sticky: StickyChoice) {
    this.#info = info;
    this.#accumulator = accumulator;
    this.#settings = settings;
    this.#sticky = sticky;
    this.update(info);
  }

  get partitionsCount(): number {
    return this.#queues.length;
  }

  waitingBatches(partition: number): number {
    const batches = this.#queues[partition]?.batches ?? [];
    const first = batches[0];
    if (!this.#settings.isAdaptive || first === undefined) return 0;
    // A backlog consists of grown batches, each of which counts as the batches that it replaces.
    return batches.length * Math.ceil(first.maxBytes / first.settings.maxBytes);
  }

  update(info: TopicInfo): void {
    this.#info = info;
    this.#queues = info.partitions.map((p) => this.#accumulator.queue(info.name, p.partition));
    this.#available = info.partitions.filter((p) => p.leaderId >= 0).map((p) => p.partition);
    const preferred = info.partitions.filter((p) => this.#settings.isPreferred(p.leaderId));
    this.candidates = preferred.length > 0 ? preferred.map((p) => p.partition) : this.#available;
  }

  /**
   * Returns the queue of the partition that the record specifies (unless it is -1), that its key maps to, or that the
   * partitioner chooses.
   */
  choose({ partition, key, value, bytesMax }: OutgoingRecord): PartitionQueue {
    if (partition >= 0) return this.#queues[partition] as PartitionQueue;
    const { partitioner, ignoresKeys } = this.#settings;
    if (partitioner !== undefined) return this.#chooseBy(partitioner, key, value);
    if (key !== null && !ignoresKeys) return this.#queues[partitionForKey(key, this.#queues.length)] as PartitionQueue;
    const sticky = this.#sticky;
    let queue = this.#queues[sticky.current(this)] as PartitionQueue;
    if (this.#accumulator.isFull(queue, bytesMax) && sticky.onBatchFull(this)) {
      queue = this.#queues[sticky.current(this)] as PartitionQueue;
    }
    sticky.add(bytesMax);
    return queue;
  }

  /** The partition of a scheduled record. The present load says nothing about its time, so none is preferred. */
  chooseForLater(key: Uint8Array | null, value: Uint8Array | null, random: Random): number {
    const { partitioner, ignoresKeys } = this.#settings;
    if (partitioner !== undefined) return this.#chooseBy(partitioner, key, value).partition;
    return key === null || ignoresKeys
      ? random.nextInt(this.#queues.length)
      : partitionForKey(key, this.#queues.length);
  }

  #chooseBy(partitioner: PartitionFunction, key: Uint8Array | null, value: Uint8Array | null): PartitionQueue {
    const topic = this.#info.name;
    const partitionsCount = this.#queues.length;
    const partition = partitioner({ topic, key, value, partitionsCount, available: this.#available });
    const queue = this.#queues[partition];
    if (queue === undefined) {
      if (catchIfPromise(partition)) {
        const fix = "partitioners must be synchronous, so await the choice first and set the record's 'partition'";
        throw new IllegalStateError(`the partitioner returned a promise; ${fix}`, { topic });
      }
      throw new IllegalStateError(`the partitioner chose ${partition} of ${partitionsCount} partitions`, { topic });
    }
    return queue;
  }
}

/** The rack `ZONE` includes the brokers with the rack `ZONE/HOST`, as it does for consumers. */
function isInRack(brokerRack: string | undefined, clientRack: string): boolean {
  return brokerRack !== undefined && `${brokerRack}/`.startsWith(`${clientRack}/`);
}

/** The routes of all topics that this producer has sent to. */
export class TopicRouter {
  readonly #cluster: Cluster;
  readonly #accumulator: Accumulator;
  readonly #settings: RouterSettings;
  readonly #switchBytes: number;
  readonly #routes = new Map<string, TopicRoute>();
  readonly #stopListening: () => void;

  constructor(
    cluster: Cluster,
    accumulator: Accumulator,
    config: ProducerConfig,
    custom: PartitionFunction | undefined,
  ) {
    if (custom !== undefined && custom !== null && typeof custom !== 'function') {
      throw new ConfigError(
        "'partitioner' must be a function that returns a partition: ({ key, partitionsCount }) => 0",
      );
    }
    this.#cluster = cluster;
    this.#accumulator = accumulator;
    const kind = config['partitioner.class'];
    const rack = config['partitioner.rack.aware'] ? config['client.rack'].trim() : undefined;
    this.#settings = {
      partitioner: custom ?? (kind === 'round-robin' ? roundRobin() : undefined),
      ignoresKeys: kind === 'uniform-sticky' || config['partitioner.ignore.keys'],
      isAdaptive: config['partitioner.adaptive.partitioning.enable'],
      isPreferred: (brokerId) => !!rack && isInRack(cluster.metadata.image.brokers.get(brokerId)?.rack, rack),
    };
    this.#switchBytes = config['batch.size'];
    this.#stopListening = cluster.metadata.onRefresh(() => this.#update());
  }

  /** Returns the topic's route; undefined while the topic, or its partition `partition` (unless -1), is unknown. */
  find(topic: string, partition: number): TopicRoute | undefined {
    const route = this.#routes.get(topic) ?? this.#add(topic);
    if (route === undefined || partition < route.partitionsCount) return route;
    // `schedule` fetches metadata without a refresh, so the image can be newer than the route.
    const info = this.#cluster.metadata.image.topics.get(topic);
    if (info === undefined || partition >= info.partitions.length) return undefined;
    route.update(info);
    return route;
  }

  close(): void {
    this.#stopListening();
  }

  #add(topic: string): TopicRoute | undefined {
    const info = this.#cluster.metadata.image.topics.get(topic);
    if (info === undefined || info.partitions.length === 0) return undefined;
    const sticky = new StickyChoice(this.#switchBytes, this.#cluster.runtime.random);
    const route = new TopicRoute(info, this.#accumulator, this.#settings, sticky);
    this.#routes.set(topic, route);
    return route;
  }

  /** Removes the routes of deleted topics, so that the next send waits until the topic exists again. */
  #update(): void {
    const { topics } = this.#cluster.metadata.image;
    for (const [name, route] of this.#routes) {
      const info = topics.get(name);
      if (info === undefined) this.#routes.delete(name);
      else route.update(info);
    }
  }
}

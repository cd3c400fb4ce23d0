import type { Random } from '@naru/runtime';

/** The record for which a partitioner chooses a partition. `key` and `value` are serialized, and are null if absent. */
export interface PartitionRequest {
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly partitionsCount: number;
  /** Partitions that have a leader now, in ascending order. */
  readonly available: readonly number[];
}

/** Returns a partition from 0 to `partitionsCount` - 1 for a record that does not specify a partition. */
export type PartitionFunction = (request: PartitionRequest) => number;

/** Returns a partitioner that uses each topic's partitions in turn, except those without a leader. */
export function roundRobin(): PartitionFunction {
  const nextByTopic = new Map<string, number>();
  return ({ topic, partitionsCount, available }) => {
    const turn = nextByTopic.get(topic) ?? 0;
    nextByTopic.set(topic, turn + 1);
    return available.length === 0 ? turn % partitionsCount : (available[turn % available.length] as number);
  };
}

/** The state of a topic on which the sticky partitioner depends. */
export interface TopicLoad {
  readonly partitionsCount: number;
  isAvailable(partition: number): boolean;
  /** Number of batches that wait for this partition. */
  waitingBatches(partition: number): number;
}

/**
 * Records without a key are sent to one partition until it has received `switchBytes`, so that batches fill up. Then
 * another partition is drawn at random. Partitions with shorter queues are more likely, so that a slow broker does not
 * accumulate a backlog (KIP-480, KIP-794).
 */
export class StickyChoice {
  readonly #switchBytes: number;
  readonly #random: Random;
  #partition = -1;
  #bytes = 0;

  constructor(switchBytes: number, random: Random) {
    this.#switchBytes = Math.max(1, switchBytes);
    this.#random = random;
  }

  /** The partition of the next record. */
  current(load: TopicLoad): number {
    if (this.#partition < 0 || this.#partition >= load.partitionsCount) this.#switch(load);
    return this.#partition;
  }

  /** A record of this size was added to the current partition. */
  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /**
   * Called when the current partition's batch is full. The partition changes only at this point, because an earlier
   * switch would leave the batch half empty. Returns true if the partition may have changed.
   */
  onBatchFull(load: TopicLoad): boolean {
    if (this.#bytes < this.#switchBytes) return false;
    this.#switch(load);
    return true;
  }

  #switch(load: TopicLoad): void {
    this.#bytes = 0;
    this.#partition = drawPartition(load, this.#random);
  }
}

function drawPartition(load: TopicLoad, random: Random): number {
  const candidates: number[] = [];
  let longest = 0;
  for (let partition = 0; partition < load.partitionsCount; partition++) {
    if (!load.isAvailable(partition)) continue;
    candidates.push(partition);
    longest = Math.max(longest, load.waitingBatches(partition));
  }
  if (candidates.length === 0) return random.nextInt(load.partitionsCount);
  const weights = candidates.map((partition) => longest + 1 - load.waitingBatches(partition));
  let ticket = random.nextInt(weights.reduce((sum, weight) => sum + weight, 0));
  for (const [i, weight] of weights.entries()) {
    ticket -= weight;
    if (ticket < 0) return candidates[i] as number;
  }
  return candidates[candidates.length - 1] as number;
}

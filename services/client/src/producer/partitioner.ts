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
  /** The partitions to choose from. If there are none, any partition is chosen. */
  readonly candidates: readonly number[];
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
  const { candidates } = load;
  if (candidates.length === 0) return random.nextInt(load.partitionsCount);
  let longest = 0;
  let total = 0;
  for (const partition of candidates) {
    const waiting = load.waitingBatches(partition);
    longest = Math.max(longest, waiting);
    total += waiting;
  }
  let ticket = random.nextInt(candidates.length * (longest + 1) - total);
  for (const partition of candidates) {
    ticket -= longest + 1 - load.waitingBatches(partition);
    if (ticket < 0) return partition;
  }
  return candidates[candidates.length - 1] as number;
}

import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import { orderingKey } from './deserialization.ts';
import type { OpenDelivery } from './partition-state.ts';

/** Records that must be handled sequentially. A lane exists while it is ready, or its first record has a turn. */
export interface Lane<K, V> {
  readonly partition: string;
  readonly key: string;
  /** Each delivery has one record. */
  waiting: OpenDelivery<K, V>[];
  /** The record that has had the last turn, and when that began. */
  current: OpenDelivery<K, V> | undefined;
  sinceMs: number;
  /** Why that record gets another attempt. */
  failure: string | undefined;
}

/** The records of a run that wait for a handler, in the order of their partition or key. */
export class RecordLanes<K, V> {
  /** The lanes whose first record may start, in the order of their turns. */
  readonly ready: Lane<K, V>[] = [];
  waitingCount = 0;
  readonly #isByKey: boolean;
  /** By the name of the partition, because a handler can outlive an assignment, and then by key. */
  readonly #lanes = new Map<string, Map<string, Lane<K, V>>>();

  constructor(isByKey: boolean) {
    this.#isByKey = isByKey;
  }

  all(): Lane<K, V>[] {
    return [...this.#lanes.values()].flatMap((lanes) => [...lanes.values()]);
  }

  add(partition: string, open: OpenDelivery<K, V>): void {
    const key = this.#isByKey ? keyText(open.waiting && orderingKey(open.waiting)) : '';
    const lanes = this.#lanes.get(partition) ?? new Map<string, Lane<K, V>>();
    let lane = lanes.get(key);
    if (lane === undefined) {
      lane = { partition, key, waiting: [], current: undefined, sinceMs: 0, failure: undefined };
      this.#lanes.set(partition, lanes.set(key, lane));
      this.ready.push(lane);
    }
    lane.waiting.push(open);
    this.waitingCount++;
  }

  take(lane: Lane<K, V>, nowMs: number): void {
    lane.current = lane.waiting.shift();
    lane.sinceMs = nowMs;
    this.waitingCount--;
  }

  putFirst(lane: Lane<K, V>, open: OpenDelivery<K, V>): void {
    lane.waiting.unshift(open);
    this.waitingCount++;
  }

  /** A lane that has more records is queued again. Another attempt precedes the records that have had none. */
  endTurn(lane: Lane<K, V>, isRetry = false): void {
    if (!isRetry) lane.current = lane.failure = undefined;
    if (lane.waiting.length > 0) return void (isRetry ? this.ready.unshift(lane) : this.ready.push(lane));
    const lanes = this.#lanes.get(lane.partition);
    lanes?.delete(lane.key);
    if (lanes?.size === 0) this.#lanes.delete(lane.partition);
  }

  /** Frees the places of the records that were put back or discarded. */
  removeClosed({ topic, partition }: TopicPartition): void {
    for (const lane of this.#lanes.get(partitionKey(topic, partition))?.values() ?? []) {
      this.waitingCount -= lane.waiting.length;
      lane.waiting = lane.waiting.filter((open) => open.stage !== 'closed');
      this.waitingCount += lane.waiting.length;
    }
  }
}

/** Equal keys must have the same text. Different keys may share one, which only lowers the concurrency. */
function keyText(key: unknown): string {
  if (key === null || key === undefined) return '';
  if (key instanceof Uint8Array) return `k${Buffer.from(key).toString('latin1')}`;
  if (typeof key !== 'object') return `k${String(key)}`;
  try {
    return `k${JSON.stringify(key, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))}`;
  } catch {
    return 'k';
  }
}

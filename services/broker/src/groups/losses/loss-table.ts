import { binarySearch } from '@naru/runtime';
import type { LossRecord, LossValue } from '../records/loss-record.ts';
import { noLoss } from './loss-rules.ts';

/** A partition in which a group has a position. */
export interface Place {
  readonly group: string;
  readonly topicId: string;
  readonly partition: number;
}

export type LossKind = 'lost' | 'discarded';

export function keyOf({ group, topicId, partition }: Place): string {
  return `${topicId}/${partition}/${group}`;
}

/** The current loss records of one partition of `__consumer_offsets`. */
export class LossTable {
  readonly #topics = new Map<string, Map<string, TopicLosses>>();

  /** By topic id, then group. */
  get topics(): ReadonlyMap<string, ReadonlyMap<string, TopicLosses>> {
    return this.#topics;
  }

  get({ group, topicId, partition }: Place): LossValue | undefined {
    return this.#topics.get(topicId)?.get(group)?.get(partition);
  }

  apply({ group, topicId, partition, value }: LossRecord): void {
    const groups = this.#topics.get(topicId) ?? new Map<string, TopicLosses>();
    const losses = groups.get(group) ?? new TopicLosses();
    losses.set(partition, value);
    if (losses.isEmpty) groups.delete(group);
    else groups.set(group, losses);
    if (groups.size === 0) this.#topics.delete(topicId);
    else this.#topics.set(topicId, groups);
  }
}

const consumerFields = ['lost', 'lostMs', 'countedBelow'] as const;
const shareFields = ['discarded', 'discardedMs', 'headEpoch', 'headLost', 'headDiscarded'] as const;
const allFields = [...consumerFields, ...shareFields];

/**
 * The loss records of one group in one topic. Retention gives every offset of an abandoned group such a record, so they
 * are packed into one array of numbers, in which each takes 32 bytes.
 */
export class TopicLosses {
  /** For each partition in ascending order, its index and then the values of `#fields`. */
  #cells: number[] = [];
  #fields: readonly (keyof LossValue)[] = consumerFields;

  get isEmpty(): boolean {
    return this.#cells.length === 0;
  }

  /** With `kind`, only the partitions that have such a loss. */
  partitions(kind?: LossKind): number[] {
    const found: number[] = [];
    for (let at = 0; at < this.#cells.length; at += this.#width) {
      if (kind === undefined || this.#read(at, kind) > 0) found.push(this.#cells[at]!);
    }
    return found;
  }

  /** The sum over all partitions, or 0 if none has had such a loss after `sinceMs`. */
  total(kind: LossKind, sinceMs: number): number {
    const column = this.#fields.indexOf(kind) + 1;
    let [sum, isRecent] = [0, false];
    for (let at = column; column > 0 && at < this.#cells.length; at += this.#width) {
      sum += this.#cells[at]!;
      isRecent ||= this.#cells[at]! > 0 && this.#cells[at + 1]! > sinceMs;
    }
    return isRecent ? sum : 0;
  }

  get(partition: number): LossValue | undefined {
    const at = this.#seek(partition);
    if (this.#cells[at] !== partition) return undefined;
    const value = { ...noLoss };
    for (const field of this.#fields) value[field] = this.#read(at, field);
    return value;
  }

  set(partition: number, value: LossValue | null): void {
    if (this.#fields !== allFields && shareFields.some((field) => value?.[field])) {
      this.#cells = this.partitions().flatMap((one) => [one, ...allFields.map((field) => this.get(one)![field])]);
      this.#fields = allFields;
    }
    const [cells, at] = [this.#cells, this.#seek(partition)];
    const own = value === null ? [] : [partition];
    if (value !== null) for (const field of this.#fields) own.push(value[field]);
    if (cells[at] === partition) cells.splice(at, this.#width, ...own);
    // An array that grows in place reserves half as much again.
    else this.#cells = cells.slice(0, at).concat(own, cells.slice(at));
  }

  get #width(): number {
    return this.#fields.length + 1;
  }

  #read(at: number, field: keyof LossValue): number {
    const column = this.#fields.indexOf(field) + 1;
    return column === 0 ? 0 : this.#cells[at + column]!;
  }

  /** The position that the partition has, or would have. */
  #seek(partition: number): number {
    const width = this.#width;
    return width * binarySearch(this.#cells.length / width, (row) => this.#cells[row * width]! >= partition);
  }
}

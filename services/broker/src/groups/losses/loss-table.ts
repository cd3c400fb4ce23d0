import type { LossRecord, LossValue } from '../records/loss-record.ts';

/** A partition in which a group has a position. */
export interface Place {
  readonly group: string;
  readonly topicId: string;
  readonly partition: number;
}

export type StoredLoss = LossRecord & { readonly value: LossValue };

export function keyOf({ group, topicId, partition }: Place): string {
  return `${topicId}/${partition}/${group}`;
}

/** The current loss records of one partition of `__consumer_offsets`. */
export class LossTable {
  readonly #records = new Map<string, StoredLoss>();

  get all(): readonly StoredLoss[] {
    return [...this.#records.values()];
  }

  get(place: Place): LossValue | undefined {
    return this.#records.size === 0 ? undefined : this.#records.get(keyOf(place))?.value;
  }

  apply({ value, ...key }: LossRecord): void {
    if (value === null) this.#records.delete(keyOf(key));
    else this.#records.set(keyOf(key), { ...key, value });
  }
}

import type { GroupRecord } from '../records/group-record.ts';

export type OffsetRecord = Extract<GroupRecord, { readonly kind: 'offset' }>;

interface Undecided {
  readonly record: OffsetRecord;
  /** The offset of the record in the log. */
  readonly offset: number;
}

/** Committed offsets that have no effect yet, because their transaction is still open (KIP-98, KIP-447). */
export class PendingTransactionalOffsets {
  readonly #byProducer = new Map<number, Map<string, Undecided>>();

  add(producerId: number, record: OffsetRecord, offset: number): void {
    const records = this.#byProducer.get(producerId) ?? new Map<string, Undecided>();
    records.set(keyOf(record), { record, offset });
    this.#byProducer.set(producerId, records);
  }

  /**
   * An effective record was written for the same partition, so pending records that precede it in the log are obsolete.
   */
  overwritten(record: OffsetRecord, offset: number): void {
    if (this.#byProducer.size === 0) return;
    const key = keyOf(record);
    for (const [producerId, records] of this.#byProducer) {
      const known = records.get(key);
      if (known !== undefined && known.offset < offset) records.delete(key);
      if (records.size === 0) this.#byProducer.delete(producerId);
    }
  }

  /** Removes and returns the records of the producer's transaction, in the order of the log. */
  take(producerId: number): readonly Undecided[] {
    const records = this.#byProducer.get(producerId);
    this.#byProducer.delete(producerId);
    return [...(records?.values() ?? [])].sort((a, b) => a.offset - b.offset);
  }

  has(group: string): boolean {
    for (const records of this.#byProducer.values()) {
      for (const { record } of records.values()) if (record.group === group) return true;
    }
    return false;
  }

  hasPartition(group: string, topic: string, partition: number): boolean {
    if (this.#byProducer.size === 0) return false;
    const key = keyOf({ group, topic, partition });
    return [...this.#byProducer.values()].some((records) => records.has(key));
  }

  of(group: string): readonly OffsetRecord[] {
    return this.all.filter((record) => record.group === group);
  }

  get all(): readonly OffsetRecord[] {
    return [...this.#byProducer.values()].flatMap((records) => [...records.values()].map(({ record }) => record));
  }
}

function keyOf({ group, topic, partition }: Pick<OffsetRecord, 'group' | 'topic' | 'partition'>): string {
  return JSON.stringify([group, topic, partition]);
}

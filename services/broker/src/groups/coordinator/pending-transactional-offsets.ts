import { itemBytes } from '../../memory/sizes.ts';
import type { GroupRecord } from '../records/group-record.ts';
import { offsetBytes } from './footprint.ts';

export type OffsetRecord = Extract<GroupRecord, { readonly kind: 'offset' }>;

interface Undecided {
  readonly record: OffsetRecord;
  /** The offset of the record in the log. */
  readonly offset: number;
}

export function pendingOffsetBytes(group: string, topic: string, offset: { readonly metadata: string } | null): number {
  return itemBytes.pendingOffset + group.length + topic.length + offsetBytes(offset);
}

/** Committed offsets that have no effect yet, because their transaction is still open (KIP-98, KIP-447). */
export class PendingTransactionalOffsets {
  /** The estimated memory. */
  bytes = 0;
  readonly #byProducer = new Map<number, Map<string, Undecided>>();
  /** For each group, the number of offsets that each producer has in it. */
  readonly #byGroup = new Map<string, Map<number, number>>();

  add(producerId: number, record: OffsetRecord, offset: number): void {
    const records = this.#byProducer.get(producerId) ?? new Map<string, Undecided>();
    const key = keyOf(record);
    const known = records.get(key);
    if (known !== undefined) this.#count(producerId, known.record, -1);
    this.#count(producerId, record, 1);
    this.#byProducer.set(producerId, records.set(key, { record, offset }));
  }

  #count(producerId: number, { group, topic, value }: OffsetRecord, sign: 1 | -1): void {
    this.bytes += sign * pendingOffsetBytes(group, topic, value);
    const counts = this.#byGroup.get(group) ?? new Map<number, number>();
    this.#byGroup.set(group, counts.set(producerId, (counts.get(producerId) ?? 0) + sign));
    if (counts.get(producerId) === 0) counts.delete(producerId);
    if (counts.size === 0) this.#byGroup.delete(group);
  }

  #transactionsOf(group: string): [producerId: number, records: Map<string, Undecided>][] {
    return Array.from(this.#byGroup.get(group)?.keys() ?? [], (id) => [id, this.#byProducer.get(id)!]);
  }

  /**
   * An effective record was written for the same partition, so pending records that precede it in the log are obsolete.
   */
  overwritten(record: OffsetRecord, offset: number): void {
    if (!this.has(record.group)) return;
    const key = keyOf(record);
    for (const [producerId, records] of this.#transactionsOf(record.group)) {
      const known = records.get(key);
      if (known === undefined || known.offset >= offset) continue;
      records.delete(key);
      this.#count(producerId, known.record, -1);
      if (records.size === 0) this.#byProducer.delete(producerId);
    }
  }

  /** Removes and returns the records of the producer's transaction, in the order of the log. */
  take(producerId: number): readonly Undecided[] {
    const records = [...(this.#byProducer.get(producerId)?.values() ?? [])];
    this.#byProducer.delete(producerId);
    for (const { record } of records) this.#count(producerId, record, -1);
    return records.sort((a, b) => a.offset - b.offset);
  }

  has(group: string): boolean {
    return this.#byGroup.has(group);
  }

  hasPartition(group: string, topic: string, partition: number): boolean {
    if (!this.has(group)) return false;
    const key = keyOf({ group, topic, partition });
    return this.#transactionsOf(group).some(([, records]) => records.has(key));
  }

  of(group: string): readonly OffsetRecord[] {
    const all = this.#transactionsOf(group).flatMap(([, records]) => [...records.values()]);
    return all.map(({ record }) => record).filter((record) => record.group === group);
  }

  get all(): readonly OffsetRecord[] {
    return [...this.#byProducer.values()].flatMap((records) => [...records.values()].map(({ record }) => record));
  }
}

function keyOf({ group, topic, partition }: Pick<OffsetRecord, 'group' | 'topic' | 'partition'>): string {
  return JSON.stringify([group, topic, partition]);
}

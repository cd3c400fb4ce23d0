import type { StoreRecord } from './records.ts';

/** A record as the topic has it. */
export interface EncodedRecord {
  readonly key: Buffer;
  readonly value: string | null;
}

/**
 * The keys that other registries have spelled differently, for example with another `magic` or order of fields.
 * Compaction compares bytes, so each spelling needs its own tombstone. Otherwise its record would outlive the deletion.
 */
export class KeySpellings {
  /** By this registry's spelling, the others that have a value. Latin-1 preserves their bytes. */
  readonly #others = new Map<string, Set<string>>();
  /** The keys of `#others` that were deleted in only some of their spellings. */
  readonly #halfDeleted = new Set<string>();

  /** Notes a record of the topic, whose key this registry would write as `ownKey`. */
  note(ownKey: object, key: Buffer, isTombstone: boolean): void {
    const own = JSON.stringify(ownKey);
    const others = this.#others.get(own) ?? new Set();
    if (isTombstone) others.delete(key.toString('latin1'));
    else if (!key.equals(Buffer.from(own))) others.add(key.toString('latin1'));
    if (others.size > 0) this.#others.set(own, others);
    else this.#others.delete(own);
    if (isTombstone && others.size > 0) this.#halfDeleted.add(own);
    else this.#halfDeleted.delete(own);
  }

  /** Encodes the records of a change. It first completes the deletions that earlier releases have left half done. */
  encode(records: readonly StoreRecord[]): EncodedRecord[] {
    if (records.length === 0) return [];
    const tombstonesOf = (own: string): EncodedRecord[] =>
      Array.from(this.#others.get(own) ?? [], (other) => ({ key: Buffer.from(other, 'latin1'), value: null }));
    const encoded = records.flatMap(({ key, value }) => {
      const own = JSON.stringify(key);
      const record = { key: Buffer.from(own), value: value && JSON.stringify(value) };
      return value === null ? [...tombstonesOf(own), record] : [record];
    });
    return [...[...this.#halfDeleted].flatMap(tombstonesOf), ...encoded];
  }
}

import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { ConsumerRecord } from '@naru/client';
import { excerpt } from './comparison.ts';
import { digestOf, type PartitionPair } from './partition-pair.ts';

/** The digest of a tombstone and of a missing key, which compaction turns into each other. */
const absent = '';
const keyBytesMax = 64;

/** The last records of a key. */
interface Entry {
  readonly hash: number;
  /** In the source when the comparison began. */
  expected: string;
  offset: bigint;
  timestamp: number;
  /** In the source since then. */
  later: string | undefined;
  copied: string;
  copyOffset: bigint;
  copyTimestamp: number;
  /** Where the copy has had the expected record. */
  foundAt: bigint | undefined;
}

/** The keys whose hash has this remainder. */
interface Share {
  modulus: number;
  readonly remainder: number;
}

/**
 * Compares the last record of each key, because two clusters compact at different times. A partition with more than
 * `keysMax` keys is read once for each share of them.
 */
export async function compareLatestValues(pair: PartitionPair, keysMax: number): Promise<void> {
  const { source, target, marks } = pair;
  for (const mark of marks) Object.assign(mark, { low: 0n, high: undefined, isExact: mark.offset >= source.end });
  const { end } = source;
  const shares: Share[] = [{ modulus: 1, remainder: 0 }];
  for (const share of shares) {
    source.end = end;
    for (const cursor of [source, target]) cursor.rewind(await cursor.start());
    await new Pass(pair, share, shares, keysMax).run();
  }
  for (const mark of marks) mark.high ??= target.end;
}

class Pass {
  readonly #pair: PartitionPair;
  readonly #share: Share;
  readonly #shares: Share[];
  readonly #keysMax: number;
  readonly #entries = new Map<string, Entry>();
  /** The range of the source's timestamps. */
  #oldestMs = Number.POSITIVE_INFINITY;
  #newestMs = -1;

  constructor(pair: PartitionPair, share: Share, shares: Share[], keysMax: number) {
    this.#pair = pair;
    this.#share = share;
    this.#shares = shares;
    this.#keysMax = keysMax;
  }

  async run(): Promise<void> {
    const { source, target, patience } = this.#pair;
    await source.readAll((record) => this.#onExpected(record));
    for (let mayAdd = true; ; mayAdd = false) {
      const isLast = patience.isOver;
      await target.extend();
      await target.readAll((record) => this.#onCopied(record, mayAdd));
      this.#settle();
      if (this.#entries.size === 0) return;
      await source.extend();
      await source.readAll((record) => this.#onLater(record));
      this.#settle();
      await this.#excuse();
      if (isLast || this.#entries.size === 0) return this.#report();
      await patience.pause();
    }
  }

  #onExpected(record: ConsumerRecord): void {
    if (this.#pair.source.index === 1) this.#pair.reached(record.offset);
    this.#oldestMs = Math.min(this.#oldestMs, record.timestamp);
    this.#newestMs = Math.max(this.#newestMs, record.timestamp);
    const entry = this.#entryOf(record, true);
    if (entry === undefined) return;
    entry.expected = stateOf(record);
    entry.offset = record.offset;
    entry.timestamp = record.timestamp;
  }

  #onCopied(record: ConsumerRecord, mayAdd: boolean): void {
    const entry = this.#entryOf(record, mayAdd);
    if (entry === undefined) return;
    entry.copied = stateOf(record);
    entry.copyOffset = record.offset;
    entry.copyTimestamp = record.timestamp;
    const isFound = entry.copied === entry.expected && record.timestamp === entry.timestamp;
    if (isFound) entry.foundAt = record.offset;
  }

  /** A key that changes all the time is never equal in both, but its copy has one of the values of the source. */
  #onLater(record: ConsumerRecord): void {
    const entry = this.#entryOf(record, false);
    if (entry !== undefined && entry.later !== entry.copied) entry.later = stateOf(record);
  }

  #entryOf(record: ConsumerRecord, mayAdd: boolean): Entry | undefined {
    const share = this.#share;
    while (this.#entries.size > this.#keysMax && share.modulus < 2 ** 32) {
      this.#shares.push({ modulus: 2 * share.modulus, remainder: share.remainder + share.modulus });
      share.modulus *= 2;
      for (const [id, { hash }] of this.#entries)
        if (hash % share.modulus !== share.remainder) this.#entries.delete(id);
    }
    // Compaction removes records without a key.
    const { key } = record;
    if (key === null) return undefined;
    const rest = key.length > keyBytesMax ? createHash('sha256').update(key).digest('binary') : '';
    const id = key.toString('latin1', 0, keyBytesMax) + rest;
    let entry = this.#entries.get(id);
    if (entry !== undefined || !mayAdd) return entry;
    const hash = crc32(key);
    if (hash % share.modulus !== share.remainder) return undefined;
    entry = {
      hash,
      expected: absent,
      offset: -1n,
      timestamp: -1,
      later: undefined,
      copied: absent,
      copyOffset: -1n,
      copyTimestamp: -1,
      foundAt: undefined,
    };
    this.#entries.set(id, entry);
    return entry;
  }

  /** Forgets the keys that agree, after they have narrowed the marks. */
  #settle(): void {
    for (const [id, { expected, later, copied, offset, foundAt }] of this.#entries) {
      if (copied !== expected && copied !== later && (foundAt === undefined || later === undefined)) continue;
      this.#entries.delete(id);
      if (foundAt === undefined) continue;
      for (const mark of this.#pair.marks) {
        if (offset >= mark.offset && (mark.high === undefined || foundAt < mark.high)) mark.high = foundAt;
        if (offset < mark.offset && foundAt >= (mark.low as bigint)) mark.low = foundAt + 1n;
      }
    }
  }

  /** Forgets the keys that differ because of retention, or of producers that have moved. */
  async #excuse(): Promise<void> {
    const { source, target, expiredMs, isMoved, findings } = this.#pair;
    const [start, copyStart] = [await source.start(), await target.start()];
    let [newer, expired] = [0, 0];
    for (const [id, { offset, timestamp, copyOffset, copyTimestamp }] of this.#entries) {
      const isDeleted = start > 0n && offset < start && (offset >= 0n || copyTimestamp <= this.#oldestMs);
      if (isMoved && copyTimestamp > this.#newestMs) newer++;
      else if (copyOffset < 0n && copyStart > 0n && timestamp < expiredMs) expired++;
      else if (!isDeleted) continue;
      this.#entries.delete(id);
    }
    if (newer > 0) findings.remark(`keys that have a newer record in the copy: ${newer}`);
    if (expired > 0) findings.remark(`missing keys for which the retention of the source has elapsed: ${expired}`);
  }

  #report(): void {
    for (const [id, { expected, copied, offset, copyOffset }] of this.#entries) {
      const key = `the key ${excerpt(Buffer.from(id.slice(0, keyBytesMax), 'latin1'))}`;
      let text = `the last record of ${key} at offset ${offset} differs from offset ${copyOffset} of the copy`;
      if (copied === absent) text = `the copy lacks ${key} of offset ${offset}`;
      if (expected === absent) text = `only the copy has ${key}, at offset ${copyOffset}`;
      this.#pair.findings.difference(text);
    }
  }
}

function stateOf(record: ConsumerRecord): string {
  return record.value === null ? absent : digestOf(record);
}

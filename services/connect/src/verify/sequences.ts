import type { ConsumerRecord } from '@naru/client';
import type { Cursor } from '../connectors/cursor.ts';
import { runsMax } from '../connectors/mirror/offset-map.ts';
import { describeRecords, differingPart, digestOf, type PartitionPair } from './partition-pair.ts';

/** A gap of any length is bridged if the other side continues within this number of records. */
const windowRecords = 10_000;

/** A place in one side of a gap, with the number of records before it and their highest timestamp. */
interface Place {
  readonly offset: bigint;
  readonly count: number;
  readonly newestMs: number;
}

/** The records of one side that have no counterpart. */
class Gap {
  first: ConsumerRecord | undefined;
  count = 0;
  newestMs = -1;
  readonly #cursor: Cursor;
  readonly #places = new Map<string, Place>();

  constructor(cursor: Cursor) {
    this.#cursor = cursor;
  }

  has(record: ConsumerRecord): boolean {
    return this.#places.has(digestOf(record));
  }

  /** Passes a record. If the other side has had it, both cursors stay at that record, and the result is true. */
  closesAt(record: ConsumerRecord, other: Gap): boolean {
    const digest = digestOf(record);
    const place = other.#places.get(digest);
    if (place !== undefined) {
      other.#cursor.rewind(place.offset);
      [other.count, other.newestMs] = [place.count, place.newestMs];
      return true;
    }
    const { count, newestMs } = this;
    if (count < windowRecords && !this.#places.has(digest))
      this.#places.set(digest, { offset: record.offset, count, newestMs });
    this.first ??= record;
    this.newestMs = Math.max(newestMs, record.timestamp);
    this.count++;
    this.#cursor.index++;
    return false;
  }
}

/** Compares the records of a partition and its copy in their order, without the offset maps of a mirror. */
export class SequenceComparison {
  readonly #pair: PartitionPair;
  readonly #copiedEnd: bigint;
  /** The first matched record, the offset of its copy, and whether all matched records have its timestamp. */
  #first: ConsumerRecord | undefined;
  #firstCopy = 0n;
  #isUniform = true;
  /** The offsets of the last matched pair. */
  #sourceOffset = -1n;
  #targetOffset = -1n;
  #matched = 0;
  /** For each placed mark, the number of matched records before it. */
  readonly #placed: number[] = [];
  #isEndFinal = false;

  constructor(pair: PartitionPair) {
    this.#pair = pair;
    this.#copiedEnd = pair.target.end;
  }

  /** With `isCompacted`, it returns false at the first unequal record, because that may be no difference. */
  async run(isCompacted: boolean): Promise<boolean> {
    const { source, target, marks } = this.#pair;
    while ((await Promise.all([source.peek(), target.peek()]))[0] !== undefined) {
      if (target.ready === undefined && (await this.#awaitCopy())) continue;
      if (this.#passEqual()) continue;
      if (isCompacted) return false;
      await this.#bridge();
    }
    let next = target.ready;
    if (next !== undefined && next.offset < this.#copiedEnd) {
      if (isCompacted) return false;
      await this.#reportRest(next);
      // A group at the end of the source has not missed these records.
      next = undefined;
    }
    const spans = this.#sourceOffset - (this.#first?.offset ?? 0n) + this.#targetOffset - this.#firstCopy;
    const skippedOffsets = Number(spans) - 2 * (this.#matched - 1);
    for (const mark of marks) {
      mark.isExact = mark.high === undefined || skippedOffsets < runsMax;
      mark.low ??= this.#targetOffset + 1n;
      mark.high ??= next?.offset ?? target.end;
    }
    return true;
  }

  /** Passes the equal records that are already fetched, and returns whether there were any. */
  #passEqual(): boolean {
    const { source, target, marks } = this.#pair;
    const before = this.#matched;
    for (; ; source.index++, target.index++) {
      const record = source.ready;
      const copy = target.ready;
      if (record === undefined || copy === undefined || differingPart(record, copy) !== undefined) break;
      while (this.#placed.length < marks.length && marks[this.#placed.length]!.offset <= record.offset) {
        Object.assign(marks[this.#placed.length]!, { low: this.#targetOffset + 1n, high: copy.offset });
        this.#placed.push(this.#matched);
      }
      if (this.#first === undefined) [this.#first, this.#firstCopy] = [record, copy.offset];
      this.#isUniform &&= record.timestamp === this.#first.timestamp;
      this.#sourceOffset = record.offset;
      this.#targetOffset = copy.offset;
      this.#matched++;
    }
    this.#pair.reached(this.#sourceOffset);
    return this.#matched > before;
  }

  /** Waits until the copy has grown. After the time for that, its end moves only once more. */
  async #awaitCopy(): Promise<boolean> {
    const { target, patience } = this.#pair;
    for (; !this.#isEndFinal; await patience.pause()) {
      this.#isEndFinal = patience.isOver;
      if (await target.extend()) return true;
    }
    return false;
  }

  /** Reads both sides in turn up to the nearest record that both have. */
  async #bridge(): Promise<void> {
    const { source, target } = this.#pair;
    const [missing, extra] = [new Gap(source), new Gap(target)];
    for (;;) {
      const record = source.ready ?? (await source.peek());
      if (record !== undefined && missing.closesAt(record, extra)) break;
      const copy = target.ready ?? (await target.peek());
      if (copy !== undefined && extra.closesAt(copy, missing)) break;
      if (record === undefined && copy === undefined && !(await this.#awaitCopy())) break;
    }
    await this.#reportGap(missing, extra);
  }

  async #reportGap(missing: Gap, extra: Gap): Promise<void> {
    const { source, target, findings, expiredMs, allowsExtra } = this.#pair;
    const [record, copy] = [missing.first as ConsumerRecord, extra.first as ConsumerRecord];
    if (missing.count === 1 && extra.count === 1) {
      const part = differingPart(record, copy);
      return findings.difference(
        `${describeRecords(1, record)} and offset ${copy.offset} of the copy differ in the ${part}`,
      );
    }
    if (missing.count > 0 && (await source.start()) < ((await source.peek())?.offset ?? source.end)) {
      const text = `the copy lacks ${describeRecords(missing.count, record)}`;
      const hasExpired =
        extra.count === 0 && missing.newestMs < expiredMs && (await target.start()) > this.#targetOffset + 1n;
      if (hasExpired) findings.remark(`${text}, for which the retention of the source has elapsed`);
      else findings.difference(text);
    }
    if (extra.count === 0) return;
    this.#widenMarks(extra.count, ((await target.peek())?.offset ?? target.end) - copy.offset);
    if (await this.#mayBeDeleted(extra)) return;
    findings[allowsExtra ? 'remark' : 'difference'](`only the copy has ${describeRecords(extra.count, copy)}`);
  }

  async #reportRest(next: ConsumerRecord): Promise<void> {
    const { source, target, findings, isMoved, allowsExtra } = this.#pair;
    const [none, extra] = [new Gap(source), new Gap(target)];
    while (this.#isUniform && extra.count < windowRecords && (await target.peek())?.timestamp === next.timestamp) {
      extra.closesAt(target.ready as ConsumerRecord, none);
    }
    if (await this.#mayBeDeleted(extra)) return;
    const text = `only the copy has the records from its offset ${next.offset} on`;
    findings[isMoved || allowsExtra ? 'remark' : 'difference'](text);
  }

  /** Whether the source has deleted records here. Its first records may have matched identical ones before them. */
  async #mayBeDeleted(extra: Gap): Promise<boolean> {
    const start = await this.#pair.source.start();
    const isTwin = this.#isUniform && this.#first !== undefined && extra.has(this.#first);
    return start > this.#sourceOffset + 1n || (start > 0n && isTwin);
  }

  /** If the additional records are repeated ones, a group can also be at the second copy of its record. */
  #widenMarks(count: number, offsets: bigint): void {
    for (const [index, before] of this.#placed.entries()) {
      if (before >= this.#matched - count && (this.#pair.allowsExtra || this.#isUniform))
        this.#pair.marks[index]!.high! += offsets;
    }
  }
}

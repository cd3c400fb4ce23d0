import { assert } from '@naru/runtime';
import { deflated } from '../earlier/inflated-headers.ts';
import type { Cut } from '../tasks/commit-metadata.ts';
import type { SourceRecord } from '../tasks/record-queue.ts';
import { ProcessedSet } from './processed-set.ts';
import { byRank, type Rank, RankHeap } from './rank-heap.ts';

/** The memory of a record's objects. */
const overheadBytes = 400;
/** The number of blocks that fill the buffer. Half as many are read again at a time. */
const blocksPerBuffer = 16;
/** Fetching this many unwanted records is cheaper than a seek, which discards what the consumer has prefetched. */
const skippedMax = 1_000;
/** Cuts must fit into the metadata of an offset. Only records that keep arriving ever later add up to this many. */
const cutsMax = 8;
/** The time in the rank of an unsorted record, which follows all sorted ones. Cuts store this value. */
const unsortedTime = Number.MAX_SAFE_INTEGER;

interface Waiting extends Rank {
  /** The time by which cuts cover the record. */
  readonly storedTime: number;
  /** The value of `#highest` after the record was read. A gap has that of its first offset. */
  readonly highest: number;
  readonly block: number;
}

/** Stands for evicted records: all unprocessed ones between two offsets that have this rank or a higher one. */
interface Gap extends Waiting {
  readonly from: number;
  readonly to: number;
}

interface Held extends Waiting {
  readonly bytes: number;
  record: SourceRecord;
  isCopy: boolean;
}

/**
 * Sorts the unprocessed records of one partition by time. If they exceed its memory, it keeps the earliest ones and
 * reads the others from the partition again when it is their turn. Writers therefore never have to wait for readers.
 * Only the `ProcessedSet` outlives the buffer.
 */
export class MergeBuffer {
  bytesMax = Number.POSITIVE_INFINITY;
  bytes = 0;
  /** The number of records that have not been taken, including evicted ones. */
  length = 0;
  /** The offset up to which the partition has been read at least once. */
  scanned: number;
  /** The position of the consumer. */
  position: number;
  readonly #seek: (offset: number) => void;
  readonly #held = new RankHeap<Held>();
  /** At most one for each block, which is a range of offsets of limited size. */
  readonly #gaps = new Map<number, Gap>();
  #firstGap: Gap | undefined;
  /** The gaps that are being read again, in offset order. */
  #filling: Gap[] = [];
  #block = { id: 0, bytes: 0 };
  /** The highest time of the unprocessed records so far, in the first reading and in that of the current gaps. */
  readonly #highest = { scan: -1, fill: -1 };
  #processed: ProcessedSet;
  /** The result of the last `take`, and the offsets up to which the partition was then scanned and sorted. */
  #taken = { items: [] as readonly Held[], scanned: 0, sorted: 0 };
  /** From this offset on, records follow all others in offset order. */
  #unsortedFrom: number | undefined;

  /** The arguments are those of the last commit. */
  constructor(offset: number, cuts: readonly Cut[], seek: (offset: number) => void) {
    this.scanned = offset;
    this.position = offset;
    this.#processed = new ProcessedSet(offset, cuts);
    this.#seek = seek;
  }

  /** The next record, which may have been evicted. Undefined if there is none, or while `isFilling`. */
  get first(): Rank | undefined {
    if (this.isFilling) return undefined;
    const held = this.#held.items[0];
    return this.#firstGap === undefined ? held : earlier<Rank>(held, this.#firstGap);
  }

  get isFilling(): boolean {
    return this.#filling.length > 0;
  }

  get isSorting(): boolean {
    return this.#unsortedFrom === undefined;
  }

  /** Sorting stops at once, and resumes when the buffer is empty. */
  sort(isWanted: boolean): void {
    if (!isWanted || this.#processed.cuts.length > cutsMax) this.#unsortedFrom ??= this.scanned;
    else if (this.length === 0) this.#unsortedFrom = undefined;
  }

  add(record: SourceRecord): void {
    const offset = Number(record.offset);
    this.#moveTo(offset);
    this.position = offset + 1;
    const isNew = offset >= this.scanned;
    if (isNew) this.scanned = offset + 1;
    const gap = this.#filling[0];
    if (!isNew && (gap === undefined || offset < gap.from)) return;
    const storedTime = Math.max(-1, Math.min(record.progress ?? record.timestamp, unsortedTime - 1));
    if (this.#processed.has({ time: storedTime, offset })) return;
    if (this.length === 0) this.#highest.scan = -1;
    const before = isNew ? this.#highest.scan : Math.max(this.#highest.fill, gap!.highest);
    const time = record.mayBeInflated ? deflated(storedTime, record.timestamp, before) : storedTime;
    const highest = Math.max(before, time);
    this.#highest[isNew ? 'scan' : 'fill'] = highest;
    const bytes = sizeOf(record);
    const block = isNew ? this.#blockFor(bytes) : gap!.block;
    const isSorted = offset < (this.#unsortedFrom ?? this.scanned);
    const item = {
      time: isSorted ? time : unsortedTime,
      offset,
      storedTime,
      highest,
      block,
      bytes,
      record: time === storedTime ? record : { ...record, progress: time },
      isCopy: false,
    };
    if (isNew) this.length++;
    if (isNew || byRank(item, gap!) >= 0) this.#hold(item);
  }

  /** Call this after each poll, because transaction markers and aborted records also advance the position. */
  advance(position: number): void {
    this.#moveTo(position);
    this.scanned = Math.max(this.scanned, position);
    const wanted = this.#filling[0]?.from ?? this.scanned;
    if (wanted - position > skippedMax) this.#jumpTo(wanted);
    // Evicted records may have been deleted from the partition.
    if (this.first === undefined && !this.isFilling) this.length = 0;
  }

  /** Removes the next records while they are due. All records of the previous call must have been processed. */
  take(countMax: number, isDue: (rank: Rank) => boolean): SourceRecord[] {
    this.#markProcessed(this.#taken.items.length);
    const items: Held[] = [];
    for (let next = this.first; next !== undefined && items.length < countMax && isDue(next); next = this.first) {
      if (next === this.#firstGap) this.#fill();
      else {
        assert(!this.#isProcessed(next as Held), 'a record is processed once');
        this.#held.removeFirst();
        this.bytes -= (next as Held).bytes;
        items.push(next as Held);
      }
    }
    this.length -= items.length;
    this.#taken = { items, scanned: this.scanned, sorted: this.#unsortedFrom ?? this.scanned };
    return items.map(({ record }) => record);
  }

  /** Returns what to commit. `unprocessed` is the number of records of the last `take` that are still waiting. */
  checkpoint(unprocessed: number): ProcessedSet {
    const { items } = this.#taken;
    assert(unprocessed <= items.length, 'a task has only the records of the last take');
    this.#markProcessed(items.length - unprocessed);
    const gaps = [...this.#gaps.values(), ...this.#filling];
    let offset = gaps.reduce((lowest, { from }) => Math.min(lowest, from), this.scanned);
    for (const waiting of [items.slice(items.length - unprocessed), this.#held.items, gaps])
      for (const item of waiting) {
        assert(!this.#isProcessed(item), 'a commit covers no record that is waiting');
        offset = Math.min(offset, item.offset);
      }
    this.#processed = this.#processed.addBefore(offset);
    return this.#processed;
  }

  #isProcessed({ storedTime, offset }: Waiting): boolean {
    return this.#processed.has({ time: storedTime, offset });
  }

  /** Adds the first `count` records of the last `take` to the processed set. */
  #markProcessed(count: number): void {
    if (count === 0) return;
    const { items, scanned, sorted } = this.#taken;
    const { time, offset } = items[count - 1]!;
    const end = time === unsortedTime ? Math.min(offset + 1, scanned) : sorted;
    this.#processed = this.#processed.add({ end, time, offset });
  }

  #blockFor(bytes: number): number {
    if (this.#block.bytes >= this.bytesMax / blocksPerBuffer) this.#block = { id: this.#block.id + 1, bytes: 0 };
    this.#block.bytes += bytes;
    return this.#block.id;
  }

  #hold(item: Held): void {
    const gap = this.#gaps.get(item.block);
    if (gap !== undefined && byRank(item, gap) >= 0) this.#evict(item);
    else {
      this.#held.push(item);
      this.bytes += item.bytes;
      if (this.bytes > this.bytesMax) this.#shrink();
    }
  }

  #shrink(): void {
    const items = this.#held.items.sort(byRank);
    while (items.length > 1 && this.bytes > this.bytesMax / 2) {
      this.bytes -= items.at(-1)!.bytes;
      this.#evict(items.pop()!);
    }
    // A record shares the memory of its fetch response with its evicted neighbours.
    for (const item of items)
      if (!item.isCopy && this.#gaps.has(item.block))
        Object.assign(item, { record: copyOf(item.record), isCopy: true });
  }

  #evict(item: Held): void {
    const known = this.#gaps.get(item.block);
    const { time, offset, storedTime, block } = earlier<Waiting>(known, item);
    const from = Math.min(known?.from ?? item.offset, item.offset);
    const to = Math.max(known?.to ?? 0, item.offset + 1);
    const { highest } = known?.from === from ? known : item;
    const gap = { time, offset, storedTime, highest, block, from, to };
    this.#gaps.set(block, gap);
    this.#firstGap = earlier(this.#firstGap, gap);
  }

  #fill(): void {
    const gaps = [...this.#gaps.values()].sort(byRank);
    this.#filling = gaps.splice(0, blocksPerBuffer / 2).sort((a, b) => a.from - b.from);
    this.#firstGap = gaps[0];
    this.#highest.fill = -1;
    for (const { block } of this.#filling) this.#gaps.delete(block);
    this.#jumpTo(this.#filling[0]!.from);
  }

  #jumpTo(offset: number): void {
    this.position = offset;
    this.#seek(offset);
  }

  #moveTo(position: number): void {
    if (position < this.position) this.#truncate(position);
    this.position = position;
    while (this.#filling.length > 0 && this.#filling[0]!.to <= position) this.#filling.shift();
  }

  /** The consumer has moved back because the log has lost its end. Other records will get these offsets. */
  #truncate(end: number): void {
    this.scanned = end;
    this.#filling = [];
    if (this.#unsortedFrom !== undefined) this.#unsortedFrom = Math.min(this.#unsortedFrom, end);
    this.#processed = this.#processed.truncate(end);
    const { items, scanned, sorted } = this.#taken;
    this.#taken = { items, scanned: Math.min(scanned, end), sorted: Math.min(sorted, end) };
    this.#held.items = this.#held.items.filter(({ offset }) => offset < end).sort(byRank);
    this.bytes = this.#held.items.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const [block, gap] of this.#gaps)
      if (gap.from < end) this.#gaps.set(block, { ...gap, to: Math.min(gap.to, end) });
      else this.#gaps.delete(block);
    this.#firstGap = [...this.#gaps.values()].sort(byRank)[0];
  }
}

function earlier<T extends Rank>(a: T | undefined, b: T): T {
  return a !== undefined && byRank(a, b) < 0 ? a : b;
}

function sizeOf({ key, value, headers }: SourceRecord): number {
  let bytes = overheadBytes + (key?.length ?? 0) + (value?.length ?? 0);
  for (const [name, content] of headers) bytes += overheadBytes / 2 + name.length + (content?.length ?? 0);
  return bytes;
}

function copyOf(record: SourceRecord): SourceRecord {
  const copy = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes);
  const headers = record.headers.map(([name, content]) => [name, copy(content)] as const);
  return { ...record, key: copy(record.key), value: copy(record.value), headers };
}

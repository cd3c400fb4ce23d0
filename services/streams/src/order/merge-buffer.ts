import type { Cut } from '../tasks/commit-metadata.ts';
import type { SourceRecord } from '../tasks/record-queue.ts';
import { byRank, type Rank, RankHeap } from './rank-heap.ts';

/** The memory of a record's objects. */
const overheadBytes = 400;
/** The number of blocks that fill the buffer. Half as many are read again at a time. */
const blocksPerBuffer = 16;
/** Fetching this many unwanted records is cheaper than a seek, which discards what the consumer has prefetched. */
const skippedMax = 1_000;
/** Cuts must fit into the metadata of an offset. Only records that keep arriving ever later add up to this many. */
const cutsMax = 8;
const last = Number.MAX_SAFE_INTEGER;

/** Stands for evicted records: all unprocessed ones between two offsets that have this rank or a higher one. */
interface Gap extends Rank {
  readonly block: number;
  readonly from: number;
  readonly to: number;
}

interface Held extends Rank {
  readonly block: number;
  readonly bytes: number;
  record: SourceRecord;
  isCopy: boolean;
}

/**
 * Sorts the unprocessed records of one partition by time. If they exceed its memory, it keeps the earliest ones and
 * reads the others from the partition again when it is their turn. Writers therefore never have to wait for readers.
 */
export class MergeBuffer {
  bytesMax = last;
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
  #cuts: readonly Cut[];
  /** The result of the last `take`, and the offset up to which it was chosen. */
  #taken: { readonly items: readonly Held[]; readonly end: number } = { items: [], end: 0 };
  /** From this offset on, records follow all others in offset order. */
  #unsortedFrom = last;

  /** The arguments are those of the last commit. */
  constructor(offset: number, cuts: readonly Cut[], seek: (offset: number) => void) {
    this.scanned = offset;
    this.position = offset;
    this.#cuts = cuts;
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
    return this.#unsortedFrom === last;
  }

  /** Sorting stops at once, and resumes when the buffer is empty. */
  sort(isWanted: boolean): void {
    if (!isWanted || this.#cuts.length > cutsMax) this.#unsortedFrom = Math.min(this.#unsortedFrom, this.scanned);
    else if (this.length === 0) this.#unsortedFrom = last;
  }

  add(record: SourceRecord): void {
    const offset = Number(record.offset);
    this.#moveTo(offset);
    this.position = offset + 1;
    const isNew = offset >= this.scanned;
    if (isNew) this.scanned = offset + 1;
    const gap = this.#filling[0];
    if (!isNew && (gap === undefined || offset < gap.from)) return;
    const time = Math.max(-1, Math.min(record.progress ?? record.timestamp, last - 1));
    for (const cut of this.#cuts) if (offset < cut.end && byRank({ time, offset }, cut) <= 0) return;
    const bytes = sizeOf(record);
    const block = isNew ? this.#blockFor(bytes) : gap!.block;
    const item = { time: offset < this.#unsortedFrom ? time : last, offset, block, bytes, record, isCopy: false };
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
    this.#cuts = this.#cutsAfter(this.#taken.items.at(-1));
    const items: Held[] = [];
    for (let next = this.first; next !== undefined && items.length < countMax && isDue(next); next = this.first) {
      if (next === this.#firstGap) this.#fill();
      else {
        this.#held.removeFirst();
        this.bytes -= (next as Held).bytes;
        items.push(next as Held);
      }
    }
    this.length -= items.length;
    this.#taken = { items, end: Math.min(this.scanned, this.#unsortedFrom) };
    return items.map(({ record }) => record);
  }

  /**
   * Returns the lowest unprocessed offset, and the cuts that describe the processed records after it. `unprocessed` is
   * the number of records of the last `take` that are still waiting.
   */
  checkpoint(unprocessed: number): { readonly offset: number; readonly cuts: readonly Cut[] } {
    const { items } = this.#taken;
    const processed = items.length - unprocessed;
    let offset = this.scanned;
    for (const list of [items.slice(processed), this.#held.items])
      for (const item of list) offset = Math.min(offset, item.offset);
    for (const { from } of [...this.#gaps.values(), ...this.#filling]) offset = Math.min(offset, from);
    this.#cuts = this.#cutsAfter(items[processed - 1]).filter(({ end }) => end > offset);
    return { offset, cuts: this.#cuts };
  }

  #cutsAfter(item: Held | undefined): readonly Cut[] {
    if (item === undefined) return this.#cuts;
    const { time, offset } = item;
    const cut = { time, offset, end: time === last ? Math.min(offset + 1, this.scanned) : this.#taken.end };
    return [...this.#cuts.filter((one) => one.end > cut.end || byRank(one, cut) > 0), cut];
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
    const { time, offset, block } = earlier<Gap | Held>(known, item);
    const [from, to] = [Math.min(known?.from ?? last, item.offset), Math.max(known?.to ?? 0, item.offset + 1)];
    const gap = { time, offset, block, from, to };
    this.#gaps.set(block, gap);
    this.#firstGap = earlier(this.#firstGap, gap);
  }

  #fill(): void {
    const gaps = [...this.#gaps.values()].sort(byRank);
    this.#filling = gaps.splice(0, blocksPerBuffer / 2).sort((a, b) => a.from - b.from);
    this.#firstGap = gaps[0];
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
    if (!this.isSorting) this.#unsortedFrom = Math.min(this.#unsortedFrom, end);
    this.#cuts = this.#cuts.map((cut) => ({ ...cut, end: Math.min(cut.end, end) }));
    this.#taken = { ...this.#taken, end: Math.min(this.#taken.end, end) };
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

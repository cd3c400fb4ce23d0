import type { SeededRandom } from './seeded-random.ts';

/** A byte array that grows by doubling. Bytes that were never written are zero. */
export class ByteArray {
  #bytes = new Uint8Array(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** A copy of up to `length` bytes, fewer at the end. */
  read(position: number, length: number): Uint8Array {
    // Small buffers come from Node's pool, because a separate allocation costs more than copying them.
    return Buffer.from(this.view(position, length));
  }

  /** Like `read`, but without a copy; valid until the next write. */
  view(position: number, length: number): Uint8Array {
    const end = Math.min(this.#length, position + length);
    return this.#bytes.subarray(Math.min(position, end), end);
  }

  write(position: number, bytes: Uint8Array): void {
    this.#grow(position + bytes.length);
    this.#bytes.set(bytes, position);
  }

  /** Truncates, or extends with zeros. */
  resize(length: number): void {
    if (length < this.#length) this.#bytes.fill(0, length, this.#length);
    else this.#grow(length);
    this.#length = length;
  }

  flipBit(position: number, bit: number): void {
    if (position < this.#length) this.#bytes[position] = (this.#bytes[position] as number) ^ (1 << bit);
  }

  clone(): ByteArray {
    const copy = new ByteArray();
    copy.write(0, this.read(0, this.#length));
    return copy;
  }

  #grow(length: number): void {
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(length, 2 * this.#bytes.length, 256));
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    }
    this.#length = Math.max(this.#length, length);
  }
}

type Change =
  | { readonly kind: 'write'; readonly position: number; readonly length: number }
  | { readonly kind: 'resize'; readonly length: number };

/** The effect of a power loss on unsynced data. */
export type PowerLossMode =
  /** Chosen by the seed: parts are lost, kept or torn. */
  | 'random'
  /** All unsynced data is lost. */
  | 'lost'
  /** The kernel had written everything back before. */
  | 'kept';

/**
 * The maximum number of unsynced changes to one file. Above this limit, the kernel writes back the oldest changes
 * without a sync.
 */
const pendingChangesMax = 4_096;

/** Size of a disk sector. Some sectors of a write may reach the disk and others not. */
const sectorBytes = 512;

/** The content of a file: as programs see it (the page cache), and as it would be after a power loss. */
export class FileContent {
  cached = new ByteArray();
  #durable = new ByteArray();
  /** Unsynced changes in order; each refers to the bytes in `cached`. */
  #pending: Change[] = [];
  /** Number of all changes so far. A sync records it at its start to know which changes it covers. */
  #changeCount = 0;
  #modifiedMs: number;

  constructor(createdMs: number) {
    this.#modifiedMs = createdMs;
  }

  get modifiedMs(): number {
    return this.#modifiedMs;
  }

  write(position: number, bytes: Uint8Array, wallMs: number): void {
    this.#modifiedMs = wallMs;
    this.cached.write(position, bytes);
    this.#add({ kind: 'write', position, length: bytes.length });
  }

  resize(length: number, wallMs: number): void {
    this.#modifiedMs = wallMs;
    this.cached.resize(length);
    this.#add({ kind: 'resize', length });
  }

  /** Whether a power loss would leave the content as it is. */
  get isDurable(): boolean {
    const whole = (bytes: ByteArray): Uint8Array => bytes.view(0, bytes.length);
    return this.#pending.length === 0 && Buffer.compare(whole(this.cached), whole(this.#durable)) === 0;
  }

  /** Argument for `syncTo` that makes all changes up to now durable. */
  get changeCount(): number {
    return this.#changeCount;
  }

  syncTo(changeCount: number): void {
    for (const change of this.#takeTo(changeCount)) this.#apply(this.#durable, change);
  }

  /**
   * For a failed sync: the kernel marks the pages clean although they are not on disk (ATC '20). They remain readable.
   */
  forgetTo(changeCount: number): void {
    this.#takeTo(changeCount);
  }

  losePower(mode: PowerLossMode, random: SeededRandom): void {
    if (mode === 'kept') this.syncTo(this.#changeCount);
    if (mode === 'random') this.#writeBackSome(random);
    this.#pending = [];
    this.cached = this.#durable.clone();
  }

  flipBit(position: number, bit: number): void {
    this.cached.flipBit(position, bit);
    this.#durable.flipBit(position, bit);
  }

  /** Damage at rest: truncates the file on the disk. */
  truncateAtRest(length: number): void {
    if (length < this.cached.length) this.cached.resize(length);
    if (length < this.#durable.length) this.#durable.resize(length);
  }

  /** Damage at rest: replaces the bytes on the disk. */
  writeAtRest(bytes: Uint8Array): void {
    this.#pending = [];
    this.cached = new ByteArray();
    this.cached.write(0, bytes);
    this.#durable = this.cached.clone();
  }

  #add(change: Change): void {
    this.#pending.push(change);
    this.#changeCount++;
    if (this.#pending.length > pendingChangesMax) this.syncTo(this.#changeCount - pendingChangesMax / 2);
  }

  #takeTo(changeCount: number): Change[] {
    const firstPending = this.#changeCount - this.#pending.length;
    return this.#pending.splice(0, Math.max(0, changeCount - firstPending));
  }

  /**
   * Uses the current bytes of the cache. A later write to the same position may therefore become durable slightly
   * early.
   */
  #apply(target: ByteArray, change: Change, length?: number): void {
    if (change.kind === 'resize') target.resize(change.length);
    else {
      const bytes = this.cached.view(change.position, length ?? change.length);
      if (bytes.length > 0) target.write(change.position, bytes);
    }
  }

  /**
   * Three kinds of power loss: nothing was written back; the kernel wrote in order and one write was torn; or each
   * write was kept, lost or torn independently.
   */
  #writeBackSome(random: SeededRandom): void {
    if (this.#pending.length === 0) return;
    const kind = random.nextInt(4);
    if (kind === 0) return;
    if (kind === 1) {
      const complete = random.nextInt(this.#pending.length);
      for (const change of this.#pending.slice(0, complete)) this.#apply(this.#durable, change);
      this.#tear(this.#pending[complete] as Change, random);
      return;
    }
    for (const change of this.#pending) {
      const fate = random.nextInt(3);
      if (fate === 0) this.#apply(this.#durable, change);
      if (fate === 1) this.#tear(change, random);
    }
  }

  /**
   * Keeps a prefix of the write of any length, or any of its sectors, with zeros between them if the file was extended.
   */
  #tear(change: Change, random: SeededRandom): void {
    if (change.kind === 'resize') {
      if (random.chance(0.5)) this.#apply(this.#durable, change);
      return;
    }
    if (random.chance(0.7)) {
      this.#apply(this.#durable, change, random.nextInt(change.length + 1));
      return;
    }
    const end = change.position + change.length;
    if (this.#durable.length < end) this.#durable.resize(end);
    for (let start = change.position; start < end; ) {
      const next = Math.min(end, (Math.floor(start / sectorBytes) + 1) * sectorBytes);
      if (random.chance(0.5)) this.#apply(this.#durable, { kind: 'write', position: start, length: next - start });
      start = next;
    }
  }
}

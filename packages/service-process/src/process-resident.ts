import { type Clock, heapShares, type ResidentMemory, type StalledPeer } from '@naru/runtime';

const mebibyte = 1_048_576;
/** Garbage and requests may fill this share. The rest is left to the kernel, and to tools in the same container. */
const ceilingShare = 0.85;
/** The most that code, threads and the young generation take, and the most that a byte of the heap takes. */
const overhead = { bytes: 64 * mebibyte, heapFactor: 1.25 };
/** The interval of the checks assumes that the memory grows no faster. */
const growthBytesPerMs = mebibyte;
/** Socket buffers below this share of the limit do not justify closing a connection. */
const minorSocketShare = 0.01;
/** The checks read the limit at most this often. Even an idle process checks after twice this time. */
const limitIntervalMs = 1_000;

export interface MemoryUse {
  /** Resident memory without the pages of files, which the kernel can drop. */
  readonly anonymousBytes: number;
  /** The old generation, including its garbage. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  /** In the kernel, and so not a part of `anonymousBytes`. */
  readonly socketBytes: number;
}

export interface MemorySource {
  readLimit(): number;
  measure(): MemoryUse;
  collect(): void;
  stalledPeers(stalledMs: number): Promise<readonly StalledPeer[]>;
}

/** Keeps the garbage of a process within the memory that is left, of which V8 knows nothing. */
export class ProcessResident implements ResidentMemory {
  limitBytes: number;
  readonly #limitCallbacks: (() => void)[] = [];
  #limitReadMs: number;
  readonly #source: MemorySource;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #use: MemoryUse;
  /** The lowest values since the last full collection, which frees buffers and pages only some time after its end. */
  #live: MemoryUse;
  #collectsFromMs = 0;
  /** What may arrive before the next check. */
  #creditBytes = 0;

  constructor(source: MemorySource, clock: Pick<Clock, 'monotonicMs'>) {
    this.limitBytes = source.readLimit();
    this.#limitReadMs = clock.monotonicMs();
    this.#source = source;
    this.#clock = clock;
    this.#use = source.measure();
    this.#live = this.#use;
  }

  get neededBytes(): number {
    return neededBytes(this.#live) + this.#pressingSocketBytes();
  }

  get isShort(): boolean {
    return this.#use.anonymousBytes + this.#pressingSocketBytes() >= heapShares.spare * this.limitBytes;
  }

  get #chargedBytes(): number {
    return this.#use.anonymousBytes + this.#use.socketBytes;
  }

  /** Healthy consumers fill socket buffers too, so these count against clients only when the kernel's limit is near. */
  #pressingSocketBytes(addedBytes = 0): number {
    return this.#chargedBytes + addedBytes > heapShares.full * this.limitBytes ? this.#use.socketBytes : 0;
  }

  get #roomBytes(): number {
    return ceilingShare * this.limitBytes - this.#chargedBytes;
  }

  #fits(bytes: number, isAllocated: boolean): boolean {
    const { heapBytes, bufferBytes } = this.#use;
    const addedBytes = isAllocated ? 0 : bytes;
    const socketBytes = this.#pressingSocketBytes(addedBytes);
    // This includes the buffers that are not filled yet, so a request that has begun can usually be completed.
    const allocatedBytes = overhead.bytes + heapBytes + bufferBytes + socketBytes + addedBytes;
    // Other requests are in progress, and decoding and storing them will take memory too.
    const marginBytes = bufferBytes > this.limitBytes / 4 ? bytes : 0;
    if (!isAllocated && allocatedBytes + marginBytes > ceilingShare * this.limitBytes) return false;
    if (this.#chargedBytes + addedBytes <= heapShares.full * this.limitBytes) return true;
    // The allocator has kept freed memory, in which it finds a place for a much smaller buffer.
    return allocatedBytes < heapShares.tight * this.limitBytes && this.#chargedBytes - allocatedBytes > 8 * bytes;
  }

  get #mayCollect(): boolean {
    return this.#clock.monotonicMs() >= this.#collectsFromMs;
  }

  get checkIntervalMs(): number {
    return Math.max(50, Math.min(this.#roomBytes / growthBytesPerMs, 2 * limitIntervalMs));
  }

  count(bytes: number): void {
    this.#creditBytes -= bytes;
    if (this.#creditBytes < 0) this.check();
  }

  makeRoom(bytes: number, isAllocated: boolean): boolean {
    // Requests that were dropped or served since the last collection may have left enough room.
    if (!this.#fits(bytes, isAllocated) && this.#mayCollect) this.collect();
    return this.#fits(bytes, isAllocated);
  }

  async stalledPeers(stalledMs: number): Promise<readonly StalledPeer[]> {
    const wouldHelp = this.#pressingSocketBytes() >= minorSocketShare * this.limitBytes;
    return wouldHelp ? this.#source.stalledPeers(stalledMs) : [];
  }

  /** Called after each full garbage collection. */
  collected(): void {
    this.#use = this.#source.measure();
    this.#live = this.#use;
  }

  onLimitChanged(callback: () => void): void {
    this.#limitCallbacks.push(callback);
  }

  #followLimit(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#limitReadMs < limitIntervalMs) return;
    this.#limitReadMs = nowMs;
    const formerBytes = this.limitBytes;
    this.limitBytes = this.#source.readLimit();
    if (this.limitBytes !== formerBytes) for (const callback of this.#limitCallbacks) callback();
  }

  check(): void {
    this.#followLimit();
    const use = this.#source.measure();
    const lowest = (key: keyof MemoryUse): number => Math.min(use[key], this.#live[key]);
    const live = {
      anonymousBytes: lowest('anonymousBytes'),
      heapBytes: lowest('heapBytes'),
      bufferBytes: lowest('bufferBytes'),
      socketBytes: use.socketBytes,
    };
    this.#use = use;
    this.#live = live;
    const grownBytes = use.heapBytes + use.bufferBytes - live.heapBytes - live.bufferBytes;
    const isDue = grownBytes > Math.max(this.#roomBytes / 2, this.limitBytes / 32);
    if (isDue && this.#mayCollect) this.collect();
    this.#creditBytes = Math.max(mebibyte, this.#roomBytes / 8);
  }

  collect(): void {
    const startMs = this.#clock.monotonicMs();
    this.#source.collect();
    const endMs = this.#clock.monotonicMs();
    // The node keeps at least three quarters of its time.
    this.#collectsFromMs = endMs + 3 * (endMs - startMs);
    this.collected();
  }

  describe(): string {
    const { heapBytes, bufferBytes, socketBytes } = this.#live;
    const sizes = [neededBytes(this.#live) + socketBytes, this.limitBytes, heapBytes, bufferBytes, socketBytes];
    const [needed, limit, heap, buffers, sockets] = sizes.map((bytes) => `${Math.round(bytes / mebibyte)} MiB`);
    const parts = `heap ${heap}, buffers ${buffers}${socketBytes >= mebibyte ? `, sockets ${sockets}` : ''}`;
    const keptMiB = Math.round((this.#live.anonymousBytes - neededBytes(this.#live)) / mebibyte);
    const kept = keptMiB > 0 ? `, and its allocator keeps ${keptMiB} MiB more` : '';
    return `the process needs ${needed} of the ${limit} of its container or host (${parts})${kept}`;
  }
}

/** An allocator may keep freed memory forever. It also reuses that memory, which must therefore cause no refusal. */
function neededBytes({ anonymousBytes, heapBytes, bufferBytes }: MemoryUse): number {
  return Math.min(anonymousBytes, overhead.bytes + overhead.heapFactor * heapBytes + bufferBytes);
}

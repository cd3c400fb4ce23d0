import { assert, type Runtime, Slots, within } from '@naru/runtime';

const entryOverheadBytes = 1_024;
/** A failure is remembered for this long, so that clients that retry at once do not flood the store. */
export const failureMs = 1_000;
/** After this time, the reader of an unread entry has probably gone. */
const abandonedMs = 60_000;

export interface CacheOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly signal: AbortSignal;
  readonly bytesMax: number;
  /** How long other downloads wait for the room of an unread entry. */
  readonly patienceMs: number;
}

export interface Part {
  readonly key: string;
  readonly sizeBytes: number;
}

interface Entry {
  readonly content: Promise<unknown>;
  readonly costBytes: number;
  readonly sinceMs: number;
  readonly hasFailed?: boolean;
}

/**
 * The recently used parts of immutable objects. A download belongs to the cache and not to a request, so it is shared
 * by all readers and outlives a fetch that times out. It begins only when there is room, and its result is *unread*
 * until it is released. Too many readers therefore take turns, instead of evicting what the others are about to read.
 */
export class DownloadCache {
  readonly bytesMax: number;
  readonly #options: CacheOptions;
  readonly #loading = new Map<string, Promise<unknown>>();
  // The oldest entry is the first.
  readonly #unread = new Map<string, Entry>();
  readonly #released = new Map<string, Entry>();
  readonly #admission = new Slots(1);
  #onChange: (() => void) | undefined;
  /** The entries and the running downloads. */
  #bytes = 0;
  #releasedBytes = 0;
  #waitingBytes = 0;

  constructor(options: CacheOptions) {
    this.#options = options;
    this.bytesMax = options.bytesMax;
  }

  /** The size of what readers have requested and not read yet. */
  get claimedBytes(): number {
    this.#evict(this.#unread, ({ sinceMs }) => this.#nowMs - sinceMs >= abandonedMs);
    return this.#bytes + this.#waitingBytes - this.#releasedBytes;
  }

  /** All calls with one key must have the same type of content. */
  find<Content>(key: string): Promise<Content> | undefined {
    const entry = this.#unread.get(key) ?? this.#released.get(key);
    if (!entry?.hasFailed || this.#nowMs - entry.sinceMs < failureMs)
      return (entry?.content ?? this.#loading.get(key)) as Promise<Content> | undefined;
    this.delete(key);
    return undefined;
  }

  /** Downloads parts that `find` does not have, with one call that returns the content of each. */
  load<Content>(parts: readonly Part[], download: () => Promise<readonly Content[]>): Promise<Content>[] {
    const bytes = parts.reduce((sum, part) => sum + costOf(part), 0);
    this.#waitingBytes += bytes;
    const contents = this.#admission.run(() => this.#reserve(bytes)).then(download);
    return parts.map((part, index) => {
      assert(this.find(part.key) === undefined, 'a part has one download at a time');
      const content = contents.then((all) => all[index] as Content);
      const settle = (hasFailed: boolean): void => {
        this.#loading.delete(part.key);
        this.#bytes -= costOf(part);
        const costBytes = hasFailed ? entryOverheadBytes : costOf(part);
        this.#set(hasFailed ? this.#released : this.#unread, part.key, { content, costBytes, hasFailed });
      };
      this.#loading.set(part.key, content);
      content.then(
        () => settle(false),
        () => settle(true),
      );
      return content;
    });
  }

  /** Finds or downloads a part that is used at once. */
  async get<Content>(part: Part, download: () => Promise<Content>): Promise<Content> {
    const content = await (this.find(part.key) ?? this.load([part], async () => [await download()])[0]);
    this.release(part.key);
    return content as Content;
  }

  /** Adds an unread entry without waiting. It can exceed the size of the cache by half, until its reader returns. */
  put(part: Part, content: unknown): void {
    this.#set(this.#unread, part.key, { content: Promise.resolve(content), costBytes: costOf(part) });
    this.#evict(this.#released, () => this.#bytes > this.bytesMax);
    this.#evict(this.#unread, () => this.#bytes > 1.5 * this.bytesMax + 2 * costOf(part));
  }

  release(key: string): void {
    const entry = this.#unread.get(key) ?? this.#released.get(key);
    if (entry !== undefined) this.#set(this.#released, key, entry);
  }

  delete(key: string): void {
    this.#bytes -= (this.#unread.get(key) ?? this.#released.get(key))?.costBytes ?? 0;
    this.#releasedBytes -= this.#released.get(key)?.costBytes ?? 0;
    assert(0 <= this.#releasedBytes && this.#releasedBytes <= this.#bytes, 'every entry is counted once');
    this.#unread.delete(key);
    this.#released.delete(key);
    this.#onChange?.();
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  #set(entries: Map<string, Entry>, key: string, entry: Omit<Entry, 'sinceMs'>): void {
    this.delete(key);
    entries.set(key, { ...entry, sinceMs: this.#nowMs });
    this.#bytes += entry.costBytes;
    if (entries === this.#released) this.#releasedBytes += entry.costBytes;
  }

  /** A download that is larger than the cache runs alone. */
  async #reserve(bytes: number): Promise<void> {
    const { patienceMs, signal } = this.#options;
    const isFull = (): boolean => this.#bytes > 0 && this.#bytes + bytes > this.bytesMax;
    for (;;) {
      this.#evict(this.#released, isFull);
      this.#evict(this.#unread, ({ sinceMs }) => isFull() && this.#nowMs - sinceMs >= patienceMs);
      if (!isFull() || signal.aborted) break;
      const changed = new Promise<void>((resolve) => {
        this.#onChange = resolve;
      });
      await within(this.#options, patienceMs / 4, changed);
    }
    this.#waitingBytes -= bytes;
    this.#bytes += bytes;
  }

  #evict(entries: Map<string, Entry>, mustGo: (oldest: Entry) => boolean): void {
    for (const [key, entry] of entries) {
      if (!mustGo(entry)) return;
      this.delete(key);
    }
  }
}

function costOf({ sizeBytes }: Part): number {
  return sizeBytes + entryOverheadBytes;
}

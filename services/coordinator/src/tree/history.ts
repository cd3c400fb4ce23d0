import { binarySearch, Fifo } from '@naru/runtime';
import type { Change, Zxid } from './command.ts';

/** All changes of one zxid. */
export interface HistoryEntry {
  readonly zxid: Zxid;
  readonly changes: readonly Change[];
}

export interface HistoryBounds {
  readonly entriesMax: number;
  readonly bytesMax: number;
}

export const defaultHistoryBounds: HistoryBounds = { entriesMax: 65_536, bytesMax: 16_777_216 };

/**
 * Recent changes, from which watches resume. Every node builds its own history from the entries it applies, so a watch
 * can resume on another node. Bounded by number and bytes; the oldest changes are dropped first.
 */
export class History {
  readonly #bounds: HistoryBounds;
  readonly #entries = new Fifo<HistoryEntry & { readonly bytes: number }>();
  #bytes = 0;
  /** The history holds every change after this zxid. */
  #floor: Zxid = 0;

  constructor(bounds: HistoryBounds = defaultHistoryBounds) {
    this.#bounds = bounds;
  }

  push(zxid: Zxid, changes: readonly Change[]): void {
    if (changes.length === 0) return;
    const bytes = changes.reduce((sum, change) => sum + costOf(change), 0);
    this.#entries.push({ zxid, changes, bytes });
    this.#bytes += bytes;
    while (this.#entries.length > this.#bounds.entriesMax || this.#bytes > this.#bounds.bytesMax) this.#drop();
  }

  /** All changes after `zxid`, in order, or undefined if some of them were dropped. */
  since(zxid: Zxid): readonly HistoryEntry[] | undefined {
    if (zxid < this.#floor) return undefined;
    const first = binarySearch(this.#entries.length, (i) => this.#entries.at(i).zxid > zxid);
    return Array.from({ length: this.#entries.length - first }, (_, i) => this.#entries.at(first + i));
  }

  /** The state was replaced by a snapshot at `zxid`. Earlier changes are unknown. */
  restartAt(zxid: Zxid): void {
    this.#entries.clear();
    this.#bytes = 0;
    this.#floor = zxid;
  }

  #drop(): void {
    const oldest = this.#entries.shift() as HistoryEntry & { readonly bytes: number };
    this.#bytes -= oldest.bytes;
    this.#floor = oldest.zxid;
  }
}

function costOf(change: Change): number {
  return 200 + change.path.length + (change.kind === 'deleted' ? 0 : change.data.length);
}

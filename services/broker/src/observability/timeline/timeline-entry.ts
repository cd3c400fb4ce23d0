/** A set of related events, such as all effects of a broker restart. */
export interface TimelineEntry {
  readonly id: number;
  readonly startedMs: number;
  /** Null while the entry is ongoing. */
  readonly endedMs: number | null;
  readonly severity: 'error' | 'warning' | 'info';
  readonly title: string;
  readonly steps: readonly { readonly timeMs: number; readonly text: string }[];
}

/** Whether the reader may see the name of a topic. */
export type IsVisible = (topic: string) => boolean;

/** Accumulates events and renders its entry on demand. */
export interface EntrySource {
  readonly startedMs: number;
  entry(id: number, nowMs: number, isVisible: IsVisible): TimelineEntry;
}

/** The maximum number of names in a text. The rest are only counted. */
const namedMax = 3;

/** Counts items and keeps the first names. */
export class Tally {
  readonly #names: string[] = [];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add(name: string): void {
    this.#count++;
    if (this.#names.length < namedMax) this.#names.push(name);
  }

  /** For example `2 partitions (a-0, b-0)`. The names are omitted if there are many. */
  partitions(isVisible: IsVisible): string {
    const isNamed = this.#count <= namedMax && this.#names.every((name) => isVisible(name.replace(/-\d+$/, '')));
    return counted(this.#count, 'partition') + (isNamed ? ` (${this.#names.join(', ')})` : '');
  }

  /** `a, b, c and 4 more` */
  topics(isVisible: IsVisible): string {
    const more = this.#count - this.#names.length;
    const names = this.#names.map((name) => (isVisible(name) ? name : '(hidden)'));
    return names.join(', ') + (more > 0 ? ` and ${more} more` : '');
  }
}

export function counted(count: number, one: string, many: string = `${one}s`): string {
  return count === 1 ? `one ${one}` : `${count} ${many}`;
}

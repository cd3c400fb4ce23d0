import { type EntrySource, type IsVisible, Tally, type TimelineEntry } from './timeline-entry.ts';

/** Events of one type that are at most this far apart form one entry. */
const pauseMsMax = 10_000;

export type EventKind =
  | 'topics-created'
  | 'topics-deleted'
  | 'topics-configured'
  | 'partitions-added'
  | 'leaders-moved'
  | 'isr-grown';

/** Events of one type that occurred close together, such as the topics that a script created. */
export class GroupedEvents implements EntrySource {
  readonly kind: EventKind;
  readonly startedMs: number;
  readonly #things = new Tally();
  #lastMs: number;

  constructor(kind: EventKind, nowMs: number) {
    this.kind = kind;
    this.startedMs = nowMs;
    this.#lastMs = nowMs;
  }

  continuesAt(nowMs: number): boolean {
    return nowMs - this.#lastMs < pauseMsMax;
  }

  add(name: string, nowMs: number): void {
    this.#things.add(name);
    this.#lastMs = nowMs;
  }

  entry(id: number, _nowMs: number, isVisible: IsVisible): TimelineEntry {
    const { startedMs } = this;
    return { id, startedMs, endedMs: this.#lastMs, severity: 'info', title: this.#title(isVisible), steps: [] };
  }

  #title(isVisible: IsVisible): string {
    const { count } = this.#things;
    const [names, partitions] = [this.#things.topics(isVisible), this.#things.partitions(isVisible)];
    switch (this.kind) {
      case 'topics-created':
        return count === 1 ? `Topic ${names} was created` : `${count} topics were created: ${names}`;
      case 'topics-deleted':
        return count === 1 ? `Topic ${names} was deleted` : `${count} topics were deleted: ${names}`;
      case 'topics-configured':
        return `The settings of ${names} were changed`;
      case 'partitions-added':
        return `Partitions were added to ${names}`;
      case 'leaders-moved':
        return `Another broker leads ${partitions}`;
      case 'isr-grown':
        return `The ISR of ${partitions} grew`;
    }
  }
}

/** An event that has only a title. */
export class SingleEvent implements EntrySource {
  readonly startedMs: number;
  readonly #title: string;

  constructor(title: string, nowMs: number) {
    this.#title = title;
    this.startedMs = nowMs;
  }

  entry(id: number): TimelineEntry {
    const { startedMs } = this;
    return { id, startedMs, endedMs: startedMs, severity: 'info', title: this.#title, steps: [] };
  }
}

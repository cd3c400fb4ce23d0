import type { TaskClock } from '../api/connector.ts';

/** Receives the results of a comparison. An error that one of its methods throws ends the comparison. */
export interface Findings {
  difference(text: string): void;
  /** Something that was selected, but could not be compared. It makes the comparison incomplete. */
  omission(text: string): void;
  /** Something that is unequal but loses no data, or that is left out on purpose. */
  remark(text: string): void;
  /** Adds to the number of compared offsets or rows. */
  progress(count: number, total?: number): void;
}

export interface ComparisonOptions {
  readonly findings: Findings;
  readonly clock: Pick<TaskClock, 'wallMs' | 'monotonicMs' | 'sleep'>;
  /** How far the copy may lag behind its source. */
  readonly waitMs: number;
}

export interface ClusterOptions extends ComparisonOptions {
  isTopic(name: string): boolean;
  isGroup(name: string): boolean;
  /** Without it, the default exclusions of a mirror apply. */
  readonly isExcludedTopic?: ((name: string) => boolean) | undefined;
  readonly isExcludedGroup?: (name: string) => boolean;
  /** The text before the name of each copy. */
  readonly prefix: string;
  /** Whether clients already use the copy, which may then have newer records and offsets. */
  readonly isMoved: boolean;
  /** Whether the copy may have additional records, such as duplicates. */
  readonly allowsExtra: boolean;
  /** The number of keys of compacted topics that may be in memory. */
  readonly keysMax: number;
}

export const pauseMs = 200;

/** The time that a copy has to catch up. */
export class Patience {
  readonly #clock: ComparisonOptions['clock'];
  readonly #endMs: number;

  constructor({ clock, waitMs }: ComparisonOptions) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + waitMs;
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() >= this.#endMs;
  }

  /** Pauses before another look at the copy. Returns false instead if the time has elapsed. */
  async pause(): Promise<boolean> {
    if (this.isOver) return false;
    await this.#clock.sleep(pauseMs);
    return true;
  }
}

/** Quotes the beginning of a key or a value, so that it cannot contain control sequences of a terminal. */
export function excerpt(value: unknown): string {
  if (value === null) return 'null';
  const text = String(value);
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}...` : text).replace(/\p{Cc}/gu, '?');
}

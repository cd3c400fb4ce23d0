import type { Disk } from '@naru/runtime';
import { MarkerFiles } from './marker-files.ts';

/** A leader epoch and the offset of its first record. */
export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

/** Earlier releases remove `.tmp` files when they open a log, so no outdated marker file survives a downgrade. */
const markPattern = /^(0|[1-9]\d{0,9})_(0|[1-9]\d{0,15})\.epoch\.tmp$/;
const none: readonly EpochStart[] = [];

export function epochMarkOf({ epoch, startOffset }: EpochStart): string {
  return `${epoch}_${startOffset}.epoch.tmp`;
}

export function isEpochMark(name: string): boolean {
  return markPattern.test(name);
}

/**
 * The marker files of the leader epochs that the checkpoint may still lack. They need no sync of their own, because a
 * replay of the journal creates them again. A marker file can outlive its epoch, so it never contradicts a batch.
 */
export class EpochMarks extends MarkerFiles {
  #all = none;

  constructor(names: readonly string[], disk: Disk, directory: string) {
    super(disk, directory);
    for (const name of names) {
      const match = markPattern.exec(name);
      if (match !== null) this.#all = [...this.#all, { epoch: Number(match[1]), startOffset: Number(match[2]) }];
    }
  }

  get all(): readonly EpochStart[] {
    return this.#all;
  }

  add(start: EpochStart): void {
    const mark = this.disk.openNow(this.pathOf(epochMarkOf(start)), { create: true });
    mark.close().catch(() => {});
    this.#all = [...this.#all, start];
  }

  /** Called when the checkpoint is durable with the epochs in `written`. A truncated epoch must not return. */
  async remove(marks: readonly EpochStart[], written: readonly EpochStart[]): Promise<void> {
    const names = marks.map(epochMarkOf);
    const areWritten = marks.every((mark) => written.some(({ epoch }) => epoch === mark.epoch));
    await (areWritten ? this.removeAll(names) : this.removeDurably(names));
    this.#all = this.#all.filter((mark) => !marks.includes(mark));
  }
}

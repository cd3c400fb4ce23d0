import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { OffsetCheckpoint } from '../files/checkpoint-file.ts';
import { partitionDirectoryName } from '../files/partition-directory.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { Segment } from '../segment/segment.ts';

export const scrubCheckpointFile = 'scrubber-offset-checkpoint';

export function nameOf({ topic, partition }: PartitionLog): string {
  return partitionDirectoryName(topic, partition);
}

/**
 * The progress of the current pass. A pass visits the logs in name order, so one name and one offset describe its
 * position. The checkpoint only saves work after a restart. If it is missing, the pass starts from the beginning.
 */
export class ScrubPosition {
  readonly #checkpoint: OffsetCheckpoint;
  readonly #logger: Logger;
  #name = '';
  #offset = 0;
  /** The content to write to the checkpoint, or undefined if the checkpoint is up to date. */
  #unsaved: (readonly [topic: string, partition: number, offset: number])[] | undefined;
  #isSavedEmpty = true;

  constructor(disk: Disk, directory: string, logger: Logger) {
    this.#checkpoint = new OffsetCheckpoint(disk, `${directory}/${scrubCheckpointFile}`);
    this.#logger = logger;
  }

  async load(): Promise<void> {
    const saved = await this.#checkpoint.read().catch(() => undefined);
    if (saved?.checksum === 'right') {
      for (const [name, offset] of saved.offsets) [this.#name, this.#offset] = [name, offset];
      this.#isSavedEmpty = saved.offsets.size === 0;
      return;
    }
    this.#isSavedEmpty = false;
    this.#logger.warn({ file: this.#checkpoint.path }, 'ignored an unreadable checkpoint; scrubbing starts over');
  }

  /** Returns the logs that the pass has not finished, in the order in which it visits them. */
  remainingLogs(logs: Iterable<PartitionLog>): PartitionLog[] {
    const named = [...logs].map((log) => ({ log, name: nameOf(log) })).filter(({ name }) => name >= this.#name);
    return named.sort((a, b) => (a.name < b.name ? -1 : 1)).map(({ log }) => log);
  }

  remainingSegments(log: PartitionLog): readonly Segment[] {
    const from = nameOf(log) === this.#name ? this.#offset : 0;
    return log.segments.filter((segment) => segment.baseOffset >= from || segment.nextOffset > from);
  }

  /** Everything before this segment was checked. */
  moveTo(log: PartitionLog, { baseOffset }: Segment): void {
    this.#name = nameOf(log);
    this.#offset = baseOffset;
    this.#unsaved = [[log.topic, log.partition, baseOffset]];
  }

  passEnded(): void {
    this.#name = '';
    this.#offset = 0;
    this.#unsaved = this.#isSavedEmpty ? undefined : [];
  }

  async save(): Promise<void> {
    const entries = this.#unsaved;
    if (entries === undefined) return;
    this.#unsaved = undefined;
    this.#isSavedEmpty = false;
    try {
      await this.#checkpoint.write(() => entries);
      this.#isSavedEmpty = entries.length === 0;
    } catch (error) {
      this.#logger.warn({ err: error, file: this.#checkpoint.path }, 'could not save the position of the scrubber');
    }
  }
}

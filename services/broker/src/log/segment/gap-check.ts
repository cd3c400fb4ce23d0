import type { BatchHeader } from '@naru/record';
import { type BadBatch, discontinuity } from './batch-scan.ts';
import type { SegmentExtent } from './compaction-mark.ts';
import type { Segment } from './segment.ts';
import { headerAt } from './stored-header.ts';

/**
 * Decides which gaps recovery accepts in one segment. No CRC covers the base offset, so in a compacted log, a base
 * offset that a bit flip has increased looks like a gap. The log would then appear longer than the other replicas, and
 * a repair by truncation would keep the corrupt batch (row 68).
 */
export class GapCheck {
  readonly #segment: Segment;
  /** A batch that follows a gap must end below this offset. */
  #limit: number;
  /** The record of the segment, if the file has the recorded size. */
  readonly #recorded: SegmentExtent | undefined;
  #expected: number;
  #sizeBytes = 0;
  /** The start of the gap before the last accepted batch, if it follows a gap. */
  #gapStart: number | undefined;

  constructor(segment: Segment, next: Segment | undefined, recoveryPoint: number) {
    this.#segment = segment;
    this.#expected = segment.baseOffset;
    // The cleaner leaves no gaps in the last segment, and gaps received from a leader are recorded.
    this.#limit = next?.baseOffset ?? Math.max(segment.place.mark.gapsBelow, recoveryPoint);
    const recorded = segment.place.mark.recordOf(segment.baseOffset);
    this.#recorded = recorded?.sizeBytes === segment.sizeBytes ? recorded : undefined;
  }

  /** Must be called before the segment is scanned again. */
  rewind(): void {
    this.#expected = this.#segment.baseOffset;
    this.#sizeBytes = 0;
    this.#gapStart = undefined;
  }

  /** Returns the reason why the batch cannot have its offset. */
  visit({ baseOffset, lastOffset, sizeBytes }: BatchHeader): string | undefined {
    if (!this.#segment.mayHaveGaps) return undefined;
    const objection = discontinuity(baseOffset, this.#expected, lastOffset < this.#limit);
    if (objection !== undefined) return objection;
    this.#sizeBytes += sizeBytes;
    // A decreased offset of the last batch would look like a lost end of the segment.
    if (this.#sizeBytes === this.#recorded?.sizeBytes && lastOffset + 1 < this.#recorded.nextOffset) {
      return `the segment ends at offset ${lastOffset + 1} instead of ${this.#recorded.nextOffset}`;
    }
    this.#gapStart = baseOffset > this.#expected ? this.#expected : undefined;
    this.#expected = lastOffset + 1;
    return undefined;
  }

  /**
   * Returns true if `bad` overlaps the previous batch, but might fit if that batch did not follow a gap. The next scan
   * then stops at the previous batch. Throws `DiskError`.
   */
  async rejectBatchBefore(bad: BadBatch): Promise<boolean> {
    if (this.#gapStart === undefined) return false;
    const header = await headerAt(await this.#segment.file(), bad.position);
    if (header === undefined || header.baseOffset <= this.#gapStart || header.baseOffset >= bad.offset) return false;
    this.#limit = this.#gapStart;
    return true;
  }
}

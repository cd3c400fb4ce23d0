import type { BatchHeader } from '@naru/record';
import type { SegmentExtent } from '../state/facts.ts';
import { discontinuity, scanBatches } from './batch-scan.ts';
import type { Segment } from './segment.ts';
import { addToSum } from './segment-content.ts';

/**
 * Checks the base offsets of a segment, which no CRC covers. If gaps are allowed, a corrupt offset cannot be detected
 * from a single batch. It can be detected from all batches of the segment, because they then overlap or the sum of
 * their offsets differs from the sum in the state (row 68).
 */
export class OffsetCheck {
  readonly #segment: Segment;
  #nextOffset: number;
  #sizeBytes = 0;
  #sum = 0;
  readonly #recorded: SegmentExtent | undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
    this.#nextOffset = segment.baseOffset;
    this.#recorded = segment.mayHaveGaps ? segment.place.state.facts.segments[segment.baseOffset]?.extent : undefined;
  }

  /**
   * Must be called for every batch, starting with the first. Returns the reason why this batch or an earlier batch is
   * corrupt.
   */
  visit({
    baseOffset,
    lastOffset,
    sizeBytes,
  }: Pick<BatchHeader, 'baseOffset' | 'lastOffset' | 'sizeBytes'>): string | undefined {
    const overlap = discontinuity(baseOffset, this.#nextOffset, this.#segment.mayHaveGaps);
    this.#nextOffset = lastOffset + 1;
    this.#sizeBytes += sizeBytes;
    this.#sum = addToSum(this.#sum, lastOffset);
    const { bytes, endOffset, offsetsSum = this.#sum } = this.#recorded ?? {};
    const applies = bytes === this.#sizeBytes && endOffset === this.#nextOffset;
    return applies && offsetsSum !== this.#sum ? 'a batch has a corrupt base offset' : overlap;
  }
}

/** Reads the whole segment, and returns why it is corrupt. Throws `DiskError`. */
export async function findCorruptOffset(segment: Segment): Promise<string | undefined> {
  // A truncation during a scan looks like corruption, so a second scan must confirm it.
  return (await scanOffsets(segment)) && scanOffsets(segment);
}

async function scanOffsets(segment: Segment): Promise<string | undefined> {
  const check = new OffsetCheck(segment);
  const from = { position: 0, offset: segment.baseOffset, end: segment.sizeBytes, mayHaveGaps: true };
  const { bad } = await scanBatches(await segment.file(), from, (header) => check.visit(header));
  return bad?.reason;
}

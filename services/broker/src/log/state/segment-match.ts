import type { BatchHeader } from '@naru/record';
import type { LogDamage } from '../log-types.ts';
import { type BadBatch, discontinuity, scanBatches } from '../segment/batch-scan.ts';
import { logSuffix, type Segment } from '../segment/segment.ts';
import { addToSum } from '../segment/segment-content.ts';
import { headerAt } from '../segment/stored-header.ts';
import type { SegmentFacts } from './facts.ts';

type Mismatch = Omit<LogDamage, 'file'>;
type EpochOf = (offset: number) => number;

const oneReadBytes = 65_536;

const foreignReason = "the log's state does not describe this segment; if it is the right file, run naru log rebuild";

/**
 * Compares the batches of a segment with the state of its log. The CRC of a batch shows neither that it belongs to this
 * log, nor that its offset and its leader epoch are right (rows 62, 68, 98). Among gaps, a corrupt offset shows only in
 * an overlap or in the sum of all offsets. The result is invalid if the log is truncated during the comparison.
 */
export class SegmentMatch {
  /** Set when `visit` has returned a reason. Its place can be before that batch. */
  mismatch: Mismatch | undefined;
  readonly #segment: Segment;
  readonly #facts: SegmentFacts;
  readonly #epochOf: EpochOf | undefined;
  readonly #gapsEnd: number;
  #position = 0;
  #offset: number;
  #offsetsSum = 0;
  #crcSum = 0;
  /** The place before the last batch, if that batch follows a gap and no sum has confirmed it. */
  #gap: Omit<Mismatch, 'reason'> | undefined;

  /** Without `epochOf`, the leader epochs are not compared. */
  constructor(segment: Segment, epochOf?: EpochOf) {
    this.#segment = segment;
    this.#facts = segment.facts;
    this.#epochOf = epochOf;
    this.#gapsEnd = segment.place.state.facts.gapsEnd ?? 0;
    this.#offset = segment.baseOffset;
  }

  /** Called for each valid batch, starting with the first. Returns why it or an earlier batch cannot be in this log. */
  visit(header: BatchHeader): string | undefined {
    const here = { offset: this.#offset, position: this.#position };
    this.#offsetsSum = addToSum(this.#offsetsSum, header.lastOffset);
    this.#crcSum = addToSum(this.#crcSum, header.crc);
    this.mismatch = this.#compare(header, here);
    if (this.mismatch !== undefined) return this.mismatch.reason;
    this.#position += header.sizeBytes;
    this.#offset = header.lastOffset + 1;
    this.#gap = header.baseOffset > here.offset && this.#position !== this.#facts.extent?.bytes ? here : undefined;
    return undefined;
  }

  /**
   * Called with the batch at which a scan has stopped. Returns the first place at which a valid batch is in doubt. If
   * two batches overlap after a gap, either may have the corrupt offset.
   */
  explain({ reason, isMisplaced }: BadBatch): Mismatch | undefined {
    return this.mismatch ?? (isMisplaced && this.#gap && { ...this.#gap, reason });
  }

  #compare(header: BatchHeader, here: Omit<Mismatch, 'reason'>): Mismatch | undefined {
    const { baseOffset, lastOffset, crc } = header;
    const { firstCrc, extent } = this.#facts;
    const { bytes = 0, endOffset = 0, offsetsSum = this.#offsetsSum, crcSum = this.#crcSum } = extent ?? {};
    const start = { offset: this.#segment.baseOffset, position: 0 };
    const end = here.position + header.sizeBytes;
    const isInside = here.position < bytes;
    const isLast = isInside && (end >= bytes || lastOffset + 1 === endOffset);
    const isOtherEnd = isLast && (end !== bytes || crc !== extent?.lastCrc || crcSum !== this.#crcSum);
    if (isOtherEnd || (here.position === 0 && crc !== firstCrc))
      return { ...start, reason: foreignReason, isForeign: true };
    const fits = !isInside || (isLast ? lastOffset + 1 === endOffset : lastOffset < endOffset);
    const reason =
      discontinuity(baseOffset, here.offset, this.#segment.mayHaveGaps && (isInside || lastOffset < this.#gapsEnd)) ??
      (fits ? undefined : `the batch ends at offset ${lastOffset + 1}, but its segment at ${endOffset}`) ??
      (this.#epochOf && wrongEpoch(header, this.#segment, this.#epochOf));
    if (reason !== undefined) return { ...here, reason };
    if (isLast && offsetsSum !== this.#offsetsSum) return { ...start, reason: 'a batch has a corrupt base offset' };
    return undefined;
  }
}

/** Reads a whole segment of an open log, and returns why it differs from the state. Throws `DiskError`. */
export async function findMismatch(segment: Segment): Promise<string | undefined> {
  const scan = async (): Promise<string | undefined> => {
    const file = await segment.file();
    const match = new SegmentMatch(segment);
    const from = { position: 0, offset: segment.baseOffset, end: segment.sizeBytes, mayHaveGaps: true };
    return (await scanBatches(file, from, (header) => match.visit(header))).bad?.reason;
  };
  // A truncation during a scan looks like corruption, so a second scan must confirm it.
  return (await scan()) && scan();
}

/**
 * Whether a segment has the size, the first batch and the last batch that the state describes. A small one is compared
 * completely, and the scrubber does that for the others. Throws `DiskError`.
 */
export async function hasDescribedEnds(segment: Segment, epochOf: EpochOf): Promise<boolean> {
  const { firstCrc, extent } = segment.facts;
  if (extent?.bytes !== segment.sizeBytes) return false;
  if (segment.isEmpty) return true;
  // A handle of its own, so that startup does not leave every segment open.
  const file = await segment.place.disk.open(segment.path(logSuffix));
  try {
    if (extent.bytes <= oneReadBytes) {
      const match = new SegmentMatch(segment, epochOf);
      const all = { position: 0, offset: segment.baseOffset, mayHaveGaps: segment.mayHaveGaps };
      return (await scanBatches(file, all, (header) => match.visit(header))).bad === undefined;
    }
    if ((await headerAt(file, 0))?.crc !== firstCrc) return false;
    const from = { position: extent.lastPosition, offset: segment.baseOffset, mayHaveGaps: true };
    const { bad } = await scanBatches(file, from, (header) =>
      header.crc === extent.lastCrc && header.lastOffset + 1 === extent.endOffset
        ? wrongEpoch(header, segment, epochOf)
        : foreignReason,
    );
    return bad === undefined;
  } finally {
    await file.close();
  }
}

/** The state has no epochs of deleted records. */
function wrongEpoch(header: BatchHeader, { place }: Segment, epochOf: EpochOf): string | undefined {
  const { lastOffset, partitionLeaderEpoch: epoch } = header;
  const known = lastOffset < place.state.facts.startOffset ? epoch : epochOf(lastOffset);
  return epoch === known ? undefined : `the batch has leader epoch ${epoch} instead of ${known}`;
}

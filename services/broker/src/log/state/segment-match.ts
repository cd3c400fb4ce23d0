import type { BatchHeader } from '@naru/record';
import type { LeaderEpochs } from '../leader-epochs.ts';
import type { LogDamage } from '../log-types.ts';
import { type BadBatch, scanBatches } from '../segment/batch-scan.ts';
import { logSuffix, type Segment } from '../segment/segment.ts';
import { addToSum } from '../segment/segment-content.ts';
import { headerAt } from '../segment/stored-header.ts';
import type { SegmentExtent, SegmentFacts } from './facts.ts';

type Mismatch = Omit<LogDamage, 'file'>;

const oneReadBytes = 65_536;

const foreignReason = "the log's state does not describe this segment; if it is the right file, run naru log rebuild";

/**
 * Compares the batches of a segment with the state of its log. The CRC of a batch covers neither its offset nor its
 * leader epoch, and a corrupt one at the end would make the log look newer than the other replicas (rows 62, 68).
 */
export class SegmentMatch {
  readonly #baseOffset: number;
  readonly #facts: SegmentFacts;
  readonly #startOffset: number;
  readonly #epochs: LeaderEpochs;
  #position = 0;
  #offset: number;
  #offsetsSum = 0;
  #crcSum = 0;
  #mismatch: Mismatch | undefined;
  /** The place before the last batch, if that batch follows a gap. */
  #gap: Omit<Mismatch, 'reason'> | undefined;

  constructor({ baseOffset, place }: Segment, epochs: LeaderEpochs) {
    this.#baseOffset = baseOffset;
    this.#facts = place.state.facts.segments[baseOffset] ?? {};
    this.#startOffset = place.state.facts.startOffset;
    this.#epochs = epochs;
    this.#offset = baseOffset;
  }

  /** Called for each valid batch, starting with the first. Returns the reason why it cannot be in this log. */
  visit(header: BatchHeader): string | undefined {
    const here = { offset: this.#offset, position: this.#position };
    this.#offsetsSum = addToSum(this.#offsetsSum, header.lastOffset);
    this.#crcSum = addToSum(this.#crcSum, header.crc);
    if (!this.#isOwn(header)) {
      this.#mismatch = { offset: this.#baseOffset, position: 0, reason: foreignReason, isForeign: true };
      return foreignReason;
    }
    const reason = this.#wrongOffset(header) ?? wrongEpoch(header, this.#epochs, this.#startOffset);
    if (reason !== undefined) {
      this.#mismatch = { ...here, reason };
      return reason;
    }
    this.#gap = header.baseOffset > here.offset ? here : undefined;
    this.#position += header.sizeBytes;
    this.#offset = header.lastOffset + 1;
    return undefined;
  }

  /**
   * Called with the batch at which the scan has stopped. Returns the first place at which a valid batch is in doubt. A
   * corrupt offset can look like a gap, and shows only when the next batch overlaps it.
   */
  explain({ reason }: BadBatch): Mismatch | undefined {
    return this.#mismatch ?? (this.#gap && { ...this.#gap, reason });
  }

  #isOwn(header: BatchHeader): boolean {
    const { firstCrc, extent } = this.#facts;
    if (this.#position === 0 && header.crc !== firstCrc) return false;
    const end = this.#position + header.sizeBytes;
    if (extent === undefined || end < extent.bytes || this.#position >= extent.bytes) return true;
    const { bytes, offsetsSum = this.#offsetsSum, crcSum = this.#crcSum } = extent;
    return end === bytes && endsExtent(header, extent) && offsetsSum === this.#offsetsSum && crcSum === this.#crcSum;
  }

  #wrongOffset({ baseOffset, lastOffset }: BatchHeader): string | undefined {
    const { bytes = 0, endOffset = 0 } = this.#facts.extent ?? {};
    const fits = this.#position < bytes ? lastOffset < endOffset : baseOffset === this.#offset;
    return fits ? undefined : `the batch has offset ${baseOffset} instead of ${this.#offset}`;
  }
}

/**
 * Whether a segment has the size, the first batch and the last batch that the state describes. A small one is compared
 * completely, and the scrubber does that for the others. Throws `DiskError`.
 */
export async function hasDescribedEnds(segment: Segment, epochs: LeaderEpochs): Promise<boolean> {
  const { disk, state } = segment.place;
  const { firstCrc, extent } = state.facts.segments[segment.baseOffset] ?? {};
  if (extent?.bytes !== segment.sizeBytes) return false;
  if (segment.isEmpty) return true;
  // A handle of its own, so that startup does not leave every segment open.
  const file = await disk.open(segment.path(logSuffix));
  try {
    if (extent.bytes <= oneReadBytes) {
      const match = new SegmentMatch(segment, epochs);
      const all = { position: 0, offset: segment.baseOffset, mayHaveGaps: segment.mayHaveGaps };
      return (await scanBatches(file, all, (header) => match.visit(header))).bad === undefined;
    }
    if ((await headerAt(file, 0))?.crc !== firstCrc) return false;
    const from = { position: extent.lastPosition, offset: segment.baseOffset, mayHaveGaps: true };
    const { bad } = await scanBatches(file, from, (header) =>
      endsExtent(header, extent) ? wrongEpoch(header, epochs, state.facts.startOffset) : foreignReason,
    );
    return bad === undefined;
  } finally {
    await file.close();
  }
}

function endsExtent({ crc, lastOffset }: BatchHeader, { lastCrc, endOffset }: SegmentExtent): boolean {
  return crc === lastCrc && lastOffset + 1 === endOffset;
}

/** The state has no epochs of deleted records. */
function wrongEpoch(header: BatchHeader, epochs: LeaderEpochs, startOffset: number): string | undefined {
  const { lastOffset, partitionLeaderEpoch: epoch } = header;
  const known = lastOffset < startOffset ? epoch : epochs.epochOf(lastOffset);
  return epoch === known ? undefined : `the batch has leader epoch ${epoch} instead of ${known}`;
}

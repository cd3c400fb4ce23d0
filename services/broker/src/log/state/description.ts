import { type BatchHeader, readMarker } from '@naru/record';
import type { Disk } from '@naru/runtime';
import { type BadBatch, scanBatches } from '../segment/batch-scan.ts';
import { addToSum } from '../segment/segment-content.ts';
import { headerAt } from '../segment/stored-header.ts';
import type { LogFacts, SegmentExtent, SegmentFacts } from './facts.ts';

export interface SegmentSource {
  readonly path: string;
  readonly baseOffset: number;
  readonly mayHaveGaps: boolean;
  /** The position of a batch. Earlier batches are not read. */
  readonly position?: number | undefined;
}

export interface Description extends SegmentFacts {
  readonly extent: SegmentExtent;
  /** The batch at which the description ends, if that is not the end of the file. */
  readonly bad: BadBatch | undefined;
}

/** Takes the facts of a segment from its batches. `visit` can reject a batch with a reason. Throws `DiskError`. */
export async function describeSegment(
  disk: Disk,
  { path, baseOffset, mayHaveGaps, position = 0 }: SegmentSource,
  visit: (header: BatchHeader, batch: Uint8Array) => string | undefined = () => undefined,
): Promise<Description> {
  const file = await disk.open(path);
  try {
    let [lastPosition, lastCrc, offsetsSum, crcSum] = [0, 0, 0, 0];
    const from = { position, offset: baseOffset, mayHaveGaps: mayHaveGaps || position > 0 };
    const scan = await scanBatches(file, from, (header, at, batch) => {
      const objection = visit(header, batch);
      if (objection !== undefined) return objection;
      [lastPosition, lastCrc] = [at, header.crc];
      [offsetsSum, crcSum] = [addToSum(offsetsSum, header.lastOffset), addToSum(crcSum, header.crc)];
      return undefined;
    });
    const { position: bytes, nextOffset: endOffset, bad } = scan;
    const extent = { bytes, endOffset, lastPosition, lastCrc, ...(position === 0 && { offsetsSum, crcSum }) };
    return { firstCrc: bytes === 0 ? undefined : (await headerAt(file, 0))?.crc, extent, bad };
  } finally {
    await file.close();
  }
}

/** Returns a visitor that adds the leader epochs and the first ABORT marker of consecutive batches to the facts. */
export function learnInto(facts: LogFacts): (header: BatchHeader, batch: Uint8Array) => string | undefined {
  let latest = Math.max(-1, ...Object.keys(facts.epochs).map(Number));
  return (header, batch) => {
    const { baseOffset, partitionLeaderEpoch: epoch } = header;
    if (epoch < latest) return `a batch of leader epoch ${epoch} follows one of epoch ${latest}`;
    if (epoch > latest) facts.epochs[epoch] = baseOffset;
    latest = epoch;
    if (header.isControl && readMarker(batch)?.outcome === 'abort')
      facts.firstAbort = Math.min(baseOffset, facts.firstAbort ?? baseOffset);
    return undefined;
  };
}

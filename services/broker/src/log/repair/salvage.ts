import {
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  batchLengthPrefixBytes,
  computeBatchCrc,
  currentMagic,
} from '@naru/record';
import type { PartitionLog } from '../partition-log.ts';
import { findValidBatch, type ScanResult, scanBatches } from '../segment/batch-scan.ts';
import { logSuffix } from '../segment/segment.ts';
import type { DamagedRange } from './damaged-range.ts';

export interface Salvaged {
  readonly range: DamagedRange;
  /** The number of offsets without an intact batch. */
  readonly lostCount: number;
  readonly endOffset: number;
}

/**
 * Passes the intact batches of a range to `append`. An empty batch, like those that compaction leaves, stands for each
 * run of lost offsets, so the other records keep their offsets. No other replica may exist, because its log would have
 * different batches with the same epoch and offset. `knownEnd` is the offset that the log had reached. Throws
 * `DiskError`.
 */
export async function salvageRange(
  log: PartitionLog,
  range: DamagedRange,
  knownEnd: number,
  append: (batches: Uint8Array) => void = () => {},
): Promise<Salvaged> {
  const { segment, baseOffset, sizeBytes } = range;
  const [next] = range.later;
  const { leaderEpochs, disk } = log;
  let offset = baseOffset;
  let lostCount = 0;
  let isAfterFlaw = false;
  const fillUpTo = (end: number): void => {
    lostCount += Math.max(0, end - offset);
    while (offset < end) {
      const nextEpoch = leaderEpochs.entries.find(({ startOffset }) => startOffset > offset)?.startOffset ?? end;
      const count = Math.min(end, nextEpoch, offset + offsetsPerBatchMax) - offset;
      append(emptyBatch(offset, count, leaderEpochs.epochOf(offset)));
      offset += count;
    }
  };
  const visit = (header: BatchHeader, _: number, bytes: Uint8Array): string | undefined => {
    const isPlaced = isAfterFlaw || segment.mayHaveGaps || header.baseOffset === offset;
    if (!isPlaced || header.lastOffset >= (next?.baseOffset ?? Number.POSITIVE_INFINITY)) return 'a corrupt offset';
    if (isAfterFlaw) fillUpTo(header.baseOffset);
    const batch = Buffer.from(bytes);
    // The CRC does not cover the epoch, but the state has it.
    const known = leaderEpochs.epochOf(header.lastOffset);
    if (known >= 0) batch.writeInt32BE(known, batchLayout.partitionLeaderEpoch);
    append(batch);
    isAfterFlaw = false;
    offset = header.lastOffset + 1;
    return undefined;
  };
  const file = sizeBytes === 0 ? undefined : await disk.open(segment.path(logSuffix));
  try {
    for (let position: number | undefined = 0; file !== undefined && position !== undefined; isAfterFlaw = true) {
      const { bad }: ScanResult = await scanBatches(file, { position, offset, mayHaveGaps: true }, visit);
      position = bad && (await findValidBatch(file, bad.position + 1, offset));
    }
  } finally {
    await file?.close();
  }
  fillUpTo(next?.baseOffset ?? knownEnd);
  return { range, lostCount, endOffset: offset };
}

/** Reads the log from the damage to its end. Throws `DiskError`. */
export async function surveyLoss(log: PartitionLog, range: DamagedRange, knownEnd: number): Promise<Salvaged[]> {
  const found = [await salvageRange(log, range, knownEnd)];
  for (const [i, segment] of range.later.entries()) {
    const { baseOffset, sizeBytes } = segment;
    found.push(
      await salvageRange(
        log,
        { segment, baseOffset, sizeBytes, later: range.later.slice(i + 1, i + 2), isFirst: false },
        knownEnd,
      ),
    );
  }
  return found;
}

const offsetsPerBatchMax = 0x7fff_ffff;

/** Its timestamp is 0, so that it does not delay the retention of its segment. */
export function emptyBatch(baseOffset: number, count: number, epoch: number): Uint8Array {
  const batch = Buffer.alloc(batchHeaderBytes);
  batch.writeBigInt64BE(BigInt(baseOffset), batchLayout.baseOffset);
  batch.writeInt32BE(batchHeaderBytes - batchLengthPrefixBytes, batchLayout.batchLength);
  batch.writeInt32BE(epoch, batchLayout.partitionLeaderEpoch);
  batch[batchLayout.magic] = currentMagic;
  batch.writeInt32BE(count - 1, batchLayout.lastOffsetDelta);
  // The producer id, the producer epoch and the base sequence are -1.
  batch.fill(0xff, batchLayout.producerId, batchLayout.recordsCount);
  batch.writeUInt32BE(computeBatchCrc(batch, 0, batch.length) >>> 0, batchLayout.crc);
  return batch;
}

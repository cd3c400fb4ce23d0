import { type BatchHeader, readBatchHeader } from '@naru/record';
import type { EpochStart, LeaderEpochs } from './leader-epochs.ts';
import { batchBefore } from './segment/batch-lookup.ts';
import type { Segment } from './segment/segment.ts';
import { readBatches } from './segment/segment-reader.ts';
import { headerAt } from './segment/stored-header.ts';

export interface EpochRecoveryBounds {
  /** The checkpoint was written for all batches below this offset. */
  readonly syncedEnd: number;
  /** Below this offset the checkpoint is known to be intact and current, so a batch that contradicts it is corrupt. */
  readonly verifiedEnd: number;
}

/**
 * Compares the leader epochs of the batches that recovery reads with the epoch checkpoint, and corrects the checkpoint.
 * The CRC of a batch does not cover its epoch. A corrupt epoch at the end of a log would make the log look newer than
 * all other replicas (rows 62, 68).
 */
export class EpochRecovery {
  readonly #epochs: LeaderEpochs;
  readonly #bounds: EpochRecoveryBounds;
  /** Leader epochs found in the batches, in the order of the scan. */
  readonly #seen: EpochStart[] = [];
  /** The batches that begin a leader epoch that neither the checkpoint nor a marker file has. */
  readonly #unconfirmed: BatchHeader[] = [];
  #disagrees = false;
  /** The checkpoint has no valid checksum and differs from a batch, so it confirms no other batch. */
  #isDiscredited = false;
  /** The first batch beyond the synced part that differs from a verified checkpoint. */
  #suspect: BatchHeader | undefined;
  #isSuspectRejected = false;

  constructor(epochs: LeaderEpochs, bounds: EpochRecoveryBounds) {
    this.#epochs = epochs;
    this.#bounds = bounds;
  }

  /** L2: leader epochs never decrease along the log, and in the synced part they match the checkpoint. */
  visit(header: BatchHeader): string | undefined {
    const { baseOffset, partitionLeaderEpoch: epoch } = header;
    const last = this.#seen.at(-1)?.epoch ?? -1;
    if (epoch < last) return `a batch of leader epoch ${epoch} follows one of epoch ${last}`;
    if (this.#refutesSuspect(header)) return 'the preceding batch has a wrong leader epoch';
    const known = this.#epochs.epochOf(baseOffset);
    if (known !== epoch && known !== -1) {
      this.#isDiscredited = !this.#epochs.wasVerified;
      const isSynced = header.lastOffset < this.#bounds.syncedEnd;
      const isVerified = baseOffset < this.#bounds.verifiedEnd;
      // An earlier recovery has cut the checkpoint after a damaged batch, so the next batch can no longer refute it.
      const wasRejected = baseOffset === this.#bounds.verifiedEnd - 1;
      const isRejected = wasRejected || (this.#isSuspectRejected && baseOffset === this.#suspect?.baseOffset);
      if (isVerified && (isSynced || isRejected)) return `the batch has leader epoch ${epoch} instead of ${known}`;
      if (isSynced) this.#disagrees = true;
      else if (isVerified && !this.#isMarked(header)) this.#suspect ??= header;
    }
    if (epoch === last) return undefined;
    const isConfirmed =
      (this.#epochs.epochOf(header.lastOffset) === epoch && !this.#isDiscredited) || this.#isMarked(header);
    if (!isConfirmed && epoch > 0) this.#unconfirmed.push(header);
    this.#seen.push({ epoch, startOffset: baseOffset });
    return undefined;
  }

  /**
   * The epoch of the last batch, if neither a file nor another batch confirms it. A batch counts as durable only with
   * its epoch (row 62), so either this replica has never confirmed the batch, or its host has lost files.
   */
  unconfirmedEpoch(logStartOffset: number, logEndOffset: number): EpochStart | undefined {
    const last = this.#unconfirmed.find(({ lastOffset }) => lastOffset === logEndOffset - 1);
    if (last === undefined || logStartOffset === logEndOffset) return undefined;
    return { epoch: last.partitionLeaderEpoch, startOffset: last.baseOffset };
  }

  /** Whether a marker file confirms the epoch of the batch, and the offset at which that epoch begins in the log. */
  #isMarked({ baseOffset, partitionLeaderEpoch: epoch }: BatchHeader): boolean {
    const last = this.#seen.at(-1);
    const startOffset = last?.epoch === epoch ? last.startOffset : baseOffset;
    return this.#epochs.marks.some((mark) => mark.epoch === epoch && mark.startOffset === startOffset);
  }

  /** Called before the batches from `offset` on are visited again. */
  forgetFrom(offset: number): void {
    while ((this.#seen.at(-1)?.startOffset ?? -1) >= offset) this.#seen.pop();
  }

  /**
   * Called with the end offset of the valid batches. A follower writes a new epoch to the checkpoint with its next
   * sync, so unsynced batches may differ from the checkpoint. However, a single differing batch at the end is either
   * corrupt or was never reported as synced. Returns true if there is such a batch, which `visit` then rejects.
   */
  rejectLastBatch(endOffset: number): boolean {
    this.#isSuspectRejected = this.#suspect?.lastOffset === endOffset - 1;
    return this.#isSuspectRejected;
  }

  /** Whether the valid batches end before this segment, because its first batch cannot follow the differing one. */
  async endsBefore(next: Segment | undefined): Promise<boolean> {
    if (next === undefined || next.isEmpty || this.#suspect?.lastOffset !== next.baseOffset - 1) return false;
    const first = await headerAt(await next.file(), 0);
    return first === undefined || this.#refutesSuspect(first);
  }

  /**
   * Epochs do not decrease, and all batches after the end of an outdated checkpoint differ from it. A differing batch
   * is therefore corrupt if the next batch has a lower epoch or agrees with the checkpoint again.
   */
  #refutesSuspect({ baseOffset, partitionLeaderEpoch: epoch }: BatchHeader): boolean {
    if (this.#suspect?.lastOffset !== baseOffset - 1) return false;
    return epoch < this.#suspect.partitionLeaderEpoch || epoch === this.#epochs.epochOf(baseOffset);
  }

  /**
   * Whether the epochs in the checkpoint start and end at the correct batches, including in the part that was not
   * scanned. A wrong start offset would make a follower truncate at the wrong offset. Epochs never decrease along a
   * log, so it is enough to check the first and the last batch of each epoch. After a deletion, the first entry can
   * start inside a batch.
   */
  async checkpointAgrees(segments: readonly Segment[], logStartOffset: number, logEndOffset: number): Promise<boolean> {
    if (this.#disagrees) return false;
    const scanStart = this.#seen[0]?.startOffset ?? logEndOffset;
    const unscanned = this.#epochs.entries.filter(({ startOffset }) => startOffset < scanStart);
    const uncovered = await lastBatchBefore(segments, unscanned[0]?.startOffset ?? scanStart);
    if (uncovered === 'unreadable' || (uncovered && uncovered.lastOffset >= logStartOffset)) return false;
    for (const [i, { epoch, startOffset }] of unscanned.entries()) {
      const last = await lastBatchBefore(segments, unscanned[i + 1]?.startOffset ?? scanStart);
      if (last === 'unreadable') return false;
      if (last !== undefined && last.lastOffset >= startOffset && last.partitionLeaderEpoch !== epoch) return false;
      const segment = segments.findLast((each) => each.baseOffset <= startOffset);
      if (segment === undefined || startOffset >= segment.nextOffset) continue;
      const read = await readBatches(segment, startOffset, 1, Number.MAX_SAFE_INTEGER);
      const [bytes] = read.kind === 'batches' ? read.records : [];
      if (bytes === undefined) continue;
      const header = readBatchHeader(bytes);
      if (header.partitionLeaderEpoch !== epoch || (i > 0 && header.baseOffset !== startOffset)) return false;
    }
    return true;
  }

  /**
   * L2: the batch headers are authoritative in the scanned part, and the checkpoint is authoritative before that part.
   * An epoch that was assigned at the log end is kept although no batch has it, because its leader may have reported it
   * (row 62).
   */
  reconcile(logStartOffset: number, logEndOffset: number): void {
    const known = this.#epochs.entries;
    const scanStart = this.#seen[0]?.startOffset ?? logEndOffset;
    const settled = known.filter((entry) => entry.startOffset < scanStart && entry.startOffset < logEndOffset);
    const atEnd = [...known, ...this.#epochs.marks].filter((entry) => entry.startOffset === logEndOffset);
    const assigned = atEnd.sort((a, b) => a.epoch - b.epoch).slice(-1);
    for (const entry of [...this.#seen, ...assigned]) {
      if (entry.epoch > (settled.at(-1)?.epoch ?? -1)) settled.push(entry);
    }
    if (JSON.stringify(settled) !== JSON.stringify(known)) this.#epochs.replace(settled);
    this.#epochs.truncateFromStart(logStartOffset);
  }
}

/** The last batch that ends before `offset`; undefined when there is none. */
async function lastBatchBefore(
  segments: readonly Segment[],
  offset: number,
): Promise<BatchHeader | 'unreadable' | undefined> {
  const segment = segments.findLast((each) => each.baseOffset < offset && !each.isEmpty);
  return segment && batchBefore(segment, offset);
}

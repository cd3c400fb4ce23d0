import type { BatchHeader } from '@naru/record';
import type { Disk } from '@naru/runtime';
import { readIfExists } from '../files/checkpoint-file.ts';
import type { LogDamage } from '../log-types.ts';
import { discontinuity } from '../segment/batch-scan.ts';
import { baseOffsetsIn, indexSuffix, logSuffix, segmentName } from '../segment/segment.ts';
import { swapSuffix } from '../segment/segment-swap.ts';
import { type Description, describeSegment, type SegmentSource } from '../state/description.ts';
import type { LogFacts } from '../state/facts.ts';
import type { EarlierEpochs } from './earlier-epochs.ts';
import type { Compaction, EarlierLog } from './earlier-log.ts';
import type { EarlierProofs } from './earlier-proofs.ts';

interface Evidence {
  readonly epochs: EarlierEpochs;
  readonly proofs: EarlierProofs;
  readonly compaction: Compaction | undefined;
}

interface Scanned extends Description {
  readonly recordsCount: number;
}

interface Found extends Description {
  /** False if the evidence shows that the file is foreign or outdated. */
  readonly isOwn: boolean;
}

/** Gives the facts of a log its segments. Only both ends are read of a segment whose epochs are known. */
export class EarlierSegments {
  readonly #disk: Disk;
  readonly #log: EarlierLog;
  readonly #evidence: Evidence;

  constructor(disk: Disk, log: EarlierLog, evidence: Evidence) {
    this.#disk = disk;
    this.#log = log;
    this.#evidence = evidence;
  }

  /** Returns the end of the valid batches, and the first place at which the segments are not a complete log. */
  async describe(facts: LogFacts): Promise<{ readonly endOffset: number; readonly flaw: LogDamage | undefined }> {
    const { directory, files } = this.#log;
    const all = [...new Set(baseOffsetsIn(files.map((name) => name.replace(swapSuffix, ''))))];
    let [endOffset, flaw]: [number, LogDamage | undefined] = [facts.startOffset, undefined];
    for (let baseOffset = all[0]; baseOffset !== undefined; ) {
      const file = `${directory}/${segmentName(baseOffset)}${logSuffix}`;
      const swap = await this.#swapOf(file, baseOffset);
      const least = Math.max(baseOffset + 1, swap?.extent.endOffset ?? 0);
      const next = all.find((each) => each >= least);
      // An interrupted deletion has left the others.
      if (next === undefined || next > facts.startOffset) {
        const { firstCrc, extent, bad, isOwn } = swap ?? (await this.#segmentAt(file, baseOffset, next));
        facts.segments[baseOffset] = isOwn ? { firstCrc, extent } : {};
        // Recovery removes the empty segments after a torn tail.
        if (flaw === undefined || extent.bytes > 0) endOffset = Math.max(endOffset, extent.endOffset);
        if (!isOwn) flaw ??= { offset: baseOffset, file, position: 0, reason: 'the segment is foreign or outdated' };
        const reason = bad?.reason ?? `the segment ends at ${extent.endOffset}, but the next one starts at ${next}`;
        if (bad !== undefined || extent.endOffset !== (next ?? extent.endOffset))
          flaw ??= { offset: extent.endOffset, file, position: extent.bytes, reason };
        // The facts must not outlive the batches, and no later replay writes them again.
        if (!this.#log.wasCleanShutdown && !swap && extent.endOffset > facts.recoveryPoint) await this.#sync(file);
      }
      baseOffset = next;
    }
    return { endOffset, flaw };
  }

  /** A complete `.swap` file takes the place of the segments that it covers, and so does one that is the last copy. */
  async #swapOf(path: string, baseOffset: number): Promise<Found | undefined> {
    const name = segmentName(baseOffset) + logSuffix;
    if (!this.#log.files.includes(name + swapSuffix)) return undefined;
    const source = { path: path + swapSuffix, baseOffset, mayHaveGaps: true };
    const { bad, extent } = await describeSegment(this.#disk, source);
    if ((bad !== undefined || extent.bytes === 0) && this.#log.files.includes(name)) return undefined;
    return { ...(await this.#scan(source, Number.POSITIVE_INFINITY)), isOwn: true };
  }

  async #segmentAt(path: string, baseOffset: number, next: number | undefined): Promise<Found> {
    const { compaction, proofs } = this.#evidence;
    const source = { path, baseOffset, mayHaveGaps: compaction !== undefined };
    const cleaned = compaction?.segments.find((each) => each.baseOffset === baseOffset);
    const gapsBelow = next ?? Math.max(compaction?.gapsBelow ?? 0, this.#log.recoveryPoint ?? 0);
    const { recordsCount, ...found } =
      (await this.#endsOf(source, next, cleaned?.sizeBytes)) ?? (await this.#scan(source, gapsBelow));
    const { firstCrc, extent } = found;
    const isOwn = firstCrc === undefined || (await proofs.admitsSegment(baseOffset, firstCrc));
    if (cleaned?.nextOffset !== extent.endOffset) return { ...found, isOwn };
    if (cleaned.sizeBytes === extent.bytes)
      return { ...found, isOwn, extent: { ...extent, offsetsSum: cleaned.offsetsSum } };
    // A version from before the cleaning may have records whose tombstone is gone.
    return { ...found, isOwn: isOwn && recordsCount <= (cleaned.recordsCount ?? recordsCount) };
  }

  /** Undefined unless the segment is synced, and ends as expected. */
  async #endsOf(source: SegmentSource, next: number | undefined, bytes?: number): Promise<Scanned | undefined> {
    const { knownEnd } = this.#evidence.epochs;
    if (next === undefined ? !this.#log.wasCleanShutdown : next > knownEnd) return undefined;
    const size = (await this.#disk.stat(source.path))?.size ?? 0;
    if (size === 0 || size !== (bytes ?? size)) return undefined;
    const index = Buffer.from((await readIfExists(this.#disk, source.path.replace(/\.log$/, indexSuffix))) ?? []);
    const indexed = index.length < 4 ? 0 : index.readUInt32BE(index.length - 4);
    const found = await describeSegment(this.#disk, { ...source, position: indexed < size ? indexed : 0 });
    return found.bad || found.extent.endOffset !== (next ?? knownEnd) ? undefined : { ...found, recordsCount: 0 };
  }

  /** No CRC covers the offset of a batch, so a gap is accepted only below `gapsBelow` (row 68). */
  async #scan(source: SegmentSource, gapsBelow: number): Promise<Scanned> {
    let [recordsCount, expected] = [0, source.baseOffset];
    const found = await describeSegment(this.#disk, source, (header: BatchHeader, batch) => {
      const gap = discontinuity(header.baseOffset, expected, header.lastOffset < gapsBelow);
      [recordsCount, expected] = [recordsCount + header.recordsCount, header.lastOffset + 1];
      return gap ?? this.#evidence.epochs.visit(header, batch);
    });
    return { ...found, recordsCount };
  }

  async #sync(path: string): Promise<void> {
    const file = await this.#disk.open(path);
    await file.sync().finally(() => file.close());
  }
}

import type { Disk } from '@naru/runtime';
import { provenFileOf } from '../files/file-proofs.ts';
import { MarkerFiles, offsetBefore } from '../files/marker-files.ts';
import { segmentName } from '../segment/segment.ts';

/** An empty marker file, specific to Naru, whose name contains an offset. */
const abortMarkSuffix = '.firstabort';

export const transactionIndexSuffix = '.txnindex';

/**
 * The offset of the first ABORT marker in a log. From that offset onwards, every closed segment has a transaction
 * index, so the loss of an index can be detected. A log without aborted transactions has neither a marker file nor an
 * index.
 *
 * If there are several marker files, the smallest offset applies. An offset that is too small only makes the log look
 * for more indexes.
 */
export class AbortMark extends MarkerFiles {
  #offset: number | undefined;
  #isDirty = false;
  /** Whether the directory had the marker file or an index when the log was opened. */
  readonly wasFound: boolean;

  constructor(names: readonly string[], disk: Disk, directory: string) {
    super(disk, directory);
    // If the marker file is missing, the first index or its proof shows that it must have existed.
    const offsets = names
      .map((name) => provenFileOf(name) ?? name)
      .map((name) => offsetBefore(abortMarkSuffix, name) ?? offsetBefore(transactionIndexSuffix, name))
      .filter((offset) => offset !== undefined);
    this.wasFound = offsets.length > 0;
    this.#offset = this.wasFound ? Math.min(...offsets) : undefined;
  }

  /** No ABORT marker is below this offset. Undefined if the log has no ABORT marker. */
  get offset(): number | undefined {
    return this.#offset;
  }

  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Called for every ABORT marker. */
  note(markerOffset: number): void {
    if (this.#offset !== undefined && this.#offset <= markerOffset) return;
    this.#offset = markerOffset;
    this.#isDirty = true;
  }

  /** Must succeed before an ABORT marker counts as durable. Throws `DiskError`. */
  async persist(): Promise<void> {
    if (this.#offset === undefined) return;
    await this.createDurably(segmentName(this.#offset) + abortMarkSuffix);
    this.#isDirty = false;
  }
}

import type { BatchHeader } from '@naru/record';
import type { PartitionLog } from '../partition-log.ts';
import { BatchDigest } from '../segment/batch-digest.ts';

export type CompareDigest = (log: PartitionLog, digest: BatchDigest) => Promise<void>;

/** Collects the batches of one log that a scrubbing pass has read, for their comparison with other replicas. */
export class DigestQueue {
  readonly #log: PartitionLog;
  readonly #compare: CompareDigest;
  readonly #truncationsCount: number;
  readonly #complete: BatchDigest[] = [];
  #current = new BatchDigest();

  constructor(log: PartitionLog, compare: CompareDigest) {
    this.#log = log;
    this.#compare = compare;
    this.#truncationsCount = log.truncationsCount;
  }

  readonly add = (header: BatchHeader): void => {
    if (header.lastOffset >= this.#log.logStartOffset) this.#current.add(header);
    if (this.#current.isFull) this.cut();
  };

  /** Completes the current digest. */
  cut(): void {
    if (!this.#current.isEmpty) this.#complete.push(this.#current);
    this.#current = new BatchDigest();
  }

  /** Compares the complete digests, unless a truncation may have replaced their batches. */
  async drain(): Promise<void> {
    for (const digest of this.#complete.splice(0)) {
      if (this.#log.truncationsCount === this.#truncationsCount) await this.#compare(this.#log, digest);
    }
  }
}

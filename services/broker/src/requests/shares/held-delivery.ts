import type { shares } from '@naru/rpc';
import { releaseAll } from '@naru/runtime';
import type { SharePartition } from '../../shares/share-partition.ts';
import type { ResponseMemory } from '../limits/response-memory.ts';

/** What one partition contributes to a response: acquired records, or an error. */
export interface Part {
  /** Its records are retained. */
  readonly result: shares.SharePartitionResult;
  readonly sizeBytes: number;
  /** Undefined for an error. */
  readonly shared: SharePartition | undefined;
}

/**
 * A response with ordered jobs that waits until its partitions have their leases (Q9). The jobs are acquired first, so
 * only partitions that deliver call the coordinator. The response leaves in the instant in which the last call ends,
 * so neither a slow event loop nor a slow member can let that lease expire unused.
 */
export class HeldDelivery {
  #parts: readonly Part[];
  #awaitedCount = 0;
  readonly #reservedBytes: number;
  readonly #memory: ResponseMemory | undefined;
  readonly #send: (parts: readonly Part[]) => void;

  /** A part must lack its lease. `send` is called later, with the parts that may be delivered. */
  constructor(parts: readonly Part[], memory: ResponseMemory | undefined, send: (parts: readonly Part[]) => void) {
    this.#parts = parts;
    this.#memory = memory;
    this.#send = send;
    this.#reservedBytes = parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    memory?.reserve(this.#reservedBytes);
    for (const { shared, result } of parts) {
      shared?.state?.hold(result.acquired);
      if (shared === undefined || shared.mayDeliver) continue;
      this.#awaitedCount++;
      this.#awaitLease(shared);
    }
  }

  /** Makes the jobs available again, without counting a delivery. Returns the errors. */
  withdraw(): readonly Part[] {
    return this.#end(() => false);
  }

  #awaitLease(shared: SharePartition): void {
    shared.renewLease((hasSucceeded) => {
      if (this.#parts.length === 0) return;
      if (hasSucceeded && shared.closed === undefined && !shared.mayDeliver) this.#awaitLease(shared);
      else if (--this.#awaitedCount === 0) this.#send(this.#end(({ mayDeliver }) => mayDeliver));
    });
  }

  #end(isDelivered: (shared: SharePartition) => boolean): readonly Part[] {
    const parts = this.#parts;
    this.#parts = [];
    this.#memory?.reserve(-this.#reservedBytes);
    return parts.filter(({ shared, result }) => {
      const isKept = shared === undefined || isDelivered(shared);
      shared?.endHold(result.acquired, isKept);
      if (!isKept) releaseAll(result.records);
      return isKept;
    });
  }
}

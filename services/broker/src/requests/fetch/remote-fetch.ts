import { type Deadlines, type Expiring, releaseAll } from '@naru/runtime';
import { StorageError } from '../../log/log-errors.ts';
import type { EpochEndOffset, FetchedBatches } from '../../log/log-types.ts';
import type { Isolation } from '../../replication/partition.ts';
import type { StreamPartition } from './stream-partition.ts';

export interface RemoteLimits {
  readonly maxBytes: number;
  readonly isolation: Isolation;
  readonly waitMs: number;
}

export type RemoteFetch =
  | FetchedBatches
  | { readonly kind: 'diverging'; readonly end: EpochEndOffset }
  | { readonly kind: 'failed'; readonly message: string }
  /** The download continues, and wakes the partition when the cache has its result. */
  | { readonly kind: 'pending' };

/** Reads from the object store, but does not hold up the other partitions of a fetch for longer than `waitMs`. */
export function fetchRemote(entry: StreamPartition, limits: RemoteLimits, deadlines: Deadlines): Promise<RemoteFetch> {
  return new Promise((resolve) => {
    let isLate = false;
    const waiter: Expiring = {
      expired: () => {
        isLate = true;
        resolve({ kind: 'pending' });
      },
    };
    const slot = deadlines.set(waiter, limits.waitMs);
    entry.isDownloading = true;
    void read(entry, limits).then((result) => {
      entry.isDownloading = false;
      if (isLate) {
        if (result.kind === 'batches') releaseAll(result.records);
        entry.wake();
      } else {
        deadlines.clear(waiter, slot);
        resolve(result);
      }
    });
  });
}

async function read(
  { partition, requested }: StreamPartition,
  { maxBytes, isolation }: RemoteLimits,
): Promise<RemoteFetch> {
  const { fetchOffset, lastFetchedEpoch } = requested;
  try {
    const end = await partition.retained.endOfEpoch(lastFetchedEpoch);
    if (end.epoch >= 0 && end.endOffset < fetchOffset) return { kind: 'diverging', end };
    return await partition.retained.readRemote(fetchOffset, maxBytes, isolation === 'read_committed');
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return { kind: 'failed', message: error.message };
  }
}

import type { Deadlines, Expiring } from '@naru/runtime';
import { StorageError } from '../../log/log-errors.ts';
import type { EpochEndOffset, FetchedBatches } from '../../log/log-types.ts';
import type { Isolation } from '../../replication/partition.ts';
import { batchesFrom } from '../../replication/tiering/remote-reader.ts';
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
    const reading = entry.partition.retained.undelivered.get(keyOf(entry, limits.isolation), () => read(entry, limits));
    void reading.then((result) => {
      entry.isDownloading = false;
      if (isLate) return entry.wake();
      deadlines.clear(waiter, slot);
      if (result.kind !== 'batches' || result.sizeBytes <= limits.maxBytes) return resolve(result);
      // The read may have begun for a fetch with more room.
      resolve({ ...result, ...batchesFrom(result.records, result.firstOffset, limits.maxBytes, result.nextOffset) });
    });
  });
}

export function needsDownload(entry: StreamPartition, isolation: Isolation): boolean {
  return entry.isRemote && !entry.partition.retained.undelivered.has(keyOf(entry, isolation));
}

export function markDelivered(entry: StreamPartition, isolation: Isolation): void {
  if (entry.isRemote) entry.partition.retained.undelivered.delivered(keyOf(entry, isolation));
}

function keyOf(
  { partition: { topicId, index, leaderEpoch }, requested }: StreamPartition,
  isolation: Isolation,
): string {
  return [topicId, index, leaderEpoch, requested.fetchOffset, requested.lastFetchedEpoch, isolation].join();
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

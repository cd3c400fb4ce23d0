import { isObjectStoreError } from '@naru/runtime';
import type { BackupStore } from './backup-store.ts';
import { BackupObjectError } from './document.ts';
import { parsePointName, pointsFolder } from './keys.ts';
import { partitionKey } from './manifest.ts';
import { type SavedPartition, sealBytesMax, sealedDigestOf } from './point.ts';

/** By `partitionKey`. */
export type Partitions = ReadonlyMap<string, SavedPartition>;

export interface PointPartitions {
  /** Equal for points that are known to have the same partitions. */
  readonly digest: string;
  readonly partitions: Partitions;
}

/** Checks that the store has the end of a point, and downloads the point only if its partitions are not `known`. */
export async function loadPartitions(
  store: BackupStore,
  name: string,
  known: readonly PointPartitions[] = [],
): Promise<PointPartitions> {
  const [key, header] = [pointsFolder + name, parsePointName(name)];
  const size: number = (await store.listSizes(key, '').next()).value?.size ?? 0;
  const end = await store.read(key, { start: Math.max(0, size - sealBytesMax), length: sealBytesMax });
  const digest = (header && sealedDigestOf(header, end)) ?? `${name} ${size}`;
  const same = known.find((each) => each.digest === digest);
  if (same !== undefined) return same;
  const { partitions } = await store.loadPoint(name);
  return { digest, partitions: new Map(partitions.map((saved) => [partitionKey(saved), saved])) };
}

export type Loss = Error & { readonly code: string };

/** Returns an error that shows the loss of an object. A later format is no loss, and neither is a failed request. */
export function asLoss(error: unknown): Loss {
  if (error instanceof BackupObjectError && error.code !== 'unsupported') return error;
  if (isObjectStoreError(error, 'archived')) return error;
  throw error;
}

import { isObjectStoreError, PackedMap, type Packing } from '@naru/runtime';
import type { BackupStore } from './backup-store.ts';
import { BackupObjectError } from './document.ts';
import { parsePointName, pointsFolder } from './keys.ts';
import { partitionKey } from './manifest.ts';
import { type SavedPartition, sealBytesMax, sealedDigestOf } from './point.ts';

/** By `partitionKey`. */
export type Partitions = Omit<PackedMap<SavedPartition>, 'set'>;

const packing: Packing<SavedPartition> = {
  pack: ({ topic, startOffset, endOffset, lastEpoch, sizeBytes, manifest, isBehind, witnessedEnd = -1 }) => {
    const { round = 0, hash = '' } = manifest ?? {};
    return JSON.stringify([topic, startOffset, endOffset, lastEpoch, sizeBytes, round, hash, +isBehind, witnessedEnd]);
  },
  unpack: (text, key) => {
    const [topic, startOffset, endOffset, lastEpoch, sizeBytes, round, hash, behind, witnessed] = JSON.parse(text);
    const isBehind = behind === 1;
    const topicId = key.slice(0, key.lastIndexOf('-'));
    const partition = Number(key.slice(topicId.length + 1));
    const manifest = hash === '' ? undefined : { round, hash };
    const saved = { topic, topicId, partition, startOffset, endOffset, lastEpoch, sizeBytes, manifest, isBehind };
    return witnessed < 0 ? saved : { witnessedEnd: witnessed, ...saved };
  },
};

/** A runner holds the partitions of several points at once, which a full heap has no room for. */
export function newPartitions(copied?: Partitions): PackedMap<SavedPartition> {
  const partitions = new PackedMap(packing);
  for (const saved of copied?.values() ?? []) partitions.set(partitionKey(saved), saved);
  return partitions;
}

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
  const partitions = newPartitions();
  await store.loadPoint(name, undefined, (saved) => partitions.set(partitionKey(saved), saved));
  return { digest, partitions };
}

export type Loss = Error & { readonly code: string };

/** Returns an error that shows the loss of an object. A later format is no loss, and neither is a failed request. */
export function asLoss(error: unknown): Loss {
  if (error instanceof BackupObjectError && error.code !== 'unsupported') return error;
  if (isObjectStoreError(error, 'archived')) return error;
  throw error;
}

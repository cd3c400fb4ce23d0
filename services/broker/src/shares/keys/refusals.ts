import { upgradeFor } from '../../metadata/features.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { ShareError } from '../core/share-rules.ts';

/** A broker of an older release could become a leader at any time, and would ignore the keys. */
export function upgradeRefusal({ brokers }: MetadataImage): ShareError | undefined {
  const upgrade = upgradeFor(brokers, 'share_groups', 2);
  if (upgrade === undefined) return undefined;
  return { error: 'UNSUPPORTED_VERSION', message: `The order of jobs by key needs ${upgrade} to release 0.8.0.` };
}

/** Why a member that asks for the order of keys cannot have it. */
export function orderRefusal(image: MetadataImage, keyConcurrency = 1): ShareError | undefined {
  if (keyConcurrency === 1) return upgradeRefusal(image);
  const cause = `The group has share.key.concurrency=${keyConcurrency}, so the jobs of a key do not run in order.`;
  return { error: 'INVALID_CONFIG', message: `${cause} Set it to 1, or remove orderBy from the worker.` };
}

import { metadataHash } from '../server-assigned/subscriptions.ts';

/** A 32-bit hash of a JSON value that is identical on every coordinator. */
export function contentHash(value: unknown): number {
  return metadataHash(new Map([[JSON.stringify(value), 0]]));
}

import { metadataHash } from '../server-assigned/subscriptions.ts';

/** 32 bits that every coordinator computes alike for the same JSON value. */
export function contentHash(value: unknown): number {
  return metadataHash(new Map([[JSON.stringify(value), 0]]));
}

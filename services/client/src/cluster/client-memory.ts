import type { MetadataImage } from './metadata.ts';

/** What the producers, consumers and admins of one client have learned since none of them was open. */
export interface ClientMemory {
  /** The monotonic time at which it was empty. */
  readonly sinceMs: number;
  /** By `bootstrap.servers`. */
  readonly clusters: Map<string, KnownCluster>;
}

export type KnownCluster = Pick<MetadataImage, 'clusterId' | 'brokers'>;

export function emptyMemory(sinceMs: number): ClientMemory {
  return { sinceMs, clusters: new Map() };
}

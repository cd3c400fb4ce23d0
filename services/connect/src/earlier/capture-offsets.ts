import type { SourceFields } from '../api/record.ts';
import type { Definition } from '../connectors/postgres/catalog.ts';
import type { Layout } from '../connectors/postgres/layout.ts';

/** Whether 0.3.0 has captured the tables that have no offset of their own. */
export type Predecessor = '0.3.0' | 'none' | 'unknown';

/** Debezium's offsets have no field `changes`, and those of later releases have an epoch. */
export function isOffsetOfEarlierRelease(offset: SourceFields | undefined): boolean {
  return offset?.__inherits === true || (offset?.changes !== undefined && offset.__epoch === undefined);
}

/** The offsets of 0.4.0 do not show whether a partition has been detached since they were stored. */
export function whyUncertain(old: Layout, { hasAttachedPartition }: Definition): string | undefined {
  if (old.links !== undefined || !hasAttachedPartition) return undefined;
  return 'a partition may have changed while it was detached, which release 0.4.0 did not track';
}

import type { Call } from '../../harness/schedules/checker.ts';
import { Violation } from '../swarm/violation.ts';
import type { PartitionName } from './machines.ts';

export interface Written {
  readonly offset: number;
  readonly key: string;
  /** Null for a tombstone. */
  readonly value: string | null;
}

/** The acknowledgements that clients received for one partition. */
export interface PartitionLedger extends PartitionName {
  readonly isCompacted: boolean;
  /** Acknowledged records, except those of transactions that were not committed. */
  readonly records: Written[];
  /** Records below this offset were deleted on request. */
  startOffset: number;
  /** The first offset of the open transaction. */
  openFrom: number | undefined;
  /** The last batch of the idempotent producer. */
  lastBatch: { readonly sequence: number; readonly records: readonly Omit<Written, 'offset'>[] } | undefined;
}

/** The last confirmed outcome of each job of a share group. */
export type QueueLedger = Map<string, { readonly outcome: string; readonly attempt: number }>;

/** Everything that the cluster has acknowledged. It is plain data, so that each case can continue with a copy. */
export interface Ledger {
  readonly partitions: PartitionLedger[];
  readonly topics: Map<string, { readonly id: string; readonly config: Record<string, string> }>;
  /** The committed offset of each group. */
  readonly groupOffsets: Map<string, number>;
  producerId: number;
  queue?: QueueLedger;
  scheduled?: Call[];
}

/** The value of all records in transactions that are aborted, either immediately or after the outage. */
export const abortedValue = 'aborted';

/**
 * Compares the records that `reader` has found below `endOffset` with those that were acknowledged. A reader that has
 * stopped early has come as far as `position`.
 */
export function checkRecords(
  ledger: PartitionLedger,
  found: readonly Written[],
  endOffset: number,
  reader: string,
  position = endOffset,
): void {
  const fail = (kind: string, { key, value, offset }: Written): never => {
    throw new Violation(kind, `${ledger.topic}-${ledger.partition}, ${reader}: ${key}=${value} at offset ${offset}`);
  };
  const expected = ledger.records.filter(({ offset }) => offset >= ledger.startOffset && offset < endOffset);
  const isAmong = (records: readonly Written[], { offset, key, value }: Written): boolean =>
    records.some((each) => each.offset === offset && each.key === key && each.value === value);
  const newest = new Map(expected.map((record) => [record.key, record]));
  for (const record of found) if (record.value === abortedValue) fail('aborted record is visible', record);
  for (const record of ledger.isCompacted ? newest.values() : expected) {
    if (record.offset >= position || isAmong(found, record)) continue;
    if (record.value !== null) fail('acknowledged record is lost', record);
    const revived = found.find(({ key }) => key === record.key);
    if (revived !== undefined) fail('deleted key is back', revived);
  }
  for (const [index, record] of found.entries()) {
    if (record.offset < ledger.startOffset) fail('deleted record is back', record);
    const isRepeated = index > 0 && record.offset <= (found[index - 1] as Written).offset;
    if (isRepeated || !isAmong(expected, record)) fail('record is duplicated or was never acknowledged', record);
  }
}

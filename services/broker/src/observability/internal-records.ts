import { decodeRecord } from '../groups/records/group-record.ts';
import { transactionRecords } from '../transactions/records/transaction-record.ts';

/**
 * Decodes a record of an internal topic for the console. Returns undefined for other topics and for unknown key types.
 * Throws if the record is malformed.
 */
export function decodeInternalRecord(
  topic: string,
  key: Uint8Array,
  value: Uint8Array | null,
): { readonly value: unknown } | undefined {
  if (topic === '__consumer_offsets') return decodeRecord(key, value);
  return topic === '__transaction_state' ? transactionRecords.decode(key, value) : undefined;
}

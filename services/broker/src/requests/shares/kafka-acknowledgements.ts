import type { apis, RequestOf } from '@naru/kafka-protocol';
import { ackTypes, type shares } from '@naru/rpc';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import { keyOf } from './share-session.ts';

type Request = RequestOf<typeof apis.shareAcknowledge>;
type Batch = Request['topics'][number]['partitions'][number]['batches'][number];
type Acknowledgements = shares.SharePartitionAcknowledgements & { error?: ShareError | undefined };

/** Translates the partitions of a request. A repeated partition is merged, so that an overlap is still detected. */
export function acknowledgementsOf({ topics, isRenewAck }: Request): Acknowledgements[] {
  const all = new Map<string, Acknowledgements>();
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex: partition, batches } of partitions) {
      const key = keyOf({ topicId, partition });
      const acks = all.get(key) ?? { topicId, partition, ranges: [] };
      all.set(key, acks);
      for (const batch of batches) acks.error ??= appendRanges(acks.ranges, batch, isRenewAck);
    }
  }
  return [...all.values()];
}

/** A batch has one type for all its offsets or one for each. Equal neighbours become one range. */
function appendRanges(ranges: shares.ShareAcknowledgement[], batch: Batch, mayRenew: boolean): ShareError | undefined {
  const { firstOffset, lastOffset, acknowledgeTypes: types } = batch;
  if (types.length === 0 || (types.length > 1 && types.length !== lastOffset - firstOffset + 1)) {
    return invalidRequest('An acknowledgement must have one type, or one for each of its offsets.');
  }
  for (const [i, type] of types.entries()) {
    if (type > ackTypes.renew) return invalidRequest(`There is no acknowledgement type ${type}.`);
    if (type === ackTypes.renew && !mayRenew) return invalidRequest('A renewal needs version 2 and IsRenewAck.');
    if (type === types[i - 1]) continue;
    if (i > 0) (ranges.at(-1) as shares.ShareAcknowledgement).lastOffset = firstOffset + i - 1;
    const hasLetter = batch.hasLetters && type === ackTypes.reject;
    ranges.push({ firstOffset: firstOffset + i, lastOffset, type: hasLetter ? ackTypes.deadLettered : type });
  }
  return undefined;
}

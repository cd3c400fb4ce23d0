import { errorCodes } from '@naru/kafka-protocol';
import { batchLayout, computeBatchCrc, readInt64, writeInt32, writeInt64 } from '@naru/record';
import type { scheduleState } from '@naru/rpc';
import { within } from '@naru/runtime';
import type { AckOutcome } from '../replication/ack-queue.ts';
import { ackCodeOf, codeOf } from '../replication/error-codes.ts';
import { isOneBatch } from './core/stored-records.ts';
import type { ScheduleContext } from './schedule-context.ts';

const commitTimeoutMs = 8_000;

/** Appends a batch of due records at the leader of their partition, unless it is there, and waits for its commit. */
export async function appendDelivery(
  { publisher, replicas, clock, timers }: ScheduleContext,
  { topicId, partition: index, batch }: scheduleState.DeliverScheduledRequest,
): Promise<scheduleState.DeliverScheduledResponse> {
  const found = replicas.find(publisher.image.topicNames.get(topicId) ?? '', topicId, index);
  if (found.kind !== 'partition') return { errorCode: codeOf[found.kind], isDuplicate: false };
  if (!isOneBatch(batch)) return { errorCode: errorCodes.CORRUPT_MESSAGE, isDuplicate: false };
  const { partition } = found;
  const endBefore = partition.log.logEndOffset;
  const appended = partition.appendAcrossGap(stamped(batch, Math.floor(clock.wallMs())));
  if (appended.kind !== 'appended') return { errorCode: codeOf[appended.kind], isDuplicate: false };
  const endOffset = partition.log.logEndOffset;
  const replicated = new Promise<AckOutcome>((acknowledged) => partition.awaitReplication(endOffset, { acknowledged }));
  const outcome = await within({ runtime: { timers } }, commitTimeoutMs, replicated);
  return { errorCode: outcome ? ackCodeOf[outcome] : codeOf['timed-out'], isDuplicate: endOffset === endBefore };
}

/** Retention would soon delete a batch that had the time of its first attempt, after a long outage or a restore. */
function stamped(batch: Uint8Array, nowMs: number): Uint8Array {
  const copy = Buffer.from(batch);
  const timeMs = Math.max(nowMs, readInt64(copy, batchLayout.maxTimestamp));
  writeInt64(copy, batchLayout.baseTimestamp, timeMs);
  writeInt64(copy, batchLayout.maxTimestamp, timeMs);
  writeInt32(copy, batchLayout.crc, computeBatchCrc(copy, 0, copy.length));
  return copy;
}

import type { Clock } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { type AssignmentMessage, channels, type ReceiveMessage } from './channels.ts';

/** Identifies the consumer. */
type Reader = Pick<ReceiveMessage, 'clientId' | 'groupId'>;

/**
 * Publishes one message for each partition in the records of a poll, which are grouped by partition. `beganMs` is
 * monotonic.
 */
export function announceReceived(
  reader: Reader,
  records: readonly ConsumerRecord<unknown, unknown>[],
  beganMs: number,
  clock: Clock,
): void {
  if (records.length === 0 || !channels.receive.hasSubscribers) return;
  const sinceMs = clock.wallMs() - (clock.monotonicMs() - beganMs);
  for (let from = 0, to = 0; from < records.length; from = to) {
    const { topic, partition } = records[from] as ConsumerRecord<unknown, unknown>;
    while (records[to]?.partition === partition && records[to]?.topic === topic) to++;
    channels.receive.publish({ ...reader, topic, partition, records: records.slice(from, to), sinceMs });
  }
}

export function announceAssignment(
  reader: Reader,
  partitions: readonly TopicPartition[],
  why: AssignmentMessage['why'],
): void {
  if (channels.assignment.hasSubscribers) channels.assignment.publish({ ...reader, partitions, why });
}

import type { ConsumerConfig } from '../config.ts';
import { announceAssignment } from '../diagnostics/consumer-messages.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { GroupHost } from './groups/group-host.ts';
import type { RecordDelivery } from './record-delivery.ts';
import { commitCheck } from './recreated-topics.ts';

/** Returns the operations that a `ConsumerGroup` performs on its consumer. */
export function groupHostOf<K, V>(
  config: ConsumerConfig,
  partitions: AssignedPartitions<K, V>,
  delivery: RecordDelivery<K, V>,
): GroupHost {
  const name = { clientId: config['client.id'], groupId: config['group.id'] };
  return {
    assignment: () => partitions.list(),
    holding: ({ topic, partition }) => partitions.find(topic, partition),
    commitCheck: (offsets) => commitCheck(partitions, offsets),
    replaceAssignment: (next, why) => {
      if (why === 'revoked') partitions.rememberPaused();
      partitions.replace(next, true);
      if (why !== 'revoked') partitions.forgetPaused();
      announceAssignment(name, partitions.list(), why);
    },
    processed: (asked) => {
      if (delivery.isReading) partitions.activity.pinned.clear();
      return partitions.processed(asked);
    },
    skipped: (includeNew) => (delivery.runs.isTransactional ? [] : partitions.skipped(includeNew)),
    onCommitted: (offsets) => partitions.onCommitted(offsets),
    drain: (asked) => delivery.runs.drain(asked),
    awaitingCommitted: () => partitions.awaitingCommitted(),
    applyCommitted: (offsets) => partitions.applyCommitted(offsets),
    wake: () => delivery.polling.wake(),
  };
}

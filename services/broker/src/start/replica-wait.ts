import type { Timer } from '@naru/runtime';
import type { PartitionImage } from '../metadata/metadata-image.ts';
import { awaitsMembers } from '../metadata/partition-state.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';

/** Brokers that have waited for the coordinators register within this time of each other. */
const registrationMs = 5_000;

/**
 * Reports the end of this broker's wait for missing replicas (row 79). The wait counts from the recovery of the logs,
 * so it overlaps the wait of the coordinators for the same host. Nothing is reported while no partition needs it.
 */
export function limitReplicaWait(
  { runtime, config, logger, parts }: BrokerContext,
  { membership, publisher }: Cluster,
): void {
  const waitMs = config['recovery.wait.max.ms'];
  if (waitMs < 0) return;
  const endMs = runtime.clock.monotonicMs() + waitMs;
  let timer: Timer | undefined;
  let isDue = false;
  const waits = (partition: PartitionImage | undefined): boolean =>
    partition?.state !== undefined &&
    awaitsMembers(partition.state) &&
    partition.replicas.includes(config['broker.id']);
  const report = (hasWaited: boolean): void => {
    isDue = false;
    timer?.cancel();
    membership.reportWaited(hasWaited).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not report the end of the wait for missing replicas');
    });
  };
  membership.subscribe({
    onJoined: () => {
      const delayMs = Math.max(endMs - runtime.clock.monotonicMs(), Math.min(waitMs, registrationMs));
      timer = runtime.timers.after(delayMs, () => {
        isDue = true;
        if ([...publisher.image.topics.values()].some(({ partitions }) => partitions.some(waits))) report(true);
      });
    },
    onLost: () => report(false),
  });
  publisher.subscribe((_, { partitionsChanged }) => {
    if (isDue && partitionsChanged.some(({ topic, partition }) => waits(topic.partitions[partition]))) report(true);
  });
  parts.started('wait for replicas', () => timer?.cancel());
}

import type { Timer } from '@naru/runtime';
import { isEndDue } from '../metadata/log-status.ts';
import type { PartitionImage } from '../metadata/metadata-image.ts';
import { noLeader } from '../metadata/partition-state.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';

/** A report makes the controller check every partition, and thousands of them can lose their leaders in turn. */
const gatherMs = 200;
const retryMs = 2_000;

/**
 * Reports this broker's log end offsets again when one of its partitions has no leader. Those of its registration say
 * nothing about a replica that has been following since then, which an unclean election may need.
 */
export function renewLogEnds(
  { runtime, config, logger, parts }: BrokerContext,
  { membership, publisher }: Cluster,
): void {
  const brokerId = config['broker.id'];
  let timer: Timer | undefined;
  const isDue = (partition: PartitionImage | undefined): boolean =>
    partition?.state?.leader === noLeader &&
    partition.replicas.includes(brokerId) &&
    isEndDue(publisher.image.brokers.get(brokerId), partition);
  const report = (): void => {
    timer = undefined;
    if (![...publisher.image.topics.values()].some(({ partitions }) => partitions.some(isDue))) return;
    membership.reportLogEnds().catch((error: unknown) => {
      logger.warn({ err: error }, 'could not report the log end offsets');
      if (membership.self !== undefined) timer ??= runtime.timers.after(retryMs, report);
    });
  };
  publisher.subscribe((_, { partitionsChanged }) => {
    if (partitionsChanged.some(({ topic, partition }) => isDue(topic.partitions[partition])))
      timer ??= runtime.timers.after(gatherMs, report);
  });
  parts.started('reports of log ends', () => timer?.cancel());
}

import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/metadata-image.ts';
import type { Member } from '../metadata/partition-state.ts';
import { linesOf, type PartitionNote, waitsFor } from './partition-notes.ts';

/** The inputs to the check other than the metadata. */
export interface RestartView {
  readonly image: MetadataImage;
  readonly brokerId: number;
  /** `min.insync.replicas` of a topic. */
  readonly minIsrOf: (topic: TopicImage) => number;
}

export interface RestartVerdict {
  readonly canRestart: boolean;
  /** The reasons why the broker cannot restart yet, and the events to wait for. */
  readonly reasons: readonly string[];
  /** Disruptions that the restart causes regardless of how long the operator waits. */
  readonly warnings: readonly string[];
}

/** The effect of a restart on one partition. */
interface Finding extends PartitionNote {
  readonly kind: 'blocks' | 'stops';
}

/**
 * Whether this broker can restart now without making a partition unavailable or blocking its writes. As with Kubernetes
 * operators for Kafka, enough other replicas must be in sync. Waiting cannot protect a partition that has no more
 * replicas than `min.insync.replicas`, so such a partition produces only a warning.
 */
export function checkRestart(view: RestartView): RestartVerdict {
  const findings = [...partitionsOn(view)].flatMap(([name, topic, partition]) => {
    return check(view, name, view.minIsrOf(topic), partition);
  });
  const reasons = linesOf(findings.filter(({ kind }) => kind === 'blocks'));
  const warnings = linesOf(findings.filter(({ kind }) => kind === 'stops'));
  return { canRestart: reasons.length === 0, reasons, warnings };
}

function* partitionsOn({ image, brokerId }: RestartView): Iterable<readonly [string, TopicImage, PartitionImage]> {
  for (const topic of image.topics.values()) {
    if (topic.markedForDeletion) continue;
    for (const [index, partition] of topic.partitions.entries()) {
      if (partition.replicas.includes(brokerId)) yield [`${topic.name}-${index}`, topic, partition];
    }
  }
}

/**
 * Enough other replicas must be in sync. If the partition has too few replicas, all of them must be in sync, after
 * which further waiting would not help.
 */
function check({ image, brokerId }: RestartView, name: string, minIsr: number, partition: PartitionImage): Finding[] {
  const { replicas, state } = partition;
  const remains = ({ brokerId: id, brokerEpoch }: Member): boolean => {
    const broker = image.brokers.get(id);
    return id !== brokerId && broker?.epoch === brokerEpoch && !broker.stopping;
  };
  const inSync = (state?.isr ?? []).filter(remains).map((member) => member.brokerId);
  if (inSync.length < Math.min(minIsr, replicas.length - 1)) {
    const missing = replicas.filter((id) => id !== brokerId && !inSync.includes(id));
    const text = `besides this broker, ${inSync.length} of ${replicas.length - 1} replicas are in sync`;
    return [{ name, kind: 'blocks', text: `${text}, min.insync.replicas is ${minIsr}: ${waitsFor(image, missing)}` }];
  }
  return replicas.length > minIsr ? [] : [{ name, kind: 'stops', text: unprotected(replicas.length, minIsr) }];
}

function unprotected(replicas: number, minIsr: number): string {
  if (replicas === 1) return 'the only replica is on this broker, so it cannot be used during the restart';
  return `writes with acks=all stop during the restart, because min.insync.replicas (${minIsr}) needs all ${replicas} replicas`;
}

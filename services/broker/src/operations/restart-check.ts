import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/metadata-image.ts';
import type { Member } from '../metadata/partition-state.ts';
import { linesOf, type PartitionNote, waitsFor } from './partition-notes.ts';

/** What the check depends on besides the metadata. */
export interface RestartView {
  readonly image: MetadataImage;
  readonly brokerId: number;
  /** `min.insync.replicas` of a topic. */
  readonly minIsrOf: (topic: TopicImage) => number;
}

export interface RestartVerdict {
  readonly canRestart: boolean;
  /** Why not, and what to wait for. */
  readonly reasons: readonly string[];
  /** What stops for the time of the restart, however long one waits. */
  readonly warnings: readonly string[];
}

/** What a restart would do to one partition. */
interface Finding extends PartitionNote {
  readonly kind: 'blocks' | 'stops';
}

/**
 * Whether this broker can restart now without making a partition unavailable or stopping its writes. This is the rule
 * of Kubernetes operators for Kafka: enough other replicas must be in sync. A partition that has no more replicas than
 * `min.insync.replicas` cannot be protected by waiting: it is a warning.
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
 * Enough other replicas must be in sync. Where there are not that many, all of them must be: then waiting longer would
 * not help.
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

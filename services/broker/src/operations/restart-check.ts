import type { RestartScope } from '@naru/http';
import { hostsOf } from '../metadata/hosts.ts';
import { isAlive, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts';
import { minIsrFor, noLeader } from '../metadata/partition-state.ts';
import { type ReplicaSet, replicaSetOf } from '../metadata/set-aside.ts';
import { standingOf } from '../metadata/standing.ts';
import { linesOf, type PartitionNote, waitsFor } from './partition-notes.ts';

/** The inputs to the check other than the metadata. */
export interface RestartView {
  readonly image: MetadataImage;
  readonly brokerId: number;
  /** `min.insync.replicas` of a topic, if it is set. */
  readonly minIsrOf: (topic: TopicImage) => number | undefined;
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

/** The brokers that stop together. */
interface Outage {
  readonly name: 'this broker' | 'this host';
  readonly ids: readonly number[];
}

/**
 * Whether this broker or its host can restart now without making a partition unavailable or blocking its writes. As
 * with Kubernetes operators for Kafka, enough other replicas must be in sync. Waiting cannot protect a partition that
 * has fewer other replicas than `min.insync.replicas`, so such a partition produces only a warning.
 */
export function checkRestart(view: RestartView, scope: RestartScope = 'node'): RestartVerdict {
  const hosts = hostsOf(view.image.brokers);
  const ids = [...hosts.keys()].filter((id) => hosts.get(id) === hosts.get(view.brokerId));
  const checkHost = (): RestartVerdict => checkOutage(view, { name: 'this host', ids });
  if (scope === 'host') return checkHost();
  const verdict = checkOutage(view, { name: 'this broker', ids: [view.brokerId] });
  if (!verdict.canRestart || ids.length === 1 || ids.length === hosts.size || checkHost().canRestart) return verdict;
  const warning = `brokers ${ids.join(', ')} share this host and cannot restart together; ?scope=host gives the reasons`;
  return { ...verdict, warnings: [...verdict.warnings, warning] };
}

function checkOutage(view: RestartView, outage: Outage): RestartVerdict {
  const findings = [...partitionsOn(view, outage)].flatMap(([name, topic, partition]) => {
    const minIsr = minIsrFor(view.minIsrOf(topic), partition.replicas.length - partition.adding.length);
    return check(view, outage, name, minIsr, partition);
  });
  const reasons = linesOf(findings.filter(({ kind }) => kind === 'blocks'));
  const warnings = linesOf(findings.filter(({ kind }) => kind === 'stops'));
  return { canRestart: reasons.length === 0, reasons, warnings };
}

function* partitionsOn({ image }: RestartView, { ids }: Outage): Iterable<readonly [string, TopicImage, ReplicaSet]> {
  for (const topic of image.topics.values()) {
    if (topic.markedForDeletion) continue;
    for (const [index, partition] of topic.partitions.entries()) {
      if (partition.replicas.some((id) => ids.includes(id)))
        yield [`${topic.name}-${index}`, topic, replicaSetOf(topic.id, index, partition)];
    }
  }
}

/**
 * Enough other replicas must be in sync. If the partition has too few replicas, all of them must be in sync, after
 * which further waiting would not help.
 */
function check({ image }: RestartView, outage: Outage, name: string, minIsr: number, partition: ReplicaSet): Finding[] {
  const { replicas, isr } = partition;
  // No replica can catch up without a leader, and a restart with the right data directory may be the repair.
  const hasCandidate = partition.leader !== noLeader || isr.some((member) => isAlive(image, member));
  if (!hasCandidate && replicas.every((id) => image.brokers.get(id)?.stopping === false))
    return [{ name, kind: 'stops', text: 'there is no leader, although all brokers with a replica run' }];
  const others = replicas.filter((id) => !outage.ids.includes(id));
  if (others.length < Math.min(minIsr, replicas.length - 1)) {
    const text = `${replicas.length - others.length} of ${replicas.length} replicas are on this host`;
    return [{ name, kind: 'blocks', text: `${text}: restart its brokers one at a time, or run naru rebalance` }];
  }
  // A silent replica stays in an ISR that cannot do without it, but cannot stand in for this broker.
  const remains = (id: number): boolean =>
    !['stopping', 'silent'].includes(standingOf(image, partition, id).reason ?? '');
  const inSync = others.filter((id) => isr.some((one) => one.brokerId === id && isAlive(image, one)) && remains(id));
  if (inSync.length < Math.min(minIsr, others.length)) {
    const missing = others.filter((id) => !inSync.includes(id));
    const text = `besides ${outage.name}, ${inSync.length} of ${others.length} replicas are in sync`;
    const waits = waitsFor(image, partition, missing);
    return [{ name, kind: 'blocks', text: `${text}, min.insync.replicas is ${minIsr}: ${waits}` }];
  }
  return replicas.length > minIsr ? [] : [{ name, kind: 'stops', text: unprotected(outage, replicas.length, minIsr) }];
}

function unprotected({ name }: Outage, replicas: number, minIsr: number): string {
  if (replicas === 1) return `the only replica is on ${name}, so it cannot be used during the restart`;
  return `writes with acks=all stop during the restart, because min.insync.replicas (${minIsr}) needs all ${replicas} replicas`;
}

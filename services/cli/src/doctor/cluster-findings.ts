import { isLoopback } from '@naru/config';
import { groupBy } from '@naru/runtime';
import { recompressionRemedy } from '../topic-compression.ts';
import type { BrokerView, ClusterView, TopicView } from './cluster-view.ts';
import { countText, type Finding, listed } from './finding.ts';
import { brokerHosts } from './shared-hosts.ts';

/** Returns the problems of a cluster as seen by a client on this machine. The function has no side effects. */
export function findingsOf({ cluster, brokers, topics }: ClusterView): readonly Finding[] {
  return [
    ...brokers.flatMap(advertisedAddress),
    ...brokers.flatMap(answeringBroker),
    ...(cluster.controller === undefined && !brokers.some(reportsMissingListener) ? [missingController] : []),
    ...hiddenLeaders(topics, brokers),
    ...replicasInSync(topics, brokers),
    ...replication(topics, brokers.length),
    ...unusedCompression(topics, brokers),
    ...racks(brokers),
    ...brokerHosts(brokers, topics),
  ];
}

/** The metadata omits a controller that lacks the client's listener. Only the brokers then know if there is one. */
function reportsMissingListener({ reports }: BrokerView): boolean {
  return reports.some(({ conditions }) => conditions.some(({ name }) => name === 'listener-missing'));
}

const missingController: Finding = {
  severity: 'error',
  condition: 'controller-missing',
  what: 'the cluster has no controller',
  why: 'no leaders can be elected and no topics can be created.',
  remedy: 'check that a majority of the coordinators is running. /readyz or the log of a broker reports the cause.',
};

function advertisedAddress({ id, host, port, unreachable }: BrokerView): readonly Finding[] {
  if (unreachable === undefined) return [];
  const own = isLoopback(host) ? ` ${host} is the client's own machine for every client.` : '';
  return [
    {
      severity: 'error',
      what: `broker ${id} cannot be reached at its advertised address ${host}:${port}: ${unreachable}`,
      why: `clients learn this address from the cluster and use it for every partition that broker ${id} leads, regardless of their bootstrap servers.${own}`,
      remedy: `if broker ${id} is running, set its advertised.listeners to a name and port that this machine can reach, open the port in the firewall, or repair the network.`,
    },
  ];
}

function answeringBroker({ id, host, port, answeredBy }: BrokerView): readonly Finding[] {
  if (answeredBy === undefined) return [];
  return [
    {
      severity: 'error',
      what: `${answeredBy} answers at ${host}:${port}, which broker ${id} advertises`,
      why: `the requests for the partitions and groups of broker ${id} reach the wrong broker, and time out.`,
      remedy: `correct advertised.listeners of broker ${id}, or the DNS name, forwarded port or load balancer at this address.`,
    },
  ];
}

/** The metadata omits a running broker that lacks the client's listener, and names no leader for its partitions. */
function hasHiddenLeader(
  { leader, isr, offlineReplicas }: TopicView['partitions'][number],
  brokers: readonly BrokerView[],
): boolean {
  const isHidden = (id: number): boolean => !offlineReplicas.includes(id) && !brokers.some((one) => one.id === id);
  return leader === undefined && isr.some(isHidden);
}

function hiddenLeaders(topics: readonly TopicView[], brokers: readonly BrokerView[]): readonly Finding[] {
  const names = topics.flatMap(({ name, partitions }) =>
    partitions.filter((each) => hasHiddenLeader(each, brokers)).map(({ partition }) => `${name}-${partition}`),
  );
  if (names.length === 0) return [];
  return [
    {
      severity: 'error',
      what: `${countText(names.length, 'partition')} a leader that lacks the listener of the bootstrap servers: ${listed(names)}`,
      why: 'clients of this listener cannot write to them or read from them.',
      remedy: 'use the same listener names on all brokers; see docs/operations/listeners.md.',
    },
  ];
}

function replicasInSync(topics: readonly TopicView[], brokers: readonly BrokerView[]): readonly Finding[] {
  const partitions = topics.flatMap((topic) =>
    topic.partitions.map((partition) => {
      // A replica that a reassignment is still adding is not missing.
      const replicas = partition.replicas.filter((id) => !partition.addingReplicas.includes(id));
      return { ...partition, replicas, name: `${topic.name}-${partition.partition}`, topic };
    }),
  );
  const offline = partitions.filter((each) => each.leader === undefined && !hasHiddenLeader(each, brokers));
  const behind = partitions.filter(({ leader, isr, replicas }) => leader !== undefined && isr.length < replicas.length);
  const refusing = behind.filter(({ isr, replicas, topic }) => isr.length < needed(topic, replicas.length));
  const missing = [...new Set(behind.flatMap(({ isr, replicas }) => replicas.filter((id) => !isr.includes(id))))].sort(
    (a, b) => a - b,
  );
  const findings: Finding[] = [];
  if (offline.length > 0) {
    findings.push({
      severity: 'error',
      what: `${countText(offline.length, 'partition')} no leader: ${listed(offline.map(({ name }) => name))}`,
      why: 'clients cannot write to them or read from them.',
      remedy: remedyForOffline(offline, brokers),
    });
  }
  if (behind.length > 0) {
    const refused = refusing.length > 0 ? `; ${refusing.length} of them reject writes with acks=all` : '';
    findings.push({
      severity: refusing.length > 0 ? 'error' : 'warning',
      what: `${countText(behind.length, 'partition')} replicas that are not in sync${refused}: ${listed(behind.map(({ name }) => name))}`,
      condition: 'under-replicated',
      why: 'they survive fewer failures than planned.',
      remedy: remedyForMissing(missing, brokers),
    });
  }
  return findings;
}

/** The election that the manual describes needs a running replica. */
function remedyForOffline(offline: readonly { replicas: readonly number[] }[], brokers: readonly BrokerView[]): string {
  const orphans = offline.filter(({ replicas }) => !brokers.some(({ id }) => replicas.includes(id)));
  const lost = [...new Set(orphans.flatMap(({ replicas }) => replicas))].sort((a, b) => a - b);
  const otherwise =
    lost.length === 0
      ? 'docs/operations/recovery.md, Partitions without a leader'
      : `'naru drain ${lost.join(' ')}' moves the other partitions, and prints the command that gives up these`;
  return `start the brokers with their replicas. If they are lost: ${otherwise}.`;
}

function unusedCompression(topics: readonly TopicView[], brokers: readonly BrokerView[]): readonly Finding[] {
  const affected = topics.filter(({ hasCodec }) => hasCodec);
  if (affected.length === 0 || !brokers.some(({ keepsCodecs }) => keepsCodecs)) return [];
  const limited = affected.filter(({ hasSizeLimit }) => hasSizeLimit).map(({ name }) => name);
  const early = limited.length > 0 ? ` retention.bytes then deletes records sooner in ${listed(limited)}.` : '';
  return [
    {
      severity: 'note',
      what: `${countText(affected.length, 'topic')} a compression.type without effect: ${listed(affected.map(({ name }) => name))}`,
      why: `batches are stored as their producers sent them, and may need more space than planned.${early}`,
      remedy: `${recompressionRemedy}; see docs/operations/compression.md.`,
    },
  ];
}

function remedyForMissing(missing: readonly number[], brokers: readonly BrokerView[]): string {
  const conditions = brokers.flatMap(({ reports }) => reports.flatMap((report) => report.conditions));
  const faults = conditions.flatMap(({ name, text }) => (name === 'under-replicated' ? text.split('; ') : []));
  const remedyOf = (id: number): string => {
    if (!brokers.some((broker) => broker.id === id && broker.unreachable === undefined))
      return 'start broker IDS, or wait until it has caught up';
    const fault = faults.find((text) => text.startsWith(`broker ${id} has `));
    if (fault !== undefined) return `${fault}: its conditions and its log name the cause`;
    return conditions.some(({ name, text }) => name === 'broker-slow' && text.includes(`broker ${id} on `))
      ? 'broker IDS is running, but is set aside as slow: repair its host (docs/operations/slow-hosts.md)'
      : 'broker IDS is running: wait until it has caught up, or look for the cause in its log';
  };
  const remedies = Array.from(groupBy(missing, remedyOf), ([remedy, ids]) => remedy.replace('IDS', ids.join(', ')));
  return `${remedies.join('; ')}.`;
}

function needed({ minInsyncReplicas }: TopicView, replicas: number): number {
  return Math.min(minInsyncReplicas, replicas);
}

function replication(topics: readonly TopicView[], brokers: number): readonly Finding[] {
  const replicasOf = ({ partitions }: TopicView): number =>
    Math.min(...partitions.map(({ replicas }) => replicas.length));
  const single = topics.filter((topic) => replicasOf(topic) === 1).map(({ name }) => name);
  const tight = topics.filter((topic) => replicasOf(topic) > 1 && topic.minInsyncReplicas >= replicasOf(topic));
  const findings: Finding[] = [];
  if (single.length > 0) {
    findings.push({
      severity: brokers > 1 ? 'warning' : 'note',
      what: `${countText(single.length, 'topic')} a single replica: ${listed(single)}`,
      why: 'their partitions cannot be used while that broker is down, and are lost with its disk.',
      remedy:
        brokers > 1
          ? `run naru topics --alter --topic NAME --replication-factor ${Math.min(3, brokers)}.`
          : 'add two brokers. Topics without a stated replication factor then gain replicas by themselves.',
    });
  }
  if (tight.length > 0) {
    findings.push({
      severity: 'warning',
      what: `min.insync.replicas needs every replica of ${tight.length === 1 ? 'a topic' : `${tight.length} topics`}: ${listed(tight.map(({ name }) => name))}`,
      why: 'writes with acks=all stop whenever one broker restarts.',
      remedy: 'set min.insync.replicas to one less than the number of replicas, for example 2 of 3.',
    });
  }
  return findings;
}

function racks(brokers: readonly BrokerView[]): readonly Finding[] {
  const without = brokers.filter(({ rack }) => rack === undefined).map(({ id }) => id);
  if (without.length === brokers.length) return [];
  if (without.length > 0) {
    return [
      {
        severity: 'warning',
        what: `broker ${without.join(', ')} has no rack, and the others have one`,
        why: 'replicas are spread over racks only if every broker has one.',
        remedy: 'set broker.rack on every broker, for example to its zone.',
      },
    ];
  }
  const sizes = [...groupBy(brokers, ({ rack }) => rack)].map(([rack, members]) => ({ rack, size: members.length }));
  const smallest = Math.min(...sizes.map(({ size }) => size));
  if (sizes.every(({ size }) => size < 2 * smallest)) return [];
  return [
    {
      severity: 'warning',
      what: `the racks are uneven: ${sizes.map(({ rack, size }) => `${rack} has ${size}`).join(', ')} brokers`,
      why: 'each rack gets about as many replicas as the others, so brokers of small racks store and serve more.',
      remedy: 'add brokers to the small racks.',
    },
  ];
}

export function coordinators(count: number): readonly Finding[] {
  if (count % 2 === 1) return [];
  return [
    {
      severity: 'warning',
      what: `there are ${count} coordinators, an even number`,
      why: `${count} survive no more failures than ${count - 1}, because a majority must run.`,
      remedy: `run ${count + 1} or ${count - 1}; docs/operations/coordinators.md explains how to add a coordinator.`,
    },
  ];
}

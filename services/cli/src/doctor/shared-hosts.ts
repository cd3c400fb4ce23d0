import { isLoopback } from '@naru/config';
import { groupBy } from '@naru/runtime';
import type { BrokerView, TopicView } from './cluster-view.ts';
import { countText, type Finding, listed } from './finding.ts';

/** Reports a lack of hosts. If another host is available for a replica, the controller reports a condition instead. */
export function brokerHosts(brokers: readonly BrokerView[], topics: readonly TopicView[]): readonly Finding[] {
  const hosts = new Map(brokers.map(({ id, hostId, host }) => [id, hostId ?? host]));
  const hostsCount = new Set(hosts.values()).size;
  if (hostsCount < 2) return singleHost(brokers);
  const crowded = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partition, replicas, addingReplicas }) => {
      const running = replicas.filter((id) => hosts.has(id) && !addingReplicas.includes(id));
      return running.length > hostsCount ? `${name}-${partition}` : [];
    }),
  );
  if (crowded.length === 0) return [];
  return [
    {
      severity: 'warning',
      what: `${countText(crowded.length, 'partition')} replicas that share a host, because the brokers run on only ${hostsCount} hosts: ${listed(crowded)}`,
      why: 'the failure of that host can stop their writes, or lose acknowledged records.',
      remedy: 'add a broker on another host, and run naru rebalance.',
    },
  ];
}

function singleHost(brokers: readonly BrokerView[]): readonly Finding[] {
  const [first] = brokers;
  if (first === undefined || brokers.length < 2) return [];
  // Loopback addresses, and containers with names of their own, are usual during development.
  const hasOneName = brokers.every(({ host }) => host === first.host);
  return [
    {
      severity: hasOneName && !isLoopback(first.host) ? 'warning' : 'note',
      what: `${brokers.length === 2 ? 'both' : `all ${brokers.length}`} brokers run on one host, ${hasOneName ? first.host : first.hostId}`,
      why: 'a failure of this host stops the cluster, however many replicas there are.',
      remedy: 'for anything but tests, run the brokers on three hosts or more.',
    },
  ];
}

interface PlacedCoordinator {
  readonly nodeId: number;
  readonly hostId?: string | undefined;
}

/** Reports a host without which the voters have no majority, unless the whole cluster runs on it. */
export function coordinatorHosts(
  responding: readonly PlacedCoordinator[],
  voterIds: readonly number[],
  brokerHostIds: readonly string[],
): readonly Finding[] {
  const voters = responding.filter(({ nodeId, hostId }) => hostId !== undefined && voterIds.includes(nodeId));
  const byHost = groupBy(voters, ({ hostId }) => hostId);
  if (new Set([...byHost.keys(), ...brokerHostIds]).size < 2) return [];
  return [...byHost].flatMap(([hostId, nodes]): Finding[] => {
    const ids = [...new Set(nodes.map(({ nodeId }) => nodeId))].sort((a, b) => a - b);
    if (ids.length < 2 || 2 * ids.length < voterIds.length) return [];
    return [
      {
        severity: 'warning',
        what: `coordinators ${ids.join(', ')} run on one host, ${hostId}`,
        why: 'a failure of this host leaves no majority, and can lose metadata.',
        remedy:
          'run each coordinator on a host of its own; docs/operations/coordinators.md explains how to replace one.',
      },
    ];
  });
}

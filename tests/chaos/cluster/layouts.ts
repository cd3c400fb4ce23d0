import type { Endpoint } from '../../harness/faults/network.ts';

export const hostsCount = 3;

/** How a deployment puts its nodes on three hosts. The nodes of a host share one disk. */
export interface Layout {
  readonly name: string;
  readonly brokersPerHost: number;
  /** Each broker runs its host's coordinator in its own process, as `naru server` does. */
  readonly isCombined: boolean;
  /** The replication factor of the workload's topics. */
  readonly replicas: number;
}

export const playbookLayout: Layout = { name: 'playbook', brokersPerHost: 2, isCombined: false, replicas: 3 };
export const serversLayout: Layout = { name: 'servers', brokersPerHost: 1, isCombined: true, replicas: 3 };

export function nodesOf({ brokersPerHost, isCombined }: Layout): readonly Endpoint[] {
  const numbered = (kind: string, length: number) => Array.from({ length }, (_, i) => `${kind}-${i + 1}`);
  return [...numbered('coordinator', isCombined ? 0 : hostsCount), ...numbered('broker', hostsCount * brokersPerHost)];
}

/** Hosts are numbered from 0. */
export function hostOf(node: Endpoint): number {
  return (Number(node.split('-')[1]) - 1) % hostsCount;
}

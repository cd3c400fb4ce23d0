import { type NodeIdentity, WrongPeerError } from '@naru/rpc';
import type { Address } from '@naru/runtime';

export interface ExpectedBroker extends NodeIdentity {
  /** Only the cluster id in the metadata is compared, because a proxy changes that id consistently. */
  readonly isProxied?: boolean;
}

/** Whether a connection that has passed the check for `verified` needs none for `expected`. */
export function covers(verified: NodeIdentity | undefined, expected: NodeIdentity | undefined): boolean {
  const { clusterId = verified?.clusterId, nodeId = verified?.nodeId } = expected ?? {};
  return clusterId === verified?.clusterId && nodeId === verified?.nodeId;
}

/** A broker that cannot verify its identity still names its cluster in the metadata. Throws `WrongPeerError`. */
export function checkClusterId(address: Address, expected: NodeIdentity, found: string | null): void {
  if (found && found !== expected.clusterId) throw new WrongPeerError(address, expected, 'a broker of another cluster');
}

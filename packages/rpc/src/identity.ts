import { type Address, formatAddress } from '@naru/runtime';
import { unary } from './binding.ts';
import { identityMethods } from './definitions.ts';
import { type ConnectOptions, connectTimeoutMsDefault, type Rpc, type RpcChannel, type ServiceBinding } from './rpc.ts';
import { RpcError, type StatusCode } from './status.ts';

/** An id that either side does not know is not compared. */
export interface NodeIdentity {
  readonly kind: 'broker' | 'coordinator';
  readonly clusterId?: string | undefined;
  readonly nodeId?: number | undefined;
}

/** An address leads to another node than the expected one. No other request was sent to that node. */
export class WrongPeerError extends RpcError {
  constructor(address: Address, { kind, nodeId }: NodeIdentity, found: string) {
    const expected = nodeId === undefined ? `a ${kind} of this cluster` : `${kind} ${nodeId}`;
    const reason = `the address leads to ${found} instead of ${expected}; if this lasts, correct the DNS or the proxy`;
    super('unavailable', `cannot connect to ${formatAddress(address)}: ${reason}`);
  }
}

/** The node compares the ids itself, so that a caller without credentials does not learn the id of the cluster. */
export function identityService(self: () => NodeIdentity): ServiceBinding {
  return unary(identityMethods.verify, (expected) => {
    const { kind, clusterId, nodeId } = self();
    const isForeign = differs(expected.clusterId, clusterId);
    if (isForeign) return { otherNode: `a ${kind} of another cluster` };
    return expected.kind !== kind || differs(expected.nodeId, nodeId) ? { otherNode: `${kind} ${nodeId}` } : {};
  });
}

function differs<Id>(a: Id | undefined, b: Id | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b;
}

const noResponse: readonly StatusCode[] = ['unavailable', 'deadline-exceeded', 'cancelled'];

/**
 * Throws `WrongPeerError`. Returns false if the peer cannot be asked, because a proxy rejects the call.
 */
export async function verifyPeer(channel: RpcChannel, expected: NodeIdentity, timeoutMs: number): Promise<boolean> {
  const response = await channel.call(identityMethods.verify, expected, { timeoutMs }).catch((error: unknown) => {
    if (error instanceof RpcError && !noResponse.includes(error.code)) return undefined;
    throw error;
  });
  if (response?.otherNode !== undefined) throw new WrongPeerError(channel.remote, expected, response.otherNode);
  return response !== undefined;
}

/** Same as `rpc.connect`, but fails with `WrongPeerError` if another node responds. */
export async function connectToPeer(
  rpc: Rpc,
  address: Address,
  expected: NodeIdentity,
  options: ConnectOptions = {},
): Promise<RpcChannel> {
  const channel = await rpc.connect(address, options);
  try {
    await verifyPeer(channel, expected, options.timeoutMs ?? connectTimeoutMsDefault);
    return channel;
  } catch (error) {
    void channel.close();
    throw error;
  }
}

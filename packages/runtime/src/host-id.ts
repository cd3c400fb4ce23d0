import type { Runtime } from './runtime.ts';

/**
 * The host of a node that is reached at `address`: its `host.id`, or else its machine. Loopback addresses other than
 * 127.0.0.1 count as further hosts, because that is how a cluster of several hosts is tried out on one machine.
 */
export function hostIdOf(
  { machineId, network }: Pick<Runtime, 'machineId' | 'network'>,
  configured: string | undefined,
  address: string,
): string {
  if (configured) return configured;
  return /^127\.(?!0\.0\.1$)[\d.]+$/.test(address) ? address : (machineId ?? network.hostName);
}

import { isIP } from 'node:net';

/** Domains that cannot be registered on the internet. */
const localDomains = /\.(?:localhost|local|internal|lan|home\.arpa|svc)$/;

/**
 * Whether the `Host` header of a request identifies this node. IP addresses and names without a dot are always
 * accepted, because a page on the internet cannot use them for DNS rebinding. Any other name must be one of the node's
 * own names.
 */
export function isOwnName(hostHeader: string | undefined, ownNames: readonly string[]): boolean {
  if (hostHeader === undefined) return false;
  const name = hostHeader
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '');
  if (isIP(name) !== 0 || !name.includes('.') || localDomains.test(name)) return true;
  return ownNames.some((own) => own.toLowerCase() === name);
}

/** Whether the address or name is reachable only from the same machine. Accepts IPv4-mapped IPv6 addresses. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^(?:::ffff:)?127\./.test(host);
}

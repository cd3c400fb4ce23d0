import type { IncomingHttpHeaders } from 'node:http';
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

/**
 * Whether a request comes from this server's own page, or from a program other than a browser. `Sec-Fetch-Site` takes
 * precedence, because a proxy may have replaced the `Host` header.
 */
export function isOwnOrigin({ 'sec-fetch-site': site, origin, host }: IncomingHttpHeaders): boolean {
  return site === undefined
    ? origin === undefined || origin.replace(/^https?:\/\//, '') === host
    : site === 'same-origin';
}

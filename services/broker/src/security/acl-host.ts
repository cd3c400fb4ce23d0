import { BlockList, isIPv4, SocketAddress } from 'node:net';

/**
 * Normalizes an IP address to the form that connections report. For example, Java's `0:0:0:0:0:0:0:1` becomes `::1`.
 * Returns undefined if the text is not an address.
 */
export function canonicalHost(text: string): string | undefined {
  if (isIPv4(text)) return text;
  if (!/^[\da-f:.]+$/i.test(text) || !text.includes(':')) return undefined;
  const uri = `http://[${text}]/`;
  if (!URL.canParse(uri)) return undefined;
  const host = new URL(uri).hostname.slice(1, -1);
  const mapped = /^::ffff:([\da-f]{1,4}):([\da-f]{1,4})$/.exec(host);
  return mapped === null ? host : mapped.slice(1).flatMap(twoBytes).join('.');
}

function twoBytes(hexadecimal: string): number[] {
  const value = Number.parseInt(hexadecimal, 16);
  return [value >>> 8, value & 0xff];
}

/** A range of addresses in CIDR notation (KIP-1276). An IPv4 range contains no IPv6 address, and vice versa. */
export interface AddressRange {
  readonly address: SocketAddress;
  readonly prefixLength: number;
}

/** Parses a range such as `10.0.0.0/8` or `2001:db8::/32`. As in Kafka, the bits after the prefix are ignored. */
export function parseRange(text: string): AddressRange | undefined {
  const [, host = '', length] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? [];
  const address = parseAddress(host);
  const isIpv6 = address?.family === 'ipv6';
  // The prefix length of an IPv4-mapped address such as `::ffff:10.0.0.0/8` would be ambiguous.
  if (address === undefined || host.includes(':') !== isIpv6 || Number(length) > (isIpv6 ? 128 : 32)) return undefined;
  return { address, prefixLength: Number(length) };
}

function parseAddress(text: string): SocketAddress | undefined {
  // A link-local address carries the name of its interface.
  const address = canonicalHost(text.split('%', 1)[0] ?? '');
  return address === undefined ? undefined : new SocketAddress({ address, family: isIPv4(address) ? 'ipv4' : 'ipv6' });
}

/** Parsing takes several times as long as a check, and clients send many requests. */
const parsedHosts = new Map<string, SocketAddress | undefined>();
const parsedHostsMax = 10_000;

export class RangeSet {
  /** One list would match an IPv4 address with the IPv6 ranges that contain its mapped form. */
  readonly #subnets: Partial<Record<SocketAddress['family'], BlockList>> = {};

  add({ address, prefixLength }: AddressRange): void {
    const subnets = this.#subnets[address.family] ?? new BlockList();
    subnets.addSubnet(address, prefixLength);
    this.#subnets[address.family] = subnets;
  }

  has(host: string): boolean {
    if (!parsedHosts.has(host)) {
      if (parsedHosts.size >= parsedHostsMax) parsedHosts.clear();
      parsedHosts.set(host, parseAddress(host));
    }
    const address = parsedHosts.get(host);
    return address !== undefined && this.#subnets[address.family]?.check(address) === true;
  }
}

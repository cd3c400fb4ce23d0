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
  readonly family: SocketAddress['family'];
  readonly subnet: BlockList;
}

/** Parses a range such as `10.0.0.0/8` or `2001:db8::/32`. As in Kafka, the bits after the prefix are ignored. */
export function parseRange(text: string): AddressRange | undefined {
  const [, host = '', length] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? [];
  const address = parseAddress(host);
  const isIpv6 = address?.family === 'ipv6';
  // The prefix length of an IPv4-mapped address such as `::ffff:10.0.0.0/8` would be ambiguous.
  if (address === undefined || host.includes(':') !== isIpv6 || Number(length) > (isIpv6 ? 128 : 32)) return undefined;
  const subnet = new BlockList();
  subnet.addSubnet(address, Number(length));
  return { family: address.family, subnet };
}

export function parseAddress(text: string): SocketAddress | undefined {
  // A link-local address carries the name of its interface.
  const address = canonicalHost(text.split('%', 1)[0] ?? '');
  return address === undefined ? undefined : new SocketAddress({ address, family: isIPv4(address) ? 'ipv4' : 'ipv6' });
}

export function isInRange(address: SocketAddress, { family, subnet }: AddressRange): boolean {
  return address.family === family && subnet.check(address);
}

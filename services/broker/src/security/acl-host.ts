/**
 * Normalizes an IP address to the form that connections report. For example, Java's `0:0:0:0:0:0:0:1` becomes `::1`.
 * Returns undefined if the text is not an address.
 */
export function canonicalHost(text: string): string | undefined {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) return isIpv4(text) ? text : undefined;
  if (!/^[\da-f:.]+$/i.test(text) || !text.includes(':')) return undefined;
  const uri = `http://[${text}]/`;
  if (!URL.canParse(uri)) return undefined;
  const host = new URL(uri).hostname.slice(1, -1);
  const mapped = /^::ffff:([\da-f]{1,4}):([\da-f]{1,4})$/.exec(host);
  return mapped === null ? host : mapped.slice(1).flatMap(twoBytes).join('.');
}

function isIpv4(text: string): boolean {
  return text.split('.').every((part) => Number(part) <= 255 && String(Number(part)) === part);
}

function twoBytes(hexadecimal: string): number[] {
  const value = Number.parseInt(hexadecimal, 16);
  return [value >>> 8, value & 0xff];
}

/** A range of addresses in CIDR notation (KIP-1276). An IPv4 range contains no IPv6 address, and vice versa. */
export interface AddressRange {
  /** The length of the addresses: 32 or 128. */
  readonly bits: number;
  /** The number of trailing bits that do not belong to the prefix. */
  readonly hostBits: bigint;
  readonly prefix: bigint;
}

export interface NumericAddress {
  readonly bits: number;
  readonly value: bigint;
}

/** Parses a range such as `10.0.0.0/8` or `2001:db8::/32`. As in Kafka, the bits after the prefix are ignored. */
export function parseRange(text: string): AddressRange | undefined {
  const [, host = '', length] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? [];
  const address = numericAddress(host);
  // The prefix length of an IPv4-mapped address such as `::ffff:10.0.0.0/8` would be ambiguous.
  if (address === undefined || host.includes(':') !== (address.bits === 128)) return undefined;
  const hostBits = BigInt(address.bits - Number(length));
  return hostBits < 0n ? undefined : { bits: address.bits, hostBits, prefix: address.value >> hostBits };
}

export function numericAddress(text: string): NumericAddress | undefined {
  // A link-local address carries the name of its interface.
  const host = canonicalHost(text.split('%', 1)[0] ?? '');
  if (host === undefined) return undefined;
  if (!host.includes(':')) {
    return { bits: 32, value: host.split('.').reduce((value, byte) => (value << 8n) | BigInt(byte), 0n) };
  }
  const [head = [], tail = []] = host.split('::').map((half) => half.split(':').filter((group) => group !== ''));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
  return { bits: 128, value: groups.reduce((value, group) => (value << 16n) | BigInt(`0x${group}`), 0n) };
}

export function isInRange({ bits, value }: NumericAddress, range: AddressRange): boolean {
  return bits === range.bits && value >> range.hostBits === range.prefix;
}

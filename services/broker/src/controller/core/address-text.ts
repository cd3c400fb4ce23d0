const ipv4 = /^(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)){3}$/;
const ipv6 = /^[0-9a-f:.]+$/i;
const ipv4Mapped = /^::ffff:(?=[\d.]+$)/i;

/**
 * Normalizes an IP address to the form in which the network reports peers, for example `0:0::1` to `::1`. Returns
 * undefined for any other text. Host names are not resolved.
 */
export function addressText(text: string): string | undefined {
  const plain = text.replace(ipv4Mapped, '');
  if (ipv4.test(plain)) return plain;
  if (!plain.includes(':') || !ipv6.test(plain)) return undefined;
  try {
    return new URL(`http://[${plain}]`).hostname.slice(1, -1);
  } catch {
    return undefined;
  }
}

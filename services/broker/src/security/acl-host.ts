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

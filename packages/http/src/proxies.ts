import { BlockList, isIP } from 'node:net';
import type { HttpRequest } from './route-table.ts';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

/** Describes the first entry that is neither an IP address nor a range. */
export function proxyProblem(entries: readonly string[]): string | undefined {
  const invalid = entries.find((entry) => {
    const [, address = '', bits = '0'] = /^([^/]+)(?:\/(\d+))?$/.exec(entry) ?? [];
    return isIP(address) === 0 || Number(bits) > (isIP(address) === 6 ? 128 : 32);
  });
  return invalid === undefined ? undefined : `replace '${invalid}' with an IP address, or a range such as 10.0.0.0/24`;
}

/** The proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` headers are believed. */
export class TrustedProxies {
  readonly #list = new BlockList();

  constructor(entries: readonly string[]) {
    for (const [address = '', bits] of entries.map((entry) => entry.split('/'))) {
      if (bits === undefined) this.#list.addAddress(address, familyOf(address));
      else this.#list.addSubnet(address, Number(bits), familyOf(address));
    }
  }

  /** Each proxy appends to the headers, so only their last entries are not chosen by the client. */
  clientOf({ peer, headers }: Pick<HttpRequest, 'peer' | 'headers'>): HttpRequest['peer'] {
    if (!this.#has(peer.host)) return peer;
    const entriesOf = (name: string): string[] => String(headers[name] ?? '').split(/\s*,\s*/);
    let { host } = peer;
    for (const entry of entriesOf('x-forwarded-for').reverse()) {
      // Some load balancers add the client's port.
      const address = entry.replace(/^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/, '$1$2').replace(/^::ffff:(?=[\d.]+$)/, '');
      if (!this.#has(host) || isIP(address) === 0) break;
      host = address;
    }
    const protocol = entriesOf('x-forwarded-proto').at(-1);
    return { host, isEncrypted: protocol ? protocol.toLowerCase() === 'https' : peer.isEncrypted };
  }

  #has(address: string): boolean {
    return this.#list.check(address, familyOf(address));
  }
}

import { type Address, formatAddress } from '@naru/runtime';

export const securityProtocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof securityProtocols)[number];

/** With SASL_SSL, authentication takes place inside the TLS connection. */
export function usesTls(protocol: SecurityProtocol): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL';
}

/** One listener of a broker, with the address to bind or to advertise. */
export interface Endpoint {
  /** The listener name, in upper case. */
  readonly listener: string;
  readonly protocol: SecurityProtocol;
  /** An empty host means all addresses of the machine. */
  readonly address: Address;
}

/**
 * The address of a broker's listener. Returns undefined if the broker has no listener of that name, in which case
 * clients of that listener cannot reach the broker.
 */
export function addressOf(
  { endpoints }: { readonly endpoints: readonly Endpoint[] },
  listener: string,
): Address | undefined {
  return endpoints.find((endpoint) => endpoint.listener === listener)?.address;
}

const portMax = 65_535;

/**
 * Parses `NAME://host:port`, the format of `listeners`; an IPv6 address can be in brackets. Returns undefined for
 * anything else.
 */
export function parseEndpointUri(uri: string): Omit<Endpoint, 'protocol'> | undefined {
  const [, listener, bracketed, plain, port] =
    /^([^:/]+):\/\/(?:\[([\w\-%.:]+)\]|([\w\-%.:]*)):(\d{1,5})$/.exec(uri) ?? [];
  if (listener === undefined || Number(port) > portMax) return undefined;
  return { listener: listener.toUpperCase(), address: { host: bracketed ?? plain ?? '', port: Number(port) } };
}

export function formatEndpointUri({ listener, address }: Omit<Endpoint, 'protocol'>): string {
  return `${listener}://${formatAddress(address)}`;
}

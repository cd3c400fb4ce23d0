// The rule for all kinds of process: a port that must be protected admits other hosts only with authentication.
import { ConfigError } from './config-error.ts';
import type { Settings } from './definition.ts';

export const trustedNetworkSetting = {
  'network.trusted': {
    type: 'boolean',
    default: false,
    doc: 'Declares that every host that can reach this process may have all permissions. Without it, a node that authenticates clients, a Connect worker and the schema registry do not start while a port admits other hosts without authentication.',
  },
} as const satisfies Settings;

/** A port through which records or metadata can be read or changed. */
export interface Port {
  /** The setting that opens it. */
  readonly key: string;
  /** Begins a sentence, such as `listener PLAINTEXT`. */
  readonly name: string;
  /** The bind address. An empty host stands for all interfaces. */
  readonly host: string;
  /** Whether every client must present credentials. */
  readonly isAuthenticated: boolean;
  /** How to close it, in the imperative. */
  readonly fix: string;
}

interface Declaration {
  readonly 'network.trusted': boolean;
}

/** The ports that admit other hosts without authentication, unless the network is trusted. */
export function openPorts(values: Declaration, ports: readonly Port[]): readonly Port[] {
  return values['network.trusted'] ? [] : ports.filter((port) => !port.isAuthenticated && !isLoopback(port.host));
}

/** Throws one `ConfigError` that names all open ports. */
export function refuseOpenPorts(values: Declaration, ports: readonly Port[]): void {
  const open = openPorts(values, ports);
  if (open[0] === undefined) return;
  const problems = open.map(({ name, fix }) => `${name} admits other hosts without authentication: ${fix}`);
  const declaration = 'If every host on the network may have all permissions, set network.trusted=true';
  throw new ConfigError(open[0].key, `${problems.join('; ')}. ${declaration}`);
}

/** Whether the address or name is reachable only from the same machine. Accepts IPv4-mapped IPv6 addresses. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|\[::1\]|(?:0:){7}1|(?:::ffff:)?127(?:\.\d+){1,3})$/i.test(host);
}

import { isLoopback, type Port, refuseOpenPorts } from '@naru/config';
import { type ConsoleConfig, consoleModeOf } from './console-mode.ts';
import type { Listeners } from './listener-config.ts';
import type { OwnCoordinator } from './process-roles.ts';

/** The parts of a broker's configuration that open ports or protect them. */
interface PortsConfig extends ConsoleConfig {
  readonly 'network.trusted': boolean;
  readonly 'coordinator.connect': readonly string[];
  readonly 'coordinator.security.protocol': string;
  readonly listening: Listeners;
  readonly ownCoordinator?: OwnCoordinator | undefined;
}

const guide = 'docs/security/tls-between-nodes.md';

/** Throws a `ConfigError` if the broker authenticates clients, and other hosts could bypass that. */
export function checkPorts(config: PortsConfig): void {
  if (authenticatesClients(config)) refuseOpenPorts(config, portsOf(config));
}

/** Whether the broker uses SASL, requires client certificates, or has ACLs. */
export function authenticatesClients(config: PortsConfig): boolean {
  return config.access !== undefined || listenerPorts(config).some(({ isAuthenticated }) => isAuthenticated);
}

/** A coordinator without TLS, which gives every client the users and the ACLs. */
export function plaintextCoordinator(address: string, host: string): Port {
  return {
    key: 'coordinator.security.protocol',
    name: `the coordinator at ${address}`,
    host,
    isAuthenticated: false,
    fix: `use TLS between nodes (${guide}), or bind its listen.host to 127.0.0.1`,
  };
}

function portsOf(config: PortsConfig): readonly Port[] {
  const ofBroker = config.ownCoordinator?.isAlone ? [] : [...listenerPorts(config), ...consolePorts(config)];
  return [...ofBroker, ...coordinatorPorts(config)];
}

function listenerPorts({ listening, logins, listenerTls }: PortsConfig): readonly Port[] {
  return listening.bound.map(({ listener, address: { host } }) => {
    const tls = listenerTls.get(listener);
    const isForBrokers = [listening.interBroker, listening.formerInterBroker].includes(listener);
    const protocols = isForBrokers ? `use TLS between nodes (${guide})` : 'use SASL or client certificates';
    const protection = tls ? `set listener.name.${listener.toLowerCase()}.ssl.client.auth=required` : protocols;
    return {
      key: 'listeners',
      name: `listener ${listener}`,
      host,
      isAuthenticated: logins.has(listener) || tls?.['ssl.client.auth'] === 'required',
      fix: `${protection}, or bind it to 127.0.0.1`,
    };
  });
}

function consolePorts(config: PortsConfig): readonly Port[] {
  if (config['metrics.port'] < 0 || !config['console.enable']) return [];
  return [
    {
      key: 'console.enable',
      name: 'the console',
      host: config['metrics.host'],
      isAuthenticated: consoleModeOf(config).kind === 'authenticated',
      fix: 'let users sign in with a SASL listener, remove console.enable, or bind metrics.host to 127.0.0.1',
    },
  ];
}

/** A coordinator at a loopback address may bind other addresses too. `start/coordinator-ports.ts` asks it. */
function coordinatorPorts(config: PortsConfig): readonly Port[] {
  const own = config.ownCoordinator?.settings;
  if (own !== undefined) {
    const fix = `start separate coordinators with TLS (${guide}) and name them in coordinator.connect`;
    const name = 'the coordinator of process.roles';
    return [{ key: 'process.roles', name, host: String(own['listen.host']), isAuthenticated: false, fix }];
  }
  if (config['coordinator.security.protocol'] === 'SSL') return [];
  const hostOf = (address: string): string => address.replace(/:\d+$/, '');
  const remote = config['coordinator.connect'].find((address) => !isLoopback(hostOf(address)));
  return remote === undefined ? [] : [plaintextCoordinator(remote, hostOf(remote))];
}

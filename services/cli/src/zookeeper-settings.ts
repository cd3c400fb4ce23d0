import { join } from 'node:path';
import { ConfigError, cannotBeUsed, closest } from '@naru/config';
import { coordinatorConfigDefinition } from '@naru/coordinator';

type Values = Readonly<Record<string, string>>;

export interface Translation {
  /** Settings of a coordinator. */
  readonly settings: Values;
  /** One line for each thing that differs from ZooKeeper. */
  readonly remarks: readonly string[];
}

/** ZooKeeper's settings that a coordinator has under another name. */
const renamed: Values = {
  dataDir: 'data.dir',
  clientPort: 'client.port',
  clientPortAddress: 'listen.host',
  minSessionTimeout: 'session.timeout.min.ms',
  maxSessionTimeout: 'session.timeout.max.ms',
};

/** Settings that make ZooKeeper refuse unprotected connections. Ignoring them would leave the coordinator open. */
const protecting =
  /^(?:zookeeper\.)?(?:secureClientPort|sslQuorum|sessionRequireClientSASLAuth|enforce\.auth\.enabled|quorum\.auth\.\w+RequireSasl)$/;

const serverKey = /^server\.(\d+)$/;

/** Whether these are the settings of ZooKeeper rather than those of a coordinator. */
export function isZooKeeperFile(values: Values): boolean {
  return Object.keys(values).some((key) => Object.hasOwn(renamed, key) || serverKey.test(key));
}

/**
 * Translates ZooKeeper's settings. Settings of a coordinator may be among them, and take precedence. `read` returns the
 * text of a file, or undefined if the file does not exist. Throws a `ConfigError`.
 */
export function fromZooKeeper(values: Values, read: (path: string) => string | undefined): Translation {
  const translated: Record<string, string> = {};
  const own: Record<string, string> = {};
  const servers: Server[] = [];
  const unused: string[] = [];
  for (const [key, text] of Object.entries(values)) {
    const value = text.trim();
    if (Object.hasOwn(renamed, key)) translated[renamed[key] as string] = value;
    else if (serverKey.test(key)) servers.push(serverOf(key, value));
    else if (coordinatorConfigDefinition.has(key) || key.startsWith('config.providers')) own[key] = text;
    else {
      checkUnused(key, value);
      unused.push(key);
    }
  }
  const directory = own['data.dir'] ?? translated['data.dir'];
  if (!directory) throw new ConfigError('dataDir', "'dataDir' is missing: set it to the directory for the data");
  const remarks = unused.length === 0 ? [] : [`without effect: ${unused.join(', ')} (only ZooKeeper uses them)`];
  if (read(join(directory, 'version-2', 'currentEpoch')) !== undefined) {
    remarks.push(`the data of ZooKeeper in ${join(directory, 'version-2')} is neither read nor changed`);
  }
  // As in ZooKeeper, a single server is no ensemble and needs no id.
  const isAlone = servers.length <= 1;
  const quorum = isAlone
    ? alone(servers[0], translated, remarks)
    : ensemble(servers, idIn(join(directory, 'myid'), read, own['node.id']), translated, remarks);
  return { settings: { ...quorum, ...translated, ...own }, remarks };
}

function checkUnused(key: string, value: string): void {
  if (protecting.test(key) && !/^(?:false|)$/i.test(value)) {
    throw cannotBeUsed(
      key,
      'coordinators are protected with security.protocol=SSL (docs/security/tls-between-nodes.md)',
    );
  }
  if (key === 'dynamicConfigFile') throw cannotBeUsed(key, 'copy its server.N lines into this file');
  const known = [...Object.keys(renamed), ...Object.keys(coordinatorConfigDefinition.settings)];
  const suggestion = key === 'dataLogDir' || /^(?:ssl|secure)/.test(key) ? undefined : closest(key, known);
  if (suggestion !== undefined && Math.abs(suggestion.length - key.length) <= 2) {
    throw new ConfigError(key, `unknown configuration key '${key}'; did you mean '${suggestion}'?`);
  }
}

interface Server {
  readonly id: number;
  readonly host: string;
  readonly peerPort: string;
  readonly clientPort: string | undefined;
  readonly isObserver: boolean;
}

/** Parses `host:quorumPort[:electionPort][:role][;[host:]clientPort]`. Raft needs no separate port for elections. */
function serverOf(key: string, value: string): Server {
  const [, host, peerPort, role, clientPort] =
    /^(\[[^\]]+\]|[^:;\s]+):(\d+)(?::\d+)?(?::(participant|observer))?(?:;(?:.*:)?(\d+))?$/i.exec(value) ?? [];
  if (host === undefined || peerPort === undefined) {
    throw new ConfigError(key, `'${key}' must be host:port:port or host:port:port;clientPort, not '${value}'`);
  }
  return { id: Number(key.slice('server.'.length)), host, peerPort, clientPort, isObserver: /^o/i.test(role ?? '') };
}

function idIn(path: string, read: (path: string) => string | undefined, configured: string | undefined): number {
  const text = (configured ?? read(path))?.trim().split(/\s/, 1)[0];
  if (text !== undefined && /^\d+$/.test(text)) return Number(text);
  const problem = text === undefined ? 'does not exist' : 'does not contain a number';
  throw new ConfigError('', `${path} ${problem}: write the N of this machine's server.N line into it`);
}

function alone(server: Server | undefined, translated: Values, remarks: string[]): Values {
  // Testcontainers starts ZooKeeper with this directory, and waits until its port is reachable from outside.
  const isPublished = process.env.NARU_CONTAINER === 'true' && translated['data.dir'] === '/var/lib/zookeeper/data';
  if (translated['listen.host'] === undefined && !isPublished) {
    remarks.push('only this machine can connect; set clientPortAddress=0.0.0.0 for brokers on other machines');
  }
  const clientPort = server?.clientPort === undefined ? {} : { 'client.port': server.clientPort };
  return {
    'node.id': '1',
    'peer.port': server?.peerPort ?? '0',
    ...clientPort,
    ...(isPublished && { 'listen.host': '0.0.0.0' }),
  };
}

function ensemble(servers: readonly Server[], id: number, translated: Values, remarks: string[]): Values {
  const self = servers.find((server) => server.id === id);
  if (self === undefined) throw new ConfigError('', `the id of this server is ${id}, but there is no server.${id}`);
  if (self.isObserver) throw cannotBeUsed(`server.${id}`, 'there are no observers; do not start this server');
  const voters = servers.filter(({ isObserver }) => !isObserver);
  if (voters.length < servers.length) remarks.push('observers are left out of the quorum');
  const shift = voters.some((server) => server.id === 0) ? 1 : 0;
  if (shift > 0) remarks.push('the ids of coordinators start at 1, so server.N is coordinator N+1');
  const ownPort = translated['client.port'] ?? self.clientPort ?? '2181';
  const isLocal = ({ host }: Server): boolean => /^(?:localhost$|127\.|\[::1\]$)/.test(host);
  // Servers on different machines normally have the same client port. The port of a server on this machine is unknown.
  // Port 0 makes that server unreachable, so its followers relay the sessions of their clients when it is the leader.
  const portOf = (server: Server): string => {
    if (server === self) return ownPort;
    return server.clientPort ?? (server.host === self.host || isLocal(server) ? '0' : ownPort);
  };
  if (voters.some((server) => portOf(server) === '0')) {
    remarks.push('clients may reach the leader only through a follower; append ;CLIENTPORT to every server.N line');
  }
  return {
    'node.id': String(id + shift),
    'listen.host': voters.every(isLocal) ? self.host.replace(/^\[|\]$/g, '') : '0.0.0.0',
    'client.port': ownPort,
    'peer.port': self.peerPort,
    members: voters
      .map((server) => `${server.id + shift}@${server.host}:${server.peerPort}:${portOf(server)}`)
      .join(','),
  };
}

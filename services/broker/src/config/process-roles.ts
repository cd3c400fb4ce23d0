// Kafka's files name ZooKeeper servers or KRaft controllers. Coordinators take their place, at the same addresses.
import { join } from 'node:path';
import { type ConfigInput, cannotBeUsed, isLoopback, parseZooKeeperConnect } from '@naru/config';
import { parseEndpointUri } from '../metadata/endpoint.ts';
import { itemsOf, type Rewritten, textOf } from './kafka-forms.ts';

/** The coordinator that runs in the process of a node with `controller` in `process.roles`. */
export interface OwnCoordinator {
  /** The settings of the coordinator. */
  readonly settings: ConfigInput;
  /** Whether the process runs no broker. */
  readonly isAlone: boolean;
}

export interface ProcessRoles extends Rewritten {
  readonly ownCoordinator?: OwnCoordinator;
}

interface Voter {
  readonly id: number | undefined;
  readonly host: string;
  readonly port: number;
}

const separately =
  "start coordinators (see 'naru coordinator --help') and name the coordinators with 'coordinator.connect'; then this key is ignored";

/** Coordinators reach each other on a second port, which Kafka's file does not have. */
const peerPortOffset = 1_000;

/** Derives `coordinator.connect` if it is not set. Throws `ConfigError` if that would lose a protection. */
export function withCoordinators(input: ConfigInput, hostName?: string): ProcessRoles {
  if (input['coordinator.connect'] !== undefined || input.coordinatorConnect !== undefined)
    return { settings: input, remarks: [] };
  const key = quorumKeyOf(input);
  const hasZooKeeper = textOf(input, 'zookeeper.connect') !== '';
  // During a migration to KRaft, a ZooKeeper broker has both addresses and no roles.
  if (hasZooKeeper && (key === undefined || input['process.roles'] === undefined)) return ofZooKeeper(input);
  if (key !== undefined) return ofControllers(key, input, hostName);
  return { settings: input, remarks: [] };
}

function quorumKeyOf(input: ConfigInput): string | undefined {
  return ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'].find((key) => textOf(input, key));
}

/** Whether the settings name one controller, which is this node. */
export function isOnlyController(input: ConfigInput, hostName: string | undefined): boolean {
  const key = quorumKeyOf(input) ?? '';
  const items = itemsOf(input, key);
  return items.length === 1 && items.every((item) => isOwn(voterOf(key, item), input, hostName));
}

/** A controller without an id is recognized by the name of the machine or by the hosts of this node's listeners. */
function isOwn({ id, host }: Voter, input: ConfigInput, hostName: string | undefined): boolean {
  if (id !== undefined) return id === Number(textOf(input, 'node.id') || textOf(input, 'broker.id') || Number.NaN);
  const uris = [...itemsOf(input, 'listeners'), ...itemsOf(input, 'advertised.listeners')];
  const names = [hostName, ...uris.map((uri) => parseEndpointUri(uri)?.address.host)];
  return isLoopback(host) || names.some((name) => name && [host, host.split('.')[0]].includes(name));
}

function ofZooKeeper({ 'zookeeper.connect': connect, ...others }: ConfigInput): ProcessRoles {
  const isEncrypted = textOf(others, 'zookeeper.ssl.client.enable').toLowerCase() === 'true';
  if (isEncrypted && textOf(others, 'coordinator.security.protocol') === '') {
    const fix = 'set coordinator.security.protocol=SSL, which uses the ssl.* settings, or PLAINTEXT';
    throw cannotBeUsed(
      'zookeeper.ssl.client.enable',
      `the connection to the coordinators would not be encrypted: ${fix}`,
    );
  }
  const { servers, remarks } = parseZooKeeperConnect(String(connect));
  return { settings: { ...others, 'coordinator.connect': servers }, remarks };
}

function ofControllers(key: string, input: ConfigInput, hostName: string | undefined): ProcessRoles {
  const voters = itemsOf(input, key).map((item) => voterOf(key, item));
  const name = itemsOf(input, 'controller.listener.names')[0]?.toUpperCase() ?? 'CONTROLLER';
  const mapped = itemsOf(input, 'listener.security.protocol.map').map((item) => item.toUpperCase().split(/\s*:\s*/));
  const protocol =
    mapped.find(([listener]) => listener === name)?.[1] ?? (/^(SSL|SASL_)/.test(name) ? name : 'PLAINTEXT');
  if (protocol !== 'PLAINTEXT') {
    throw cannotBeUsed(
      key,
      `the controllers use ${protocol}, and coordinators need their own TLS settings: ${separately}`,
    );
  }
  const servers = voters.map(({ host, port }) => `${host}:${port}`);
  const { [key]: _, ...others } = input;
  const settings = { ...others, 'coordinator.connect': servers };
  const roles = itemsOf(input, 'process.roles').map((role) => role.toLowerCase());
  if (!roles.includes('controller')) {
    return { settings, remarks: [`the coordinators are expected at ${servers.join(',')}, from ${key}`] };
  }
  const own = coordinatorOf(key, input, voters, name, hostName);
  const isAlone = !roles.includes('broker');
  const peers = voters.length === 1 ? '' : `, and on port ${own['peer.port']} for the other coordinators`;
  const port = own['client.port'] === 0 ? 'a free port' : `port ${own['client.port']}`;
  const remark = `process.roles includes controller: this process runs a coordinator on ${port}${peers}, with its data in ${own['data.dir']}`;
  // A node without a broker has no other listener, so the defaults of a broker stand in.
  const unused = /^(process\.roles|metadata\.log\.dir)$/;
  const ofBroker = /^(advertised\.)?listeners$|inter\.broker/;
  const kept = Object.entries(settings).filter(([one]) => !unused.test(one) && !(isAlone && ofBroker.test(one)));
  const defaults = isAlone ? { 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT' } : {};
  return {
    settings: { ...Object.fromEntries(kept), ...defaults },
    remarks: [remark],
    ownCoordinator: { settings: own, isAlone },
  };
}

function voterOf(key: string, item: string): Voter {
  const [, id, host, port] = /^(?:(\d+)@)?(?:\w+:\/\/)?(\[[^\]]+\]|[^:@\s]*):(\d{1,5})$/.exec(item) ?? [];
  if (port === undefined) throw cannotBeUsed(key, `'${item}' is neither id@host:port nor host:port`);
  return { id: id === undefined ? undefined : Number(id), host: host || 'localhost', port: Number(port) };
}

function coordinatorOf(
  key: string,
  input: ConfigInput,
  voters: readonly Voter[],
  listener: string,
  hostName: string | undefined,
): ConfigInput {
  const bound = itemsOf(input, 'listeners')
    .map(parseEndpointUri)
    .find((endpoint) => endpoint?.listener === listener);
  if (bound === undefined) throw cannotBeUsed(key, `'listeners' has no listener ${listener} for the controller`);
  const isOnly = voters.length === 1;
  const candidates = voters.filter(({ id, port }) => id !== undefined || port === bound.address.port);
  const [own, other] = candidates.filter(
    (voter) => (isOnly && voter.id === undefined) || isOwn(voter, input, hostName),
  );
  if (own === undefined || other !== undefined || new Set(voters.map(({ id }) => typeof id)).size > 1) {
    const fix = 'list every controller as id@host:port in controller.quorum.voters and set node.id';
    throw cannotBeUsed(key, `it does not say which controller this node is: ${fix}, or ${separately}`);
  }
  const isLocal = voters.every(({ host }) => isLoopback(host));
  // The ids of coordinators begin at 1.
  const shift = voters.some(({ id }) => id === 0) ? 1 : 0;
  // Without ids, every node must derive the same ones, in whichever order it lists the addresses.
  const addresses = voters.map(({ host, port }) => `${host}:${port}`).sort();
  const idOf = ({ id, host, port }: Voter): number =>
    id === undefined ? addresses.indexOf(`${host}:${port}`) + 1 : id + shift;
  const peerPortOf = ({ port }: Voter): number =>
    isOnly ? 0 : port + (port > 64_000 ? -peerPortOffset : peerPortOffset);
  const localHost = own.host === 'localhost' ? '127.0.0.1' : own.host.replace(/[[\]]/g, '');
  const directory =
    ['metadata.log.dir', 'log.dirs', 'log.dir'].map((one) => itemsOf(input, one)[0]).find(Boolean) ?? 'data';
  return {
    'node.id': idOf(own),
    'data.dir': join(directory, 'coordinator'),
    'listen.host': isLocal ? localHost : bound.address.host || '0.0.0.0',
    'client.port': bound.address.port,
    'peer.port': peerPortOf(own),
    members: voters.map((voter) => `${idOf(voter)}@${voter.host}:${peerPortOf(voter)}:${voter.port}`),
  };
}

import { ConfigError, type ConfigInput, cannotBeUsed, type JaasFile } from '@naru/config';
import { parseEndpointUri } from '../metadata/endpoint.ts';
import { type BrokerConfig, parseBrokerConfig } from './broker-config.ts';
import { type ContainerFiles, withDataInVolume } from './data-volume.ts';
import { itemsOf, textOf, withKafkaForms } from './kafka-forms.ts';
import { isOnlyController } from './process-roles.ts';

const votersKey = 'controller.quorum.voters';
const coordinatorKeys = [votersKey, 'controller.quorum.bootstrap.servers', 'coordinator.connect', 'zookeeper.connect'];

export interface ServerHost {
  readonly hostName?: string | undefined;
  /** Undefined outside a container. */
  readonly container?: ContainerFiles | undefined;
}

/** Parses the settings of `naru server`. Throws one `ConfigError` that names all problems. */
export function parseServerConfig(input: ConfigInput, jaas: JaasFile | undefined, host: ServerHost): BrokerConfig {
  const forms = withKafkaForms(input);
  const volume = host.container && withDataInVolume(forms.settings, host.container);
  const settings = withServerDefaults(volume?.settings ?? forms.settings, host.container !== undefined);
  const advice = adviceOnZooKeeper(settings);
  const config = parseWithOrWithoutPeers(settings, jaas, host);
  // In a server, this setting identifies the coordinator's listener.
  const applicable = config.remarks.filter((line) => !line.startsWith('without effect: controller.listener.names ('));
  return { ...config, advice: [...advice, ...(volume?.remarks ?? [])], remarks: [...forms.remarks, ...applicable] };
}

/** A node cannot tell whether it is the only broker of that ZooKeeper, so it does not start a cluster by itself. */
function adviceOnZooKeeper(settings: ConfigInput): readonly string[] {
  const servers = textOf(settings, 'zookeeper.connect');
  // Testcontainers starts a coordinator in the same container.
  if (
    servers.startsWith('localhost:') ||
    coordinatorKeys.find((key) => textOf(settings, key) !== '') !== 'zookeeper.connect'
  )
    return [];
  const advice =
    `unless ${servers} is a Naru coordinator, remove zookeeper.connect (KAFKA_ZOOKEEPER_CONNECT or ` +
    'KAFKA_CFG_ZOOKEEPER_CONNECT) and the ZooKeeper service; for several brokers, see docs/operations/containers.md';
  if (textOf(settings, 'node.id') || textOf(settings, 'broker.id')) return [advice];
  throw new ConfigError('broker.id', `${advice}. With a coordinator, set broker.id`);
}

/**
 * Naru cannot protect the connections between nodes in all the ways that Kafka can. A node that is the whole cluster
 * needs no such protection if it accepts no other node.
 */
function parseWithOrWithoutPeers(settings: ConfigInput, jaas: JaasFile | undefined, host: ServerHost): BrokerConfig {
  const { hostName } = host;
  const isCombined = new Set(rolesOf(settings)).size === 2 && textOf(settings, 'coordinator.connect') === '';
  const isSingle = isCombined && isOnlyController(settings, hostName);
  const hasAcls = textOf(settings, 'authorizer.class.name') !== '' && textOf(settings, votersKey) !== '';
  try {
    if (!(isSingle && hasAcls)) return parseBrokerConfig(settings, jaas, { hostName });
  } catch (error) {
    if (!(isSingle && error instanceof ConfigError)) throw error;
  }
  const config = parseBrokerConfig(withLocalCoordinator(settings), jaas, { hasNoPeers: true });
  const remarks = [
    'other nodes could not authenticate, so the coordinator listens only on 127.0.0.1, and no other broker can join',
    ...config.remarks,
  ];
  const { bound, interBroker } = config.listening;
  const protocol = bound.find(({ listener }) => listener === interBroker)?.protocol;
  if (protocol === 'PLAINTEXT' || config.brokerPrincipals !== undefined) return { ...config, remarks };
  // The console connects to its own broker as other brokers do.
  remarks.push(
    'the console is disabled: it needs an inter-broker listener with PLAINTEXT, or with SSL and broker.principals',
  );
  return { ...config, 'console.enable': false, remarks };
}

function rolesOf(settings: ConfigInput): readonly string[] {
  return itemsOf(settings, 'process.roles').map((role) => role.toLowerCase());
}

/**
 * Completes the settings of `naru server`, so that a node without any settings is a whole cluster. Only in a container
 * does it listen on all addresses by default, because the container's runtime decides who can reach them.
 */
function withServerDefaults(given: ConfigInput, isInContainer: boolean): ConfigInput {
  const has = (...keys: readonly string[]): boolean => keys.some((key) => textOf(given, key) !== '');
  // Without grpc-js, the process starts faster and needs less memory.
  const settings: Record<string, unknown> = { 'log.file': '-', 'coordinator.transport': 'built-in', ...given };
  // When a whole cluster stops, the last brokers have no coordinators, and Docker kills them after 10 seconds.
  settings['controlled.shutdown.timeout.ms'] ??= '4000';
  // With several nodes, a default would give all of them the same id.
  const isOnlyNode = !has(...coordinatorKeys);
  if (isOnlyNode && !has('node.id', 'broker.id')) settings['node.id'] = '1';
  if (!has('process.roles', 'coordinator.connect', 'zookeeper.connect'))
    settings['process.roles'] = 'broker,controller';
  if (!has('listeners')) {
    settings.listeners = `PLAINTEXT://${isInContainer ? '' : '127.0.0.1'}:9092`;
    if (isInContainer) settings['advertised.listeners'] ??= 'PLAINTEXT://localhost:9092';
  }
  if (isInContainer) settings['metrics.port'] ??= '9404';
  const roles = rolesOf(settings);
  const unknown = roles.find((role) => role !== 'broker' && role !== 'controller');
  if (unknown !== undefined) throw cannotBeUsed('process.roles', `'${unknown}' is neither broker nor controller`);
  if (!roles.includes('controller') || has('coordinator.connect')) return settings;
  settings['controller.listener.names'] ??= 'CONTROLLER';
  return isOnlyNode ? withLocalCoordinator(settings) : settings;
}

/** The coordinator listens on the loopback interface: at the port of the controller's listener, or at a free port. */
function withLocalCoordinator(settings: ConfigInput): ConfigInput {
  const name = itemsOf(settings, 'controller.listener.names')[0]?.toUpperCase();
  const id = textOf(settings, 'node.id') || textOf(settings, 'broker.id');
  const listeners = itemsOf(settings, 'listeners');
  const port = listeners.map(parseEndpointUri).find((endpoint) => endpoint?.listener === name)?.address.port;
  const mapKey = 'listener.security.protocol.map';
  const protocols = itemsOf(settings, mapKey).filter((item) => item.split(':')[0]?.trim().toUpperCase() !== name);
  return {
    ...settings,
    ...(protocols.length > 0 && { [mapKey]: [...protocols, `${name}:PLAINTEXT`].join(',') }),
    listeners: (port === undefined ? [...listeners, `${name}://127.0.0.1:0`] : listeners).join(','),
    [votersKey]: `${/^\d+$/.test(id) ? `${id}@` : ''}127.0.0.1:${port ?? 0}`,
  };
}

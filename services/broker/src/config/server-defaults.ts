import { type ConfigInput, cannotBeUsed } from '@naru/config';
import { parseEndpointUri } from '../metadata/endpoint.ts';
import { itemsOf, type Rewritten, textOf } from './kafka-forms.ts';

const votersKey = 'controller.quorum.voters';
const coordinatorKeys = [votersKey, 'controller.quorum.bootstrap.servers', 'coordinator.connect', 'zookeeper.connect'];

/**
 * Completes the settings of `naru server`, so that a node without any settings is a whole cluster. Only in a container
 * does it listen on all addresses by default, because the container's runtime decides who can reach them.
 */
export function withServerDefaults(given: ConfigInput, isInContainer: boolean): Rewritten {
  const has = (...keys: readonly string[]): boolean => keys.some((key) => textOf(given, key) !== '');
  // Without grpc-js, the process starts faster and needs less memory.
  const settings: Record<string, unknown> = { 'log.file': '-', 'coordinator.transport': 'built-in', ...given };
  // When a whole cluster stops, the last brokers have no coordinators, and Docker kills them after 10 seconds.
  settings['controlled.shutdown.timeout.ms'] ??= '4000';
  const voters = itemsOf(given, votersKey);
  // With several nodes, a default would give all of them the same id.
  const isOnlyNode = !has(...coordinatorKeys);
  if (isOnlyNode && !has('node.id', 'broker.id')) settings['node.id'] = '1';
  if (!has('process.roles', 'coordinator.connect', 'zookeeper.connect'))
    settings['process.roles'] = 'broker,controller';
  if (!has('listeners')) {
    settings.listeners = `PLAINTEXT://${isInContainer ? '' : '127.0.0.1'}:9092`;
    if (isInContainer) settings['advertised.listeners'] ??= 'PLAINTEXT://localhost:9092';
  }
  if (isInContainer) {
    if (!has('log.dirs', 'log.dir')) settings['log.dirs'] = '/var/lib/kafka/data';
    settings['metrics.port'] ??= '9404';
  }
  const roles = itemsOf(settings, 'process.roles').map((role) => role.toLowerCase());
  const unknown = roles.find((role) => role !== 'broker' && role !== 'controller');
  if (unknown !== undefined) throw cannotBeUsed('process.roles', `'${unknown}' is neither broker nor controller`);
  if (!roles.includes('controller') || has('coordinator.connect')) return { settings, remarks: [] };
  settings['controller.listener.names'] ??= 'CONTROLLER';
  const needsProtection = voters.length === 1 && roles.includes('broker') && has('authorizer.class.name');
  if (!isOnlyNode && !needsProtection) return { settings, remarks: [] };
  const remark = 'ACLs do not protect a coordinator, so it listens only on 127.0.0.1, and no other broker can join';
  return { settings: withLocalCoordinator(settings), remarks: needsProtection ? [remark] : [] };
}

/** The coordinator listens on the loopback interface: at the port of the controller's listener, or at a free port. */
function withLocalCoordinator(settings: ConfigInput): ConfigInput {
  const name = itemsOf(settings, 'controller.listener.names')[0]?.toUpperCase();
  const id = textOf(settings, 'node.id') || textOf(settings, 'broker.id');
  const listeners = itemsOf(settings, 'listeners');
  const port = listeners.map(parseEndpointUri).find((endpoint) => endpoint?.listener === name)?.address.port;
  return {
    ...settings,
    listeners: (port === undefined ? [...listeners, `${name}://127.0.0.1:0`] : listeners).join(','),
    [votersKey]: `${/^\d+$/.test(id) ? `${id}@` : ''}127.0.0.1:${port ?? 0}`,
  };
}

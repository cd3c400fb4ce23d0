import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { formatProperties, parseProperties } from '@naru/config';
import { quoted } from '@naru/observability';
import { bootstrapServers, type ClusterLayout, type ServiceName, serviceNames } from './layout.ts';
import {
  authorityFile,
  clientFile,
  firstUser,
  keystoreFile,
  passwordFile,
  tokenFile,
  writePrivately,
} from './security-files.ts';

/** The optional services of a local cluster, which are clients of its brokers. */
const services = {
  'schema-registry': { title: 'Schema registry', port: 8081, clientPrefix: 'kafkastore.', defaults: {} },
  connect: {
    title: 'Connect',
    port: 8083,
    clientPrefix: '',
    defaults: {
      'group.id': 'connect-cluster',
      'config.storage.topic': 'connect-configs',
      'offset.storage.topic': 'connect-offsets',
      'offset.storage.partitions': '1',
      'status.storage.topic': 'connect-status',
      'status.storage.partitions': '1',
      'offset.flush.interval.ms': '10000',
    },
  },
} as const;

export function serviceUrl(name: ServiceName, { isSecure, portOffset }: ClusterLayout): string {
  return `${isSecure ? 'https' : 'http'}://localhost:${services[name].port + portOffset}`;
}

/** Tells the user how to reach the service. */
export function serviceLine(dataDirectory: string, name: ServiceName, layout: ClusterLayout): string {
  const access = `curl --cacert ${quoted(authorityFile(dataDirectory))} --user ${firstUser}:$(cat ${quoted(passwordFile(dataDirectory))}) `;
  return `${services[name].title}: ${layout.isSecure ? access : ''}${serviceUrl(name, layout)}\n`;
}

/** The token with which the brokers' console authenticates to a service. */
function tokenOf(dataDirectory: string, name: ServiceName): string {
  return readFileSync(tokenFile(dataDirectory, name), 'utf8').trim();
}

/** Points a broker's console at the services that run, and removes the settings for services of an earlier start. */
export function withConsoleServices(
  properties: Readonly<Record<string, string>>,
  dataDirectory: string,
  layout: ClusterLayout,
): Record<string, string> {
  const result = { ...properties };
  for (const name of serviceNames) {
    const prefix = `console.${name.replace('-', '.')}`;
    const url = serviceUrl(name, layout);
    if (layout.services?.includes(name)) {
      result[`${prefix}.url`] = url;
      if (!layout.isSecure) continue;
      result[`${prefix}.credentials`] = tokenOf(dataDirectory, name);
      result['console.ssl.truststore.location'] = authorityFile(resolve(dataDirectory));
    } else if (result[`${prefix}.url`] === url) {
      delete result[`${prefix}.url`];
      delete result[`${prefix}.credentials`];
    }
  }
  return result;
}

/** Keeps the settings that a user added, and returns the path. A secure cluster must have its first user. */
export function writeServiceProperties(dataDirectory: string, name: ServiceName, layout: ClusterLayout): string {
  const { clientPrefix, defaults } = services[name];
  const root = resolve(dataDirectory);
  const file = join(root, name, `${name}.properties`);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const read = (path: string): Record<string, string> => (existsSync(path) ? parseProperties(readFileSync(path)) : {});
  const security = Object.entries(layout.isSecure ? read(clientFile(root)) : {}).filter(([key]) =>
    /^(security|sasl|ssl\.truststore)\./.test(key),
  );
  const client = [['bootstrap.servers', bootstrapServers(layout)], ...security];
  const settings: Record<string, string> = {
    ...defaults,
    ...read(file),
    ...Object.fromEntries(client.map(([key, value]) => [clientPrefix + key, value])),
    listeners: serviceUrl(name, layout),
    'log.file': join(root, name, 'node.log'),
  };
  if (layout.isSecure) {
    const users = join(root, name, 'users.properties');
    const password = readFileSync(passwordFile(root), 'utf8').trim();
    writePrivately(users, formatProperties({ ...read(users), [firstUser]: password }));
    settings['rest.cluster.users.enable'] ??= 'true';
    settings['metrics.token.file'] = tokenFile(root, 'metrics');
    settings['rest.users.file'] = users;
    settings['rest.bearer.token'] = tokenOf(root, name);
    settings['listeners.https.ssl.keystore.location'] = keystoreFile(root, name);
  }
  writePrivately(file, formatProperties(settings));
  return file;
}
